//! Holds back writes while the log has filled its share of the memory budget.
// See docs/design-rules.md#memory-budget.

use super::Snapshots;
use super::policy::log_memory;
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;

/// A longer hold is worth a warning.
const LONG: Span = Span::from_ms(1_000);

#[derive(Clone, Copy)]
pub(super) struct Hold {
    since: Time,
    counted_until: Time,
}

impl Snapshots {
    /// Holds back new entries only while a snapshot is in progress, so a member that cannot take
    /// one does not block writes.
    pub(in crate::node) fn hold_back_writes(&mut self, replica: &mut Replica) {
        let now = replica.now;
        if let Some(hold) = self.hold {
            let is_long = |end: Time| end.since(hold.since) > LONG;
            self.health.held_back = self.health.held_back + now.since(hold.counted_until);
            self.health.long_holds += u64::from(is_long(now) && !is_long(hold.counted_until));
        }
        replica.raft.is_log_full = log_memory(replica) > self.budget
            && self.health.mismatch.is_none()
            && (self.taking.is_some() || replica.raft.is_cutting());
        self.hold = replica.raft.is_log_full.then(|| Hold {
            since: self.hold.map_or(now, |hold| hold.since),
            counted_until: now,
        });
    }

    /// Whether the log is full and the disk has stopped saving the snapshot. Reports that once per
    /// `NodeConfig::stall_limit_max`.
    pub(in crate::node) fn take_stall(&mut self, replica: &Replica) -> bool {
        let is_full = replica.raft.is_log_full;
        if is_full && replica.now < self.progressed_at + replica.config.stall_limit_max() {
            return false;
        }
        self.progressed_at = replica.now;
        self.health.stalls += u64::from(is_full);
        is_full
    }
}
