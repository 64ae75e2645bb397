//! The narration while no leader can commit.

use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::raft::note::{Role, RoleReason};
use otterkeeper_sim::sim::SimAction;

use super::Narration;
use crate::i18n::Word;
use crate::state::claims::election::{Ballot, StepDown};
use crate::state::observed::last_move::{LastMove, MoveKind};
use crate::state::observed::majority::working_leader;
use crate::state::{Model, ObservedAction, new_role, together, votes};

/// How long the headline shows a move that does not affect the outage. Time slows down to match.
const ASIDE: Span = Span::from_ms(2);

impl Model {
    pub(super) fn no_majority(&self) -> Narration {
        let (up, all) = (
            together(self.cluster()).len() as u64,
            self.voters().len() as u64,
        );
        let count = self
            .words
            .with("news-too-few", &args![up, all, need = all / 2 + 1]);
        let last = self.last_move();
        let waiting = self
            .run
            .writes()
            .filter(|write| write.end.is_none() && self.is_simulated());
        let text = self.line_of_writes("news-write-no-majority", waiting);
        let text = text.unwrap_or_else(|| self.words.get("news-no-majority"));
        let state = Narration::new(text, format!("{count} {}", self.remedy()));
        match last {
            Some(last) if last.kind == MoveKind::Other => self.aside(&last, state),
            _ => state,
        }
    }

    /// What would bring the majority back.
    fn remedy(&self) -> String {
        let (cluster, voters) = (self.cluster(), self.voters());
        let need = voters.len() / 2 + 1;
        let running = voters.iter().filter(|id| votes(cluster, **id)).count();
        let is_stopped = |id| cluster.member(id).is_none() || cluster.is_paused(id);
        let stopped = voters.iter().filter(|id| is_stopped(**id)).count();
        let key = if running >= need {
            "news-remedy-links"
        } else if running + stopped < need {
            "news-remedy-none"
        } else if self.repairs() == [SimAction::HealAll] {
            "news-remedy-both"
        } else {
            "news-remedy-nodes"
        };
        self.words.with(
            key,
            &args![n = Word::Count(need.saturating_sub(running) as u64)],
        )
    }

    pub(super) fn leaderless(&self) -> Narration {
        let state = self.election().step();
        let Some(last) = self.last_move() else {
            return state;
        };
        let deposed = working_leader(&last.before, self.voters().len());
        let is_cause = match last.kind {
            MoveKind::Stop(id) => deposed == Some(id),
            MoveKind::Cut | MoveKind::Split => deposed.is_some(),
            MoveKind::Repair | MoveKind::Write | MoveKind::Other => false,
        };
        // A split vote's lines do not name their cause.
        if is_cause && self.ballot() != Some(Ballot::Tie) {
            state
        } else {
            self.aside(&last, state)
        }
    }

    /// Why there is an election, and how far it has come.
    fn election(&self) -> Narration {
        // These sentences refer to the election timers' rings, which the ZooKeeper stage lacks.
        let ballot = self.ballot().filter(|_| !self.shows_tree());
        let (cluster, words) = (self.cluster(), &self.words);
        let killed = match self.chronicle().cause {
            Some((ObservedAction::Killed(id), _)) if cluster.member(id).is_none() => Some(id),
            _ => None,
        };
        let end = self.step_down_since_move();
        let told_end = end.map(|end| (self.step_down_text(end.node, end.why), end.node));
        let mut narration = match (killed, self.leader(), told_end) {
            _ if ballot == Some(Ballot::Tie) => {
                Narration::new(words.get("news-tie"), String::new())
            }
            (Some(id), ..) => self.lines(["news-down", "news-voting"], id),
            (_, Some(id), _) if cluster.is_paused(id) => {
                self.lines(["news-frozen", "news-waiting"], id)
            }
            (_, Some(id), _) => self.lines(["news-cut-off", "news-waiting"], id),
            (.., Some((text, id))) => Narration::new(text, words.get("news-voting")).about(id),
            _ => Narration::new(words.get("news-no-leader"), words.get("news-voting")),
        };
        if let Some(ballot) = ballot {
            let cause = end.filter(|_| ballot == Ballot::Silence);
            let cause = cause.and_then(|end| self.origin_of_term(end));
            narration.detail = cause.unwrap_or_else(|| self.ballot_text(ballot));
        }
        narration
    }

    fn step_down_since_move(&self) -> Option<StepDown> {
        let since = self.last_move()?.event;
        self.step_down_of(self.last_winner()?.0)
            .filter(|end| end.event > since)
    }

    /// Who started the term that has deposed a leader.
    fn origin_of_term(&self, end: StepDown) -> Option<String> {
        let term = Some(end.term).filter(|_| end.why == RoleReason::HigherTerm)?;
        let earlier = self
            .run
            .journal()
            .iter()
            .rev()
            .skip_while(|event| event.number > end.event);
        let mut roles = earlier.filter_map(|event| new_role(&event.what));
        let (node, ..) = roles.find(|role| (role.1, role.2) == (Role::Candidate, term))?;
        Some(self.words.with("news-term-started", &args![node, term]))
    }

    /// Reports a move briefly, and then returns to the cluster's state.
    fn aside(&self, last: &LastMove, state: Narration) -> Narration {
        let until = last.time + ASIDE;
        if self.sim().now() >= until {
            return state;
        }
        Narration {
            until: Some(until),
            ..Narration::new(self.action(last), state.text).step()
        }
    }
}
