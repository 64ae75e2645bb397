//! Checks the causes that the headline names against the simulator's events, and that the headline
//! answers each move.

use std::collections::BTreeSet;

use otterkeeper_sim::base::id::{Index, NodeId};
use otterkeeper_sim::raft::note::{Note, Role, RoleReason, VoteRefusal};
use otterkeeper_sim::sim::{EventDetail, SimAction};

use super::truth::{Truth, numbers};
use crate::command::value_of;
use crate::state::observed::last_move::MoveKind;
use crate::state::{Model, raft_note};
use crate::wording::intervention_text;

impl Truth<'_> {
    /// Whether a sentence about a cause is true; `None` if it is no such sentence.
    pub(super) fn judge_cause(&self, claim_text: &str, value: &str) -> Option<bool> {
        let (sim, numbers) = (self.sim, numbers(claim_text));
        let number = |index: usize| numbers.get(index).copied().unwrap_or_default();
        let (node, other) = (NodeId(number(0)), NodeId(number(1)));
        let nodes = || numbers.iter().map(|id| NodeId(*id));
        let all = sim.nodes().count() as u64;
        let leader = sim.leader().filter(|id| self.has_majority(*id));
        let up = |from, to| sim.link(from, to).up;
        let term_of = |id| sim.node(id).map(|view| view.term().0);
        let last = sim.actions().last().map(|one| &one.intervention);
        let says = |words| claim_text.contains(words);
        Some(if says("saw a higher term and stepped down") {
            self.stepped_down(node, RoleReason::HigherTerm)
        } else if says("heard from no majority") {
            self.stepped_down(node, RoleReason::NoQuorum)
        } else if says("because its disk stalled") {
            self.stepped_down(node, RoleReason::DiskStalled)
        } else if says("for its successor") {
            self.stepped_down(node, RoleReason::LeadershipTransferred)
        } else if says("the old leader, saw") {
            let mut since = self.roles(node, self.move_began());
            self.roles(node, 0).any(|role| role.0 == Role::Leader)
                && since.any(|role| role.2 == RoleReason::HigherTerm)
                && self.holds(&format!("role {node} follower"))
        } else if says("had started term") {
            let is_cause = |id| self.stepped_down(id, RoleReason::HigherTerm);
            self.campaigned(node, number(1)) && sim.nodes().any(is_cause)
        } else if says("at once, and asks") {
            let asked = (Role::Candidate, number(1), RoleReason::Asked);
            self.roles(node, 0).last() == Some(asked)
        } else if says("but the leader is only") {
            let terms = (term_of(node), leader.and_then(term_of));
            terms == (Some(number(1)), Some(number(2))) && number(1) > number(2)
        } else if says("is back, with a higher term") {
            self.was_away(node) && term_of(node) > leader.and_then(term_of)
        } else if says("is back, and still thinks") {
            self.was_away(node)
                && leader != Some(node)
                && self.holds(&format!("role {node} leader"))
        } else if says("is back.") || says("are back.") {
            nodes().all(|id| self.was_away(id))
        } else if says("missed no committed") {
            self.missed(node).is_empty()
        } else if says(" missed") {
            let (missed, count) = (self.missed(node), number(1).max(1));
            let entry = leader
                .filter(|_| !value.is_empty())
                .and_then(|id| self.entry_with(id, value));
            let has_all = sim.node(node).map(|view| view.applied()) >= missed.last().copied();
            missed.len() as u64 == count
                && (value.is_empty() || entry.is_some_and(|entry| entry.id.index >= missed[0]))
                && (has_all || !says("caught up"))
        } else if says("can\u{2019}t hear the leader") {
            nodes().all(|id| leader.is_some_and(|leader| !up(leader, id)))
        } else if says("The leader can\u{2019}t hear") {
            nodes().all(|id| leader.is_some_and(|leader| !up(id, leader) && up(leader, id)))
        } else if says("hear each other") {
            !up(node, other) && !up(other, node)
        } else if says("can\u{2019}t hear node") {
            !up(other, node) && up(node, other)
        } else if says("These links are cut") {
            let mut pairs = numbers
                .chunks(2)
                .map(|pair| (NodeId(pair[0]), NodeId(pair[1])));
            pairs.all(|(a, b)| !up(a, b) || !up(b, a))
        } else if says("No heartbeats refill") || says("The others are a majority") {
            leader.is_some_and(|id| self.reach(id) < all as usize)
        } else if says("but reaches only") {
            let mut roles = self.roles(node, self.move_began());
            numbers[1..] == [all / 2 + 1, self.reach(node) as u64, all]
                && !self.has_majority(node)
                && roles.any(|role| matches!(role.0, Role::Candidate | Role::PreCandidate))
        } else if says("still hear a leader") {
            self.was_refused(node, |why| matches!(why, VoteRefusal::LeaderAlive { .. }))
        } else if says("its log is behind") {
            self.was_refused(node, |why| matches!(why, VoteRefusal::LogBehind { .. }))
        } else if says("won the election") || says("took over") {
            let mut since = self.roles(node, self.news_began());
            (leader == Some(node) || self.model.announcement().is_some())
                && since.any(|role| role.2 == RoleReason::Won)
        } else if says("leads, and reaches") {
            leader == Some(node) && numbers[1..] == [self.reach(node) as u64, all]
        } else if says("already leads") {
            leader == Some(node) && last == Some(&SimAction::Campaign(node))
        } else if claim_text.starts_with("Client ") {
            let words = &self.model.words;
            last.is_some_and(|action| {
                intervention_text(words, action).starts_with(claim_text.trim_end())
            })
        } else if says("to change the membership") {
            matches!(last, Some(SimAction::Members { node: asked, .. }) if *asked == node)
        } else if says("was asked to hand over") {
            last == Some(&SimAction::Transfer {
                from: node,
                to: Some(other),
            })
        } else {
            let mut actions = actions(node).into_iter();
            let (_, action) = actions.find(|(words, _)| says(words))?;
            let mut moment = sim.actions().filter(|one| one.event >= self.move_began());
            moment.any(|one| one.intervention == action)
        })
    }

    /// The number of events before the moment of the last intervention.
    pub(super) fn move_began(&self) -> u64 {
        let time = self.sim.actions().last().map(|one| one.time);
        let first = self.sim.actions().find(|one| Some(one.time) == time);
        first.map_or(0, |one| one.event)
    }

    /// The same, but an announcement may have waited in the queue since an earlier move.
    fn news_began(&self) -> u64 {
        if self.model.announcement().is_some() {
            0
        } else {
            self.move_began()
        }
    }

    /// The Raft notes of all nodes after this event.
    pub(super) fn notes(&self, since: u64) -> impl Iterator<Item = (NodeId, &Note)> {
        let events = self.model.run.journal_after(since).iter();
        events.filter_map(|event| raft_note(&event.what))
    }

    fn roles(&self, id: NodeId, since: u64) -> impl Iterator<Item = (Role, u64, RoleReason)> {
        self.notes(since)
            .filter_map(move |(node, note)| match *note {
                Note::Role { role, term, why } if node == id => Some((role, term.0, why)),
                _ => None,
            })
    }

    pub(super) fn campaigned(&self, id: NodeId, term: u64) -> bool {
        self.roles(id, 0)
            .any(|role| (role.0, role.1) == (Role::Candidate, term))
    }

    /// Whether a leader became a follower for this reason, and did so since the last move.
    fn stepped_down(&self, id: NodeId, why: RoleReason) -> bool {
        let roles = Vec::from_iter(self.roles(id, 0));
        let old = roles.len() - self.roles(id, self.news_began()).count();
        let mut changes = roles.windows(2).skip(old.saturating_sub(1));
        changes.any(|pair| pair[0].0 == Role::Leader && pair[1].2 == why)
    }

    fn was_refused(&self, id: NodeId, fits: impl Fn(VoteRefusal) -> bool) -> bool {
        let own = self.model.run.journal().iter().rev();
        let mut since_leader = own.take_while(|event| {
            !matches!(
                raft_note(&event.what),
                Some((
                    _,
                    Note::Role {
                        role: Role::Leader,
                        ..
                    }
                ))
            )
        });
        since_leader.any(|event| match raft_note(&event.what) {
            Some((
                _,
                &Note::Voted {
                    candidate,
                    refused: Some(why),
                    ..
                },
            )) => candidate == id && fits(why),
            _ => false,
        })
    }

    /// The events of the repairs at the moment of the last move.
    fn repairs(&self) -> impl Iterator<Item = u64> {
        let events = self.model.run.journal_after(self.move_began()).iter();
        events.filter_map(|event| match &event.what {
            EventDetail::Intervened(action) if is_repair(action) => Some(event.number),
            _ => None,
        })
    }

    /// Whether a node exchanges messages with the leader, and did not before the last repair.
    fn was_away(&self, id: NodeId) -> bool {
        let talks = |sim: &otterkeeper_sim::sim::Sim| {
            let is_linked = |leader| sim.link(id, leader).up && sim.link(leader, id).up;
            sim.node(id).is_some() && !sim.is_paused(id) && self.sim.leader().is_some_and(is_linked)
        };
        let mut earlier = self
            .repairs()
            .filter_map(|event| self.model.run.before(event));
        talks(self.sim) && earlier.any(|sim| !talks(&sim))
    }

    /// The committed indexes that a node's log lacked, or had other entries at, at the last repair.
    fn missed(&self, id: NodeId) -> Vec<Index> {
        let mut then = self
            .model
            .run
            .before(self.repairs().last().unwrap())
            .unwrap();
        let committed = then.committed();
        if then.node(id).is_none() {
            then.intervene(&SimAction::Restart(id));
        }
        let (own, leader) = (then.node(id).unwrap(), self.sim.leader().unwrap());
        let lacks = |index: &Index| {
            let ids = own
                .entry(*index)
                .zip(self.sim.node(leader).unwrap().entry(*index));
            *index > own.last().index || ids.is_some_and(|(own, right)| own.id != right.id)
        };
        (1..=committed.0).map(Index).filter(lacks).collect()
    }
}

/// The words for what a visitor can do to a node.
fn actions(node: NodeId) -> [(&'static str, SimAction); 13] {
    [
        ("was killed", SimAction::Kill(node)),
        ("was unplugged", SimAction::Unplug(node)),
        ("was restarted", SimAction::Restart(node)),
        ("was frozen", SimAction::Pause(node)),
        ("was woken up", SimAction::Resume(node)),
        ("cut off from all other", SimAction::Isolate(node)),
        ("was reconnected", SimAction::Rejoin(node)),
        ("forced to time out", SimAction::Campaign(node)),
        ("take a snapshot", SimAction::TakeSnapshot(node)),
        ("disk was stalled", SimAction::FreezeDisk(node)),
        ("disk is working again", SimAction::ThawDisk(node)),
        ("disk was wiped", SimAction::Wipe(node)),
        ("All links were healed", SimAction::HealAll),
    ]
}

const fn is_repair(action: &SimAction) -> bool {
    matches!(
        action,
        SimAction::Restart(_)
            | SimAction::Resume(_)
            | SimAction::Rejoin(_)
            | SimAction::Heal { .. }
            | SimAction::HealAll
    )
}

/// Whether the headline is about these interventions, which one press has just made.
pub(super) fn is_answered(model: &Model, press: &[SimAction]) -> bool {
    // Time waits while earlier events are announced, so this is what the visitor reads next.
    let headline = model.narration();
    let lines = format!("{} {} {}", headline.text, headline.detail, headline.extra);
    let says = |any: &[&str]| any.iter().any(|words| lines.contains(words));
    let names = BTreeSet::from_iter(numbers(&headline.text));
    let is_cut =
        |action: &SimAction| matches!(action, SimAction::Cut { .. } | SimAction::Isolate(_));
    // Without a majority, the count of connected nodes answers whatever changes it.
    let counts = says(&["A majority needs"]);
    if press.iter().any(is_cut) {
        return counts || says(&["can\u{2019}t hear", "can\u{2019}t reach", " cut"]);
    }
    if press.iter().any(is_repair) {
        let words = [
            " back",
            "healed",
            "restarted",
            "running again",
            "woken",
            "reconnected",
            "whole",
            "higher term",
        ];
        return counts || says(&words) || says(&["was discarded"]);
    }
    let is_split = model
        .last_move()
        .is_some_and(|last| last.kind == MoveKind::Split);
    press.iter().any(|action| match action {
        SimAction::Kill(id) | SimAction::Unplug(id) | SimAction::Pause(id) => {
            counts || names.contains(&id.0) && says(&["is down", "killed", "unplugged", "frozen"])
        }
        // A write on each side at the moment of a cut is what *Split network* does.
        SimAction::Client { .. } if is_split => true,
        SimAction::Client { request, .. } => {
            value_of(request).is_some_and(|value| says(&[&String::from_utf8_lossy(value)]))
        }
        SimAction::Campaign(id)
        | SimAction::TakeSnapshot(id)
        | SimAction::FreezeDisk(id)
        | SimAction::ThawDisk(id)
        | SimAction::Transfer { from: id, .. } => {
            names.contains(&id.0) && says(&["time out", "snapshot", "disk", "hand over"])
        }
        _ => false,
    })
}
