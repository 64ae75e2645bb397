//! ClickHouse Keeper's extensions to ZooKeeper's operations. [`Request`] and [`Op`](super::Op) cannot gain variants, so
//! an extension accompanies the standard operation that it modifies. Limits and statistics count only that operation.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::Request;

/// A modifier for a standard operation. This type is stored in the log, so new variants must be appended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub enum Extension {
    /// The ordinary operation.
    Plain,
    /// A create that succeeds, and changes nothing, if the znode exists.
    CreateIfNotExists,
    /// An inverted check: it fails with `NodeExists` where a standard check would succeed, and succeeds if the znode is
    /// missing or its version does not match.
    CheckNotExists,
    /// Deletes a whole subtree, regardless of versions. Succeeds if the znode is missing.
    RemoveRecursive {
        /// The maximum number of znodes to delete, including the root. A larger subtree fails with `NotEmpty`.
        limit: u32,
    },
    /// Lists only ephemeral or only non-ephemeral children.
    FilteredList {
        /// `true` for the ephemeral children, `false` for all others.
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
