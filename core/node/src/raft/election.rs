//! Elections: timeouts, pre-votes, votes, and loyalty to a leader that is heard. Of the log, elections see
//! the last entry only.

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
use crate::raft::halt::Halt;

impl Raft {
    /// Asks the other members whether they would vote for this node. A pre-vote changes no term, so that a
    /// node which cannot win, such as one behind a broken link, disturbs no leader (Raft dissertation,
    /// section 9.6).
    pub(super) fn pre_campaign(&mut self, why: RoleReason, out: &mut Vec<Effect>) {
        if !self.asks_for_pre_votes() {
            return self.campaign_in_next_term(false, out);
        }
        self.ballot += 1;
        self.draw_timeout();
        self.state = State::PreCandidate(Ballot {
            granted: [self.config.id].into(),
            refused: Vec::new(),
        });
        self.note_role(why, out);
        let (term, last, round) = (self.vote.term.next(), self.log.last(), self.ballot);
        let request = Message::PreVote { term, last, round };
        self.send_to_peers(&request, self.disk.term(), out);
        self.count_pre_votes(out);
    }

    /// Raises the term, votes for this node and requests the votes of the others.
    ///
    /// With `transfer`, the leader has asked for this election: there was no pre-vote, and the voters'
    /// loyalty to that leader does not count.
    pub(super) fn campaign_in_next_term(&mut self, transfer: bool, out: &mut Vec<Effect>) {
        let term = self.vote.term.next();
        let voted_for = Some(self.config.id);
        self.set_vote(Vote { term, voted_for });
        self.draw_timeout();
        self.state = State::Candidate(self.first_ballot());
        let why = match transfer {
            true => RoleReason::Asked,
            false => RoleReason::PreVoteWon,
        };
        self.note_role(why, out);
        let facts = self.vote_request_waits_for();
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

    /// Becomes the leader of the current term.
    fn lead(&mut self, out: &mut Vec<Effect>) {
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

    /// Becomes a follower, in the current term or in a higher one. `leader` is `None` as long as it is
    /// unknown.
    pub(super) fn follow(
        &mut self,
        term: Term,
        leader: Option<NodeId>,
        why: RoleReason,
        out: &mut Vec<Effect>,
    ) {
        let was = self.role();
        let risen = self.vote.term < term;
        if risen {
            let voted_for = None;
            self.set_vote(Vote { term, voted_for });
        }
        self.keep_vote(was);
        if was == Role::Leader {
            self.draw_timeout();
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

    /// Takes note that a leader has sent a message. False if its term is old. Otherwise the message is a sign
    /// of life, whatever its content, and this node follows that leader.
    pub(super) fn hears_leader(&mut self, from: NodeId, term: Term, out: &mut Vec<Effect>) -> bool {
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
                let why = match term == self.vote.term {
                    true => RoleReason::LeaderFound,
                    false => RoleReason::HigherTerm,
                };
                self.follow(term, Some(from), why, out);
            }
        }
        self.back_off.terms = 0;
        self.settle_transfer(from, out);
        self.rearm();
        true
    }

    /// Whether a message that only a candidate or leader expects is of the current term. A newer term makes
    /// this node a follower.
    pub(super) fn is_current(&mut self, term: Term, out: &mut Vec<Effect>) -> bool {
        if self.vote.term < term {
            self.follow(term, None, RoleReason::HigherTerm, out);
        }
        term == self.vote.term && !matches!(self.state, State::Follower { .. })
    }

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
            self.loyalty(from).or_else(|| self.compare_logs(last))
        };
        let granted = refused.is_none();
        self.note_vote(from, term, true, refused, out);
        let gives_way = self.config.gives_way && from < self.config.id;
        if granted && gives_way && matches!(self.state, State::PreCandidate(_)) {
            // Both would win their pre-votes, and then split the votes. The longer messages travel, the more likely that
            // is, and so would be a split of the next election.
            self.follow(own, None, RoleReason::Voted, out);
            self.rearm();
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
        if !granted && self.vote.term < term {
            // With an old term this node cannot win.
            return self.follow(term, None, RoleReason::HigherTerm, out);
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
            Outcome::Won => self.campaign_in_next_term(false, out),
            Outcome::Lost => self.follow(self.vote.term, None, RoleReason::Lost, out),
            Outcome::Open => {}
        }
    }

    pub(super) fn on_vote(
        &mut self,
        from: NodeId,
        term: Term,
        last: LogId,
        transfer: bool,
        out: &mut Vec<Effect>,
    ) {
        if !self.answers_candidates() {
            return;
        }
        if self.vote.term <= term
            && !transfer
            && let Some(refused) = self.loyalty(from)
        {
            // The term is ignored too, so that a removed member cannot depose the leader.
            return self.note_vote(from, term, false, Some(refused), out);
        }
        if self.vote.term < term {
            let why = match transfer && self.is_leader() {
                true => RoleReason::LeadershipTransferred,
                false => RoleReason::HigherTerm,
            };
            self.follow(term, None, why, out);
        }
        let own = self.vote.term;
        let refused = match self.vote.voted_for {
            _ if term < own => Some(VoteRefusal::OldTerm { own }),
            Some(other) if !self.repeats_vote(other, from) => Some(VoteRefusal::VotedFor { other }),
            _ => self.compare_logs(last),
        };
        let granted = refused.is_none();
        self.note_vote(from, term, false, refused, out);
        if granted {
            if self.vote.voted_for.is_none() {
                let voted_for = Some(from);
                self.set_vote(Vote { term, voted_for });
            }
            if self.role() != Role::Follower {
                self.follow(term, None, RoleReason::Voted, out);
            }
            self.rearm();
        }
        let reply = Message::VoteReply { term: own, granted };
        self.send_when_durable(from, reply, self.disk.vote(), out);
    }

    pub(super) fn on_vote_reply(&mut self, from: NodeId, granted: bool, out: &mut Vec<Effect>) {
        let State::Candidate(ballot) = &mut self.state else {
            return;
        };
        ballot.count(from, granted);
        match self.outcome() {
            Outcome::Won => self.lead(out),
            Outcome::Lost => self.follow(self.vote.term, None, RoleReason::Lost, out),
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

    /// The refusal of a candidate while this node hears a leader, or owes one a promise. The leader itself
    /// may be the candidate: then it has given up its leadership.
    fn loyalty(&self, candidate: NodeId) -> Option<VoteRefusal> {
        if !self.is_loyal() {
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
            } if leader != candidate && self.now < self.loyal_until(heard) => leader,
            _ => return None,
        };
        Some(VoteRefusal::LeaderAlive { leader })
    }

    /// Until when a follower refuses other candidates, if it last heard its leader at `heard`.
    pub(super) fn loyal_until(&self, heard: Time) -> Time {
        heard + self.config.election_min + self.patience(heard)
    }

    /// The refusal of a candidate whose log is behind this node's. A majority holds each committed entry, so
    /// a candidate without one cannot win (Raft paper, section 5.4.1).
    fn compare_logs(&self, theirs: LogId) -> Option<VoteRefusal> {
        let own = self.log.last();
        self.is_behind(theirs)
            .then_some(VoteRefusal::LogBehind { own, theirs })
    }

    /// Whether this node may campaign: as a voter whose disk responds, whose log is not being replaced and whose clock
    /// is not known to be wrong.
    pub(super) fn may_campaign(&self) -> bool {
        self.may_vote()
            && self.installing.is_none()
            && self.now < self.stall_due()
            && !self.leaves_election_to_others()
    }

    /// When a member without an election timer, such as a learner, gives up on a silent leader.
    pub(super) fn forget_due(&self) -> Time {
        match self.timer.due == Time::NEVER && self.leader().is_some() && self.forgets_leader() {
            true => self.timer.armed + self.config.election_max + self.patience(self.timer.armed),
            false => Time::NEVER,
        }
    }

    /// Forgets a silent leader without campaigning, so that this node's clients are sent to other members.
    pub(super) fn forget_leader(&mut self) {
        if self.leader().is_some() && self.forgets_leader() {
            let (leader, heard) = (None, self.now);
            self.state = State::Follower { leader, heard };
        }
    }

    /// Whether no promise to a leader keeps this node from campaigning.
    pub(super) fn is_free(&self) -> bool {
        self.promised_until() <= self.now
    }

    /// Draws a new election timeout and starts it.
    pub(super) fn draw_timeout(&mut self) {
        let spread = self.election_spread().0;
        self.timer.timeout = self.config.election_min;
        self.timer.timeout.0 += self.rng.between(0, spread);
        self.rearm();
    }

    /// Shortens the election timeout because the link to the leader broke. The links of a killed process
    /// close at once, and a pre-vote finds out whether the leader is gone or only the link. Half of the
    /// timeout's random part remains, so that the members do not all campaign at the same moment; members
    /// that give way to each other need less.
    pub(super) fn leader_lost(&mut self) {
        let part = self.timer.timeout.0 - self.config.election_min.0;
        let share = if self.config.gives_way { 16 } else { 2 };
        let soon = (self.now + Span(part / share)).max(self.promised_until());
        self.timer.due = self.timer.due.min(soon);
        if let State::Follower { heard, .. } = &mut self.state {
            *heard = Time(0); // Ends the loyalty to this leader.
        }
    }

    /// Starts the election timeout again.
    pub(super) fn rearm(&mut self) {
        self.timer.armed = self.now;
        self.timer.due = match self.may_vote() {
            true => self.now + self.timer.timeout + self.patience(self.now),
            false => Time::NEVER,
        };
    }

    fn send_to_peers(
        &mut self,
        message: &Message,
        facts: super::DurableUpTo,
        out: &mut Vec<Effect>,
    ) {
        // Learners are asked too; see `answers_candidates`.
        for to in self.audience() {
            self.send_when_durable(to, message.clone(), facts, out);
        }
    }

    fn note_role(&self, why: RoleReason, out: &mut Vec<Effect>) {
        let (role, term) = (self.role(), self.vote.term);
        // Servers show their elections, which are rare, even if `Config::notes` is off.
        out.push(Effect::Note(Note::Role { role, term, why }));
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

impl Ballot {
    fn count(&mut self, voter: NodeId, granted: bool) {
        let votes = match granted {
            true => &mut self.granted,
            false => &mut self.refused,
        };
        if !votes.contains(&voter) {
            votes.push(voter);
        }
    }
}
