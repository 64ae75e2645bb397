//! How far an election has come, for the line under the headline.

use otterkeeper_sim::base::id::{NodeId, Term};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::cluster_view::{ClusterView, leader};

use otterkeeper_sim::raft::note::{Note as RaftNote, Role, RoleReason};

use crate::state::observed::majority::islands;
use crate::state::{Model, raft_note, together};

/// How many terms without a winner are told step by step.
const TERMS: u64 = 2;
/// For how many events the end of a stage is looked for.
const EVENTS: usize = 500;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Ballot {
    /// Nobody asks for votes yet.
    Silence,
    PreVote,
    /// The newest term has one candidate.
    Asks(NodeId, Term),
    Rivals(Term),
    /// Several candidates share the newest term's votes so that none of them can win.
    Tie(Term),
}

impl Ballot {
    /// `None` if there is a leader, or no majority of `all` voters to elect one.
    fn of(cluster: &dyn ClusterView, all: usize) -> Option<Self> {
        if leader(cluster).is_some() {
            return None;
        }
        let voters = together(cluster).into_iter();
        let voters = Vec::from_iter(voters.filter_map(|id| cluster.member(id)));
        let term = voters.iter().map(|it| it.term).max();
        let term = term.filter(|_| 2 * voters.len() > all)?;
        let current = voters.iter().filter(|it| it.term == term);
        let votes = Vec::from_iter(current.clone().filter_map(|it| it.voted_for));
        let can_win = |id: &NodeId| {
            let own = votes.iter().filter(|it| *it == id).count();
            2 * (own + voters.len() - votes.len()) > all
        };
        let candidates = current.filter(|it| it.role == Role::Candidate);
        Some(match Vec::from_iter(candidates)[..] {
            [] if voters.iter().any(|it| it.role == Role::PreCandidate) => Self::PreVote,
            [] => Self::Silence,
            [one] => Self::Asks(one.id, term),
            // A node that is cut off now may have voted before.
            _ if votes.iter().any(can_win) || islands(cluster).len() > 1 => Self::Rivals(term),
            _ => Self::Tie(term),
        })
    }
}

impl Model {
    /// The state of the election, if it is one to tell. Real nodes do not report their votes.
    pub(crate) fn ballot(&self) -> Option<Ballot> {
        let sim = Some(self.sim()).filter(|_| self.is_simulated())?;
        let ballot = Ballot::of(sim, self.voters().len())?;
        let mut newest = None;
        for event in self.run.journal().iter().rev() {
            let Some((_, &RaftNote::Role { role, term, why })) = raft_note(&event.what) else {
                continue;
            };
            match role {
                Role::Leader => break,
                // In a handover no ring has run out.
                Role::Candidate if why == RoleReason::Asked => return None,
                Role::Candidate if term.0 + TERMS <= *newest.get_or_insert(term.0) => return None,
                _ => {}
            }
        }
        Some(ballot)
    }

    pub(crate) fn ballot_text(&self, ballot: Ballot) -> String {
        let (key, node, term) = match ballot {
            Ballot::Silence => ("news-silence", 0, 0),
            Ballot::PreVote => ("news-pre-vote", 0, 0),
            Ballot::Asks(node, term) => ("news-asks", node.0, term.0),
            Ballot::Rivals(term) => ("news-rivals", 0, term.0),
            Ballot::Tie(_) => ("news-tie-why", 0, 0),
        };
        let numbers = args![node, term];
        self.words.with(key, &numbers)
    }

    /// How long the election stays as it is if the visitor does nothing, as a copy of it shows.
    pub(crate) fn lasts(&self, ballot: Ballot) -> Option<Span> {
        let (mut copy, all) = (self.sim().clone(), self.voters().len());
        (0..EVENTS).find(|_| copy.step_event() && Ballot::of(&copy, all) != Some(ballot))?;
        Some(copy.now().since(self.sim().now()))
    }
}
