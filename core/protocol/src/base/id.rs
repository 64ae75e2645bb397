//! Newtypes for IDs and counters, so that they cannot be mixed up.

use core::fmt;
use core::num::ParseIntError;
use core::str::FromStr;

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
            /// Returns the next value.
            #[must_use]
            #[inline]
            pub const fn next(self) -> Self {
                Self(self.0 + 1)
            }

            /// Returns the previous value, saturating at 0.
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
    /// The internal ID of a member. It equals the user-visible server ID, except for server 0,
    /// because the log uses 0 for "no vote". Convert with [`NodeId::of_server`] and
    /// [`NodeId::server_id`]. `Display` prints the server ID.
    NodeId, |id: &NodeId| id.server_id()
}

impl NodeId {
    /// The highest server ID. ZooKeeper stores IDs in a Java `long`.
    pub const MAX_SERVER_ID: u64 = i64::MAX as u64;
    /// Server 0 maps to the first value that no other server can have, so the mapping does not
    /// depend on the membership.
    const SERVER_ZERO: Self = Self(Self::MAX_SERVER_ID + 1);

    /// Converts a server ID. If it is out of range, the result is not [valid](Self::is_valid).
    #[must_use]
    #[inline]
    pub const fn of_server(id: u64) -> Self {
        match id {
            0 => Self::SERVER_ZERO,
            1..=Self::MAX_SERVER_ID => Self(id),
            _ => Self(0),
        }
    }

    /// Returns the user-visible server ID, as in `server.N` and `myid`.
    #[must_use]
    #[inline]
    pub const fn server_id(self) -> u64 {
        match self {
            Self::SERVER_ZERO => 0,
            Self(id) => id,
        }
    }

    /// Whether this is a valid member ID.
    #[must_use]
    #[inline]
    pub const fn is_valid(self) -> bool {
        self.0 != 0 && self.0 <= Self::SERVER_ZERO.0
    }
}

number! {
    /// A Raft term: the number of the latest election that a node knows of, or 0 before the first.
    Term
}
number! {
    /// The index of a log entry, starting at 1. Index 0 is the position before the first entry. The
    /// index is also the zxid of the entry's transaction.
    Index
}
number! {
    /// The sequence number of a write that a node passes to its driver. It starts at 1 each time
    /// the node starts.
    WriteId
}
number! {
    /// The sequence number of a snapshot part that a node passes to its driver. It starts at 1 each
    /// time the node starts.
    SaveId
}
number! {
    /// The ID of a client session: usually the index of the log entry that opened it. A session
    /// imported from ZooKeeper keeps its ID. 0 means "no session".
    SessionId
}

/// With `{:#x}`, writes the ID as logs, the command line and ZooKeeper do.
impl fmt::LowerHex for SessionId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Reads a decimal ID, or a hexadecimal one after `0x`.
impl FromStr for SessionId {
    type Err = ParseIntError;

    fn from_str(text: &str) -> Result<Self, ParseIntError> {
        let hex = text.strip_prefix("0x").or_else(|| text.strip_prefix("0X"));
        let (digits, radix) = hex.map_or((text, 10), |digits| (digits, 16));
        u64::from_str_radix(digits, radix).map(Self)
    }
}

number! {
    /// The ID of a client connection on one node. The driver assigns increasing IDs and never
    /// reuses one.
    ConnId
}

/// A random ID that is generated when a data directory is created and is never reused. A member
/// with a new data directory is a different replica. 0 means unknown.
// See docs/design-rules.md#identity.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
#[serde(transparent)]
pub struct ReplicaId(pub u128);

impl ReplicaId {
    /// A placeholder for a learner that was added before it was first started. No data directory
    /// has this ID.
    pub const NOT_STARTED: Self = Self(1);
}

/// Formats the ID as 32 hexadecimal digits.
impl fmt::Display for ReplicaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

/// The term and index of a log entry. Two entries with the same `LogId` are identical (log
/// matching). IDs are ordered as Raft compares logs: by term, then by index (Raft paper, section
/// 5.4.1).
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug, Serialize, Deserialize,
)]
pub struct LogId {
    /// The term in which a leader created the entry.
    pub term: Term,
    /// The entry's index.
    pub index: Index,
}

impl fmt::Display for LogId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}@{}", self.index, self.term)
    }
}
