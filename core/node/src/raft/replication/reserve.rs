//! Followers in reserve: a follower that a busy leader does not need for a quorum gets entries only
//! once they are committed, and syncs several at a time. This affects only when entries are sent
//! and written, never what is committed.
// See docs/design-rules.md#reserve.

use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::raft::leadership::Leadership;
use crate::raft::membership::quorum::Quorum;
use crate::raft::{Raft, State};

impl Leadership {
    /// Puts the peers with the fewest wins in reserve, as long as the leader and the others are a
    /// quorum.
    fn end_race(&mut self, leader: NodeId, quorum: Quorum<'_>) {
        for wins in 0..=self.timing.race_commits() {
            for at in 0..self.peers.len() {
                if self.peers[at].wins == wins {
                    self.peers[at].is_in_reserve = true;
                    let of = self.reached((leader, 1), |peer| u64::from(!peer.is_in_reserve));
                    self.peers[at].is_in_reserve = quorum.reached(of) == 1;
                }
            }
        }
    }

    /// Lets all peers get new entries again.
    fn begin_race(&mut self, now: Time) {
        self.timing.begin_race(now);
        for peer in &mut self.peers {
            (peer.wins, peer.is_in_reserve) = (0, false);
        }
    }
}

impl Raft {
    /// Times the commits of a leader, puts followers in reserve after a race, and takes them out of
    /// reserve for the next race.
    pub(in crate::raft) fn review_reserve(&mut self) {
        let (limit, now, commit) = (self.config.reserve_wait, self.now, self.commit);
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        if limit == Span(0) {
            return;
        }
        let is_slow_or_idle = leadership.timing.is_slow_or_idle(limit, now);
        if let Some(entry) = leadership.timing.stop(commit, now) {
            for peer in &mut leadership.peers {
                peer.wins += u64::from(entry <= peer.matched);
            }
            if leadership.timing.ends_race() {
                leadership.end_race(self.config.id, self.membership.quorum());
            }
        }
        if is_slow_or_idle || leadership.timing.is_over(limit, now) || self.transfer.is_some() {
            leadership.begin_race(now);
        }
        if commit < leadership.released {
            leadership.timing.start(leadership.released, now);
        }
    }

    /// Whether this node leads, and keeps a follower in reserve.
    pub(crate) fn has_reserve(&self) -> bool {
        matches!(&self.state, State::Leader(it) if it.peers.iter().any(|peer| peer.is_in_reserve))
    }

    /// Whether to postpone writing the entries up to `last`, to batch them with later ones. That
    /// requires them to be committed without this node, and the delayed acks must not fill the
    /// leader's window.
    pub(in crate::raft) fn postpones_write(&mut self, last: Index) -> bool {
        let (config, disk) = (&self.config, &self.disk);
        let due = self.write_due.min(self.now + config.reserve_wait);
        let postpones = self.now < due
            && last <= self.commit
            && disk.handed() < last
            && !disk.has_work(disk.handed())
            && disk.waiting().0 < config.inflight_messages as usize / 4
            && self.log.bytes_after(disk.handed()) < config.inflight_bytes / 16;
        self.write_due = if postpones { due } else { Time::NEVER };
        postpones
    }

    /// How far the state machine applies. A node that may postpone writes does not wait for its own
    /// disk: committed entries are durable on a quorum.
    pub(crate) fn applicable(&self) -> Index {
        match self.config.reserve_wait {
            Span(0) => self.ready(),
            _ => self.ready().max(self.commit),
        }
    }
}
