//! What an import has done, for its later steps and its report.

use std::collections::{HashMap, HashSet};

use otterkeeper_node::base::id::Index;
use serde::Serialize;

/// What the import has done so far.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) tally: Tally,
    /// The zxids of the transactions that have created znodes.
    pub(super) zxids: HashSet<Index>,
    /// The counters that are still to be restored, with their values if nobody else has used them.
    pub(super) low_counters: HashMap<String, u32>,
    /// Of the parents that were created again, the one with the highest counter in the file.
    pub(super) recreated: Option<(u32, String)>,
}

/// Result of the import, also as JSON.
#[derive(Default, Serialize)]
pub(super) struct Tally {
    pub(super) made: u64,
    pub(super) overwritten: u64,
    pub(super) kept: u64,
    pub(super) quotas: u64,
    /// Sequence counters that were restored.
    pub(super) counters: u64,
    /// Znodes whose versions were restored.
    pub(super) versions: u64,
    /// Ephemeral znodes, which were skipped.
    pub(super) ephemeral: u64,
    /// Znodes below `/zookeeper`, which were skipped because the tree goes elsewhere.
    pub(super) of_system: u64,
    /// Counters that could not be restored, because they are too far ahead or the ACL does not
    /// permit it.
    pub(super) counters_lost: u64,
    /// Counters that another client may have used before they were restored.
    pub(super) counters_late: u64,
    /// Znodes whose versions could not be restored, for the same reasons.
    pub(super) versions_lost: u64,
    /// TTL znodes that existed with another type or TTL, which they keep.
    pub(super) ttls_lost: u64,
}
