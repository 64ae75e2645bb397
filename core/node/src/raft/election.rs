//! Leader election (paper, sections 5.2 and 5.4.1), in the order in which it happens: the pre-vote,
//! the vote, winning, and stepping down. The election timer comes last.

pub(super) mod back_off;
pub(super) mod transfer;
pub(super) mod wrong_clocks;

use alloc::vec::Vec;

use super::membership::quorum::Outcome;
use super::message::{Message, Vote};
use super::note::{Note, Role, RoleReason, VoteRefusal};
use super::{Ballot, Effect, Leadership, Raft, State};
use crate::base::id::{LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::raft::halt::Halt;

/// The pre-vote.
impl Raft {
    /// Asks the other members whether they would vote for this node. A pre-vote changes no term, so
    /// that a node which cannot win, such as one behind a broken link, disturbs no leader (Raft
    /// dissertation, section 9.6).
    pub(super) fn become_pre_candidate(&mut self, why: RoleReason, out: &mut Vec<Effect>) {
        if self.config.has_planted_bug(Flaw::NoPreVote) {
            return self.become_candidate(false, out);
        }
        self.ballot += 1;
        self.randomize_timeout();
        self.state = State::PreCandidate(Ballot {
            granted: [self.config.id].into(),
            ..Ballot::default()
        });
        self.note_role(why, out);
        let (term, last, round) = (self.vote.term.next(), self.log.last(), self.ballot);
        let request = Message::PreVote { term, last, round };
        self.send_to_peers(&request, self.disk.term(), out);
        self.count_pre_votes(out);
    }

    /// Says whether this node would grant its vote, without changing its term or vote.
    pub(super) fn on_pre_vote(
        &mut self,
        from: NodeId,
        term: Term,
        last: LogId,
        round: u64,
        out: &mut Vec<Effect>,
    ) {
        self.notify_removed_member(from);
        let own = self.vote.term;
        let refused = if term <= own {
            Some(VoteRefusal::OldTerm { own })
        } else {
            self.refuse_while_leader_lives(from)
                .or_else(|| self.refuse_stale_log(last))
        };
        let granted = refused.is_none();
        self.note_vote(from, term, true, refused, out);
        let gives_way = self.config.gives_way && from < self.config.id;
        if granted && gives_way && matches!(self.state, State::PreCandidate(_)) {
            // Yield to this rival. Otherwise both would win their pre-votes and then split the
            // vote. High latency makes that more likely, in the next election too.
            self.become_follower(own, None, RoleReason::Voted, out);
            self.reset_election_timer();
        }
        let reply = Message::PreVoteReply {
            term: if granted { term } else { own },
            granted,
            round,
        };
        self.send_when_durable(from, reply, self.disk.vote(), out);
    }

    pub(super) fn on_pre_vote_reply(
        &mut self,
        from: NodeId,
        term: Term,
        granted: bool,
        round: u64,
        out: &mut Vec<Effect>,
    ) {
        if !granted && term > self.vote.term {
            // With an old term this node cannot win.
            return self.become_follower(term, None, RoleReason::HigherTerm, out);
        }
        let asked = self.vote.term.next();
        let State::PreCandidate(ballot) = &mut self.state else {
            return;
        };
        if round != self.ballot || granted && term != asked {
            return; // An answer to an earlier pre-vote.
        }
        ballot.count(from, granted);
        self.count_pre_votes(out);
    }

    fn count_pre_votes(&mut self, out: &mut Vec<Effect>) {
        match self.outcome() {
            Outcome::Won => self.become_candidate(false, out),
            Outcome::Lost => self.become_follower(self.vote.term, None, RoleReason::Lost, out),
            Outcome::Open => {}
        }
    }
}

/// The election.
impl Raft {
    /// Raises the term, votes for this node and requests the votes of the others (paper, section
    /// 5.2).
    ///
    /// With `transfer`, the leader has asked for this election: there was no pre-vote, and members
    /// vote even though they still hear that leader.
    pub(super) fn become_candidate(&mut self, transfer: bool, out: &mut Vec<Effect>) {
        let term = self.vote.term.next();
        let voted_for = Some(self.config.id);
        self.set_vote(Vote { term, voted_for });
        self.randomize_timeout();
        // The count starts from zero, because a pre-vote does not bind its voter.
        self.state = State::Candidate(match &self.state {
            State::PreCandidate(ballot) if self.config.has_planted_bug(Flaw::PreVotesCount) => {
                ballot.clone()
            }
            _ => Ballot::default(),
        });
        let why = if transfer {
            RoleReason::Asked
        } else {
            RoleReason::PreVoteWon
        };
        self.note_role(why, out);
        // The candidate's own vote must be durable first. Otherwise it could restart and vote for
        // another candidate in the same term.
        let mut facts = self.disk.vote();
        if self.config.has_planted_bug(Flaw::VoteRequestBeforeSync) {
            facts = self.disk.nothing();
        }
        let own = Message::VoteReply {
            term,
            granted: true,
        };
        self.send_when_durable(self.config.id, own, facts, out);
        let request = Message::Vote {
            term,
            last: self.log.last(),
            transfer,
        };
        self.send_to_peers(&request, facts, out);
    }

    /// The receiver's side of RequestVote (Figure 2).
    pub(super) fn on_vote(
        &mut self,
        from: NodeId,
        term: Term,
        last: LogId,
        transfer: bool,
        out: &mut Vec<Effect>,
    ) {
        if self.config.has_planted_bug(Flaw::LearnersDoNotVote) && !self.is_voter() {
            // This breaks the rule that a learner answers too: its promotion may be committed
            // before it arrives here, and then this vote may be needed (dissertation, section 4.1).
            return;
        }
        if term >= self.vote.term
            && !transfer
            && let Some(refused) = self.refuse_while_leader_lives(from)
        {
            // The term is ignored too, so that a removed member cannot depose the leader.
            return self.note_vote(from, term, false, Some(refused), out);
        }
        if term > self.vote.term {
            let why = if transfer && self.is_leader() {
                RoleReason::LeadershipTransferred
            } else {
                RoleReason::HigherTerm
            };
            self.become_follower(term, None, why, out);
        }
        let own = self.vote.term;
        let refused = match self.vote.voted_for {
            _ if term < own => Some(VoteRefusal::OldTerm { own }),
            // One vote per term. The same candidate gets it again, as the reply may have been lost.
            Some(other)
                if other != from || self.config.has_planted_bug(Flaw::AskedTwiceRefused) =>
            {
                Some(VoteRefusal::VotedFor { other })
            }
            _ => self.refuse_stale_log(last),
        };
        let granted = refused.is_none();
        self.note_vote(from, term, false, refused, out);
        if granted {
            if self.vote.voted_for.is_none() {
                let voted_for = Some(from);
                self.set_vote(Vote { term, voted_for });
            }
            if self.role() != Role::Follower {
                self.become_follower(term, None, RoleReason::Voted, out);
            }
            // Only a granted vote resets the timer, so a hopeless candidate cannot delay others.
            self.reset_election_timer();
        }
        let reply = Message::VoteReply { term: own, granted };
        self.send_when_durable(from, reply, self.disk.vote(), out);
    }

    /// The election restriction (paper, section 5.4.1): refuses a candidate whose log is less up to
    /// date than this one. Every committed entry is on a majority, and the winner needs a vote from
    /// that majority, so every leader has all committed entries.
    fn refuse_stale_log(&self, theirs: LogId) -> Option<VoteRefusal> {
        let own = self.log.last();
        // Log IDs compare by term first, then by index.
        let is_behind = theirs < own && !self.config.has_planted_bug(Flaw::NoLogCheck);
        is_behind.then_some(VoteRefusal::LogBehind { own, theirs })
    }

    /// Leader stickiness: refuses candidates while this node hears a leader or is bound by its
    /// lease, so that a removed or partitioned member cannot depose it (dissertation, section
    /// 4.2.3). If the candidate is that leader, it has stepped down.
    fn refuse_while_leader_lives(&self, candidate: NodeId) -> Option<VoteRefusal> {
        if self.config.has_planted_bug(Flaw::NoLoyalty) {
            return None;
        }
        let promised = self.refusal_by_promise(candidate);
        if promised.is_some() {
            return promised;
        }
        let leader = match self.state {
            State::Leader(_) => self.config.id,
            State::Follower {
                leader: Some(leader),
                heard,
            } if leader != candidate && self.now < self.sticky_until(heard) => leader,
            _ => return None,
        };
        Some(VoteRefusal::LeaderAlive { leader })
    }

    /// Until when a follower refuses other candidates, if it last heard its leader at `heard`.
    pub(super) fn sticky_until(&self, heard: Time) -> Time {
        heard + self.config.election_min + self.extra_timeout(heard)
    }

    /// Counts a vote. Any two majorities overlap, so a term has at most one leader (paper, section
    /// 5.2).
    pub(super) fn on_vote_reply(&mut self, from: NodeId, granted: bool, out: &mut Vec<Effect>) {
        let State::Candidate(ballot) = &mut self.state else {
            return;
        };
        ballot.count(from, granted);
        match self.outcome() {
            Outcome::Won => self.become_leader(out),
            Outcome::Lost => self.become_follower(self.vote.term, None, RoleReason::Lost, out),
            Outcome::Open => {}
        }
    }

    fn outcome(&self) -> Outcome {
        match &self.state {
            State::PreCandidate(ballot) | State::Candidate(ballot) => {
                self.quorum().outcome(&ballot.granted, &ballot.refused)
            }
            State::Follower { .. } | State::Leader(_) => Outcome::Open,
        }
    }

    /// Becomes the leader of the current term.
    fn become_leader(&mut self, out: &mut Vec<Effect>) {
        let next = self.log.last().index.next();
        let mut leadership = Leadership::new(next, self.now);
        let (audience, now) = (self.audience(), self.now);
        leadership.track_peers(&audience, self.membership.configuration(), next, now);
        self.state = State::Leader(leadership);
        self.back_off.terms = 0;
        self.settle_transfer(self.config.id, out);
        self.note_role(RoleReason::Won, out);
        // Entries of earlier terms are committed along with this one; see `advance_commit`.
        self.append_own(super::Payload::Noop);
    }

    fn send_to_peers(
        &mut self,
        message: &Message,
        facts: super::DurableUpTo,
        out: &mut Vec<Effect>,
    ) {
        // Learners are asked too; see `on_vote`.
        for to in self.audience() {
            self.send_when_durable(to, message.clone(), facts, out);
        }
    }

    fn note_vote(
        &self,
        candidate: NodeId,
        term: Term,
        pre: bool,
        refused: Option<VoteRefusal>,
        out: &mut Vec<Effect>,
    ) {
        let note = || Note::Voted {
            candidate,
            term,
            pre,
            refused,
        };
        self.note(note, out);
    }
}

/// Terms, and stepping down.
impl Raft {
    /// Follows the sender of a leader's message, unless its term is old (paper, sections 5.1 and
    /// 5.2). Returns whether it did.
    pub(super) fn accept_leader(
        &mut self,
        from: NodeId,
        term: Term,
        out: &mut Vec<Effect>,
    ) -> bool {
        if term < self.vote.term {
            return false;
        }
        if term == self.vote.term && self.is_leader() {
            let (other, own) = (from, self.config.id);
            self.halt(Halt::TwoLeaders { other, own, term }, out);
            return false;
        }
        match &mut self.state {
            State::Follower { leader, heard } if term == self.vote.term => {
                *leader = Some(from);
                *heard = self.now;
            }
            _ => {
                let why = if term == self.vote.term {
                    RoleReason::LeaderFound
                } else {
                    RoleReason::HigherTerm
                };
                self.become_follower(term, Some(from), why, out);
            }
        }
        self.back_off.terms = 0;
        self.settle_transfer(from, out);
        // Any message shows that the leader is alive, even if the logs do not match yet.
        self.reset_election_timer();
        true
    }

    /// Whether a message that only a candidate or leader expects is of the current term. A newer
    /// term makes this node a follower (paper, section 5.1).
    pub(super) fn check_term(&mut self, term: Term, out: &mut Vec<Effect>) -> bool {
        if term > self.vote.term {
            self.become_follower(term, None, RoleReason::HigherTerm, out);
        }
        term == self.vote.term && !matches!(self.state, State::Follower { .. })
    }

    /// Becomes a follower, in the current term or in a higher one. `leader` is `None` as long as it
    /// is unknown.
    pub(super) fn become_follower(
        &mut self,
        term: Term,
        leader: Option<NodeId>,
        why: RoleReason,
        out: &mut Vec<Effect>,
    ) {
        let was = self.role();
        let risen = term > self.vote.term;
        if risen {
            let voted_for = None;
            self.set_vote(Vote { term, voted_for });
        }
        if self.config.has_planted_bug(Flaw::VoteForgottenOnStepDown) && was == Role::Candidate {
            // This breaks the rule of one vote per term, so two candidates can get a majority.
            self.vote.voted_for = None;
        }
        if was == Role::Leader {
            self.randomize_timeout();
            self.await_next_leader();
        }
        if let State::Leader(leadership) = &self.state
            && !leadership.waiting_reads.is_empty()
        {
            let count = leadership.waiting_reads.len() as u64;
            self.note(|| Note::ReadsLost { count }, out);
        }
        let heard = self.now;
        self.state = State::Follower { leader, heard };
        if risen || was != Role::Follower {
            self.note_role(why, out);
        }
    }

    fn note_role(&self, why: RoleReason, out: &mut Vec<Effect>) {
        let (role, term) = (self.role(), self.vote.term);
        // Servers show their elections, which are rare, even if `NodeConfig::notes` is off.
        out.push(Effect::Note(Note::Role { role, term, why }));
    }
}

/// The election timer.
impl Raft {
    /// Whether this node may campaign: as a voter whose disk responds, whose log is not being
    /// replaced and whose clock is not known to be wrong.
    pub(super) fn may_campaign(&self) -> bool {
        self.may_vote()
            && !self.has_lost_vote
            && self.installing.is_none()
            && self.now < self.stall_due()
            && !self.leaves_election_to_others()
    }

    /// When a member without an election timer, such as a learner, gives up on a silent leader.
    pub(super) fn forget_due(&self) -> Time {
        let has_leader =
            self.leader().is_some() && !self.config.has_planted_bug(Flaw::LeaderNeverForgotten);
        if self.timer.due == Time::NEVER && has_leader {
            self.timer.armed + self.config.election_max + self.extra_timeout(self.timer.armed)
        } else {
            Time::NEVER
        }
    }

    /// Forgets a silent leader without campaigning, so that this node's clients are sent to other
    /// members.
    pub(super) fn forget_leader(&mut self) {
        if self.leader().is_some() && !self.config.has_planted_bug(Flaw::LeaderNeverForgotten) {
            let (leader, heard) = (None, self.now);
            self.state = State::Follower { leader, heard };
        }
    }

    /// Whether no promise to a leader keeps this node from campaigning.
    pub(super) fn is_promise_over(&self) -> bool {
        self.promised_until() <= self.now
    }

    /// Draws a new election timeout and starts it.
    pub(super) fn randomize_timeout(&mut self) {
        // Random timeouts keep members from campaigning together and splitting the vote (paper,
        // section 5.2).
        let mut spread = self.config.election_spread.0;
        if self.config.has_planted_bug(Flaw::EqualTimeouts) {
            spread = 0;
        }
        self.timer.timeout = self.config.election_min;
        self.timer.timeout.0 += self.rng.between(0, spread);
        self.reset_election_timer();
    }

    /// Shortens the election timeout because the link to the leader broke. The links of a killed
    /// process close at once, and a pre-vote finds out whether the leader is gone or only the link.
    /// Half of the timeout's random part remains, so that the members do not all campaign at the
    /// same moment; with `gives_way`, a smaller part is enough.
    pub(super) fn leader_lost(&mut self) {
        let part = self.timer.timeout.0 - self.config.election_min.0;
        let share = if self.config.gives_way { 16 } else { 2 };
        let soon = (self.now + Span(part / share)).max(self.promised_until());
        self.timer.due = self.timer.due.min(soon);
        if let State::Follower { heard, .. } = &mut self.state {
            *heard = Time(0); // Other candidates are no longer refused.
        }
    }

    /// Starts the election timeout again.
    pub(super) fn reset_election_timer(&mut self) {
        self.timer.armed = self.now;
        self.timer.due = if self.may_vote() {
            self.now + self.timer.timeout + self.extra_timeout(self.now)
        } else {
            Time::NEVER
        };
    }
}

impl Ballot {
    fn count(&mut self, voter: NodeId, granted: bool) {
        let votes = if granted {
            &mut self.granted
        } else {
            &mut self.refused
        };
        if !votes.contains(&voter) {
            votes.push(voter);
        }
    }
}
