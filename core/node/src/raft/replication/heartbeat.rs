//! Rounds of heartbeats, which confirm that a quorum still follows this leader.

use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::config::Flaw;
use crate::raft::leadership::Leadership;
use crate::raft::{Effect, Raft, State};

impl Raft {
    /// Asks for a heartbeat round at the end of this step. Once `confirmed_round` reaches the
    /// returned number, a quorum has followed this leader at some moment after this call. On a node
    /// that does not lead, the number is never reached.
    pub fn begin_round(&mut self, now: Time) -> u64 {
        self.now = self.now.max(now);
        match &mut self.state {
            State::Leader(leadership) => {
                leadership.round_requested = true;
                self.round + 1
            }
            _ => u64::MAX,
        }
    }

    /// The last round that this node has sent.
    pub(crate) const fn round(&self) -> u64 {
        self.round
    }

    /// The highest round that a quorum has answered in this leadership; 0 if there is none.
    #[must_use]
    pub fn confirmed_round(&self) -> u64 {
        let State::Leader(leadership) = &self.state else {
            return 0;
        };
        let own = self.round + u64::from(leadership.round_requested);
        let of = leadership.reached((self.config.id, own), |peer| peer.round);
        self.quorum().reached(of)
    }

    /// When a leader without further answers steps down, so that its clients look for one that can
    /// commit (dissertation, section 6.2). Answers count from the moment when their rounds were
    /// sent.
    pub(in crate::raft) fn quorum_due(&self) -> Time {
        match &self.state {
            _ if self.config.has_planted_bug(Flaw::NoQuorumCheck) => Time::NEVER,
            _ if self.config.has_planted_bug(Flaw::CommitsAlone) => Time::NEVER,
            State::Leader(leadership) => self.silent_from(leadership),
            _ => Time::NEVER,
        }
    }

    /// When the latest round that a quorum has answered will be an election timeout old.
    pub(in crate::raft) fn silent_from(&self, leadership: &Leadership) -> Time {
        let of = leadership.reached((self.config.id, Time::NEVER), |peer| peer.answered);
        let answered = self.quorum().reached(of);
        answered + self.config.election_max + self.extra_timeout(answered)
    }

    /// Requests a round if a heartbeat is due.
    pub(in crate::raft) fn request_heartbeat_round(&mut self) {
        if let State::Leader(leadership) = &mut self.state
            && leadership.heartbeat_due() <= self.now
        {
            leadership.round_requested = true;
            leadership.drop_removed_peers(self.config.farewell, self.now);
        }
    }

    pub(in crate::raft) fn on_heartbeat_reply(
        &mut self,
        from: NodeId,
        round: u64,
        promised: bool,
        out: &mut Vec<Effect>,
    ) {
        if round > self.round {
            return;
        }
        let last = self.log.last().index;
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let sent = leadership.sent_at(round);
        let Some(peer) = leadership.peer_mut(from) else {
            return;
        };
        if let Some(sent) = sent {
            peer.time_round_trip(self.now.since(sent));
        }
        let sent = sent.unwrap_or_default();
        // A reply confirms only the round that it names: a later one may not have arrived.
        peer.round = peer.round.max(round);
        if self.config.has_planted_bug(Flaw::LateAnswersConfirm) {
            peer.round = self.round;
        }
        peer.answered = peer.answered.max(sent);
        peer.heard = self.now;
        if promised {
            // The lease counts from the sending of the round, so it ends before the follower's
            // promise, which counts from its arrival (dissertation, section 6.4.1).
            peer.promised = peer.promised.max(sent);
            if self.config.has_planted_bug(Flaw::LeaseFromReceipt) {
                peer.promised = self.now;
            }
        }
        peer.advance_catch_up(last, self.config.election_min, self.now);
        self.repeat_lost(from, out);
    }
}
