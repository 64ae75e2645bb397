//! The properties of a znode: its kind, its access control list and its Stat.

use alloc::string::String;

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, SessionId};

/// The kinds of znodes that a client can create.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CreateMode {
    /// Stays until a client deletes it.
    Persistent,
    /// Is deleted when the session that created it ends; cannot have children.
    Ephemeral,
    /// Persistent, with a number from the parent's counter appended.
    PersistentSequential,
    /// Ephemeral, with a number from the parent's counter appended.
    EphemeralSequential,
    /// Is deleted after its last child.
    Container,
    /// Is deleted when it has no children and its data is older than the time to live.
    Ttl {
        /// The time to live in milliseconds, from 1 to `MAX_TTL_MS`.
        ms: u64,
    },
    /// A znode with a time to live, with a number from the parent's counter appended.
    TtlSequential {
        /// The time to live in milliseconds, from 1 to `MAX_TTL_MS`.
        ms: u64,
    },
    /// A container, with a number from the parent's counter appended.
    ContainerSequential,
}

/// The longest time to live, in milliseconds: 34.8 years.
pub const MAX_TTL_MS: u64 = 0xFF_FFFF_FFFF;

impl CreateMode {
    /// Whether the znode is deleted with the session that created it.
    #[must_use]
    #[inline]
    pub const fn is_ephemeral(self) -> bool {
        matches!(self, Self::Ephemeral | Self::EphemeralSequential)
    }

    /// Whether the server appends a number to the path.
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

/// An identity of a client connection, which access control lists name.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Identity {
    /// The scheme: `ip`, `digest`, `sasl`, `x509`, or `super` for the identity that passes every check.
    pub scheme: String,
    /// The name within the scheme.
    pub id: String,
}

/// An entry of an access control list.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Acl {
    /// The permissions as bits: read 1, write 2, create 4, delete 8, admin 16.
    pub perms: u32,
    /// The scheme of the identity, for example `world`.
    pub scheme: String,
    /// The name within the scheme, for example `anyone`.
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
    /// Permission to set the access control list.
    pub const ADMIN: u32 = 16;
    /// All permissions.
    pub const ALL: u32 = 31;

    /// The entry `world:anyone` with all permissions.
    #[must_use]
    pub fn open() -> Self {
        Self {
            perms: Self::ALL,
            scheme: "world".into(),
            id: "anyone".into(),
        }
    }
}

/// ZooKeeper's metadata of a znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Stat {
    /// The zxid that created the znode.
    pub czxid: Index,
    /// The zxid of the last `setData`.
    pub mzxid: Index,
    /// The time of the create, in milliseconds since 1970.
    pub ctime_ms: u64,
    /// The time of the last `setData`, in milliseconds since 1970.
    pub mtime_ms: u64,
    /// The number of `setData` calls.
    pub version: i32,
    /// The number of created and deleted children (computed, see `Tree`).
    pub cversion: i32,
    /// The number of `setACL` calls.
    pub aversion: i32,
    /// The session that owns an ephemeral znode, else 0.
    pub ephemeral_owner: SessionId,
    /// The length of the data in bytes; 0 for null.
    pub data_length: i32,
    /// The number of direct children.
    pub num_children: i32,
    /// The zxid of the last create or delete of a child.
    pub pzxid: Index,
}
