//! Members whose clocks are known to be wrong lead only if no other member can.
// See docs/design-rules.md#clocks.

use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::raft::{Effect, Raft, State};

/// Longest election timeouts for which a member with a wrong clock leaves the leadership to others.
/// It also waits this long between attempts to hand over.
const TIMEOUTS: u64 = 10;

#[derive(Clone, Default)]
pub(in crate::raft) struct WrongClocks {
    /// Each clock's offset from the majority's, in microseconds.
    ahead: Vec<(NodeId, i64)>,
    /// The earliest time for the next attempt to hand over.
    hand_over_at: Time,
}

impl Raft {
    /// Sets the members whose clocks are wrong, each with the microseconds by which it is ahead.
    pub(crate) fn set_wrong_clocks(&mut self, ahead: Vec<(NodeId, i64)>) {
        if !self.config.has_planted_bug(Flaw::WrongClockLeads) {
            self.wrong_clocks.ahead = ahead;
        }
    }

    fn offset(&self, id: NodeId) -> Option<i64> {
        let mut wrong = self.wrong_clocks.ahead.iter();
        wrong.find_map(|(member, ahead)| (*member == id).then_some(*ahead))
    }

    pub(crate) fn has_wrong_clock(&self, id: NodeId) -> bool {
        self.offset(id).is_some()
    }

    /// The present time for timestamps and expiring znodes, corrected if this node's clock is known
    /// to be wrong.
    pub(crate) fn date(&self) -> Time {
        let ahead = self.offset(self.config.id).unwrap_or(0);
        Time(self.now.0.saturating_sub_signed(ahead))
    }

    /// Whether this node leaves elections to members with better clocks. It may have the only log
    /// that can win, so it does not wait forever.
    pub(in crate::raft) fn leaves_election_to_others(&self) -> bool {
        let State::Follower { leader, heard } = self.state else {
            return false;
        };
        let waits = leader.is_some() || self.now < heard + self.wrong_clock_wait();
        waits && self.has_wrong_clock(self.config.id)
    }

    /// Starts a leadership transfer if this leader's clock is wrong.
    pub(in crate::raft) fn hand_over_wrong_clock(&mut self, out: &mut Vec<Effect>) {
        if self.has_wrong_clock(self.config.id)
            && self.wrong_clocks.hand_over_at <= self.now
            && self.hand_over(self.now, None, out)
        {
            self.wrong_clocks.hand_over_at = self.now + self.wrong_clock_wait();
        }
    }

    fn wrong_clock_wait(&self) -> Span {
        self.config.election_max.times(TIMEOUTS)
    }
}
