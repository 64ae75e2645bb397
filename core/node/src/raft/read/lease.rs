//! Lease reads, off by default: a leader that a quorum has promised not to replace answers
//! linearizable reads without a round trip. Both sides of the promise are here. Leases are only as
//! good as the clocks, whose rates must agree within `NodeConfig::clock_drift_per_mille`.
//!
//! ```text
//! leader    round sent |---- lease, a little shorter ----|
//! follower      round received |---- shortest election timeout ----|
//! ```
//!
//! The follower votes for no other candidate during its interval. The lease begins earlier and is
//! shorter, so it ends before the promise does.

use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::{Flaw, without_drift};
use crate::raft::config::RaftConfig;
use crate::raft::note::VoteRefusal;
use crate::raft::replication::progress::Progress;
use crate::raft::{Raft, State};

/// The promise to vote for no other candidate than this leader for a while. Unlike leader
/// stickiness, it outlives a broken link, a change of role and a restart.
#[derive(Clone, Copy, Default)]
pub(in crate::raft) struct Promise {
    /// The leader; `None` after a restart, when it is unknown.
    pub(in crate::raft) to: Option<NodeId>,
    until: Time,
}

impl Promise {
    /// The promise given at `now`; an empty one if leases are off.
    fn given(config: &RaftConfig, to: Option<NodeId>, now: Time) -> Self {
        if config.lease_reads {
            Self {
                to,
                until: now + config.election_min,
            }
        } else {
            Self::default()
        }
    }
}

/// How long a peer's promises last, according to its own settings.
#[derive(Clone, Copy)]
pub(in crate::raft) struct PeerPromise {
    peer: NodeId,
    length: Span,
    /// Replies to earlier rounds may come from a process with other settings.
    since: Time,
}

impl Raft {
    /// The end of this leader's lease. `None` without a lease.
    #[must_use]
    pub fn lease(&self) -> Option<Time> {
        let State::Leader(leadership) = &self.state else {
            return None;
        };
        // A member that was asked to campaign may win at any time, whatever the others have
        // promised.
        if !self.config.lease_reads || self.transfer.is_some() || leadership.sent_timeout_now {
            return None;
        }
        let end = |peer: &Progress| peer.promised + self.lease_from(peer);
        let until = self
            .quorum()
            .reached(leadership.reached((self.config.id, Time::NEVER), end));
        (self.now < until).then_some(until)
    }

    /// For how long this leader relies on a peer's last promise.
    pub(in crate::raft) fn lease_from(&self, peer: &Progress) -> Span {
        let own = self.config.election_min;
        let length = match self
            .peer_promises
            .iter()
            .find(|promise| promise.peer == peer.id)
        {
            _ if self.config.has_planted_bug(Flaw::PromisesAssumedEqual) => own,
            Some(promise) if peer.promised < promise.since => Span(0),
            Some(promise) => promise.length.min(own),
            None => own,
        };
        without_drift(length, self.config.clock_drift_per_mille)
    }

    /// Notes how long a peer's promises last from now on.
    pub(crate) fn set_peer_promise(&mut self, since: Time, peer: NodeId, length: Span) {
        self.peer_promises.retain(|promise| promise.peer != peer);
        self.peer_promises.push(PeerPromise {
            peer,
            length,
            since,
        });
    }

    /// Keeps a promise that the previous process may have given under other settings.
    pub(crate) fn keep_earlier_promise(&mut self, until: Time) {
        if self.promise.until < until {
            self.promise = Promise { to: None, until };
        }
    }

    /// Renews the promise to the leader of this term. False if leases are off.
    pub(in crate::raft) fn promise(&mut self, leader: NodeId) -> bool {
        let earlier = self.promise.until;
        self.promise = Promise::given(&self.config, Some(leader), self.now);
        self.promise.until = self.promise.until.max(earlier);
        self.config.lease_reads
    }

    /// Assumes that a promise was given just before this start. A node without a term has given
    /// none, and the only member has no leader to give one to.
    pub(in crate::raft) fn promise_at_start(&mut self) {
        let alone = self.audience().is_empty();
        if 0 < self.vote.term.0 && !alone {
            self.promise = Promise::given(&self.config, None, self.now);
        }
    }

    /// When the promise ends. Then this node may campaign, and vote for any candidate.
    pub(in crate::raft) fn promised_until(&self) -> Time {
        self.promise.until
    }

    /// The refusal of a candidate that the promise excludes.
    pub(in crate::raft) fn refusal_by_promise(&self, candidate: NodeId) -> Option<VoteRefusal> {
        let Promise { to, until } = self.promise;
        let excludes = self.now < until && to != Some(candidate);
        excludes.then_some(VoteRefusal::Promised { to })
    }
}
