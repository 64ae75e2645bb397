//! The decisions that planted bugs change, the right way and the wrong way side by side. The algorithm calls
//! each decision by its name and knows no bug. The server is built without planted bugs, and there `has` is
//! constant false, so that only the right way is left (docs/design-rules.md#planted-bugs).

use alloc::vec::Vec;

use super::config::RaftConfig;
use super::disk::DurableUpTo;
use super::leadership::Leadership;
use super::membership::quorum::Quorum;
use super::message::{Entry, Message, SnapshotMeta, Vote};
use super::note::Role;
use super::replication::progress::{Progress, Stream};
use super::storage::Records;
use super::{Ballot, Effect, Raft, State, Timer};
use crate::base::id::{Index, LogId, NodeId, Term, WriteId};
use crate::base::time::{Span, Time};
use crate::config::{Bug, Flaw};
use crate::members::Configuration;

/// The vote that a node starts with: the one on its disk, because a vote counts for its whole term.
pub(super) fn vote_at_boot(vote: Vote, config: &RaftConfig) -> Vote {
    match config.has(Bug::ForgetVote) {
        false => vote,
        true => Vote {
            voted_for: None,
            ..vote
        },
    }
}

/// The voters whose majority decides; in a joint phase those of the new set. Learners do not count.
pub(super) fn voters_of(configuration: &Configuration, config: &RaftConfig) -> Vec<NodeId> {
    let mut voters: Vec<NodeId> = configuration.voters().collect();
    if config.has(Bug::LearnerCounts) {
        voters.extend(configuration.learners());
    }
    voters
}

/// Whether a configuration is in force as soon as it is in the log. Otherwise the members of two
/// configurations could each form a majority.
pub(super) fn is_in_force_at_once(config: &RaftConfig) -> bool {
    !config.has(Bug::ConfigurationAtCommit)
}

/// Whether the leader repeats what this stream waits for. Every pause needs a release, because the message
/// that would have ended the pause may be lost.
pub(super) fn is_repeated(stream: &Stream, config: &RaftConfig) -> bool {
    !match stream {
        Stream::Probe { .. } => config.has(Bug::ProbeSentOnce),
        Stream::Replicate(_) => config.has(Bug::WindowNotAsked),
        Stream::Snapshot { .. } => config.has(Bug::SnapshotOfferedOnce),
    }
}

/// Whether a member may take over the leadership: only if its log reaches as far as the leader's. Otherwise
/// it could not win the election.
pub(super) fn may_take_over<T: PartialOrd>(reached: T, leader: T, config: &RaftConfig) -> bool {
    leader <= reached || config.has(Bug::TransferUnready)
}

/// How the entry before an append stands to a follower's log.
pub(super) enum Junction {
    /// The log holds the entry, or a snapshot covers it.
    Fits,
    /// The log ends before the entry, or holds another, uncommitted one in its place.
    Differs,
    /// Another entry is committed in its place.
    Contradicts,
}

/// Flaws, which unlike bugs are not part of the settings.
impl Raft {
    pub(crate) const fn plant(&mut self, flaw: Flaw) {
        self.flaw = Some(flaw);
    }

    pub(crate) fn has_flaw(&self, flaw: Flaw) -> bool {
        flaw.is(self.flaw)
    }
}

/// Elections and terms.
impl Raft {
    /// Whether a member that may not campaign forgets a silent leader.
    pub(super) fn forgets_leader(&self) -> bool {
        !self.has_flaw(Flaw::LeaderNeverForgotten)
    }

    /// Whether a node asks for pre-votes before it raises its term. A node that cannot win then disturbs no
    /// leader.
    pub(super) fn asks_for_pre_votes(&self) -> bool {
        !self.config.has(Bug::NoPreVote)
    }

    /// The votes with which an election begins: none. A pre-vote binds its voter to nothing.
    pub(super) fn first_ballot(&self) -> Ballot {
        match &self.state {
            State::PreCandidate(ballot) if self.config.has(Bug::PreVotesCount) => ballot.clone(),
            _ => Ballot::default(),
        }
    }

    /// What must be durable before a vote request leaves: the term and the candidate's vote for itself.
    /// Otherwise the candidate could restart and vote for another one in the same term.
    pub(super) fn vote_request_waits_for(&self) -> DurableUpTo {
        match self.config.has(Bug::VoteRequestBeforeSync) {
            false => self.disk.vote(),
            true => self.disk.nothing(),
        }
    }

    /// Keeps the vote of a node that becomes a follower, because a vote counts for its whole term.
    pub(super) fn keep_vote(&mut self, was: Role) {
        if was == Role::Candidate && self.config.has(Bug::VoteForgottenOnStepDown) {
            self.vote.voted_for = None;
        }
    }

    /// Whether this node answers vote requests. A learner does too: the entry that makes it a voter may be
    /// committed before the learner has received it, and then its vote may be needed.
    pub(super) fn answers_candidates(&self) -> bool {
        self.is_voter() || !self.config.has(Bug::LearnersDoNotVote)
    }

    /// Whether the vote for `voted_for` is given to this candidate again, because the first answer may be
    /// lost.
    pub(super) fn repeats_vote(&self, voted_for: NodeId, candidate: NodeId) -> bool {
        voted_for == candidate && !self.config.has(Bug::AskedTwiceRefused)
    }

    /// Whether a node that hears its leader refuses other candidates.
    pub(super) fn is_loyal(&self) -> bool {
        !self.config.has(Bug::NoLoyalty)
    }

    /// Whether a candidate with this last entry may lack committed entries.
    pub(super) fn is_behind(&self, candidate: LogId) -> bool {
        candidate < self.log.last() && !self.config.has(Bug::NoLogCheck)
    }

    /// Upper bound of the random part of election timeouts. Without that part, all members would campaign at
    /// the same moment.
    pub(super) fn election_spread(&self) -> Span {
        match self.config.has(Bug::EqualTimeouts) {
            false => self.config.election_spread,
            true => Span(0),
        }
    }

    /// Whether a message of this term is answered. Messages of an old term are, so that their senders learn of
    /// the current one.
    pub(super) fn answers(&self, term: Term) -> bool {
        self.vote.term <= term || !self.config.has(Bug::OldTermIgnored)
    }

    /// Counts a message of the leader as a sign of life, whether or not the logs fit yet. `before` is the
    /// election timer before that message.
    pub(super) fn count_sign_of_life(&mut self, before: Timer, fits: impl FnOnce(&Self) -> bool) {
        if self.config.has(Bug::RecoveringHearsNobody) && !fits(self) {
            self.timer = before;
        }
    }
}

/// The leader's side of replication, and the commit index.
impl Raft {
    /// The commit index that a heartbeat tells this peer. After the entries that the peer has acknowledged,
    /// its log may differ from the leader's.
    pub(super) fn commit_limit(&self, peer: &Progress) -> Index {
        match self.config.has(Bug::CommitBeyondMatch) {
            false => self.commit.min(peer.matched),
            true => self.commit,
        }
    }

    /// The entries of one append: contiguous, from the one after `prev` on.
    pub(super) fn entries_after(&self, prev: Index, upto: Index, limit_bytes: u64) -> Vec<Entry> {
        let mut entries = self.log.entries(prev.next(), upto, limit_bytes);
        if 2 < entries.len() && self.config.has(Bug::HoleInAppend) {
            entries.remove(1);
        }
        entries
    }

    /// The last entry that a peer can share with this leader, after it refused an append after `prev` and
    /// named `hint`. `Raft::on_rejected` shows why no probe in between can succeed.
    pub(super) fn last_possible_match(&self, prev: Index, hint: LogId) -> Index {
        let limit = match self.config.has(Bug::HintBeyondProbe) {
            false => hint.index.min(prev.prev()),
            true => hint.index,
        };
        if limit < self.log.base().index {
            return limit; // The peer needs the snapshot, whatever the terms are there.
        }
        match self.config.has(Bug::BackOffByOne) {
            false => self.log.last_common(limit, hint.term).index,
            true => prev.prev(),
        }
    }

    /// Whether an ack counts: only if it is of this term, because the log may have been another one before.
    pub(super) fn is_current_ack(&mut self, term: Term, out: &mut Vec<Effect>) -> bool {
        self.is_current(term, out) || self.config.has(Bug::AckOfOldTermCounts)
    }

    /// The round that an answer confirms: the one that it names. A later round may not have arrived.
    pub(super) fn confirmed_by(&self, answered: u64) -> u64 {
        match self.config.has(Bug::LateAnswersConfirm) {
            false => answered,
            true => self.round,
        }
    }

    /// The last entry with which this node counts in a quorum: the last on its disk.
    pub(super) fn own_match(&self) -> Index {
        match self.config.has(Bug::LeaderCountsBeforeSync) && self.is_leader() {
            false => self.disk.durable(),
            true => self.log.last().index,
        }
    }

    /// The last entry that a quorum has on disk.
    pub(super) fn quorum_match(&self, leadership: &Leadership) -> Index {
        match self.commits_alone() {
            false => {
                let own = (self.config.id, self.own_match());
                self.quorum()
                    .reached(leadership.reached(own, |peer| peer.matched))
            }
            true => self.own_match(),
        }
    }

    /// Whether the copies of this entry commit it: only if it is of the leader's own term.
    /// `Raft::advance_commit` shows why.
    pub(super) fn commits_by_copies(&self, entry: LogId) -> bool {
        entry.term == self.vote.term || self.config.has(Bug::CommitOldTerm)
    }

    /// Whether a leader gives up its leadership when a quorum falls silent.
    pub(super) fn checks_quorum(&self) -> bool {
        !self.config.has(Bug::NoQuorumCheck) && !self.config.has(Bug::CommitsAlone)
    }

    /// Whether this leader commits without a quorum: never.
    pub(super) fn commits_alone(&self) -> bool {
        match &self.state {
            State::Leader(leadership) if self.config.has(Bug::CommitsAlone) => {
                self.silent_from(leadership) <= self.now
            }
            _ => false,
        }
    }

    /// The last entry that is committed, and durable here. A snapshot on disk reaches no further, nor does the state
    /// machine without `Config::reserve_wait`.
    #[must_use]
    pub fn ready(&self) -> Index {
        if self.config.has(Bug::AppliesUnsynced) {
            return self.commit;
        }
        if self.config.has(Bug::AppliesUncommitted) {
            return self.own_match();
        }
        self.commit.min(self.own_match())
    }
}

/// The follower's side of replication.
impl Raft {
    /// How the entry before an append stands to this log. A snapshot covers committed entries only, so an
    /// entry below the log's base equals the leader's.
    pub(super) fn junction(&self, prev: LogId) -> Junction {
        let knows_base = !self.config.has(Bug::StaleBelowSnapshot);
        if knows_base && prev.index < self.log.base().index || self.log.contains(prev) {
            Junction::Fits
        } else if knows_base && prev.index <= self.commit {
            Junction::Contradicts
        } else {
            Junction::Differs
        }
    }

    /// The entry that a rejection names: the last that the follower can share with the leader.
    pub(super) fn rejection_hint(&self, prev: LogId) -> LogId {
        match self.config.has(Bug::HintBeyondProbe) {
            false => self.log.last_common(prev.index, prev.term),
            true => self.log.last(),
        }
    }

    /// Keeps the entries after the end of an append. A late, shorter message says nothing about them.
    pub(super) fn keep_tail(&mut self, end: Index, leader: NodeId, out: &mut Vec<Effect>) {
        if self.config.has(Bug::TruncateMatchingTail) && end < self.log.last().index {
            self.truncate(end.max(self.commit).next(), leader, out);
        }
    }

    /// How far a follower commits after an append that ends at `end`: not beyond it, because the entries
    /// after it may be another leader's.
    pub(super) fn commit_proved(&self, commit: Index, end: Index) -> Index {
        match self.config.has(Bug::CommitBeyondMatch) {
            false => commit.min(end),
            true => commit.min(self.log.last().index),
        }
    }

    /// The index that an ack names: the end of the append, even if all of its entries were here before. The
    /// leader may have missed the first ack.
    pub(super) fn acknowledged(&self, end: Index, is_repeat: bool) -> Index {
        match is_repeat && self.config.has(Bug::RepeatNotAcked) {
            false => end,
            true => self.commit.min(end),
        }
    }

    /// What must be durable before an ack leaves: the log up to the end of the append.
    pub(super) fn ack_waits_for(&self, end: Index) -> DurableUpTo {
        match self.config.has(Bug::AckBeforeSync) {
            false => self.disk.log(end),
            true => self.disk.nothing(),
        }
    }

    /// What must be durable before a heartbeat is answered: the term. A slow disk then costs no leadership.
    pub(super) fn heartbeat_reply_waits_for(&self) -> DurableUpTo {
        match self.config.has(Bug::HeartbeatsWaitForData) {
            false => self.disk.term(),
            true => self.disk.log(self.log.last().index),
        }
    }

    /// Whether a commit index beyond the log is taken for what it is: the loss of entries that this node has
    /// acknowledged.
    pub(super) fn notices_lost_entries(&self) -> bool {
        !self.config.has(Bug::CommitBeyondMatch) && !self.config.has(Bug::LostLogUnnoticed)
    }
}

/// The disk, and the messages that wait for it.
impl Raft {
    /// Drops the messages that wait for the disk when a new term begins. They speak for the old term.
    pub(super) fn drop_withheld(&mut self) {
        let keeps_acks = self.config.has(Bug::WithheldAckSurvivesTruncation);
        self.disk
            .retain_withheld(|message| keeps_acks && matches!(message, Message::Appended { .. }));
    }

    /// Voids everything that speaks of truncated entries: the claims of writes in flight, and the acks that
    /// wait for them.
    pub(super) fn void_claims(&mut self, from: Index) {
        if !self.config.has(Bug::ClaimsNotLowered) {
            self.disk.lower_claims(from.prev());
        }
        if !self.withheld_acks_survive() {
            self.disk.drop_acks(from);
        }
    }

    /// Whether an ack may wait for an entry that was truncated: never.
    pub(super) fn withheld_acks_survive(&self) -> bool {
        self.config.has(Bug::WithheldAckSurvivesTruncation)
    }

    /// Whether a write must be synced: always. A vote is a promise as much as an entry is.
    pub(super) fn is_synced(&self, entries: &[Entry]) -> bool {
        !entries.is_empty() || !self.config.has(Bug::VoteNotSynced)
    }

    /// Hands one write to the disk. The vote is in the same write as the entries and before them, so that no
    /// entry is on disk before its term.
    pub(super) fn hand_over(&mut self, id: WriteId, mut records: Records, out: &mut Vec<Effect>) {
        let splits = self.config.has(Bug::EntriesBeforeVote) && !records.entries.is_empty();
        let late_vote = splits.then(|| records.vote.take()).flatten();
        out.push(Effect::Write { id, records });
        if late_vote.is_some() {
            let (id, ..) = self.disk.begin(self.disk.handed(), self.now);
            let records = Records {
                vote: late_vote,
                sync: true,
                ..Records::default()
            };
            out.push(Effect::Write { id, records });
        }
    }
}

/// Members.
impl Raft {
    /// The voters whose majorities decide: in a joint phase those of both sets, and never a leader that is no
    /// voter.
    pub(super) fn quorum(&self) -> Quorum<'_> {
        let mut quorum = self.membership.quorum();
        if self.config.has(Bug::NewSetDecidesAlone) {
            quorum = quorum.without_old();
        }
        if self.config.has(Bug::RemovedLeaderCounts) && self.is_leader() {
            quorum = quorum.with(self.config.id);
        }
        quorum
    }

    /// Whether a leader may change the members: once an entry of its own term is committed.
    /// `Raft::reconfigure` says why.
    pub(super) fn may_reconfigure(&self) -> bool {
        self.serving() || self.config.has(Bug::NoOwnTermBarrier)
    }

    /// Whether a learner may become a voter. Until it has caught up, it could only delay commits.
    pub(super) fn may_promote(&self, learner: NodeId) -> bool {
        self.has_caught_up(learner) || self.config.has(Bug::PromotedUnready)
    }

    /// Whether a joint phase may end: once its configuration is committed, and this leader has committed an
    /// entry of its own term.
    pub(super) fn may_leave_joint_phase(&self) -> bool {
        self.membership.index() <= self.commit && self.serving()
            || self.config.has(Bug::JointLeftEarly)
    }

    /// Whether another data directory is accepted under a member's number: never, because it has forgotten
    /// the member's votes and entries.
    pub(super) fn accepts_other_replica(&self, is_member: bool) -> bool {
        is_member && self.config.has(Bug::ReplicaReused)
    }

    /// Drops the configurations that were truncated with the log. True if there were any.
    pub(super) fn truncate_membership(&mut self, from: Index) -> bool {
        !self.config.has(Bug::ConfigurationNotRolledBack) && self.membership.truncated(from)
    }

    /// Whether removed members are sent the configuration without them. Otherwise they would campaign
    /// forever.
    pub(super) fn notifies_removed_members(&self) -> bool {
        !self.config.has(Bug::LeaversNotTold)
    }
}

/// Snapshots.
impl Raft {
    /// Whether the log holds the last entry of a received snapshot. The entries after it then stay, because
    /// they may be the copies that complete a majority.
    pub(super) fn continues(&self, snapshot: LogId) -> bool {
        self.log.contains(snapshot) && !self.config.has(Bug::DropTailOnMatch)
    }

    /// Replaces the log by a received snapshot. The log did not reach the snapshot or conflicts with it, so
    /// all of its entries go.
    pub(super) fn replace_log(&mut self, snapshot: &SnapshotMeta) {
        let index = snapshot.last.index;
        match self.config.has(Bug::KeepTailOnConflict) && index <= self.log.last().index {
            false => self.log.replace(snapshot),
            true => self.log.cut(index.next()),
        }
    }
}

/// Reads and leases.
impl Raft {
    /// The index that a linearizable read must see. A new leader does not know yet which entries of earlier
    /// leaders are committed, but all of them are below its own first entry.
    pub(super) fn read_index(&self, leadership: &Leadership) -> Index {
        match self.config.has(Bug::ReadBeforeOwnTerm) {
            false => self.commit.max(leadership.noop_index()),
            true => self.commit,
        }
    }

    /// Whether reads may be answered without a confirmation round: only during a lease.
    pub(super) fn reads_need_no_round(&self) -> bool {
        self.lease().is_some() || self.config.has(Bug::ReadUnconfirmed)
    }

    /// When the promise in an answer began: when its round was sent. The follower counts from the arrival of
    /// the round, which is later.
    pub(super) fn promise_began(&self, sent: Time) -> Time {
        match self.config.has(Bug::LeaseFromReceipt) {
            false => sent,
            true => self.now,
        }
    }
}
