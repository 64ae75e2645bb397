//! The configuration in force: the newest in the log, committed or not (Raft dissertation, section
//! 4.1), and how a leader changes it. Configurations are kept from the last committed one on, and
//! are truncated with the log. Which members a cluster should have is decided outside of Raft.

pub(super) mod quorum;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use self::quorum::Quorum;
use super::config::RaftConfig;
use super::message::Payload;
use super::note::{Note, RoleReason};
use super::{Effect, Raft, State};
use crate::base::id::{Index, LogId, NodeId, ReplicaId};
use crate::base::time::Span;
use crate::config::Flaw;
use crate::members::{Configuration, MemberRole, Step};

/// The configurations that are, or may turn out to be, in force.
#[derive(Clone, Debug)]
pub(super) struct Membership {
    /// In ascending order of index, never empty.
    list: Vec<Placed>,
    /// The position in `list` of the configuration in force, which is the last one.
    in_force: usize,
}

/// A configuration and its index in the log.
#[derive(Clone, Debug)]
struct Placed {
    index: Index,
    configuration: Configuration,
    /// The voters; in a joint phase those of the new set.
    voters: Vec<NodeId>,
    /// The voters of the old set in a joint phase, else empty.
    old_voters: Vec<NodeId>,
}

impl Placed {
    fn votes(&self, id: NodeId, replica: ReplicaId) -> bool {
        let member = self.configuration.member(id);
        member.is_some_and(|own| own.replica == replica && own.role != MemberRole::Learner)
    }
}

impl Membership {
    /// Begins with the configuration at `index`, which is committed.
    pub(super) fn new(index: Index, configuration: Configuration, config: &RaftConfig) -> Self {
        let mut membership = Self {
            list: Vec::new(),
            in_force: 0,
        };
        membership.appended(index, configuration, config);
        membership
    }

    /// Adds a configuration that the log holds at `index`.
    pub(super) fn appended(
        &mut self,
        index: Index,
        configuration: Configuration,
        config: &RaftConfig,
    ) {
        // Learners receive the log, but count in no majority (paper, section 6).
        let mut voters: Vec<NodeId> = configuration.voters().collect();
        if config.has_planted_bug(Flaw::LearnerCounts) {
            voters.extend(configuration.learners());
        }
        let old_voters = if configuration.is_joint() {
            configuration.old_voters().collect()
        } else {
            Vec::new()
        };
        self.list.push(Placed {
            index,
            configuration,
            voters,
            old_voters,
        });
        // A configuration takes effect before it is committed. Its commit then proves that a
        // majority has stopped using the previous one (paper, section 6).
        if !config.has_planted_bug(Flaw::ConfigurationAtCommit) {
            self.in_force = self.list.len() - 1;
        }
    }

    /// Drops the configurations from `from` on. True if there were any.
    pub(super) fn truncated(&mut self, from: Index) -> bool {
        let kept = self.place(from.prev()) + 1;
        let gone = kept < self.list.len();
        self.list.truncate(kept);
        self.in_force = self.in_force.min(kept - 1);
        gone
    }

    /// Drops the configurations that are not needed again: the log is committed up to `commit`, and
    /// snapshots are taken at `applied` or later.
    pub(super) fn committed(&mut self, commit: Index, applied: Index) {
        self.in_force = self.in_force.max(self.place(commit));
        let old = self.place(applied.min(commit));
        self.list.drain(..old);
        self.in_force -= old;
    }

    /// The configuration in force.
    pub(super) fn configuration(&self) -> &Configuration {
        &self.list[self.in_force].configuration
    }

    /// The index of the configuration in force; 0 for the first one.
    pub(super) fn index(&self) -> Index {
        self.list[self.in_force].index
    }

    /// The configuration in force at `index`.
    pub(super) fn at(&self, index: Index) -> &Configuration {
        &self.list[self.place(index)].configuration
    }

    /// The voters of the configuration in force; in a joint phase those of the new set.
    pub(super) fn voters(&self) -> &[NodeId] {
        &self.list[self.in_force].voters
    }

    pub(super) fn quorum(&self) -> Quorum<'_> {
        let placed = &self.list[self.in_force];
        Quorum::new(&placed.voters, &placed.old_voters)
    }

    /// All configurations that may turn out to be in force: from the last committed one on.
    fn possible(&self, commit: Index) -> &[Placed] {
        &self.list[self.place(commit)..]
    }

    /// The position in `list` of the newest configuration at or below `index`.
    fn place(&self, index: Index) -> usize {
        let reached = self.list.partition_point(|placed| placed.index <= index);
        reached.max(1) - 1
    }
}

impl Raft {
    /// The voters that decide elections and commits. Joint consensus needs a majority of both the
    /// old and the new set, so that neither can decide alone. A leader that is being removed does
    /// not count itself (paper, section 6).
    pub(super) fn quorum(&self) -> Quorum<'_> {
        let mut quorum = self.membership.quorum();
        if self.config.has_planted_bug(Flaw::NewSetDecidesAlone) {
            quorum = quorum.without_old();
        }
        if self.config.has_planted_bug(Flaw::RemovedLeaderCounts) && self.is_leader() {
            quorum = quorum.with(self.config.id);
        }
        quorum
    }

    /// Adds a configuration to the log of a leader. It is in force at once, and the next `flush`
    /// sends it. Once a joint configuration is committed, the leader adds the one that it leads to.
    ///
    /// A new leader first commits an entry of its own term. From then on, no member can win an
    /// election whose log holds a change that an earlier leader did not finish, and so two changes
    /// never compete (compare databendlabs/openraft#2051).
    ///
    /// # Errors
    /// Why the configuration cannot be changed now.
    pub fn reconfigure(&mut self, step: Step, out: &mut Vec<Effect>) -> Result<LogId, Unready> {
        if self.halted || !self.is_leader() {
            return Err(Unready::NotLeader);
        }
        if !self.serving() && !self.config.has_planted_bug(Flaw::NoOwnTermBarrier) {
            return Err(Unready::OwnTerm);
        }
        let is_unfinished =
            self.commit < self.membership.index() || self.configuration().is_joint();
        // Like any entry, a change could make the target of a transfer lose its election.
        if is_unfinished || self.refuses_for_transfer() {
            return Err(Unready::UnderWay);
        }
        let configuration = match step {
            Step::Simple(next) => next,
            Step::Joint(next) => {
                let incoming = |id: &NodeId| {
                    next.member(*id)
                        .is_some_and(|member| member.role == MemberRole::Incoming)
                };
                // A voter that is far behind could stall commits (dissertation, section 4.2.1).
                if let Some(learner) = next
                    .voters()
                    .filter(incoming)
                    .find(|id| !self.has_caught_up(*id))
                    && !self.config.has_planted_bug(Flaw::PromotedUnready)
                {
                    return Err(Unready::Behind(learner));
                }
                next
            }
        };
        Ok(self.append_configuration(configuration, out))
    }

    /// Whether a learner has caught up with the leader's log, so that it may become a voter. Only
    /// the leader knows.
    #[must_use]
    pub fn has_caught_up(&self, learner: NodeId) -> bool {
        let State::Leader(leadership) = &self.state else {
            return learner == self.config.id;
        };
        let peer = leadership.peers.iter().find(|peer| peer.id == learner);
        if self.config.has_planted_bug(Flaw::SlowDiskNeverVotes) {
            return peer.is_some_and(|peer| peer.has_caught_up());
        }
        peer.is_some_and(|peer| peer.keeps_pace(self.now))
    }

    /// Whether a majority of these voters has answered this leader lately.
    #[must_use]
    pub fn reaches_majority_of(&self, voters: &[NodeId]) -> bool {
        self.reaches_majority_without(voters, None)
    }

    /// As `reaches_majority_of`, but the answers of `ignored` do not count.
    pub(crate) fn reaches_majority_without(
        &self,
        voters: &[NodeId],
        ignored: Option<NodeId>,
    ) -> bool {
        let State::Leader(leadership) = &self.state else {
            return false;
        };
        let lately = self.now - self.config.election_max.times(2);
        let answered = leadership.reached((self.config.id, self.now), |peer| peer.answered);
        let counts = |id: &&NodeId| Some(**id) != ignored && lately <= answered(**id);
        voters.len() < 2 * voters.iter().filter(counts).count()
    }

    /// Whether a member follows this leader and has answered lately. Unlike
    /// [`Self::reaches_majority_of`], it gives nobody the benefit of the doubt after an election.
    pub(crate) fn hears_from(&self, id: NodeId) -> bool {
        let State::Leader(leadership) = &self.state else {
            return false;
        };
        let lately = self.now - self.config.election_max.times(2);
        let mut peers = leadership.peers.iter();
        id == self.config.id
            || peers.any(|peer| peer.id == id && peer.matched > Index(0) && peer.heard >= lately)
    }

    /// For how long a peer has not answered this leader. A new leader counts from its election.
    pub(crate) fn silence_of(&self, id: NodeId) -> Option<Span> {
        let State::Leader(leadership) = &self.state else {
            return None;
        };
        let peer = leadership.peers.iter().find(|peer| peer.id == id)?;
        Some(self.now.since(peer.heard))
    }

    /// Whether this replica votes in the configuration in force.
    #[must_use]
    pub fn is_voter(&self) -> bool {
        let RaftConfig { id, replica, .. } = *self.config;
        self.membership.list[self.membership.in_force].votes(id, replica)
    }

    /// Whether this replica votes in a configuration that may turn out to be in force. A voter that
    /// an uncommitted configuration leaves out may be needed to commit it (Raft dissertation,
    /// section 4.2.2).
    pub(super) fn may_vote(&self) -> bool {
        let RaftConfig { id, replica, .. } = *self.config;
        let mut possible = self.membership.possible(self.commit).iter();
        possible.any(|placed| placed.votes(id, replica))
    }

    /// Checks whether this node may exchange messages with a data directory under this member ID.
    /// Both ends of a link check before they use it. `since` is the index of the newest
    /// configuration that the other end knows, or 0.
    ///
    /// # Errors
    /// Why not, with the remedy. A later check may succeed.
    // See docs/design-rules.md#identity.
    pub fn admits(&self, id: NodeId, replica: ReplicaId, since: Index) -> Result<(), String> {
        let own = &self.membership.list[self.membership.list.len() - 1];
        let mut possible = self.membership.possible(self.commit).iter();
        let is_it = |placed: &Placed| {
            let member = placed.configuration.member(id);
            member.is_some_and(|member| member.replica == replica)
        };
        // A node without a configuration, or with an older one than the other end, cannot judge.
        let is_behind = own.configuration.members().is_empty() || own.index < since;
        // A removed member must still learn of its removal, as long as no other member has its ID.
        let was_removed =
            own.configuration.member(id).is_none() && self.membership.list.iter().any(is_it);
        if is_behind || possible.any(is_it) || was_removed {
            return Ok(());
        }
        if self.config.has_planted_bug(Flaw::ReplicaReused)
            && own.configuration.member(id).is_some()
        {
            return Ok(());
        }
        // Another data directory under a member's ID has forgotten that member's votes and entries
        // (dissertation, section 3.8).
        Err(match own.configuration.member(id) {
            Some(member) if member.replica == ReplicaId::NOT_STARTED => {
                format!(
                    "member {id} is starting for the first time: the leader will admit it shortly"
                )
            }
            Some(_) => format!(
                "member {id} has a different data directory than before, so it has lost its votes and acknowledged entries: run `otterkeeper cluster replace {id}`"
            ),
            None => format!("{id} is not a member of this cluster: add it first"),
        })
    }

    /// The peers that this node sends to: the other members of all configurations that may be in
    /// force.
    pub(crate) fn audience(&self) -> Vec<NodeId> {
        let possible = self.membership.possible(self.commit).iter();
        let members = possible.flat_map(|placed| placed.configuration.members());
        let mut ids: Vec<NodeId> = members.map(|member| member.id).collect();
        ids.sort_unstable();
        ids.dedup();
        ids.retain(|id| *id != self.config.id);
        ids
    }

    /// Replicates to a removed member again that asks for votes. It has not received the
    /// configuration without it.
    pub(super) fn notify_removed_member(&mut self, from: NodeId) {
        let was_member = |placed: &Placed| placed.configuration.member(from).is_some();
        if !self.membership.list.iter().any(was_member) {
            return;
        }
        let configuration = self.membership.configuration();
        let next = self.log.last().index.next();
        if let State::Leader(leadership) = &mut self.state
            && !leadership.peers.iter().any(|peer| peer.id == from)
            && !self.config.has_planted_bug(Flaw::LeaversNotTold)
        {
            leadership.track_peers(&[from], configuration, next, self.now);
        }
    }

    /// Adopts a configuration that was added to the log, by this leader or by another one.
    pub(super) fn adopt(
        &mut self,
        index: Index,
        configuration: &Configuration,
        out: &mut Vec<Effect>,
    ) {
        self.membership
            .appended(index, configuration.clone(), &self.config);
        self.reconfigured(out);
    }

    /// Returns to the configuration before `from`, because the log has lost its entries from there
    /// on.
    pub(super) fn roll_back(&mut self, from: Index, out: &mut Vec<Effect>) {
        if !self
            .config
            .has_planted_bug(Flaw::ConfigurationNotRolledBack)
            && self.membership.truncated(from)
        {
            self.reconfigured(out);
        }
    }

    /// Adapts the leader's peers, or the election timer, to a new configuration in force.
    pub(super) fn reconfigured(&mut self, out: &mut Vec<Effect>) {
        let (audience, next, now) = (self.audience(), self.log.last().index.next(), self.now);
        let configuration = self.membership.configuration();
        match &mut self.state {
            State::Leader(leadership) => {
                // Removed members stay peers for a while. Unless they learn of their removal, they
                // campaign forever (dissertation, section 4.2.3).
                leadership.track_peers(&audience, configuration, next, now);
                if self.config.has_planted_bug(Flaw::LeaversNotTold) {
                    leadership.drop_removed_peers(Span(0), now);
                }
            }
            _ => self.reset_election_timer(),
        }
        let index = self.membership.index();
        let joint = self.configuration().is_joint();
        self.note(|| Note::Configured { index, joint }, out);
    }

    /// Ends a joint phase whose configuration is committed. Any leader does so, because the one
    /// that began the phase may be gone.
    pub(super) fn finish_joint_phase(&mut self, out: &mut Vec<Effect>) {
        let configuration = self.membership.configuration();
        if !self.is_leader() || !configuration.is_joint() || self.refuses_for_transfer() {
            return;
        }
        // Until the joint configuration is committed, the old set may still decide alone (paper,
        // section 6). A new leader also commits an entry of its own first; see `reconfigure`.
        let is_committed = self.membership.index() <= self.commit && self.serving();
        if is_committed || self.config.has_planted_bug(Flaw::JointLeftEarly) {
            let settled = configuration.settled();
            self.append_configuration(settled, out);
        }
    }

    /// Steps down as a leader that is no voter once that configuration is committed. The others
    /// have received the commit index in this step.
    pub(super) fn leave_when_removed(&mut self, out: &mut Vec<Effect>) {
        let committed = self.membership.index() <= self.commit;
        if self.is_leader() && committed && !self.is_voter() {
            self.become_follower(self.vote.term, None, RoleReason::Removed, out);
        }
    }

    fn append_configuration(&mut self, next: Configuration, out: &mut Vec<Effect>) -> LogId {
        let id = self.append_own(Payload::Membership(next.clone()));
        self.adopt(id.index, &next, out);
        id
    }
}

/// Why the configuration cannot be changed now.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unready {
    /// This node is not the leader.
    NotLeader,
    /// The leader has not committed an entry of its own term yet.
    OwnTerm,
    /// The previous change, or a leadership transfer, is not finished.
    UnderWay,
    /// This learner has not caught up with the leader's log.
    Behind(NodeId),
}
