//! The records that Raft hands to the disk. They are types only; the driver writes them.

use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::{Index, Term};
use crate::raft::message::{Entry, SnapshotMeta, Vote};

/// The content of one write. Its records are applied in this order, and a crash may tear the write
/// between two of them.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Records {
    /// The term and the vote. They come first, so that no entry is on disk before its term.
    pub vote: Option<Vote>,
    /// A snapshot that this write activates. Its parts are on disk already.
    pub snapshot: Option<SnapshotMeta>,
    /// The first entry that is still needed. The log before it may be deleted.
    pub keep_log_from: Option<Index>,
    /// Whether the entries from `keep_log_from` on are deleted too, because the log does not match
    /// the received snapshot.
    pub drop_log: bool,
    /// Contiguous entries. They replace all entries that were written before from the first one's
    /// index on.
    pub entries: Vec<Entry>,
    /// A commit index, so that a restart applies the log sooner. It needs no sync of its own.
    pub commit_hint: Option<Index>,
    /// Whether the write must be synced before it is reported.
    pub sync: bool,
}

impl Records {
    /// The first write to a new member's disk, which distinguishes it from one that has lost its
    /// data.
    #[must_use]
    pub fn format() -> Self {
        Self {
            vote: Some(Vote {
                term: Term(1),
                ..Vote::default()
            }),
            sync: true,
            ..Self::default()
        }
    }
}
