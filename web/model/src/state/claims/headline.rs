//! What has just happened, in one sentence.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{SimAction, TimedAction};

use super::aftermath::Aftermath;
use super::election::Ballot;
use crate::i18n::Word;
use crate::sentence;
use crate::state::observed::majority::reached_by;
use crate::state::{Chronicle, Deed, Model, Outcome, together};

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
        member.is_some_and(|it| it.role == Role::Leader && Some(it.term) < newest())
    }

    /// Whether a run with PreVote shows it, as only lessons and all panels do.
    pub(crate) fn shows_pre_vote(&self) -> bool {
        self.ui.more || self.course.learning
    }

    /// The key of the word for what a node is now.
    pub fn role_key(&self, id: NodeId) -> &'static str {
        match self.cluster().member(id).map(|it| it.role) {
            None => "role-down",
            Some(_) if self.cluster().is_paused(id) => "role-paused",
            Some(_) if self.is_old_leader(id) => "role-old-leader",
            Some(Role::PreCandidate) if self.is_simulated() && !self.shows_pre_vote() => {
                "role-follower"
            }
            Some(role) => sentence::role_name(role),
        }
    }

    /// Has time stop at two leaders if this moment lies in a split with a write on each side,
    /// as *Split network* makes it. A link, a rewind or a redo can lead there too.
    pub(crate) fn await_two_leaders(&mut self) {
        let done = self.run.interventions();
        let is_cut = |it: &&TimedAction| matches!(it.intervention, SimAction::Cut { .. });
        let is_staged = done.iter().rfind(is_cut).is_some_and(|cut| {
            let mut along = done.iter().filter(|it| it.time == cut.time);
            along.any(|it| matches!(it.intervention, SimAction::Client { .. }))
        });
        self.playback.stops_at_two_leaders =
            is_staged && !self.course.learning && !self.is_climax();
    }

    /// Whether there are two leaders, and the picture will not get better: the new one has confirmed a write, or the old
    /// one is about to step down.
    pub(crate) fn is_climax(&self) -> bool {
        let cluster = self.cluster();
        // A visitor who has healed the network already does not want time to stop.
        let old = self.old_leader().filter(|_| 1 < self.islands().len());
        let Some(old) = old.and_then(|id| cluster.member(id)) else {
            return false;
        };
        let until_next = self.run.next_event().map(|next| next.since(cluster.now()));
        let is_due = old.election_timer.1 <= cluster.clock(old.id) + until_next.unwrap_or_default();
        // The first quorum check after a split may still count replies from before it.
        let steps_down = is_due && {
            let mut next = self.sim().clone();
            next.step_event();
            next.node(old.id).is_none_or(|it| it.role() != Role::Leader)
        };
        let write = self.newest_write(self.leader().as_slice());
        let call = write
            .filter(|it| it.id.term > old.term)
            .map(|it| (format!("set {}", it.value), Outcome::Accepted));
        steps_down || call.is_some() && self.guests().iter().any(|it| self.last_call(it.id) == call)
    }

    pub fn headline(&self) -> Headline {
        let words = &self.words;
        let plain = |text, detail| Headline {
            text,
            node: None,
            detail,
            next: None,
            invites: false,
        };
        if let Some(guarantee) = self.broken_guarantee() {
            let name = sentence::guarantee(words, guarantee);
            let names = args![name, promise = sentence::promise(words, guarantee)];
            let [text, detail] =
                ["news-broken", "news-broken-what"].map(|it| words.with(it, &names));
            return plain(text, detail);
        }
        let is_led = self
            .leader()
            .is_some_and(|id| !self.cluster().is_paused(id) && self.reaches_majority(id));
        if !self.shows_tree() || !is_led {
            return self.headline_of_raft();
        }

        let news = self.application_news();
        let (text, detail) = news.unwrap_or_else(|| {
            let has_killed = self.tree_layout().1.iter().any(|guest| guest.is_gone);
            let advice = if has_killed {
                "news-click-killed"
            } else {
                "news-click-client"
            };
            (words.get("news-tree"), words.get(advice))
        });
        if !self.playback.playing {
            return plain(text, words.get("news-paused"));
        }
        let held = |(shown, left): &(String, f64)| (*left > 0.0).then(|| shown.clone());
        let [old_text, old_detail] = self.playback.shown.each_ref().map(held);
        plain(old_text.unwrap_or(text), old_detail.unwrap_or(detail))
    }

    fn headline_of_raft(&self) -> Headline {
        let (cluster, chronicle) = (self.cluster(), self.chronicle());
        let (reach, all) = (together(cluster), self.voters().len());
        let members = cluster.members().into_iter();
        let cheat = members.clone().find(|id| self.commits_alone(*id));
        let crowns = members
            .filter_map(|id| cluster.member(id))
            .filter(|it| it.role == Role::Leader)
            .count();
        let (leader, old) = (self.leader(), self.old_leader());
        let is_split = 1 < self.islands().len();
        let has_written = || {
            self.guests()
                .iter()
                .any(|it| self.last_call(it.id).is_some())
        };
        let in_split = match is_split && !has_written() {
            true => Move::Write,
            false => Move::Heal,
        };
        // The tree has no rings for these sentences to point at.
        let ballot = self.ballot().filter(|_| !self.shows_tree());
        let (key, node, detail, next) = match leader {
            _ if all == 0 => ("news-connecting", None, "", None),
            _ if cheat.is_some() => ("news-cheats", cheat, "news-cheats-why", Some(in_split)),
            _ if 2 * reach.len() <= all => {
                ("news-no-majority", None, "news-too-few", Some(Move::Heal))
            }
            None if matches!(ballot, Some(Ballot::Tie(_))) => ("news-tie", None, "", None),
            None => match chronicle.cause {
                Some((Deed::Killed(id), _)) => ("news-down", Some(id), "news-voting", None),
                _ => ("news-no-leader", None, "news-voting", None),
            },
            Some(id) if cluster.is_paused(id) => ("news-frozen", leader, "news-waiting", None),
            Some(id) if !self.reaches_majority(id) => {
                let next = is_split.then_some(in_split);
                ("news-cut-off", leader, "news-waiting", next)
            }
            Some(_) if crowns > 2 => ("news-many-leaders", leader, "news-old", Some(in_split)),
            Some(_) if old.is_some() => ("news-two-leaders", leader, "news-old", Some(in_split)),
            Some(_) if is_split => ("news-majority", leader, "news-minority", Some(in_split)),
            Some(id) => return self.calm_headline(id, &chronicle),
        };
        let numbers = args![
            node = node.map_or(0, |id| id.0),
            old = old.map_or(0, |id| id.0),
            up = reach.len() as u64,
            all = all as u64,
            need = all as u64 / 2 + 1
        ];
        let stands_still = !self.playback.playing
            && self.shown_dev().is_none()
            && (next.is_none() || key == "news-cut-off");
        let paused = self.words.get("news-paused");
        let detail = match ballot.map(|it| self.ballot_text(it)) {
            // A visitor may have paused in order to read it.
            Some(told) if stands_still => format!("{told} {paused}"),
            Some(told) => told,
            None if stands_still => paused,
            None => self.words.with(detail, &numbers),
        };
        Headline {
            text: self.words.with(key, &numbers),
            node,
            detail,
            next,
            invites: false,
        }
    }

    /// The headline while the raft is whole and has one leader.
    fn calm_headline(&self, leader: NodeId, chronicle: &Chronicle) -> Headline {
        let cluster = self.cluster();
        let voters = self.voters();
        let reach = voters
            .iter()
            .map(|id| reached_by(cluster, *id).len())
            .min()
            .unwrap_or(0);
        let is_broken = reach < voters.len();
        let is_torn = self.repairs() == [SimAction::HealAll];
        let election = chronicle.elections.last().filter(|it| it.winner == leader);
        let took = election.and_then(|election| match election.after? {
            (deed @ Deed::Killed(_), at) if chronicle.last == Some(deed) => {
                Some(election.at.saturating_sub(at))
            }
            _ => None,
        });
        let dev = self.shown_dev();
        let key = match chronicle.last {
            // The page only samples real nodes, so it cannot time their election.
            _ if took.is_some() && dev.is_some() => "news-took-over",
            _ if took.is_some() => "news-took-over-in",
            None if dev.is_some() => "news-first-real",
            None => "news-first",
            Some(Deed::Healed) if !is_broken => "news-whole",
            Some(_) => "news-leads",
        };
        let next = match chronicle.last {
            None => Move::Kill,
            Some(_) if is_broken && together(cluster).len() <= voters.len() / 2 + 1 => Move::Heal,
            Some(_) if !chronicle.was_cut => Move::Split,
            Some(_) if is_broken => Move::Heal,
            Some(_) => Move::Write,
        };
        let demo = dev.and_then(|dev| dev.demo.as_ref());
        let measured = demo.and_then(|demo| Some((demo.lost?, demo.gap_ms)));
        let kept = self
            .held_by(leader)
            .filter(|value| self.last_confirmed().as_ref() == Some(value));
        let detail = match (chronicle.last, measured) {
            (None, _) if dev.is_some() => "news-real",
            (None, _) => "news-simulated",
            (_, Some((0, None))) => "news-all-there",
            (_, Some((0, _))) => "news-none-lost",
            (_, Some(_)) => "news-lost",
            _ if key == "news-took-over-in" && kept.is_some() => "news-won-and-kept",
            _ if key == "news-took-over-in" => "news-won",
            _ if kept.is_some() && dev.is_none() => "news-kept",
            _ if next == Move::Split => "news-try-split",
            _ if is_torn => "news-try-links",
            _ if is_broken => "news-try-heal",
            _ => "news-try-write",
        };
        let invites = matches!(key, "news-first" | "news-whole") && dev.is_none();
        let (key, detail, value) = match self.aftermath(leader) {
            Some(Aftermath::Discarded(value)) => ("news-discarded", "news-never-confirmed", value),
            Some(Aftermath::Retried(value)) => ("news-retried", "news-retry-why", value),
            None => (key, detail, kept.unwrap_or_default()),
        };
        let (lost, gap) = measured.unwrap_or_default();
        let words = args![
            node = leader,
            all = voters.len() as u64,
            need = voters.len() as u64 / 2 + 1,
            term = election.map_or(0, |it| it.term.0),
            ms = took.unwrap_or_default(),
            gap = gap.unwrap_or_default(),
            lost = Word::Count(lost),
            value
        ];
        Headline {
            text: self.words.with(key, &words),
            node: Some(leader),
            detail: self.words.with(detail, &words),
            next: Some(next),
            invites,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::i18n::Lang;
    use crate::state::{Client, Intervene, Travel};
    use otterkeeper_sim::base::time::Span;

    /// Plays until the headline begins or ends with these words.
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
        (0..600).for_each(|_| model.frame(16.0));
        let guests = model.guests().into_iter();
        guests.filter_map(|it| model.last_call(it.id)).collect()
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
        model.update(Intervene::Recover);
        assert!(watch(&mut model, "whole again").invites);
        let elections = model.chronicle().elections;
        let causes = elections.iter().map(|it| it.after.map(|(deed, _)| deed));
        let expected = [None, first.map(Deed::Killed), Some(Deed::Cut)];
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
            (Intervene::HealAll, "as a new write", "fish"),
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
            (0..2_000).for_each(|_| model.frame(16.0));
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
            let write = write.map(|it| (it.value, it.count, it.is_committed));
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
    fn no_write_is_said_to_survive_that_was_not_made() {
        let mut model = Model::new(3, 7, Lang::En);
        watch(&mut model, "pull the plug");
        model.update(Intervene::KillLeader);
        assert!(!watch(&mut model, "took over").detail.contains("write"));
        model.update(Intervene::KillLeader);
        assert_eq!(watch(&mut model, "No majority").next, Some(Move::Heal));
    }
}
