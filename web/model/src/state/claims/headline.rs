//! What has just happened, and which button to press next.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;

use super::narration::Narration;
use crate::live::Member;
use crate::state::{Model, together};
use crate::wording;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Move {
    Kill,
    Split,
    Heal,
    Write,
}

pub struct Headline {
    pub text: String,
    /// The node that the text names.
    pub node: Option<NodeId>,
    pub detail: String,
    pub next: Option<Move>,
    /// Whether this is a good moment to start the lessons.
    pub invites: bool,
}

impl Model {
    /// A leader whose term is over, if it does not know that yet.
    pub fn old_leader(&self) -> Option<NodeId> {
        let mut ids = self.cluster().members().into_iter();
        ids.find(|id| self.is_old_leader(*id))
    }

    /// Whether a node leads an earlier term than another. Of two in one term, neither is old.
    pub fn is_old_leader(&self, id: NodeId) -> bool {
        let cluster = self.cluster();
        let newest = || Some(cluster.member(self.leader()?)?.term);
        let member = cluster.member(id);
        member.is_some_and(|member| member.role == Role::Leader && Some(member.term) < newest())
    }

    /// Whether PreVote is shown, which happens only in lessons and with all panels open.
    pub(crate) fn shows_pre_vote(&self) -> bool {
        self.ui.more || self.course.learning
    }

    /// The key of the word for what a node is now.
    pub fn role_key(&self, id: NodeId) -> &'static str {
        let live = self.live.as_ref().filter(|live| live.shown);
        let configured = live.and_then(|live| live.cluster.get(id));
        match self.cluster().member(id).map(|member| member.role) {
            None if self.cluster().is_unknown(id) => "role-unknown",
            None if live.is_some() => "live-silent",
            None => "role-down",
            Some(_) if configured.is_some_and(Member::is_learner) => "live-learner",
            Some(_) if self.cluster().is_paused(id) => "role-paused",
            Some(_) if self.is_old_leader(id) => "role-old-leader",
            Some(Role::PreCandidate) if self.is_simulated() && !self.shows_pre_vote() => {
                "role-follower"
            }
            Some(role) => wording::role_name(role),
        }
    }

    pub fn headline(&self) -> Headline {
        let narration = self.shown_narration();
        let is_tree = self.shows_tree() && self.working_leader().is_some();
        let is_alarm = self.broken_guarantee().is_some();
        let is_paused = !self.playback.playing && self.shown_dev().is_none() && !is_alarm;
        let mut parts = vec![narration.detail, narration.extra];
        if is_paused && is_tree && !self.playback.is_held {
            parts.clear();
        }
        if is_paused && (is_tree || narration.is_step) {
            parts.push(self.words.get("news-paused"));
        }
        parts.retain(|part| !part.is_empty());
        let is_due = !narration.is_step || self.has_waited_in_vain();
        Headline {
            text: narration.text,
            node: narration.node,
            detail: parts.join(" "),
            next: (is_due && !is_tree && !is_alarm)
                .then(|| self.next_move())
                .flatten(),
            invites: narration.invites,
        }
    }

    /// The lines that the visitor sees.
    pub(crate) fn shown_narration(&self) -> Narration {
        let news = self
            .announcement()
            .filter(|_| self.broken_guarantee().is_none());
        news.unwrap_or_else(|| self.narration())
    }

    /// The lines about the present moment.
    pub(crate) fn narration(&self) -> Narration {
        let words = &self.words;
        if let Some(guarantee) = self.broken_guarantee() {
            let name = wording::guarantee(words, guarantee);
            let names = args![name, promise = wording::promise(words, guarantee)];
            let [text, detail] =
                ["news-broken", "news-broken-what"].map(|key| words.with(key, &names));
            return Narration::new(text, detail);
        }
        if !self.shows_tree() || self.working_leader().is_none() {
            return self.raft_narration();
        }
        self.application_news().unwrap_or_else(|| {
            let has_killed = self.tree_layout().1.iter().any(|guest| guest.is_gone);
            let advice = if has_killed {
                "news-click-killed"
            } else {
                "news-click-client"
            };
            Narration::new(words.get("news-tree"), words.get(advice))
        })
    }

    /// The button that leads on through the first screen's story.
    pub(super) fn next_move(&self) -> Option<Move> {
        let (cluster, chronicle) = (self.cluster(), self.chronicle());
        let (connected, all) = (together(cluster).len(), self.voters().len());
        let is_split = self.islands().len() > 1;
        let has_written = self
            .guests()
            .iter()
            .any(|guest| self.last_call(guest.id).is_some());
        let has_cheat = cluster
            .members()
            .into_iter()
            .any(|id| self.commits_alone(id));
        let is_broken = !self.repairs().is_empty();
        Some(match chronicle.last {
            _ if is_split && !has_written && (has_cheat || 2 * connected > all) => Move::Write,
            _ if is_split || self.old_leader().is_some() => Move::Heal,
            _ if self.working_leader().is_none() => return is_broken.then_some(Move::Heal),
            None => Move::Kill,
            Some(_) if is_broken && connected <= all / 2 + 1 => Move::Heal,
            Some(_) if !chronicle.was_cut => Move::Split,
            Some(_) if is_broken => Move::Heal,
            Some(_) => Move::Write,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Client, Intervene, ObservedAction, Outcome, Travel};
    use otterkeeper_sim::base::time::Span;

    /// Plays until the headline contains these words.
    fn watch(model: &mut Model, words: &str) -> Headline {
        for _ in 0..2_000 {
            let headline = model.headline();
            if headline.text.contains(words) {
                return headline;
            }
            model.frame(16.0);
        }
        panic!("{words:?} never came: {}", model.headline().text);
    }

    fn outcomes(model: &mut Model) -> Vec<(String, Outcome)> {
        (0..300).for_each(|_| model.frame(100.0));
        let guests = model.guests().into_iter();
        guests
            .filter_map(|guest| model.last_call(guest.id))
            .collect()
    }

    #[test]
    fn the_four_actions_tell_the_story_of_a_partition() {
        let mut model = Model::first_screen(5, 42);
        assert_eq!(watch(&mut model, "pull the plug").next, Some(Move::Kill));
        let first = model.leader();
        model.update(Intervene::KillLeader);
        assert_eq!(watch(&mut model, "is down").node, first);
        let headline = watch(&mut model, "took over");
        assert!(headline.detail.contains("kelp"), "{}", headline.detail);
        assert_eq!(headline.next, Some(Move::Split));

        let second = model.leader();
        model.update(Intervene::SplitNetwork);
        let islands = model.islands();
        let minority = [first, second].map(|id| id.is_some_and(|id| islands[1].contains(&id)));
        assert_eq!(minority, [true; 2], "the majority needs all that run");
        (0..2_000).for_each(|_| model.frame(16.0));
        assert_eq!(watch(&mut model, "Two leaders").next, Some(Move::Heal));
        assert_eq!(
            (model.playback.playing, model.old_leader()),
            (false, second)
        );
        let old = model.cluster().member(second.unwrap()).unwrap();
        assert!(old.commit < old.last.index, "its write is stuck");
        model.update(Client::Write(Some("mine".into())));
        let calls = outcomes(&mut model);
        let [.., majority, minority] = &calls[..] else {
            panic!("{calls:?}");
        };
        assert_eq!(*majority, ("set mine".to_owned(), Outcome::Accepted));
        assert_ne!(minority.1, Outcome::Accepted);
        assert_eq!(model.held_by(second.unwrap()).unwrap(), "kelp");

        model.update(Intervene::Recover);
        watch(&mut model, "was discarded");
        model.update(Intervene::Recover);
        assert!(watch(&mut model, "whole again").invites);
        let elections = model.chronicle().elections;
        let causes = elections
            .iter()
            .map(|election| election.after.map(|(action, _)| action));
        let expected = [
            None,
            first.map(ObservedAction::Killed),
            Some(ObservedAction::Cut),
        ];
        assert_eq!(causes.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn healing_discards_the_stuck_write_and_a_retry_is_announced() {
        for (heal, words, value) in [
            (
                Intervene::Recover,
                "\u{201c}fish\u{201d} was discarded",
                "crab",
            ),
            (Intervene::HealAll, "was still waiting", "fish"),
        ] {
            let mut model = Model::first_screen(5, 42);
            watch(&mut model, "pull the plug");
            model.update(Intervene::KillLeader);
            watch(&mut model, "took over");
            model.update(Intervene::SplitNetwork);
            (0..2_000).for_each(|_| model.frame(16.0));
            let old = model.old_leader().unwrap();
            model.update(heal);
            (0..1_000).for_each(|_| model.frame(16.0));
            assert!(
                model.headline().text.contains(words),
                "{}",
                model.headline().text
            );
            assert_eq!(model.held_by(old).unwrap(), value);
        }
    }

    #[test]
    fn a_broken_guarantee_takes_the_headline() {
        let mut model = Model::new(5, 42, Lang::En);
        model.teach("cap", 5);
        model.update(crate::state::Learn::Leave);
        model.update(Intervene::SplitNetwork);
        watch(&mut model, "commits anyway");
        watch(&mut model, "A guarantee is broken");
    }

    #[test]
    fn a_split_stops_at_two_leaders_for_every_seed() {
        for seed in 0..60 {
            let mut model = Model::new([5, 3, 5, 4, 7, 9][seed as usize % 6], seed, Lang::En);
            if seed % 12 < 6 {
                model.begin();
            }
            model.update(Travel::To(Span::from_ms(1_500 + seed * 7)));
            model.update(Intervene::SplitNetwork);
            model.update(Travel::Play(true));
            (0..2_500).for_each(|_| model.frame(16.0));
            assert!(
                !model.playback.playing && model.old_leader().is_some(),
                "{seed}"
            );
            let calls = outcomes(&mut model).into_iter().map(|(_, outcome)| outcome);
            let expected = [Outcome::Accepted, Outcome::Waiting];
            assert_eq!(calls.collect::<Vec<_>>(), expected, "{seed}");
        }
    }

    #[test]
    fn a_split_right_after_a_takeover_stops_at_the_confirmed_write() {
        for seed in 0..20 {
            let mut model = Model::first_screen(5, seed);
            model.update(Intervene::KillLeader);
            watch(&mut model, "took over");
            model.update(Intervene::SplitNetwork);
            (0..2_000).for_each(|_| model.frame(16.0));
            let leader = model.leader().filter(|_| model.old_leader().is_some());
            let write = model.newest_write(leader.as_slice());
            let write = write.map(|write| (write.value, write.count, write.is_committed));
            assert_eq!(write, Some(("crab".to_owned(), 3, true)), "{seed}");
        }
    }

    #[test]
    fn the_chronicle_follows_rewinds_and_branches() {
        let mut model = Model::new(5, 42, Lang::En);
        let mut elections_at = |ms, kills| {
            if kills {
                model.update(Intervene::KillLeader);
            }
            model.update(Travel::To(Span::from_ms(ms)));
            model.chronicle().elections.len()
        };
        assert_eq!(elections_at(1_000, false), 1);
        assert_eq!(elections_at(3_000, true), 2);
        assert_eq!(elections_at(900, false), 1);
        assert_eq!(elections_at(3_000, false), 2);
        model.update(Travel::Undo);
        model.update(Travel::To(Span::from_ms(9_000)));
        assert_eq!(model.chronicle().elections.len(), 1);
    }

    #[test]
    fn one_undo_takes_back_a_whole_split_and_one_redo_repeats_it() {
        let mut model = Model::new(5, 42, Lang::En);
        model.update(Travel::To(Span::from_ms(1_000)));
        let before = model.digest();
        model.update(Intervene::SplitNetwork);
        let islands = model.islands();
        for _ in 0..2 {
            model.update(Travel::Undo);
            assert_eq!(
                (model.digest(), model.run.interventions().len()),
                (before, 0)
            );
            model.update(Travel::Redo);
            assert_eq!(
                (model.islands(), model.guests().len()),
                (islands.clone(), 2)
            );
        }
    }

    #[test]
    fn only_real_writes_are_reported_as_surviving() {
        let mut model = Model::new(3, 7, Lang::En);
        watch(&mut model, "pull the plug");
        model.update(Intervene::KillLeader);
        assert!(!watch(&mut model, "took over").detail.contains("write"));
        model.update(Intervene::KillLeader);
        assert_eq!(watch(&mut model, "No majority").next, Some(Move::Heal));
    }
}
