//! The stages of a leadership transfer and their time limits, which follow the successor's disk.
//!
//! ```text
//! |-- catching up --|-- the last entries --|-- the successor's vote --|-- the others' votes --|
//!   writes accepted |------------------ writes refused ---------------| no longer the leader
//! ```
//!
//! A write that is accepted during the successor's vote could cost it the election.
// See docs/design-rules.md#handovers.

use super::LeadershipTransfer;
use crate::base::time::{Span, Time};
use crate::raft::replication::progress::Progress;
use crate::raft::{Raft, State};

/// The time that a successor has to catch up while the leader accepts writes.
const CATCH_UP_LIMIT: Span = Span::from_ms(10_000);
/// The longest refusal of writes: three syncs of the slowest supported disk.
const REFUSAL_LIMIT: Span = Span::from_ms(6_000);
/// A successor that takes longer to acknowledge an entry could not also vote within that limit.
const SLOWEST_ACK: Span = Span::from_ms(4_500);
/// How long a member that no longer leads waits to learn who does.
const ELECTION_LIMIT: Span = Span::from_ms(18_000);
/// The pause after a failed attempt is first four times its cost, and doubles up to 16 times.
const PAUSE_FACTORS: [u64; 3] = [4, 8, 16];
const LONGEST_PAUSE: Span = Span::from_ms(60_000);

/// Spaces out the transfers that a leader starts by itself.
#[derive(Clone, Copy, Default)]
pub(in crate::raft) struct Retry {
    failures: usize,
    pub(super) not_before: Time,
}

impl Raft {
    /// Starts to refuse writes if the target is ready for that, and updates the deadline.
    pub(in crate::raft) fn review_transfer(&mut self) {
        let (State::Leader(leadership), Some(mut transfer)) = (&self.state, self.transfer) else {
            return;
        };
        let target = leadership.peers.iter().find(|peer| peer.id == transfer.to);
        let Some(target) = target else {
            return;
        };
        // A leader whose disk hangs is about to step down, and cannot wait.
        let must_hurry = self.stall_due() <= self.now;
        if transfer.refuses_since.is_none() && (must_hurry || self.is_nearly_caught_up(target)) {
            (transfer.refuses_since, transfer.until) = (Some(self.now), self.now);
        }
        transfer.until = match transfer.refuses_since {
            // The acknowledgement of the last entries can show that the disk is slower by now.
            Some(since) => transfer.until.max(since + self.refusal_limit(target)),
            None => {
                let silent_at = self.silent_at(target.heard.max(transfer.begun));
                silent_at.min(transfer.begun + CATCH_UP_LIMIT)
            }
        };
        self.transfer = Some(transfer);
    }

    fn refusal_limit(&self, target: &Progress) -> Span {
        let twice = target.sync_time.longest().times(2);
        twice.max(self.config.election_max).min(REFUSAL_LIMIT)
    }

    /// Whether the target can be expected to store the rest of the log and its vote in time.
    fn is_nearly_caught_up(&self, target: &Progress) -> bool {
        if self.silent_at(target.heard) <= self.now {
            return false;
        }
        if target.matched == self.log.last().index {
            return true;
        }
        let times = &target.sync_time;
        let usual = times.longest().max(times.waited(self.now));
        let is_fast = usual.times(3) <= self.config.election_max;
        // An acknowledgement that has just arrived means that a slow disk is starting its next
        // sync, which usually covers everything that it was sent.
        let starts_sync = times
            .ended_at(self.now)
            .is_some_and(|took| took <= SLOWEST_ACK);
        target.is_streaming() && self.commit < target.next && (is_fast || starts_sync)
    }

    /// When a leader with a stalled disk steps down, although its transfer has not ended.
    pub(in crate::raft) fn stalled_transfer_due(&self) -> Time {
        if self.transfer.is_some() {
            self.stall_due() + self.config.election_max
        } else {
            Time::NEVER
        }
    }

    /// Extends the deadline to allow for the election. This leader is stepping down, so waiting no
    /// longer blocks any writes.
    pub(in crate::raft) fn await_next_leader(&mut self) {
        if let Some(transfer) = &mut self.transfer {
            transfer.until = self.now + ELECTION_LIMIT;
        }
    }

    /// Postpones the next automatic transfer. The longer this one has refused writes, the longer
    /// the pause, so that a leader which cannot hand over still accepts writes most of the time.
    pub(super) fn back_off_after(&mut self, failed: &LeadershipTransfer) {
        let refused = self.now.since(failed.refuses_since.unwrap_or(self.now));
        let cost = refused.min(REFUSAL_LIMIT).max(self.config.election_max);
        let failures = self.transfer_retry.failures.min(PAUSE_FACTORS.len() - 1);
        self.transfer_retry = Retry {
            failures: failures + 1,
            not_before: self.now + cost.times(PAUSE_FACTORS[failures]).min(LONGEST_PAUSE),
        };
    }
}
