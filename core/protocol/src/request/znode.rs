//! The properties of a znode: its type, its access control list (ACL) and its Stat.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, SessionId};

/// The types of znode that a client can create.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CreateMode {
    /// Exists until a client deletes it.
    Persistent,
    /// Deleted when the session that created it ends. Cannot have children.
    Ephemeral,
    /// Persistent, with a sequence number appended to its name.
    PersistentSequential,
    /// Ephemeral, with a sequence number appended to its name.
    EphemeralSequential,
    /// Deleted once its last child has been deleted.
    Container,
    /// Deleted once it has no children and its data has not been modified within the time to live
    /// (TTL).
    Ttl {
        /// The time to live in milliseconds, from 1 to `MAX_TTL_MS`.
        ms: u64,
    },
    /// A TTL znode with a sequence number appended to its name.
    TtlSequential {
        /// The time to live in milliseconds, from 1 to `MAX_TTL_MS`.
        ms: u64,
    },
    /// A container with a sequence number appended to its name.
    ContainerSequential,
}

/// The maximum time to live, in milliseconds (34.8 years).
pub const MAX_TTL_MS: u64 = 0xFF_FFFF_FFFF;

impl CreateMode {
    /// Whether the znode is deleted when the session that created it ends.
    #[must_use]
    #[inline]
    pub const fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral | Self::EphemeralSequential)
    }

    /// Whether the server appends a sequence number, taken from the parent's counter, to the path.
    #[must_use]
    #[inline]
    pub const fn is_sequential(self) -> bool {
        matches!(
            self,
            Self::PersistentSequential
                | Self::EphemeralSequential
                | Self::TtlSequential { .. }
                | Self::ContainerSequential
        )
    }
}

/// An authenticated identity of a client connection. ACL entries are matched against it.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The scheme: `ip`, `digest`, `sasl`, `x509`, or `super` for the identity that passes every
    /// check.
    pub scheme: String,
    /// The ID within the scheme.
    pub id: String,
}

/// An entry in an access control list (ACL).
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Acl {
    /// The permissions as a bit mask: read 1, write 2, create 4, delete 8, admin 16.
    pub perms: u32,
    /// The scheme of the identity, for example `world`.
    pub scheme: String,
    /// The ID within the scheme, for example `anyone`.
    pub id: String,
}

impl Acl {
    /// Permission to read data, Stat and children.
    pub const READ: u32 = 1;
    /// Permission to set the data.
    pub const WRITE: u32 = 2;
    /// Permission to create children.
    pub const CREATE: u32 = 4;
    /// Permission to delete children.
    pub const DELETE: u32 = 8;
    /// Permission to set the ACL.
    pub const ADMIN: u32 = 16;
    /// All permissions.
    pub const ALL: u32 = 31;

    /// Returns the entry that grants all permissions to `world:anyone`.
    #[must_use]
    pub fn open() -> Self {
        Self {
            perms: Self::ALL,
            scheme: "world".into(),
            id: "anyone".into(),
        }
    }

    /// Returns the list that asks the server for the parent's ACL, plus all permissions for the
    /// creator.
    #[must_use]
    pub fn inherited() -> Vec<Self> {
        alloc::vec![Self {
            perms: Self::ALL,
            scheme: "parent".into(),
            id: String::new(),
        }]
    }

    /// Whether these are the fields of the only entry in [`Acl::inherited`].
    #[doc(hidden)]
    #[must_use]
    #[inline]
    pub fn is_parent_marker(perms: u32, scheme: &str, id: &str) -> bool {
        (perms, scheme, id) == (Self::ALL, "parent", "")
    }

    /// Returns the list that asks the server for the ACL of the znode at `path`, whose password
    /// hashes the client need not be able to see. It needs feature level 7.
    #[must_use]
    pub fn copied_from(path: &str) -> Vec<Self> {
        alloc::vec![Self {
            perms: Self::ALL,
            scheme: "copy".into(),
            id: path.into(),
        }]
    }

    /// Returns the path, if a list asks for the ACL of another znode.
    #[must_use]
    pub fn source(list: &[Self]) -> Option<&str> {
        match list {
            [only] if only.scheme == "copy" && only.perms == Self::ALL => Some(&only.id),
            _ => None,
        }
    }

    /// Returns whether the server has hidden this entry's password hash.
    #[must_use]
    pub fn is_masked(&self) -> bool {
        self.scheme == "digest" && self.id.ends_with(":x")
    }

    /// Returns whether a list asks for the parent's ACL. Clients of 0.2.0 also ask by repeating the
    /// open entry.
    #[must_use]
    pub fn is_inherited(list: &[Self]) -> bool {
        match list {
            [only] => Self::is_parent_marker(only.perms, &only.scheme, &only.id),
            [first, second] => {
                first == second
                    && (first.perms, &*first.scheme, &*first.id) == (Self::ALL, "world", "anyone")
            }
            _ => false,
        }
    }
}

/// A znode's metadata, as in ZooKeeper.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Stat {
    /// The zxid of the transaction that created the znode.
    pub czxid: Index,
    /// The zxid of the last `setData`.
    pub mzxid: Index,
    /// The creation time, in milliseconds since the Unix epoch.
    pub ctime_ms: u64,
    /// The time of the last `setData`, in milliseconds since the Unix epoch.
    pub mtime_ms: u64,
    /// The data version: the number of times the data has been set.
    pub version: i32,
    /// The child version: the number of child creations and deletions (computed, see `Tree`).
    pub cversion: i32,
    /// The ACL version: the number of times the ACL has been set.
    pub aversion: i32,
    /// The session that owns the znode if it is ephemeral, otherwise 0.
    pub ephemeral_owner: SessionId,
    /// The length of the data in bytes, or 0 if the data is null.
    pub data_length: i32,
    /// The number of direct children.
    pub num_children: i32,
    /// The zxid of the last transaction that created or deleted a child.
    pub pzxid: Index,
}
