//! The election of a leader's chosen successor. It has no rival, so a timeout would only make slow
//! voters sync another term. The successor therefore repeats its requests like heartbeats, which
//! restarts the election timers of those who have voted for it.
// See docs/design-rules.md#handovers.

use alloc::vec::Vec;

use crate::base::time::Time;
use crate::raft::election::back_off::LONGEST;
use crate::raft::message::Message;
use crate::raft::{Effect, Raft, State};

#[derive(Clone, Copy)]
pub(in crate::raft) struct Repeats {
    next: Time,
    /// From then on, the election times out as usual.
    until: Time,
}

impl Raft {
    pub(super) fn wait_for_slow_voters(&mut self) {
        if let State::Candidate(ballot) = &mut self.state {
            ballot.repeats = Some(Repeats {
                next: self.now + self.config.heartbeat,
                until: self.now + LONGEST,
            });
        }
    }

    pub(in crate::raft) fn repeat_due(&self) -> Time {
        match &self.state {
            // A refusal means that there is a rival, or a member with a longer log.
            State::Candidate(ballot) if ballot.refused.is_empty() => {
                let repeats = ballot
                    .repeats
                    .filter(|repeats| repeats.next < repeats.until);
                repeats.map_or(Time::NEVER, |repeats| repeats.next)
            }
            _ => Time::NEVER,
        }
    }

    pub(in crate::raft) fn repeat_vote_requests(&mut self, out: &mut Vec<Effect>) {
        if self.now < self.repeat_due() {
            return;
        }
        if !self.disk.holds(self.disk.vote()) {
            // The wait for the voters starts when the first requests are sent.
            return self.wait_for_slow_voters();
        }
        if let State::Candidate(ballot) = &mut self.state
            && let Some(repeats) = &mut ballot.repeats
        {
            repeats.next = self.now + self.config.heartbeat;
        }
        let request = Message::Vote {
            term: self.vote.term,
            last: self.log.last(),
            transfer: true,
        };
        self.send_to_peers(&request, self.disk.vote(), out);
        self.reset_election_timer();
    }
}
