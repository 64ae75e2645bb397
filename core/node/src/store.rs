//! A disk in memory, for examples and for tests of a driver.

mod snapshot_files;

use alloc::collections::VecDeque;
use alloc::sync::Arc;
use core::{error, fmt};

#[doc(hidden)]
pub use self::snapshot_files::SnapshotFiles;
use crate::base::id::Index;
use crate::node::{Boot, Records, SavePart, SnapshotImage};
use crate::raft::message::{Entry, Vote};

/// What one node has written and saved. It outlives the node, but not the process.
///
/// Everything counts as durable at once, so the driver can report `Written` or `Saved` as soon as a
/// call succeeds. A call that fails changes nothing.
#[derive(Clone, Default, Debug)]
pub struct MemoryStore {
    vote: Vote,
    commit_hint: Index,
    /// The snapshot in force.
    snapshot: Option<Arc<SnapshotImage>>,
    files: SnapshotFiles,
    /// The index before the log's first entry.
    log_after: Index,
    log: VecDeque<Entry>,
}

impl MemoryStore {
    /// The store of a new member, to which [`Records::format`] has been written.
    #[must_use]
    pub fn format() -> Self {
        Self {
            vote: Records::format().vote.unwrap_or_default(),
            ..Self::default()
        }
    }

    /// Carries out a [`NodeOutput::Write`](crate::node::NodeOutput::Write).
    ///
    /// # Errors
    /// If the records need an earlier write or snapshot part that the store did not get.
    pub fn write(&mut self, records: Records) -> Result<(), StoreError> {
        let Records {
            vote,
            snapshot,
            keep_log_from,
            drop_log,
            entries,
            commit_hint,
            sync: _,
        } = records;
        let snapshot = snapshot.map(|meta| self.files.find(&meta)).transpose()?;

        // The entries from `start` to just before `end` stay.
        let mut start = self.log_after.0 + 1;
        let mut end = start + self.log.len() as u64;
        if let Some(from) = keep_log_from {
            start = start.max(from.0);
            end = if drop_log { start } else { end.max(start) };
        }
        if let Some(first) = entries.first().map(|entry| entry.id.index.0) {
            let is_contiguous = (first..)
                .zip(&entries)
                .all(|(at, entry)| entry.id.index.0 == at);
            if !(start..=end).contains(&first) || !is_contiguous {
                return Err(StoreError::GapInLog);
            }
            end = first;
        }

        self.vote = vote.unwrap_or(self.vote);
        if let Some(image) = snapshot {
            self.files.remove_before(image.meta.last.index);
            self.snapshot = Some(image);
        }
        let position =
            |log: &VecDeque<Entry>, at| log.partition_point(|entry| entry.id.index.0 < at);
        self.log.truncate(position(&self.log, end));
        self.log.drain(..position(&self.log, start));
        self.log.extend(entries);
        self.log_after = Index(start - 1);
        self.commit_hint = commit_hint.unwrap_or(self.commit_hint);
        Ok(())
    }

    /// Carries out a [`NodeOutput::Save`](crate::node::NodeOutput::Save). The snapshot becomes part
    /// of [`boot`](Self::boot) only when a write puts it in force.
    ///
    /// # Errors
    /// If the part neither begins a snapshot nor follows the previous part.
    pub fn save(&mut self, part: SavePart) -> Result<(), StoreError> {
        self.files.add(part)
    }

    /// What a node starts from, at first or after a crash.
    #[must_use]
    pub fn boot(&self) -> Boot {
        Boot {
            vote: self.vote,
            commit_hint: self.commit_hint,
            snapshot: self.snapshot.as_deref().cloned(),
            log: self.log.iter().cloned().collect(),
        }
    }
}

/// The driver has skipped or reordered a node's outputs, or given them to another node's store.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum StoreError {
    /// An entry is not contiguous with the log.
    GapInLog,
    /// A snapshot part does not follow the previous one.
    PartOutOfOrder,
    /// A write puts a snapshot in force whose last part was not saved.
    SnapshotNotSaved,
}

impl fmt::Display for StoreError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::GapInLog => "an entry was written that does not join the log",
            Self::PartOutOfOrder => "a part of a snapshot was saved out of order",
            Self::SnapshotNotSaved => "a snapshot was put in force before it was saved",
        })
    }
}

impl error::Error for StoreError {}

#[cfg(test)]
mod tests;
