//! ClickHouse Keeper's extensions of ZooKeeper's operations. [`Request`] and [`Op`](super::Op) take no new variants, so an
//! extension accompanies the ordinary operation that it modifies. Limits and statistics see only that operation.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::Request;

/// How an operation differs from the ordinary one. The log holds this type, so a new variant comes last.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    /// The ordinary operation.
    Plain,
    /// A create that succeeds, and changes nothing, if the znode exists.
    CreateIfNotExists,
    /// A check that fails with `NodeExists` where the ordinary one succeeds, and succeeds if the znode is missing or has
    /// another version.
    CheckNotExists,
    /// A delete of a whole subtree, whatever its versions. It succeeds if the znode is missing.
    RemoveRecursive {
        /// It fails with `NotEmpty` if the subtree has more znodes, its root included.
        limit: u32,
    },
    /// A read of children that lists only one kind.
    FilteredList {
        /// Whether it lists the ephemeral children, or all others.
        ephemeral: bool,
    },
}

/// A `Write`, `Multi`, `Read` or `MultiRead` with extensions.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Extended {
    /// The ordinary request.
    pub request: Request,
    /// One for each operation of the request.
    pub extensions: Vec<Extension>,
}
