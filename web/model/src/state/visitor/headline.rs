//! Reads the headline as a visitor does, in English, and checks what each sentence says.

use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::raft::note::Role;
use otterkeeper_sim::sim::{CallEnd, SimAction};

use super::truth::{Truth, numbers};
use crate::state::new_role;

/// Sentences that only invite, or that explain Raft in general.
const GENERAL: [&str; 8] = [
    "ZooKeeper replacement",
    "time out",
    "Time is paused",
    "until the others elect",
    "try splitting",
    "Write a value",
    "did not win",
    "That breaks no promise",
];

impl Truth<'_> {
    pub(super) fn check_headline(&mut self) {
        let headline = self.model.headline();
        let is_alarm = headline.text.starts_with("A guarantee");
        let has_fallen = !self.sim.counterexamples().is_empty();
        self.check(
            is_alarm || !has_fallen,
            "a broken guarantee has a calm headline",
            &headline.text,
        );
        if is_alarm || has_fallen {
            let has_bug = self.model.planted().is_some();
            return self.check(has_bug, "a guarantee breaks without a bug", &headline.text);
        }
        let is_title = self.model.shows_tree() && self.sim.nodes().any(|id| self.has_majority(id));
        for sentence in [&headline.text, &headline.detail]
            .into_iter()
            .filter(|_| !is_title)
        {
            let verdicts = self.judge(sentence);
            let is_known = !verdicts.is_empty() || GENERAL.iter().any(|it| sentence.contains(it));
            self.check(is_known, "nobody checks this sentence", sentence);
            for (words, is_true) in verdicts {
                self.check(is_true, words, sentence);
            }
        }
        let is_calm = ["whole again", "is the leader"]
            .iter()
            .any(|it| headline.text.contains(it));
        self.check(
            !is_calm || self.late_write().is_none(),
            "a retry goes unannounced",
            &headline.text,
        );
    }

    /// The words by which a sentence is recognised, and whether what they claim is true.
    fn judge(&self, sentence: &str) -> Vec<(&'static str, bool)> {
        let (sim, numbers) = (self.sim, numbers(sentence));
        let node = NodeId(numbers.first().copied().unwrap_or_default());
        let value = sentence
            .split(['\u{201c}', '\u{201d}'])
            .nth(1)
            .unwrap_or_default();
        let all = sim.nodes().count();
        let most = sim
            .nodes()
            .map(|id| self.reach(id))
            .max()
            .unwrap_or_default();
        let leads = sim.leader() == Some(node);
        let works = leads && self.has_majority(node);
        let is_whole = sim.nodes().all(|id| self.reach(id) == all);
        let is_held = self.holds(&format!("value leader /otter {value}"));
        let need = all as u64 / 2 + 1;
        let cheats = sim.settings().planted == Some(otterkeeper_sim::config::Flaw::CommitsAlone);
        let in_role = |role| {
            let nodes = sim.nodes().filter_map(|id| sim.node(id));
            nodes.filter(move |it| it.role() == role)
        };
        let candidates = in_role(Role::Candidate);
        let term = numbers.last().copied().unwrap_or_default();
        let asking = in_role(Role::Candidate).filter(|it| it.term().0 == term);
        let asking = Vec::from_iter(asking.map(|it| it.id()));
        let facts = [
            ("rings drain", sim.leader().is_none()),
            ("could win", in_role(Role::PreCandidate).count() > 0),
            (
                "ran out first",
                asking.contains(&node) && self.was_first(node, term),
            ),
            ("compete for", asking.len() > 1),
            ("votes of", self.has_won(&numbers)),
            ("is the leader", works),
            ("took over", works),
            ("whole again", works && is_whole),
            ("leads the majority", works && !is_whole),
            ("Two leaders", works && self.holds("leaders 2") && !cheats),
            (
                "Several leaders",
                works && !self.holds("leaders 1") && !cheats,
            ),
            (
                "still thinks",
                !leads && self.holds(&format!("role {node} leader")),
            ),
            (
                "is down",
                sim.node(node).is_none() && sim.leader().is_none(),
            ),
            (
                "vote is split",
                sim.leader().is_none() && candidates.count() > 1,
            ),
            ("No leader yet", sim.leader().is_none()),
            ("is frozen", leads && sim.is_paused(node)),
            ("still leads, but", leads && !works && !cheats),
            (
                "commits anyway",
                cheats && self.holds(&format!("role {node} leader")),
            ),
            ("planted bug", cheats),
            ("No majority", 2 * most <= all),
            (
                "A majority needs",
                numbers == [need, most as u64, all as u64],
            ),
            ("A write needs", numbers == [need, all as u64]),
            (
                "bring the missing nodes back",
                sim.nodes().any(|id| self.reach(id) <= 1),
            ),
            (
                "Some links",
                sim.nodes()
                    .any(|a| sim.nodes().any(|b| a != b && !sim.link(a, b).up)),
            ),
            (
                "last confirmed write",
                is_held && self.last_confirmed() == Some(value),
            ),
            (
                "was discarded",
                self.writes()
                    .any(|(call, it)| it == value && zxid(call.end.as_ref()).is_none()),
            ),
            (
                "as a new write",
                sim.leader()
                    .is_some_and(|id| !value.is_empty() && self.entry_with(id, value).is_some()),
            ),
        ];
        let said = facts.into_iter();
        said.filter(|(words, _)| sentence.contains(words)).collect()
    }

    /// Whether none of the nodes that this one reaches became a candidate of this term before it.
    fn was_first(&self, node: NodeId, term: u64) -> bool {
        let roles = self
            .model
            .run
            .journal()
            .iter()
            .filter_map(|it| new_role(&it.what));
        let mut candidates = roles.filter(|it| it.1 == Role::Candidate && it.2.0 == term);
        let is_near = |id| self.reach(id) > 1 && self.sim.link(id, node).up;
        candidates
            .find(|it| it.0 == node || is_near(it.0))
            .map(|it| it.0)
            == Some(node)
    }

    /// Whether the leader has had so many votes, of so many voters, in this term.
    fn has_won(&self, numbers: &[u64]) -> bool {
        let (&[votes, all, term, ..], Some(leader)) = (numbers, self.sim.leader()) else {
            return false;
        };
        let stored = self.sim.nodes().filter_map(|id| self.sim.disk(id));
        // A voter that has moved on to a later term no longer tells.
        let given = stored.filter(|it| {
            it.vote.term.0 > term || it.vote.term.0 == term && it.vote.voted_for == Some(leader)
        });
        self.sim.node(leader).is_some_and(|it| it.term().0 == term)
            && (votes, all) == (all / 2 + 1, self.sim.nodes().count() as u64)
            && given.count() as u64 >= votes
    }

    fn last_confirmed(&self) -> Option<&str> {
        let confirmed = self
            .writes()
            .filter_map(|(call, value)| Some((zxid(call.end.as_ref())?, value)));
        confirmed.max().map(|(_, value)| value)
    }

    /// The leader's value, if it has just replaced one that was confirmed during a split, although
    /// it was sent before that confirmation. A visitor would conclude that the minority has won.
    fn late_write(&self) -> Option<&str> {
        let healed = self
            .sim
            .actions()
            .last()
            .filter(|it| it.intervention == SimAction::HealAll)?;
        let held = self
            .writes()
            .filter(|(_, it)| self.holds(&format!("value leader /otter {it}")));
        let (call, value) = held.max_by_key(|(call, _)| call.invoked)?;
        let was_overtaken = self.writes().any(|(other, _)| {
            matches!(other.end, Some(CallEnd::Returned { time, .. }) if time <= healed.time)
                && other.invoked >= call.invoked
                && other.node != call.node
        });
        let entry = self.entry_with(self.sim.leader()?, value)?;
        (was_overtaken && entry.stamp > healed.time).then_some(value)
    }
}

/// The zxid of a call that has succeeded.
const fn zxid(end: Option<&CallEnd>) -> Option<u64> {
    match end {
        Some(CallEnd::Returned { zxid, reply, .. }) if reply.result.is_ok() => Some(zxid.0),
        _ => None,
    }
}
