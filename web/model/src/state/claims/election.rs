//! How far an election has come, and why the last leader went.

use std::collections::BTreeSet;
use std::rc::Rc;

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::raft::note::{Note as RaftNote, Role, RoleReason, VoteRefusal};
use otterkeeper_sim::sim::{EventDetail, SimEvent};

use crate::state::observed::last_move::MoveKind;
use crate::state::observed::majority::{reached_by, working_leader};
use crate::state::{Model, is_up, new_role, raft_note, together};

/// How many terms without a winner are narrated step by step.
const TERMS: usize = 3;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ballot {
    /// Nobody asks for votes yet.
    Silence,
    PreVote,
    /// The newest term has one candidate.
    Asks(NodeId, Term),
    /// The same during a leadership transfer, where no election timer has expired.
    Successor(NodeId, Term),
    /// The only candidate can no longer win.
    Refused(NodeId, Refusal),
    Rivals(Term),
    /// Several candidates share the newest term's votes so that none of them can win.
    Tie,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Refusal {
    LeaderAlive,
    LogBehind,
}

/// A leader's step-down, as opposed to its crash.
#[derive(Clone, Copy)]
pub(crate) struct StepDown {
    pub(crate) node: NodeId,
    /// The node's term afterwards.
    pub(crate) term: Term,
    pub(crate) why: RoleReason,
    pub(crate) event: u64,
}

impl Model {
    /// The state of the election, if it is worth narrating. Real nodes do not report their votes.
    pub(crate) fn ballot(&self) -> Option<Ballot> {
        let sim = Some(self.sim()).filter(|_| self.is_simulated())?;
        let group = together(sim);
        if self.working_leader().is_some() || 2 * group.len() <= self.voters().len() {
            return None;
        }
        let events = self.run.journal_after(self.election_start());
        let campaigns = events
            .iter()
            .filter_map(|event| match raft_note(&event.what)? {
                (
                    node,
                    &RaftNote::Role {
                        role: Role::Candidate,
                        term,
                        why,
                    },
                ) => group.contains(&node).then_some((node, term, why)),
                _ => None,
            });
        let campaigns = Vec::from_iter(campaigns);
        if BTreeSet::from_iter(campaigns.iter().map(|campaign| campaign.1)).len() > TERMS {
            return None;
        }
        let Some(&(node, term, why)) = campaigns.last() else {
            return self.before_campaign(&group);
        };
        let views = Vec::from_iter(group.iter().filter_map(|id| sim.node(*id)));
        let in_term = views.iter().filter(|view| view.term() == term);
        let rivals = in_term
            .clone()
            .filter(|view| view.voted_for() == Some(view.id()));
        let is_open = rivals
            .clone()
            .any(|rival| self.can_win(rival.id(), term, events));
        let has_rivals = rivals.count() > 1;
        // A node that has not heard of this term could still campaign in it.
        if has_rivals && !is_open && in_term.count() == views.len() {
            return Some(Ballot::Tie);
        }
        // With single links cut, a rival can be outside the group.
        let mut roles = events.iter().filter_map(|event| new_role(&event.what));
        let is_rival = |(id, role, own)| {
            (role, own) == (Role::Candidate, term) && id != node && is_up(sim, id, node)
        };
        if has_rivals || roles.any(is_rival) {
            return Some(Ballot::Rivals(term));
        }
        let mut refused = refusals(events, node).filter(|refusal| refusal.1 == term);
        match refused.next() {
            Some((_, _, refusal)) if !is_open => Some(Ballot::Refused(node, refusal)),
            _ if !self.is_candidate(node, term) => self.before_campaign(&group),
            _ if why == RoleReason::Asked => Some(Ballot::Successor(node, term)),
            _ => Some(Ballot::Asks(node, term)),
        }
    }

    pub(crate) fn ballot_text(&self, ballot: Ballot) -> String {
        let (key, node, term) = match ballot {
            Ballot::Silence => ("news-silence", 0, 0),
            Ballot::PreVote => ("news-pre-vote", 0, 0),
            Ballot::Asks(node, term) => ("news-asks", node.0, term.0),
            Ballot::Successor(node, term) => ("news-successor", node.0, term.0),
            Ballot::Refused(node, Refusal::LeaderAlive) => ("news-ignored", node.0, 0),
            Ballot::Refused(node, Refusal::LogBehind) => ("news-log-behind", node.0, 0),
            Ballot::Rivals(term) => ("news-rivals", 0, term.0),
            Ballot::Tie => ("news-tie-why", 0, 0),
        };
        self.words.with(key, &args![node, term])
    }

    /// The latest step-down of this node, unless it has won an election since.
    pub(crate) fn step_down_of(&self, id: NodeId) -> Option<StepDown> {
        let mut next = None;
        for event in self.run.journal().iter().rev() {
            match raft_note(&event.what) {
                Some((node, &RaftNote::Role { role, term, why })) if node == id => {
                    if role == Role::Leader {
                        return next;
                    }
                    let event = event.number;
                    next = Some(StepDown {
                        node,
                        term,
                        why,
                        event,
                    });
                }
                _ if has_died(event, id) => next = None,
                _ => {}
            }
        }
        None
    }

    /// The winner of the latest election, and the number of that event.
    pub(crate) fn last_winner(&self) -> Option<(NodeId, u64)> {
        let mut events = self.run.journal().iter().rev();
        events.find_map(|event| match new_role(&event.what)? {
            (node, Role::Leader, _) => Some((node, event.number)),
            _ => None,
        })
    }

    /// The event after which campaigns count. The requests of earlier ones were lost or ignored.
    fn election_start(&self) -> u64 {
        let winner = self.last_winner();
        let deposed = winner.and_then(|(node, _)| self.step_down_of(node));
        let deposed = deposed.filter(|end| end.why == RoleReason::HigherTerm);
        let trigger = self.last_move().filter(|last| {
            last.kind == MoveKind::Repair
                || working_leader(&last.before, self.voters().len()).is_some()
        });
        let events = [
            winner.map(|(_, event)| event),
            deposed.map(|end| end.event),
            trigger.map(|last| last.event),
        ];
        events.into_iter().flatten().max().unwrap_or(0)
    }

    /// `None` while heartbeats still arrive, as they do if only the replies are lost.
    fn before_campaign(&self, group: &[NodeId]) -> Option<Ballot> {
        let sim = self.sim();
        let has_role = |id: NodeId, role| sim.node(id).is_some_and(|view| view.role() == role);
        if group.iter().any(|id| has_role(*id, Role::PreCandidate)) {
            return Some(Ballot::PreVote);
        }
        let is_heard = |from: NodeId| group.iter().any(|to| from == *to || is_up(sim, from, *to));
        let mut running = sim.nodes().filter(|id| !sim.is_paused(*id));
        (!running.any(|id| has_role(id, Role::Leader) && is_heard(id))).then_some(Ballot::Silence)
    }

    fn is_candidate(&self, id: NodeId, term: Term) -> bool {
        let view = self.sim().node(id);
        view.is_some_and(|view| view.role() == Role::Candidate && view.term() == term)
    }

    /// Whether the votes that a candidate has, and those that it may still get, are a majority.
    fn can_win(&self, candidate: NodeId, term: Term, events: &[Rc<SimEvent>]) -> bool {
        let sim = self.sim();
        let reached = reached_by(sim, candidate);
        let has_refused = |id| refusals(events, candidate).any(|no| (no.0, no.1) == (id, term));
        let may_grant = |id: &NodeId| {
            let running = sim.node(*id).map(|view| (view.term(), view.voted_for()));
            let stored = sim
                .disk(*id)
                .map(|disk| (disk.vote.term, disk.vote.voted_for));
            match running.or(stored) {
                Some((own, Some(choice))) if own == term => choice == candidate,
                Some((own, _)) if own <= term => reached.contains(id) && !has_refused(*id),
                // It may have voted before it moved on.
                _ => true,
            }
        };
        let voters = self.voters();
        self.is_candidate(candidate, term)
            && 2 * voters.iter().filter(|id| may_grant(id)).count() > voters.len()
    }
}

/// The voters that have refused a candidate for a reason other than their own vote or term.
pub(super) fn refusals(
    events: &[Rc<SimEvent>],
    id: NodeId,
) -> impl Iterator<Item = (NodeId, Term, Refusal)> {
    events.iter().filter_map(move |event| {
        let (
            voter,
            &RaftNote::Voted {
                candidate,
                term,
                refused,
                ..
            },
        ) = raft_note(&event.what)?
        else {
            return None;
        };
        let refusal = match refused.filter(|_| candidate == id)? {
            VoteRefusal::LeaderAlive { .. } | VoteRefusal::Promised { .. } => Refusal::LeaderAlive,
            VoteRefusal::LogBehind { .. } => Refusal::LogBehind,
            VoteRefusal::OldTerm { .. } | VoteRefusal::VotedFor { .. } => return None,
        };
        Some((voter, term, refusal))
    })
}

fn has_died(event: &SimEvent, id: NodeId) -> bool {
    matches!(event.what, EventDetail::Died { node, .. } if node == id)
}
