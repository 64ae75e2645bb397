//! Nodes that come back, and what they missed.

use otterkeeper_sim::base::id::{Index, NodeId};
use otterkeeper_sim::raft::note::{Role, RoleReason};

use super::Narration;
use crate::command;
use crate::i18n::Word;
use crate::state::Model;
use crate::state::observed::TAIL;
use crate::state::observed::last_move::LastMove;
use crate::state::observed::majority::reached_by;

/// The committed entries that a node lacked when it came back.
struct Gap {
    node: NodeId,
    count: u64,
    /// The newest value that they write.
    value: Option<String>,
}

impl Model {
    /// `None` if a repair has brought no node back in touch with the leader.
    pub(super) fn rejoin(&self, last: &LastMove, leader: NodeId) -> Option<Narration> {
        let returned = self.returned(last, leader);
        if let Some(&old) = returned.iter().find(|id| self.is_old_leader(**id)) {
            let lines = ["news-old-back", "news-old-back-what"];
            return Some(self.lines(lines, old).step());
        }
        let is_done = returned
            .iter()
            .all(|id| self.has_caught_up(last, leader, *id));
        if let Some(outcome) = self.outcome_of_repair(last) {
            return Some(Narration {
                is_step: !is_done,
                ..outcome
            });
        }
        let mut ends = returned.iter().filter_map(|id| self.step_down_of(*id));
        let end = ends.find(|end| end.event > last.event);
        let former = returned
            .iter()
            .copied()
            .find(|id| self.has_left_own_term(last, *id));
        let subject = former.or(end.map(|end| end.node));
        let gaps = returned.iter().map(|id| self.gap(last, leader, *id));
        let gap = gaps.max_by_key(|gap| (subject == Some(gap.node), gap.count))?;
        let key = match (is_done, &gap.value) {
            _ if gap.count == 0 => "news-missed-nothing",
            (false, None) => "news-missed",
            (false, Some(_)) => "news-missed-value",
            (true, None) => "news-caught-up",
            (true, Some(_)) => "news-caught-up-value",
        };
        let (n, value) = (Word::Count(gap.count), gap.value.unwrap_or_default());
        let detail = self.words.with(key, &args![node = gap.node, n, value]);
        let is_whole = is_done && self.is_whole();
        let deposed = end.filter(|end| end.why == RoleReason::HigherTerm || former.is_none());
        let deposed = deposed.map(|end| (self.step_down_text(end.node, end.why), end.node));
        let (text, node) = match (deposed, former) {
            (Some((text, node)), _) => (text, Some(node)),
            (_, Some(old)) if !is_done => (self.line("news-old-follows", old), Some(old)),
            _ if is_whole => (self.line("news-whole", leader), Some(leader)),
            _ => (self.line_of_nodes("news-back", &returned), None),
        };
        Some(Narration {
            node,
            is_step: !is_done,
            invites: is_whole,
            ..Narration::new(text, detail)
        })
    }

    /// The nodes that a move has put in touch with the leader.
    pub(super) fn returned(&self, last: &LastMove, leader: NodeId) -> Vec<NodeId> {
        let earlier = reached_by(&last.before, leader);
        let mut nodes = reached_by(self.sim(), leader);
        nodes.retain(|id| *id != leader && !earlier.contains(id));
        nodes
    }

    fn gap(&self, last: &LastMove, leader: NodeId, node: NodeId) -> Gap {
        let committed = last.before.committed().0;
        let then = last.found(node);
        let log = self.sim().node(leader);
        let of_leader = |index| log.and_then(|view| view.entry(Index(index)));
        let differs = |index: &u64| {
            let own = then.and_then(|view| view.entry(Index(*index)));
            own.zip(of_leader(*index))
                .is_some_and(|(own, theirs)| own.id != theirs.id)
        };
        let end = then.map_or(0, |view| view.last().index.0).min(committed);
        let shared = end - (1..=end).rev().take_while(differs).count() as u64;
        let missed = (shared + 1..=committed)
            .rev()
            .take(TAIL as usize)
            .filter_map(of_leader);
        let mut effective = missed.filter(|entry| !self.logs.has_failed(entry.id));
        Gap {
            node,
            count: committed - shared,
            value: effective.find_map(command::written),
        }
    }

    fn has_caught_up(&self, last: &LastMove, leader: NodeId, id: NodeId) -> bool {
        self.sim().node(id).is_some_and(|view| {
            let has_all = view.applied().min(view.durable()) >= last.before.committed();
            has_all && view.leader() == Some(leader)
        })
    }

    /// Whether a node came back in a term that it had led, and follows in a newer one now.
    fn has_left_own_term(&self, last: &LastMove, id: NodeId) -> bool {
        let Some((then, now)) = last.found(id).zip(self.sim().node(id)) else {
            return false;
        };
        let mut elections = self.chronicle().elections.into_iter();
        now.role() == Role::Follower
            && now.term() > then.term()
            && elections.any(|won| (won.winner, won.term) == (id, then.term()))
    }
}
