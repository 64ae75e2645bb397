//! Reads the headline as a visitor does, in English, and checks what each sentence says.

use std::collections::BTreeSet;

use otterkeeper_sim::base::id::{LogId, NodeId};
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::config::Flaw;
use otterkeeper_sim::raft::note::{Note, Role};
use otterkeeper_sim::sim::{Call, CallEnd, EventDetail, Sim, SimAction};

use super::truth::{Truth, numbers};
use crate::command::value_of;
use crate::state::together;

/// Sentences that only invite, or that explain Raft in general.
const GENERAL: [&str; 26] = [
    "Its session",
    "ZooKeeper replacement",
    "Who will",
    "The first node to time out",
    "Each is an election timeout",
    "A ring ran out.",
    "Time is paused",
    "Press play",
    "until the others elect",
    "That breaks no promise",
    "A correct leader",
    "You can also click",
    "A higher term always wins",
    "That is a majority",
    "Every message carries",
    "brings it up to date",
    "A snapshot saves",
    "can store no entries",
    "Several candidates asked",
    "New random timeouts",
    "The others notice only",
    "keep the value",
    "It has forgotten its log",
    "Its connection ended",
    "Writes count in the order",
    "It commits the entry once",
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
        if is_title && self.model.scene().is_some() && self.model.working_leader().is_some() {
            self.check_scene_headline(&headline.text);
        }
        let lines = [&headline.text, &headline.detail]
            .into_iter()
            .filter(|_| !is_title);
        for claim in lines.flat_map(|line| claims(line)) {
            let value = claim
                .split(['\u{201c}', '\u{201d}'])
                .nth(1)
                .unwrap_or_default();
            let verdict = self
                .judge_cause(&claim, value)
                .or_else(|| self.judge_write(&claim, value))
                .or_else(|| self.judge_state(&claim, value));
            let is_known = verdict.is_some() || GENERAL.iter().any(|words| claim.contains(words));
            let shown = (&claim, &headline.text, &headline.detail);
            self.check(is_known, "nobody checks this sentence", shown);
            self.check(
                verdict != Some(false),
                &claim.replace(char::is_numeric, "#"),
                shown,
            );
        }
        self.check_count();
    }

    /// The count beside the buttons is that of the leader, if there is one that can commit.
    fn check_count(&mut self) {
        let leader = self.sim.leader().filter(|id| self.has_majority(*id));
        let most = self.sim.nodes().map(|id| self.reach(id)).max();
        let count = together(self.sim).len();
        let expected = leader.map(|id| self.reach(id)).or(most);
        self.check(
            Some(count) == expected,
            "the connected nodes are miscounted",
            count,
        );
    }

    /// Whether a sentence about the cluster's state is true; `None` if it is no such sentence.
    fn judge_state(&self, claim_text: &str, value: &str) -> Option<bool> {
        let (sim, numbers) = (self.sim, numbers(claim_text));
        let node = NodeId(numbers.first().copied().unwrap_or_default());
        let term = numbers.last().copied().unwrap_or_default();
        let all = sim.nodes().count();
        let most = sim
            .nodes()
            .map(|id| self.reach(id))
            .max()
            .unwrap_or_default();
        let need = all as u64 / 2 + 1;
        let leads = sim.leader() == Some(node);
        let works = leads && self.has_majority(node);
        let is_led = sim.leader().is_some_and(|id| self.has_majority(id));
        let cheats = sim.settings().planted == Some(Flaw::CommitsAlone);
        let has_role = |id, role| sim.node(id).is_some_and(|view| view.role() == role);
        let says = |words| claim_text.contains(words);
        Some(if says("rings drain") {
            let beats = |id: &NodeId| has_role(*id, Role::Leader) && !sim.is_paused(*id);
            let is_heard = |from| together(sim).iter().any(|to| sim.link(from, *to).up);
            !is_led && !sim.nodes().filter(beats).any(is_heard)
        } else if says("could win") {
            sim.nodes().any(|id| has_role(id, Role::PreCandidate))
        } else if says("ran out first") {
            has_role(node, Role::Candidate) && self.was_first(node, term)
        } else if says("compete for") {
            sim.nodes().filter(|id| self.campaigned(*id, term)).count() > 1
        } else if says("vote is split") {
            !is_led && self.is_tie()
        } else if says("votes of") {
            self.has_won(&numbers)
        } else if says("is the leader") {
            works
        } else if says("pull the plug") {
            !self.model.is_touched()
        } else if says("whole again") {
            works && sim.nodes().all(|id| self.reach(id) == all)
        } else if says("Two leaders") {
            works && self.holds("leaders 2") && !cheats
        } else if says("Several leaders") {
            works && !self.holds("leaders 1") && !self.holds("leaders 2") && !cheats
        } else if says("still thinks") {
            !leads && has_role(node, Role::Leader)
        } else if says("went down") {
            let mut journal = self.model.run.journal().iter();
            journal.any(
                |event| matches!(event.what, EventDetail::Died { node: dead, .. } if dead == node),
            )
        } else if says("ended its leadership") {
            let mut notes = self.notes(0);
            notes.any(|(_, note)| matches!(note, Note::Role { role: Role::Leader, term: led, .. } if led.0 == term))
        } else if says("The disk") {
            numbers
                .iter()
                .all(|id| sim.disk(NodeId(*id)).is_some_and(|disk| disk.frozen))
        } else if says("are running again") {
            numbers
                .iter()
                .all(|id| sim.node(NodeId(*id)).is_some() && !sim.is_paused(NodeId(*id)))
        } else if says("is down") {
            sim.node(node).is_none() && !is_led
        } else if says("No leader yet") {
            sim.leader().is_none()
        } else if says("is frozen") {
            leads && sim.is_paused(node)
        } else if says("still leads, but") {
            leads && !works && !cheats
        } else if says("commits anyway") {
            cheats && has_role(node, Role::Leader)
        } else if says("planted bug") {
            cheats
        } else if says("No majority") {
            2 * most <= all
        } else if says("A majority needs") {
            numbers == [need, most as u64, all as u64]
        } else if says("Heal the") || says("Bring ") {
            let count = if says("back") { term.max(1) } else { 0 };
            self.is_remedy(says("Heal the"), count as usize)
        } else if says("last confirmed write") {
            self.holds(&format!("value leader /otter {value}"))
                && self.last_confirmed() == Some(value)
        } else {
            return None;
        })
    }

    /// Whether a sentence about a write is true; `None` if it is no such sentence.
    fn judge_write(&self, claim_text: &str, value: &str) -> Option<bool> {
        let (sim, numbers) = (self.sim, numbers(claim_text));
        let all = sim.nodes().count() as u64;
        // A sentence in the second line is about the value in the first.
        let text = self.model.headline().text;
        let named = text
            .split(['\u{201c}', '\u{201d}'])
            .nth(1)
            .unwrap_or_default();
        let entry = |value: &str| {
            Some(
                self.entry_with(sim.leader().filter(|_| !value.is_empty())?, value)?
                    .id,
            )
        };
        // The words repeat, so a sentence has to hold for one of the writes of its value.
        let own = self.writes().filter(|write| write.1 == value);
        let mut ends = own.filter_map(|(call, _)| call.end.as_ref());
        let nodes = sim.nodes().filter(|_| !named.is_empty());
        let copies = nodes.flat_map(|node| self.entries_with(node, named));
        let ids = Vec::from_iter(copies.map(|entry| entry.id));
        let is_move = sim.actions().any(|one| {
            let SimAction::Client { request, .. } = &one.intervention else {
                return false;
            };
            one.event >= self.move_began() && value_of(request) == Some(value.as_bytes())
        });
        let says = |words| claim_text.contains(words);
        Some(if says("A client sends") {
            is_move
        } else if says("Every write goes through") {
            sim.leader() == Some(NodeId(numbers[0]))
        } else if says("to its log") {
            let leader = sim.node(NodeId(numbers[0]));
            is_move && entry(value).map(|id| id.index) > leader.map(|view| view.commit())
        } else if says("is committed") {
            !self.commits(value).is_empty()
        } else if says("It replaces") {
            self.commits(value).first() < self.commits(named).last()
        } else if says("its entry survived") {
            let is_unanswered = |call: &Call| matches!(call.end, Some(CallEnd::Unknown { .. }));
            self.writes()
                .any(|(call, own)| own == named && is_unanswered(call))
        } else if says("The value is") {
            sim.nodes()
                .any(|id| self.holds(&format!("value {id} /otter {value}")))
        } else if says("confirmed it") {
            let is_stored = |id: &LogId| self.copies(*id) >= numbers[0];
            numbers == [all / 2 + 1, all] && (ids.is_empty() || ids.iter().any(is_stored))
        } else if says("Stored on") {
            ids.iter().any(|id| {
                let holders = sim.nodes().filter(|node| self.stores(*node, Some(*id)));
                holders.map(|node| node.0).eq(numbers.iter().copied())
            })
        } else if says(" stuck: ") {
            let mut values = claim_text
                .split(['\u{201c}', '\u{201d}'])
                .skip(1)
                .step_by(2);
            values.all(|value| self.is_uncommitted(value))
                && sim.leader().is_some_and(|id| self.reach(id) < all as usize)
        } else if says("was rejected") {
            ends.any(|end| matches!(end, CallEnd::Returned { reply, .. } if reply.result.is_err()))
        } else if says("got no reply") {
            ends.any(|end| matches!(end, CallEnd::Unknown { .. }))
        } else if says("was discarded") {
            self.is_uncommitted(value)
        } else {
            return None;
        })
    }

    /// The indexes at which a value was committed, in order.
    fn commits(&self, value: &str) -> Vec<u64> {
        let entries = self
            .sim
            .nodes()
            .flat_map(|node| self.entries_with(node, value));
        let committed = entries
            .map(|entry| entry.id)
            .filter(|id| self.is_committed(*id));
        let own = self.writes().filter(|write| write.1 == value);
        let confirmed = own.filter_map(|(call, _)| zxid(call.end.as_ref()));
        let indexes = BTreeSet::from_iter(committed.map(|id| id.index.0).chain(confirmed));
        indexes.into_iter().collect()
    }

    /// Whether a value was written more often than its client was told that it succeeded.
    fn is_uncommitted(&self, value: &str) -> bool {
        let made = self.sim.actions().filter(|one| {
            matches!(&one.intervention, SimAction::Client { request, .. } if value_of(request) == Some(value.as_bytes()))
        });
        let own = self.writes().filter(|write| write.1 == value);
        made.count() > own.filter_map(|(call, _)| zxid(call.end.as_ref())).count()
    }

    fn stores(&self, node: NodeId, id: Option<LogId>) -> bool {
        self.revived.node(node).zip(id).is_some_and(|(log, id)| {
            log.durable() >= id.index && log.entry(id.index).is_some_and(|entry| entry.id == id)
        })
    }

    /// Whether these repairs bring back a majority, tried on a copy of the cluster.
    fn is_remedy(&self, heals: bool, count: usize) -> bool {
        let mut copy = self.sim.clone();
        if heals {
            copy.intervene(&SimAction::HealAll);
        }
        let stopped = self.sim.nodes().filter(|id| self.reach(*id) == 0);
        for id in stopped.take(count) {
            let is_frozen = self.sim.node(id).is_some();
            copy.intervene(&if is_frozen {
                SimAction::Resume(id)
            } else {
                SimAction::Restart(id)
            });
        }
        2 * together(&copy).len() > copy.nodes().count()
    }

    /// Whether the newest term among the connected nodes ends without a leader, as a copy shows.
    fn is_tie(&self) -> bool {
        let term_of = |sim: &Sim, id| sim.node(id).map(|view| view.term());
        let group = together(self.sim);
        let term = group.iter().filter_map(|id| term_of(self.sim, *id)).min();
        let mut copy = self.sim.clone();
        copy.run_until(copy.now() + Span::from_ms(100), u64::MAX);
        let rivals = group
            .iter()
            .filter(|id| term.is_some_and(|term| self.campaigned(**id, term.0)));
        rivals.count() > 1 && copy.leader().is_none_or(|id| term_of(&copy, id) != term)
    }

    /// Whether no neighbour campaigned in this term before this node, since the last move.
    fn was_first(&self, node: NodeId, term: u64) -> bool {
        let since = self.sim.actions().last().map_or(0, |one| one.event);
        let mut candidates = self.notes(since).filter_map(|(id, note)| match note {
            Note::Role {
                role: Role::Candidate,
                term: own,
                ..
            } if own.0 == term => Some(id),
            _ => None,
        });
        let is_near = |id| self.has_majority(id) && self.sim.link(id, node).up;
        let first = candidates.find(|id| *id == node || is_near(*id));
        self.campaigned(node, term) && first.is_none_or(|id| id == node)
    }

    /// Whether these voters, a majority, have voted for one of them, who then won.
    fn has_won(&self, numbers: &[u64]) -> bool {
        let [need, all, voters @ ..] = numbers else {
            return false;
        };
        let is_for = |voter: u64, winner: NodeId, won| {
            let mut notes = self.notes(0).filter(|(node, _)| node.0 == voter);
            notes.any(|(_, note)| {
                matches!(*note, Note::Voted { candidate, term, pre: false, refused: None, .. } if (candidate, term) == (winner, won))
            })
        };
        let mut notes = self.notes(0);
        let is_elected = notes.any(|(node, note)| match *note {
            Note::Role {
                role: Role::Leader,
                term,
                ..
            } => voters
                .iter()
                .all(|voter| *voter == node.0 || is_for(*voter, node, term)),
            _ => false,
        });
        is_elected
            && (*need, *all) == (all / 2 + 1, self.model.voters().len() as u64)
            && voters.len() as u64 >= *need
    }

    fn last_confirmed(&self) -> Option<&str> {
        let confirmed = self
            .writes()
            .filter_map(|(call, value)| Some((zxid(call.end.as_ref())?, value)));
        confirmed.max().map(|(_, value)| value)
    }
}

/// The sentences of a line. One that continues with the node of the one before stays with it.
fn claims(line: &str) -> Vec<String> {
    let mut claims: Vec<String> = Vec::new();
    for claim_text in line.split_inclusive(". ") {
        let continues = ["It starts", "It is about", "It hasn"]
            .iter()
            .any(|start| claim_text.starts_with(start));
        match claims.last_mut() {
            Some(last) if continues => *last += claim_text,
            _ => claims.push(claim_text.to_owned()),
        }
    }
    claims
}

/// The zxid of a call that has succeeded.
const fn zxid(end: Option<&CallEnd>) -> Option<u64> {
    match end {
        Some(CallEnd::Returned { zxid, reply, .. }) if reply.result.is_ok() => Some(zxid.0),
        _ => None,
    }
}
