//! Who cannot hear whom, and what becomes of their campaigns.

use std::collections::BTreeSet;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::SimAction;

use super::Narration;
use crate::state::claims::election::{Ballot, refusals};
use crate::state::observed::last_move::LastMove;
use crate::state::observed::majority::{passes, reached_by};
use crate::state::{Model, new_role, votes};

impl Model {
    /// Narrates the nodes that cannot reach the leader, after the event `since`.
    pub(super) fn cut_off_from(&self, leader: NodeId, since: u64) -> Option<Narration> {
        let sim = self.sim();
        let reached = reached_by(sim, leader);
        let is_apart = |id: &NodeId| votes(sim, *id) && !reached.contains(id);
        let apart = sim
            .nodes()
            .filter(is_apart)
            .filter(|id| !self.is_old_leader(*id));
        let (unheard, deaf): (Vec<_>, Vec<_>) = apart.partition(|id| passes(sim, leader, *id));
        if deaf.is_empty() {
            let text = self.line_of_nodes("news-unheard", &unheard);
            return (!unheard.is_empty()).then(|| Narration::new(text, self.reach_of(leader)));
        }
        let text = self.line_of_nodes("news-deaf", &deaf);
        // The first node to campaign represents all of them, so that the sentence stays the same.
        let events = self.run.journal_after(since).iter();
        let mut roles = events.filter_map(|event| new_role(&event.what));
        let first = roles.find(|(id, role, _)| {
            deaf.contains(id) && matches!(role, Role::Candidate | Role::PreCandidate)
        });
        if let Some(failure) = first.and_then(|(id, ..)| self.failed_campaign(id, since)) {
            return Some(Narration::new(text, failure));
        }
        Some(Narration::new(text, self.line_of_nodes("news-no-heartbeats", &deaf)).step())
    }

    /// Why a node's campaigns since this event fail, once that is known.
    pub(super) fn failed_campaign(&self, node: NodeId, since: u64) -> Option<String> {
        if !self.has_campaigned(node, since) {
            return None;
        }
        if !self.reaches_majority(node) {
            let up = reached_by(self.sim(), node).len() as u64;
            let all = self.voters().len() as u64;
            let numbers = args![node, up, all, need = all / 2 + 1];
            return Some(self.words.with("news-too-few-votes", &numbers));
        }
        let (.., refusal) = refusals(self.run.journal_after(since), node).next()?;
        Some(self.ballot_text(Ballot::Refused(node, refusal)))
    }

    /// The links that a move has cut, unless it isolated a node.
    pub(super) fn cut_links(&self, last: &LastMove) -> Option<String> {
        let cuts = last.actions.iter().filter_map(|action| match *action {
            SimAction::Cut { from, to } => Some((from.min(to), from.max(to))),
            _ => None,
        });
        let pairs = Vec::from_iter(BTreeSet::from_iter(cuts));
        let is_up = |from, to| passes(self.sim(), from, to);
        let (key, from, to) = match pairs[..] {
            _ if matches!(last.last, SimAction::Isolate(_)) => return None,
            [(a, b)] if is_up(b, a) => ("news-cut-one-way", a, b),
            [(a, b)] if is_up(a, b) => ("news-cut-one-way", b, a),
            [(a, b)] => ("news-cut-both-ways", a, b),
            _ => {
                let names = pairs.iter().map(|(a, b)| format!("{a}\u{2013}{b}"));
                let links = Vec::from_iter(names).join(", ");
                return Some(self.words.with("news-cut-links", &args![links]));
            }
        };
        Some(self.words.with(key, &args![from, to]))
    }
}
