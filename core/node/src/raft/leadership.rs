//! What only a leader keeps: the progress of its peers, its heartbeat rounds and the reads that
//! wait for one.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::config::RaftConfig;
use super::read::WaitingRead;
use super::replication::progress::Progress;
use super::replication::timing::Timing;
use super::view::PeerView;
use crate::base::batch::Batch;
use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::members::{Configuration, MemberRole};

/// At most this many send times of rounds are kept per heartbeat interval.
const ROUNDS_PER_HEARTBEAT: u64 = 4;

/// The state of a leader in its term.
#[derive(Clone)]
pub(super) struct Leadership {
    /// The no-op entry, the first entry of this leader's term.
    noop_index: Index,
    /// The last entry that may go to the disk and to peers. Those after it wait for their batch.
    pub(super) released: Index,
    pub(super) batch: Batch,
    pub(super) timing: Timing,
    /// The other members, and removed members that may not know of their removal. In ascending
    /// order.
    pub(super) peers: Vec<Progress>,
    /// When the next heartbeat is due.
    heartbeat_due: Time,
    /// Whether another member was asked to campaign in this term. It may do so at any time.
    pub(super) sent_timeout_now: bool,
    /// Whether a heartbeat round goes out at the end of this step.
    pub(super) round_requested: bool,
    /// Numbers and send times of recent rounds, in ascending order. Rounds that followed each other
    /// closely are left out.
    rounds: VecDeque<(u64, Time)>,
    /// Read index requests that wait, in ascending order of round and index.
    pub(super) waiting_reads: VecDeque<WaitingRead>,
}

impl Leadership {
    pub(super) fn new(noop_index: Index, now: Time) -> Self {
        Self {
            noop_index,
            released: noop_index,
            batch: Batch::new(),
            timing: Timing::default(),
            peers: Vec::new(),
            heartbeat_due: now,
            sent_timeout_now: false,
            round_requested: true,
            rounds: VecDeque::new(),
            waiting_reads: VecDeque::new(),
        }
    }

    /// Sets the peers to replicate to. New peers start at `next`. Removed members are kept for
    /// `NodeConfig::farewell`, so that they learn of their removal.
    pub(super) fn track_peers(
        &mut self,
        audience: &[NodeId],
        configuration: &Configuration,
        next: Index,
        now: Time,
    ) {
        for id in audience {
            let place = self.peers.binary_search_by_key(id, |peer| peer.id);
            let role = configuration.member(*id).map(|member| member.role);
            let (Ok(at) | Err(at)) = place;
            match place {
                Err(_) => self.peers.insert(at, Progress::new(*id, next, now)),
                // The ID belongs to a member again, perhaps with another data directory.
                Ok(_) if role.is_some() && self.peers[at].removed.is_some() => {
                    self.peers[at] = Progress::new(*id, next, now);
                }
                Ok(_) => {}
            }
            let is_learner = role == Some(MemberRole::Learner);
            self.peers[at].set_learner(is_learner, next.prev(), now);
        }
        for peer in &mut self.peers {
            peer.removed = match configuration.member(peer.id) {
                Some(_) => None,
                None => peer.removed.or(Some(now)),
            };
        }
    }

    /// Drops the peers that were removed at least this long ago.
    pub(super) fn drop_removed_peers(&mut self, farewell: Span, now: Time) {
        self.peers
            .retain(|peer| peer.removed.is_none_or(|since| now < since + farewell));
    }

    pub(super) fn noop_index(&self) -> Index {
        self.noop_index
    }

    /// When the next heartbeat is due; never without peers.
    pub(super) fn heartbeat_due(&self) -> Time {
        if self.peers.is_empty() {
            Time::NEVER
        } else {
            self.heartbeat_due
        }
    }

    /// When the next peer is told the commit index.
    pub(super) fn commit_due(&self, commit: Index, config: &RaftConfig) -> Time {
        let due = |peer: &Progress| peer.commit_due(commit, config);
        self.peers.iter().map(due).min().unwrap_or(Time::NEVER)
    }

    pub(super) fn views(&self) -> Vec<PeerView> {
        self.peers.iter().map(Progress::view).collect()
    }

    pub(super) fn peer_mut(&mut self, id: NodeId) -> Option<&mut Progress> {
        self.peers.iter_mut().find(|peer| peer.id == id)
    }

    /// Feeds this leadership into a digest.
    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        into(self.heartbeat_due.0);
        into(self.waiting_reads.len() as u64);
        for peer in &self.peers {
            let view = peer.view();
            into(view.id.0);
            into(view.state as u64);
            into(view.matched.0);
            into(view.next.0);
            into(u64::from(view.inflight));
            into(peer.sent_commit.0);
            into(peer.round);
            into(peer.answered.0);
            into(peer.promised.0);
        }
    }

    /// What each voter has reached: `own` for this leader, else what `of` extracts from the peer's
    /// progress.
    pub(super) fn reached<T: Ord + Copy + Default>(
        &self,
        own: (NodeId, T),
        of: impl Fn(&Progress) -> T,
    ) -> impl Fn(NodeId) -> T {
        move |voter| match self.peers.iter().find(|peer| peer.id == voter) {
            _ if voter == own.0 => own.1,
            Some(peer) => of(peer),
            None => T::default(),
        }
    }

    /// Notes that a round goes out. The next heartbeat counts from the moment when this one was
    /// due, so that late steps do not bring the timers of several nodes into phase.
    pub(super) fn begin_round(&mut self, round: u64, config: &RaftConfig, now: Time) {
        let spacing = config.heartbeat.0 / ROUNDS_PER_HEARTBEAT;
        let newest = self.rounds.back().map(|(_, sent)| *sent);
        if newest.is_none_or(|sent| sent.0 + spacing <= now.0) {
            self.rounds.push_back((round, now));
            let oldest = now - config.election_max;
            while self
                .rounds
                .pop_front_if(|(_, sent)| *sent < oldest)
                .is_some()
            {}
        }
        let due = self.heartbeat_due + config.heartbeat;
        let on_time = self.heartbeat_due <= now && now < due;
        self.heartbeat_due = if on_time { due } else { now + config.heartbeat };
    }

    /// When a round was sent. For a round that was left out, when the one before it was sent.
    pub(super) fn sent_at(&self, round: u64) -> Option<Time> {
        let after = self.rounds.partition_point(|(number, _)| *number <= round);
        let before = after.checked_sub(1)?;
        self.rounds.get(before).map(|(_, sent)| *sent)
    }
}
