//! The readable state of Raft, for the node, the page, metrics and tests.

mod fingerprint;

use alloc::vec::Vec;

use super::message::{Entry, Message, SnapshotMeta};
use super::note::Role;
use super::{Raft, SharedEntries, State};
use crate::base::id::{Index, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::members::Configuration;

pub use super::note::PeerState;

/// The progress of a peer, as its leader knows it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct PeerView {
    /// The ID of the peer.
    pub id: NodeId,
    /// How entries are sent to the peer.
    pub state: PeerState,
    /// The last entry that is known to be durable at the peer.
    pub matched: Index,
    /// The next entry that the peer will be sent.
    pub next: Index,
    /// Appends in flight to the peer.
    pub inflight: u32,
    /// Encoded bytes of the entries in flight. A probe is not counted.
    pub inflight_bytes: u64,
    /// The send time of the latest heartbeat round that the peer has answered. Before the first
    /// answer, when it became a peer.
    pub answered: Time,
    /// The send time of the latest heartbeat round that the peer has answered with a promise.
    /// Leases depend on it.
    pub promised: Option<Time>,
    /// When the peer was removed from the configuration; `None` for a member.
    pub left: Option<Time>,
    /// Whether the peer is a voter, or a learner that may become one.
    pub caught_up: bool,
}

/// A message that waits until the facts in it are durable.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WithheldView {
    /// The receiver.
    pub to: NodeId,
    /// The message.
    pub message: Message,
}

impl Raft {
    /// Whether this node leads its term, as far as it knows.
    #[must_use]
    pub fn is_leader(&self) -> bool {
        matches!(self.state, State::Leader(_))
    }

    /// Whether this node is a leader whose no-op entry is committed and durable here. It then knows
    /// everything that was committed before its term (Raft paper, section 8).
    #[must_use]
    pub fn serving(&self) -> bool {
        match &self.state {
            State::Leader(leadership) => leadership.noop_index() <= self.ready(),
            _ => false,
        }
    }

    /// The current term.
    #[must_use]
    pub fn term(&self) -> Term {
        self.vote.term
    }

    /// Whether the current term is on this node's disk.
    #[must_use]
    pub fn term_is_durable(&self) -> bool {
        self.disk.holds(self.disk.term())
    }

    /// The role of this node in its term.
    #[must_use]
    pub fn role(&self) -> Role {
        match self.state {
            State::Follower { .. } => Role::Follower,
            State::PreCandidate(_) => Role::PreCandidate,
            State::Candidate(_) => Role::Candidate,
            State::Leader(_) => Role::Leader,
        }
    }

    /// The candidate that got this node's vote in this term.
    #[must_use]
    pub fn voted_for(&self) -> Option<NodeId> {
        self.vote.voted_for
    }

    /// The leader of this term, if this node knows it.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        match self.state {
            State::Follower { leader, .. } => leader,
            State::PreCandidate(_) | State::Candidate(_) => None,
            State::Leader(_) => Some(self.config.id),
        }
    }

    /// The commit index that this node knows.
    #[must_use]
    pub fn commit(&self) -> Index {
        self.commit
    }

    /// The last entry on this node's disk.
    #[must_use]
    pub fn durable(&self) -> Index {
        self.disk.durable()
    }

    /// When the oldest unreported write began.
    pub(crate) fn writing_since(&self) -> Option<Time> {
        self.disk.waits_since()
    }

    /// The number of unreported writes.
    pub(crate) fn writes_in_flight(&self) -> usize {
        self.disk.in_flight()
    }

    /// The last entry of the log.
    #[must_use]
    pub fn last(&self) -> LogId {
        self.log.last()
    }

    /// By how much the timestamp of the last entry is ahead of this node's clock.
    // See docs/design-rules.md#clocks.
    #[must_use]
    pub fn stamp_ahead(&self) -> Span {
        self.log.last_stamp().since(self.now)
    }

    /// The first index that is in memory; the index after the last if none is.
    #[must_use]
    pub fn first_index(&self) -> Index {
        self.log.base().index.next()
    }

    /// The entry at `index`, if it is in memory.
    #[must_use]
    pub fn entry(&self, index: Index) -> Option<&Entry> {
        self.log.entry(index)
    }

    /// The entries from `index` on that are contiguous in memory. They can be read while this node
    /// changes.
    pub(crate) fn shared_entries(&self, index: Index) -> SharedEntries {
        self.log.shared_entries(index)
    }

    /// Encoded bytes of the entries in memory.
    #[must_use]
    pub fn log_bytes(&self) -> u64 {
        self.log.bytes()
    }

    /// Encoded bytes of the entries in memory after this one.
    pub(crate) fn log_bytes_after(&self, index: Index) -> u64 {
        self.log.bytes_after(index.min(self.log.last().index))
    }

    /// The first entry of the longest tail up to `last` that fits into this many encoded bytes.
    #[must_use]
    pub fn tail(&self, last: Index, limit_bytes: u64) -> Index {
        self.log.tail(last, limit_bytes)
    }

    /// Encoded bytes of the uncommitted entries. The number comes from the log itself, so that no
    /// counter can drift.
    #[must_use]
    pub fn uncommitted_bytes(&self) -> u64 {
        self.log.bytes_after(self.commit)
    }

    /// Encoded bytes of the committed entries that are not durable here. Without
    /// `NodeConfig::reserve_wait` they are not applied.
    #[must_use]
    pub fn unapplied_bytes(&self) -> u64 {
        // By a planted bug, more than the committed entries may be applied.
        let unready = self.log.bytes_after(self.ready());
        unready.saturating_sub(self.uncommitted_bytes())
    }

    /// Encoded bytes of the messages that wait for the disk.
    #[must_use]
    pub fn withheld_bytes(&self) -> u64 {
        self.disk.withheld_bytes().0
    }

    /// Read index requests that wait at this leader.
    #[must_use]
    pub fn waiting_reads(&self) -> usize {
        match &self.state {
            State::Leader(leadership) => leadership.waiting_reads.len(),
            _ => 0,
        }
    }

    /// The voters in force, in ascending order; in a joint phase those of the new set.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        self.membership.voters()
    }

    /// The configuration in force: the newest in the log.
    #[must_use]
    pub fn configuration(&self) -> &Configuration {
        self.membership.configuration()
    }

    /// The index of the configuration in force; 0 for the first one.
    #[must_use]
    pub fn configuration_index(&self) -> Index {
        self.membership.index()
    }

    /// The configuration that was in force at `index`, which must not be below the snapshot in
    /// force.
    #[must_use]
    pub fn configuration_at(&self, index: Index) -> &Configuration {
        self.membership.at(index)
    }

    /// The snapshot in force.
    #[must_use]
    pub fn snapshot(&self) -> Option<&SnapshotMeta> {
        self.snapshot.as_ref()
    }

    /// When the election timer started and when it runs out. A leader returns the times of its
    /// quorum check instead.
    #[must_use]
    pub fn election_timer(&self) -> (Time, Time) {
        if self.is_leader() {
            let due = self.quorum_due();
            return (due - self.config.election_max, due);
        }
        (self.timer.armed, self.timer.due)
    }

    /// When a follower last heard its leader; `None` without a leader.
    #[must_use]
    pub fn heard(&self) -> Option<Time> {
        match self.state {
            State::Follower {
                leader: Some(_),
                heard,
            } if Time(0) < heard => Some(heard),
            _ => None,
        }
    }

    /// The members that have granted their vote or pre-vote in the election in progress.
    #[must_use]
    pub fn votes(&self) -> Vec<NodeId> {
        match &self.state {
            State::PreCandidate(ballot) | State::Candidate(ballot) => ballot.granted.clone(),
            State::Follower { .. } | State::Leader(_) => Vec::new(),
        }
    }

    /// The progress of a leader's peers; empty on other nodes.
    #[must_use]
    pub fn peers(&self) -> Vec<PeerView> {
        match &self.state {
            State::Leader(leadership) => leadership.views(),
            _ => Vec::new(),
        }
    }

    /// The messages that wait for the disk.
    #[must_use]
    pub fn withheld(&self) -> Vec<WithheldView> {
        self.disk.withheld()
    }

    /// Feeds the state of the protocol and the rolling hash of the log into a digest.
    // See docs/design-rules.md#determinism.
    pub fn digest(&self, into: &mut impl FnMut(u64)) {
        let index = |id: Option<NodeId>| id.map_or(0, |id| id.0);
        into(self.vote.term.0);
        into(index(self.vote.voted_for));
        into(self.role() as u64);
        into(index(self.leader()));
        into(self.log.base().index.0);
        into(self.log.last().index.0);
        into(self.log.hash());
        into(self.commit.0);
        into(self.disk.durable().0);
        into(self.disk.handed().0);
        into(self.disk.issued().0);
        into(self.disk.waiting().0 as u64);
        into(self.snapshot.as_ref().map_or(0, |meta| meta.last.index.0));
        into(self.installing.as_ref().map_or(0, |meta| meta.last.index.0));
        into(self.rng.clone().next_u64());
        into(self.timer.due.0);
        into(self.transfer_due().0);
        into(self.promised_until().0);
        self.read_index_requests.digest(into);
        into(self.round);
        into(self.ballot);
        into(self.membership.index().0);
        into(self.membership.voters().len() as u64);
        if let State::Leader(leadership) = &self.state {
            leadership.digest(into);
        }
        into(u64::from(self.halted));
    }
}
