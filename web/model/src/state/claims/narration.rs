//! The two lines above the raft. They describe the effects of the visitor's last move step by step,
//! up to its key moment, and depend on the run's present moment alone.

mod cuts;
mod leaderless;
pub(crate) mod news;
mod real;
mod rejoin;
#[cfg(test)]
mod tests;
mod write;

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Time;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::SimAction;

use crate::i18n::Word;
use crate::state::observed::last_move::{LastMove, MoveKind};
use crate::state::observed::majority::reached_by;
use crate::state::{Model, ObservedAction, new_role, together};
use crate::wording::intervention_text;

#[derive(Default)]
pub(crate) struct Narration {
    pub(crate) text: String,
    pub(crate) detail: String,
    /// A suffix of the second line. Changing it does not restart the line's reading time.
    pub(crate) extra: String,
    /// The node that the text names.
    pub(crate) node: Option<NodeId>,
    /// The node whose votes the detail counts.
    pub(crate) winner: Option<NodeId>,
    /// Whether the key moment of the last move is still to come.
    pub(crate) is_step: bool,
    /// When these lines end even if no event happens.
    pub(crate) until: Option<Time>,
    pub(crate) invites: bool,
}

impl Narration {
    pub(super) fn new(text: String, detail: String) -> Self {
        Self {
            text,
            detail,
            ..Self::default()
        }
    }

    fn about(self, node: NodeId) -> Self {
        Self {
            node: Some(node),
            ..self
        }
    }

    /// Adds a sentence to the end of the second line, unless the lines have it.
    fn and(mut self, addition: Option<String>) -> Self {
        if let Some(addition) = addition.filter(|addition| *addition != self.text) {
            self.extra = format!("{} {addition}", self.extra).trim_start().to_owned();
        }
        self
    }

    fn step(self) -> Self {
        Self {
            is_step: true,
            ..self
        }
    }
}

impl Model {
    pub(super) fn raft_narration(&self) -> Narration {
        let (cluster, all) = (self.cluster(), self.voters().len());
        if all == 0 {
            return Narration::new(self.words.get("news-connecting"), String::new()).step();
        }
        if let Some(cheat) = cluster
            .members()
            .into_iter()
            .find(|id| self.commits_alone(*id))
        {
            return self.lines(["news-cheats", "news-cheats-why"], cheat);
        }
        if 2 * together(cluster).len() <= all {
            return self.no_majority();
        }
        let Some(leader) = self.working_leader() else {
            return self.leaderless();
        };
        if !self.is_simulated() {
            return self.observed(leader);
        }
        match self.last_move() {
            Some(last) => {
                let answer = self.answer(&last, leader);
                let has_room = !answer.is_step || last.kind == MoveKind::Write;
                answer.and(self.stuck_writes(leader).filter(|_| has_room))
            }
            None => Narration {
                invites: true,
                ..self.lines(["news-first", "news-simulated"], leader)
            },
        }
    }

    /// Narrates the result of a move while the cluster has a leader that can commit.
    fn answer(&self, last: &LastMove, leader: NodeId) -> Narration {
        if last.kind == MoveKind::Write {
            return self.write_progress(last, leader);
        }
        if let Some(threat) = self.higher_term(last, leader) {
            return threat;
        }
        if let Some((_, won)) = self.last_winner().filter(|(_, won)| *won > last.event) {
            return self.after_election(last, leader, won);
        }
        let reach = |sim| reached_by(sim, leader).len();
        let story = match last.kind {
            MoveKind::Repair => self.rejoin(last, leader),
            MoveKind::Cut | MoveKind::Split if reach(&last.after) < reach(&last.before) => {
                self.cut_off_from(leader, last.event)
            }
            _ => None,
        };
        story.unwrap_or_else(|| self.acknowledge(last, leader))
    }

    fn after_election(&self, last: &LastMove, leader: NodeId, won: u64) -> Narration {
        let victory = self.victory(last, leader, won);
        let view = self.sim().node(leader);
        // Keep reporting a new leader's victory until its first commit.
        let has_committed = view.is_some_and(|view| {
            view.entry(view.commit())
                .is_none_or(|entry| entry.id.term == view.term())
        });
        if let Some(rivalry) = self.two_leaders(leader) {
            let is_early = if last.kind == MoveKind::Split {
                !self.is_climax()
            } else {
                !has_committed
            };
            if !is_early {
                return self.with_hint(rivalry);
            }
            return Narration {
                text: rivalry.text,
                detail: self.votes_for(leader, won),
                ..victory.step()
            };
        }
        let sequel = match last.kind {
            MoveKind::Repair => self.outcome_of_repair(last),
            MoveKind::Cut | MoveKind::Split => self.cut_off_from(leader, won),
            _ => None,
        };
        match sequel {
            Some(sequel) if has_committed => sequel,
            // A repair may yet discard a write.
            _ if !has_committed && (sequel.is_some() || last.kind == MoveKind::Repair) => {
                victory.step()
            }
            _ => self.with_hint(victory),
        }
    }

    /// Adds what else a visitor can do, if this ends the first election that they have caused.
    fn with_hint(&self, outcome: Narration) -> Narration {
        // One election came before any move.
        let is_first = self.chronicle().elections.len() == 2;
        let has_room = self.run.writes().all(|write| write.end.is_some());
        outcome.and((is_first && has_room).then(|| self.words.get("news-hint")))
    }

    fn victory(&self, last: &LastMove, leader: NodeId, won: u64) -> Narration {
        let election = self.chronicle().elections.pop();
        let took = election.and_then(|election| match election.after? {
            (ObservedAction::Killed(id), at) if last.kind == MoveKind::Stop(id) => {
                Some(election.at.saturating_sub(at))
            }
            _ => None,
        });
        let is_healed = last.kind == MoveKind::Repair && self.is_whole();
        let text = match took {
            Some(ms) => self
                .words
                .with("news-took-over-in", &args![node = leader, ms]),
            None if is_healed => self.line("news-whole", leader),
            None => self.line("news-elected", leader),
        };
        let mut detail = self.votes_for(leader, won);
        let confirmed = self
            .last_committed()
            .filter(|write| write.changed <= last.event);
        let kept = self
            .held_by(leader)
            .filter(|value| took.is_some() && confirmed.is_some_and(|write| write.value == *value));
        if let Some(value) = kept {
            detail = format!("{detail} {}", self.words.with("news-kept", &args![value]));
        }
        Narration {
            winner: Some(leader),
            invites: is_healed,
            ..Narration::new(text, detail).about(leader)
        }
    }

    fn two_leaders(&self, leader: NodeId) -> Option<Narration> {
        let old = self.old_leader()?;
        let mut members = self.cluster().members().into_iter();
        let key = if members.any(|id| id != old && self.is_old_leader(id)) {
            "news-many-leaders"
        } else {
            "news-two-leaders"
        };
        Some(Narration::new(self.line(key, leader), self.line("news-old", old)).about(leader))
    }

    /// A node in touch with the leader has a higher term, which is about to depose the leader.
    fn higher_term(&self, last: &LastMove, leader: NodeId) -> Option<Narration> {
        let term_of = |id: NodeId| self.sim().node(id).map(|view| view.term());
        let reached = reached_by(self.sim(), leader).into_iter();
        let node = reached
            .filter(|id| term_of(*id) > term_of(leader))
            .max_by_key(|id| term_of(*id))?;
        let text = if last.kind == MoveKind::Repair && self.returned(last, leader).contains(&node) {
            self.line("news-back-with-term", node)
        } else {
            self.action(last)
        };
        let terms = args![node, term = term_of(node)?, own = term_of(leader)?];
        Some(Narration::new(text, self.words.with("news-higher-term", &terms)).step())
    }

    /// The lines for a move that leaves the leader in place.
    fn acknowledge(&self, last: &LastMove, leader: NodeId) -> Narration {
        let meaning = match last.last {
            SimAction::Campaign(id) if id == leader => Some(self.line("news-leads-already", id)),
            SimAction::Campaign(id) => self.failed_campaign(id, last.event),
            SimAction::TakeSnapshot(_) => Some(self.words.get("news-snapshot")),
            SimAction::FreezeDisk(_) => Some(self.words.get("news-stalled")),
            SimAction::Wipe(_) => Some(self.words.get("news-wiped")),
            _ => None,
        };
        let is_handing_over = matches!(last.last, SimAction::Transfer { .. })
            && self
                .sim()
                .node(leader)
                .is_some_and(|view| view.transfer().is_some());
        let detail = meaning.unwrap_or_else(|| self.reach_of(leader));
        Narration {
            is_step: is_handing_over,
            ..Narration::new(self.action(last), detail)
        }
    }

    /// What the visitor did.
    fn action(&self, last: &LastMove) -> String {
        let own = match last.kind {
            MoveKind::Write => self.sending(last),
            MoveKind::Cut | MoveKind::Split => self.cut_links(last),
            MoveKind::Repair => self.revived(last),
            _ => None,
        };
        own.unwrap_or_else(|| intervention_text(&self.words, &last.last))
    }

    /// The nodes that a move has restarted or woken up, if it has done that to several.
    fn revived(&self, last: &LastMove) -> Option<String> {
        let nodes = last.actions.iter().filter_map(|action| match action {
            SimAction::Restart(id) | SimAction::Resume(id) => Some(*id),
            _ => None,
        });
        let nodes = Vec::from_iter(nodes);
        (nodes.len() > 1).then(|| self.line_of_nodes("news-revived", &nodes))
    }

    fn reach_of(&self, leader: NodeId) -> String {
        let up = reached_by(self.cluster(), leader).len() as u64;
        let all = self.voters().len() as u64;
        self.words
            .with("news-enough", &args![node = leader, up, all])
    }

    /// Whether all voters run and all their links are up.
    pub(super) fn is_whole(&self) -> bool {
        let voters = self.voters();
        voters
            .iter()
            .all(|id| reached_by(self.cluster(), *id).len() >= voters.len())
    }

    fn has_campaigned(&self, id: NodeId, since: u64) -> bool {
        let events = self.run.journal_after(since).iter();
        let mut roles = events.filter_map(|event| new_role(&event.what));
        roles.any(|(node, role, _)| {
            node == id && matches!(role, Role::Candidate | Role::PreCandidate)
        })
    }

    /// A sentence that needs only a node, its term and the cluster's size.
    fn line(&self, key: &str, node: NodeId) -> String {
        let all = self.voters().len() as u64;
        let term = self
            .cluster()
            .member(node)
            .map_or(0, |member| member.term.0);
        self.words
            .with(key, &args![node, term, all, need = all / 2 + 1])
    }

    fn lines(&self, keys: [&str; 2], node: NodeId) -> Narration {
        let [text, detail] = keys.map(|key| self.line(key, node));
        Narration::new(text, detail).about(node)
    }

    /// A sentence about one node or several, such as "nodes 1, 2 and 4".
    fn line_of_nodes(&self, key: &str, ids: &[NodeId]) -> String {
        let names = ids.iter().map(NodeId::to_string).collect();
        self.words.with(key, &self.listed("nodes", names))
    }

    /// The arguments for a list: its items joined under this name, and their number.
    fn listed(&self, name: &'static str, mut items: Vec<String>) -> [(&'static str, Word); 2] {
        let count = Word::Count(items.len() as u64);
        let mut list = items.pop().unwrap_or_default();
        if !items.is_empty() {
            list = self
                .words
                .with("news-and", &args![others = items.join(", "), last = list]);
        }
        [(name, list.into()), ("n", count)]
    }
}
