//! When a snapshot is taken, how fast it is saved, and how much of the log stays
//! (docs/design-rules.md#snapshots).

use super::Snapshots;
use crate::base::id::Index;
use crate::base::time::Span;
use crate::config::Flaw;
use crate::node::replica::Replica;

/// How many times `NodeConfig::compact_bytes` the log may hold for a peer that catches up.
const CATCH_UP_LOGS: u64 = 8;
/// The most bytes of snapshot for each byte of log.
const AMPLIFICATION: u64 = 3;
/// For how long a leader expects a silent member back: enough to reboot a machine.
pub(super) const ABSENCE: Span = Span::from_ms(300_000);

/// How many parts of a snapshot go to the disk.
pub(super) struct Pace {
    pub(super) per_step: u64,
    /// Parts that the disk has not reported yet. They share a sync.
    pub(super) in_flight: u64,
}

/// Whether the tree is large enough for its snapshots to be paced and staggered.
pub(in crate::node) fn is_large(replica: &Replica) -> bool {
    replica.config.lean && replica.machine.tree.record_bytes() > replica.config.compact_bytes
}

pub(super) fn pace(replica: &Replica) -> Pace {
    if is_large(replica) {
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

impl Snapshots {
    /// Whether the log has grown enough since the snapshot up to `covered`.
    pub(super) fn is_due(&self, covered: Index, replica: &Replica) -> bool {
        let (raft, config) = (&replica.raft, &replica.config);
        // Entries that a peer still needs would outlast the snapshot, so they do not count.
        let end = self.needed_after(replica).unwrap_or(raft.last().index);
        let mut entries = end.0 + 1 - raft.first_index().0;
        let mut bytes = raft.log_bytes() - raft.log_bytes_after(end);
        if is_large(replica) {
            // Each member has its own period, so that a majority is rarely busy with snapshots.
            let members = raft.configuration().members();
            let rank = members.iter().filter(|it| it.id < config.id).count() as u64;
            let scale = 2 * members.len().max(1) as u64;
            let stagger = |grown: u64| grown * scale / (scale + rank);
            entries = stagger(end.0.saturating_sub(covered.0));
            bytes = stagger(
                raft.log_bytes_after(covered)
                    .saturating_sub(raft.log_bytes_after(end)),
            );
            if bytes * AMPLIFICATION < replica.machine.tree.record_bytes() {
                return false;
            }
        }
        bytes
            > config
                .compact_bytes
                .max(2 * config.keep_bytes)
                .max(self.bytes)
            || entries > config.compact_entries.max(2 * config.keep_entries)
    }

    /// The entry after which the log is kept for peers that are behind.
    pub(super) fn needed_after(&self, replica: &Replica) -> Option<Index> {
        let limit = replica.config.compact_bytes.saturating_mul(CATCH_UP_LOGS);
        let mut needed = replica.raft.catching_up_after(limit.max(self.bytes));
        if is_large(replica) {
            // A longer log would cost more to send than the snapshot.
            let absent = replica.raft.awaited_after(ABSENCE, self.bytes);
            needed = needed.into_iter().chain(absent).min();
        }
        needed.filter(|_| !replica.config.has(Flaw::SnapshotPartPerRoundTrip))
    }
}
