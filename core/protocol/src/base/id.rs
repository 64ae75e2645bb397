//! Ids and numbers as types of their own, so that the compiler keeps them apart.

use core::fmt;

use serde::{Deserialize, Serialize};

macro_rules! number {
    ($(#[$doc:meta])* $name:ident) => {
        number! { $(#[$doc])* $name, |number: &$name| number.0 }
    };
    ($(#[$doc:meta])* $name:ident, $shown:expr) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize)]
        #[serde(transparent)]
        pub struct $name(pub u64);

        impl $name {
            /// The next number.
            #[must_use]
            #[inline]
            pub const fn next(self) -> Self {
                Self(self.0 + 1)
            }

            /// The previous number; 0 for 0.
            #[must_use]
            #[inline]
            pub const fn prev(self) -> Self {
                Self(self.0.saturating_sub(1))
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&($shown)(self), f)
            }
        }
    };
}

number! {
    /// The number of a member. It equals the server id that users see, except for server 0: the log stores 0 for
    /// "no vote". Convert with [`NodeId::of_server`] and [`NodeId::server_id`]; `Display` writes the server id.
    NodeId, |id: &NodeId| id.server_id()
}

impl NodeId {
    /// The highest server id. ZooKeeper's ids are Java's `long`.
    pub const MAX_SERVER_ID: u64 = i64::MAX as u64;
    /// Server 0 has the first number that no other server can have, so it does not depend on who else is a member.
    const SERVER_ZERO: Self = Self(Self::MAX_SERVER_ID + 1);

    /// The member with this server id. An id that is too high gives a number that is not [valid](Self::is_valid).
    #[must_use]
    #[inline]
    pub const fn of_server(id: u64) -> Self {
        match id {
            0 => Self::SERVER_ZERO,
            1..=Self::MAX_SERVER_ID => Self(id),
            _ => Self(0),
        }
    }

    /// The id that users see, as in `server.N` and `myid`.
    #[must_use]
    #[inline]
    pub const fn server_id(self) -> u64 {
        match self {
            Self::SERVER_ZERO => 0,
            Self(id) => id,
        }
    }

    /// Whether a member can have this number.
    #[must_use]
    #[inline]
    pub const fn is_valid(self) -> bool {
        self.0 != 0 && self.0 <= Self::SERVER_ZERO.0
    }
}

number! {
    /// Raft's term: the number of the latest election that a node knows of, 0 before the first.
    Term
}
number! {
    /// The index of a log entry, from 1; 0 stands before the first entry. The index is also the zxid of the
    /// entry's transaction.
    Index
}
number! {
    /// The number of a write that a node gives to its driver: 1, 2, 3, ... after each start.
    WriteId
}
number! {
    /// The number of a snapshot part that a node gives to its driver: 1, 2, 3, ... after each start.
    SaveId
}
number! {
    /// The id of a client's session: usually the index of the log entry that opened it. A session that came from
    /// ZooKeeper keeps its id. 0 stands for "no session".
    SessionId
}
number! {
    /// The number of a client connection on one node. The driver counts up and never reuses a number.
    ConnId
}

/// The replica id: a random number that is made with a data directory and never used again. A member with a new
/// data directory is another replica (`docs/design-rules.md#identity`). 0 stands for an unknown id.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct ReplicaId(pub u128);

impl ReplicaId {
    /// Stands for the replica of a learner that became a member before it was ever started. No data directory
    /// has this number.
    pub const NOT_STARTED: Self = Self(1);
}

/// Writes 32 hexadecimal digits.
impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The term and the index of a log entry. Two entries with equal ids are the same entry (log matching). The
/// order is the one in which Raft compares logs: by term, then by index (Raft paper, section 5.4.1).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
pub struct LogId {
    /// The term in which a leader made the entry.
    pub term: Term,
    /// The entry's index.
    pub index: Index,
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}
