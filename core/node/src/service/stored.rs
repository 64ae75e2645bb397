//! Znodes with everything that ZooKeeper stores of them.

use serde::{Deserialize, Serialize};

use crate::base::id::Index;
use crate::request::Acl;

/// A znode as ZooKeeper stores it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StoredZnode<'a> {
    /// The full path.
    pub path: &'a str,
    /// The data; `None` for null.
    pub data: Option<&'a [u8]>,
    /// The access control list; `None` for the one that permits everything.
    pub acl: Option<&'a [Acl]>,
    /// The metadata.
    pub stat: StoredStat,
}

/// What ZooKeeper stores of a Stat, and the number of children.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct StoredStat {
    /// The zxid that created the znode.
    pub czxid: Index,
    /// The zxid of the last `setData`.
    pub mzxid: Index,
    /// The zxid of the last change of the children.
    pub pzxid: Index,
    /// When the znode was created, in milliseconds since the Unix epoch.
    pub ctime_ms: u64,
    /// When the data was last set, likewise.
    pub mtime_ms: u64,
    /// How often the data was set.
    pub version: i32,
    /// How many children were ever created, from which sequential znodes get their numbers. A
    /// client sees another `cversion`.
    pub cversion: i32,
    /// How often the access control list was set.
    pub aversion: i32,
    /// 0, the session of an ephemeral znode, or the mark of a container or of a time to live. The
    /// id of an imported session can look like the latter: `Znode::mode` distinguishes them.
    pub owner: u64,
    /// The number of children.
    pub num_children: u32,
}
