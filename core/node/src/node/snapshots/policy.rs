//! When a snapshot is taken, how fast it is saved, and how much of the log stays.
// See docs/design-rules.md#snapshots.

pub(super) mod early;

use super::Snapshots;
use crate::base::id::Index;
use crate::base::time::Span;
use crate::config::Flaw;
use crate::node::replica::Replica;

/// How many times `NodeConfig::compact_bytes` the log may hold for a peer that catches up.
const CATCH_UP_LOGS: u64 = 8;
/// The most bytes of snapshot for each byte of log.
const AMPLIFICATION: u64 = 3;
/// The average size of entries from which a log replays much faster than a tree of its size loads.
const LARGE_ENTRY: u64 = 16 << 10;
/// The size limit of a log of such large entries, as a multiple of the tree's size or of
/// `NodeConfig::compact_bytes`, whichever is smaller.
const LARGE_LOGS: u64 = 8;
/// For how long a leader expects a silent member back: enough to reboot a machine.
const ABSENCE: Span = Span::from_ms(300_000);
/// The memory of a log entry in addition to its encoded bytes.
const PER_ENTRY: u64 = 96;
/// The bytes that a snapshot may need in addition to those of the znodes.
const BESIDE_ZNODES: u64 = 32 << 20;

/// Why a snapshot is taken.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::node) enum Trigger {
    /// A file is damaged, or the state is in doubt.
    Repair,
    /// An operator has asked for one.
    Requested,
    /// It comes [before it is due](early), to free space on a disk that is nearly full.
    FullDisk,
    /// It comes [before it is due](early), to free memory on a quiet server.
    Quiet,
    /// The log needs too much of the memory budget.
    LogMemory,
    /// The log that is kept for an absent member has grown too long.
    AbsentMember,
    /// Deletes add little to the log, but a restart would load everything that they removed.
    Deletes,
    LogBytes,
    LogEntries,
}

impl Trigger {
    /// Whether the snapshot follows from the normal growth of the log, or shrinking of the tree.
    pub(super) const fn is_routine(self) -> bool {
        !matches!(
            self,
            Self::Repair | Self::Requested | Self::FullDisk | Self::Quiet
        )
    }
}

/// How many parts of a snapshot go to the disk.
pub(super) struct Pace {
    pub(super) per_step: u64,
    /// Parts that the disk has not reported yet. They share a sync.
    pub(super) in_flight: u64,
}

/// Whether the tree is large enough for its snapshots to be rare and staggered.
pub(in crate::node) fn is_large(replica: &Replica) -> bool {
    replica.config.server_mode && replica.machine.tree.record_bytes() > replica.config.compact_bytes
}

/// A server saves every tree at the same pace. Lessons are slower, so that each part can be seen.
pub(super) fn pace(replica: &Replica) -> Pace {
    let crawls = replica.config.has_planted_bug(Flaw::SmallSnapshotCrawls) && !is_large(replica);
    if replica.config.server_mode && !crawls {
        Pace {
            per_step: 8,
            in_flight: 32,
        }
    } else {
        Pace {
            per_step: 1,
            in_flight: 2,
        }
    }
}

/// About how much memory the entries after `index` need.
fn memory_after(index: Index, replica: &Replica) -> u64 {
    let raft = &replica.raft;
    raft.log_bytes_after(index) + PER_ENTRY * raft.last().index.0.saturating_sub(index.0)
}

pub(super) fn log_memory(replica: &Replica) -> u64 {
    let raft = &replica.raft;
    raft.log_bytes() + PER_ENTRY * (raft.last().index.0 + 1 - raft.first_index().0)
}

/// The most log that is kept for an absent member. More would save little over a snapshot.
fn absence_bytes(replica: &Replica) -> u64 {
    replica.machine.tree.record_bytes() / 4 * 3
}

impl Snapshots {
    /// Why a snapshot should begin now, if the last one ends at `covered`.
    pub(super) fn trigger(
        &self,
        proposed: Option<Trigger>,
        covered: Index,
        replica: &Replica,
    ) -> Option<Trigger> {
        if self.taking.is_some() || self.receiving.is_some() || replica.now < self.retry_at {
            return None;
        }
        let has_new_entries = replica.applied.index > covered;
        let proposed = proposed.filter(|_| has_new_entries);
        if proposed.is_none() && replica.raft.is_cutting() {
            None
        } else if self.can_repair(replica) {
            Some(Trigger::Repair)
        } else if has_new_entries {
            proposed.or_else(|| self.routine_trigger(covered, replica))
        } else {
            None
        }
    }

    fn can_repair(&self, replica: &Replica) -> bool {
        let (raft, applied) = (&replica.raft, replica.applied.index);
        self.repair_through.is_some_and(|through| {
            // Without a leader, or after a truncation, those entries may never be committed.
            let is_covered = applied >= through.min(raft.last().index) || raft.leader().is_none();
            is_covered && applied > Index(0) && self.fits_on_disk(replica)
        })
    }

    /// Whether a snapshot fits into the free space, even if it cannot be compressed.
    fn fits_on_disk(&self, replica: &Replica) -> bool {
        let znodes = replica.machine.tree.data_bytes();
        self.free_bytes >= znodes + znodes / 4 + BESIDE_ZNODES
    }

    /// Whether the log has grown, or the tree has shrunk, enough since the snapshot at `covered`.
    fn routine_trigger(&self, covered: Index, replica: &Replica) -> Option<Trigger> {
        let (raft, config) = (&replica.raft, &replica.config);
        // Entries that a peer still needs would outlast the snapshot, so they do not count.
        let end = self.needed_after(replica).unwrap_or(raft.last().index);
        let memory = log_memory(replica);
        if memory > self.budget / 2 {
            let staying = memory_after(end.min(replica.applied.index), replica);
            if memory.saturating_sub(staying) > self.budget / 4 {
                return Some(Trigger::LogMemory);
            }
        }
        let least = config
            .compact_bytes
            .max(config.keep_bytes.saturating_mul(2));
        let tree = replica.machine.tree.counted_bytes();
        let mut deleted = self.tree_bytes.saturating_sub(tree);
        let mut entries = end.0 + 1 - raft.first_index().0;
        let mut bytes = raft.log_bytes() - raft.log_bytes_after(end);
        if is_large(replica) {
            // What is kept for an absent member must not come on top of the usual log.
            let applied = replica.applied.index;
            let in_use = self.catching_up_after(replica).unwrap_or(applied);
            let unused = raft.log_bytes() - raft.log_bytes_after(in_use.min(applied));
            if unused > absence_bytes(replica).max(least.saturating_mul(2)) {
                return Some(Trigger::AbsentMember);
            }
            // Each member has its own period, so that a majority is rarely busy with snapshots.
            let members = raft.configuration().members();
            let lower = members.iter().filter(|member| member.id < config.id);
            let rank = lower.count() as u64;
            let scale = 2 * members.len().max(1) as u64;
            let stagger = |grown: u64| grown * scale / (scale + rank);
            entries = stagger(end.0.saturating_sub(covered.0));
            bytes = stagger(
                raft.log_bytes_after(covered)
                    .saturating_sub(raft.log_bytes_after(end)),
            );
            deleted = stagger(deleted);
        }
        if config.server_mode && deleted > least.max(tree) {
            return Some(Trigger::Deletes);
        }
        if is_large(replica) && bytes * AMPLIFICATION < replica.machine.tree.record_bytes() {
            return None;
        }
        // Lessons and recorded runs rely on the paper's rule, which looks at the last snapshot.
        let mut proportion = if config.server_mode {
            tree / 5 * 2
        } else {
            self.bytes
        };
        // Large values would rewrite the tree many times per second. The budget bounds their log.
        if config.server_mode
            && self.budget != u64::MAX
            && bytes > entries.saturating_mul(LARGE_ENTRY)
        {
            proportion = proportion.max(tree.min(config.compact_bytes).saturating_mul(LARGE_LOGS));
        }
        if bytes > least.max(proportion) {
            return Some(Trigger::LogBytes);
        }
        let most_entries = config.compact_entries.max(2 * config.keep_entries);
        (entries > most_entries).then_some(Trigger::LogEntries)
    }

    /// Under overwrites, each frozen copy can come to need as much memory as the tree.
    pub(super) fn has_room_for_two_copies(&self, replica: &Replica) -> bool {
        replica.machine.tree.counted_bytes() < self.budget / 2
    }

    /// The entry after which the log is kept for peers that are behind.
    pub(super) fn needed_after(&self, replica: &Replica) -> Option<Index> {
        let mut needed = self.catching_up_after(replica);
        if is_large(replica) {
            let limit = absence_bytes(replica).min(self.affordable_bytes(replica));
            let absent = replica.raft.awaited_after(ABSENCE, limit);
            needed = needed.into_iter().chain(absent).min();
        }
        needed.filter(|_| {
            !replica
                .config
                .has_planted_bug(Flaw::SnapshotPartPerRoundTrip)
        })
    }

    /// Like [`Self::needed_after`], but only for the peers that answer.
    fn catching_up_after(&self, replica: &Replica) -> Option<Index> {
        let snapshot = if replica.config.server_mode {
            replica.machine.tree.record_bytes()
        } else {
            self.bytes
        };
        let logs = replica.config.compact_bytes.saturating_mul(CATCH_UP_LOGS);
        let limit = logs.max(snapshot).min(self.affordable_bytes(replica));
        replica.raft.catching_up_after(limit)
    }

    /// How many encoded bytes of log the budget can spare for peers.
    fn affordable_bytes(&self, replica: &Replica) -> u64 {
        let (memory, share) = (log_memory(replica), self.budget / 4 * 3);
        if memory > share {
            replica.raft.log_bytes() * (share * 1_000 / memory) / 1_000
        } else {
            u64::MAX
        }
    }
}
