//! Leader priorities: a leader hands over to a voter whose priority is higher, if that voter would
//! do as well. Elections know nothing of this.
// See docs/design-rules.md#leader-priority.

use alloc::collections::{BTreeMap, VecDeque};
use alloc::vec::Vec;
use core::cmp::Reverse;
use core::mem;

use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;
use crate::node::{Candidacy, Node};
use crate::raft::Effect;
use crate::raft::note::TransferEnd;

/// A candidacy is repeated every second, and expires after this time.
const VALID_FOR: Span = Span::from_ms(2_500);
/// How long a voter must be eligible without a break.
const STEADY_FOR: Span = Span::from_ms(5_000);
/// The wait after a member's first setback. It doubles with each further one.
const FIRST_WAIT: Span = Span::from_ms(60_000);
/// The longest wait. Setbacks are forgotten this long after the last wait has ended.
const LONGEST_WAIT: Span = FIRST_WAIT.times(64);
/// The number of log writes whose median is a member's sync time.
const TIMED_WRITES: usize = 7;
/// A candidate's sync time may be twice the leader's, plus this.
const SYNC_SLACK: Span = Span::from_ms(5);

#[derive(Clone, Default)]
pub(in crate::node) struct Priorities {
    pub(in crate::node) own: u32,
    write_times: VecDeque<Span>,
    candidates: BTreeMap<NodeId, Candidate>,
    /// Every member keeps these, so that they outlast a change of leader.
    setbacks: BTreeMap<NodeId, Setback>,
    last_leader: Option<NodeId>,
    /// The target of the handover in progress.
    target: Option<NodeId>,
    /// The commit index at the last review. A candidate must have reached it by the next one.
    reviewed_commit: Index,
}

#[derive(Clone, Default)]
struct Candidate {
    candidacy: Candidacy,
    heard: Time,
    eligible_since: Option<Time>,
}

/// A member has lost or given up its leadership, or has failed to take over.
#[derive(Clone, Copy)]
struct Setback {
    wait: Span,
    until: Time,
}

impl Priorities {
    /// Times the oldest log write, which the disk is reporting as durable.
    pub(in crate::node) fn time_write(&mut self, replica: &Replica) {
        if let Some(since) = replica.raft.writing_since() {
            self.write_times.truncate(TIMED_WRITES - 1);
            self.write_times.push_front(replica.now.since(since));
        }
    }

    fn usual_write_time(&self) -> Option<Span> {
        let mut times = Vec::from_iter(self.write_times.iter().copied());
        times.sort_unstable();
        times.get(times.len() / 2).copied()
    }

    pub(in crate::node) fn hear(&mut self, from: NodeId, candidacy: Candidacy, replica: &Replica) {
        if replica.raft.configuration().member(from).is_some() {
            let candidate = self.candidates.entry(from).or_default();
            (candidate.candidacy, candidate.heard) = (candidacy, replica.now);
        }
    }

    pub(in crate::node) fn follow_leader(&mut self, replica: &Replica) {
        if let Some(leader) = replica.raft.leader() {
            self.note_leader(leader, replica.now);
        }
    }

    pub(in crate::node) fn transfer_ended(&mut self, end: TransferEnd, replica: &Replica) {
        match (self.target.take(), end) {
            (Some(target), TransferEnd::Done) => self.note_leader(target, replica.now),
            (Some(target), _) => self.set_back(target, replica.now),
            (None, _) => {}
        }
    }

    fn note_leader(&mut self, leader: NodeId, now: Time) {
        if let Some(before) = self.last_leader.replace(leader)
            && before != leader
        {
            self.set_back(before, now);
        }
    }

    fn set_back(&mut self, id: NodeId, now: Time) {
        self.setbacks
            .retain(|_, setback| now < setback.until + LONGEST_WAIT);
        let doubled = self.setbacks.get(&id).map(|last| last.wait.times(2));
        let wait = doubled.unwrap_or(FIRST_WAIT).min(LONGEST_WAIT);
        let until = now + wait;
        self.setbacks.insert(id, Setback { wait, until });
    }

    /// The voter of the highest priority that should take over now.
    fn best_candidate(&self, now: Time) -> Option<NodeId> {
        let due = self.candidates.iter().filter(|(id, candidate)| {
            let wait_ends = self.setbacks.get(id).map_or(now, |setback| setback.until);
            let is_steady = |since: Time| now.since(since) >= STEADY_FOR;
            candidate.candidacy.priority > self.own
                && candidate.eligible_since.is_some_and(is_steady)
                && now >= wait_ends
        });
        let best = due.max_by_key(|(id, candidate)| (candidate.candidacy.priority, Reverse(**id)));
        best.map(|(id, _)| *id)
    }
}

impl Node {
    /// This member's leader and what to tell it, unless this member leads or has no priority.
    pub(in crate::node) fn candidacy(&self, is_stopping: bool) -> Option<(NodeId, Candidacy)> {
        let (priorities, replica) = (&self.facts.priorities, &self.replica);
        let own = replica.config.id;
        let leader = replica.raft.leader().filter(|leader| *leader != own)?;
        if priorities.own == 0 {
            return None;
        }
        let is_sound = self.view().outage().is_none() && self.unfitness(own).next().is_none();
        // A write that hangs is not among the timed ones yet.
        let writing_since = replica.raft.writing_since().unwrap_or(replica.now);
        let writing = replica.now.since(writing_since);
        let candidacy = Candidacy {
            priority: priorities.own,
            is_ready: is_sound && !is_stopping,
            reaches: self.connected_members().collect(),
            sync_time: priorities
                .usual_write_time()
                .map(|usual| usual.max(writing)),
        };
        Some((leader, candidacy))
    }

    pub(in crate::node) const fn leader_priority(&self) -> u32 {
        self.facts.priorities.own
    }

    /// Reviews the candidates, and hands over to the best one.
    pub(super) fn hand_over_by_priority(&mut self, effects: &mut Vec<Effect>) {
        let now = self.replica.now;
        let mut candidates = mem::take(&mut self.facts.priorities.candidates);
        candidates.retain(|id, candidate| {
            let is_eligible = self.is_eligible(*id, &candidate.candidacy);
            candidate.eligible_since = is_eligible.then(|| candidate.eligible_since.unwrap_or(now));
            now.since(candidate.heard) <= VALID_FOR
        });
        let (priorities, replica) = (&mut self.facts.priorities, &mut self.replica);
        priorities.candidates = candidates;
        priorities.reviewed_commit = replica.raft.commit();

        // A new leader would have to start the catch-up rounds of a joining member again.
        let is_changing_members = replica.machine.members().pending().is_some();
        if !is_changing_members
            && let Some(to) = priorities.best_candidate(now)
            && replica.raft.hand_over(now, Some(to), effects)
        {
            priorities.target = Some(to);
            self.facts.verdicts.priority_handover = Some((now, to));
        }
    }

    fn is_eligible(&self, id: NodeId, candidacy: &Candidacy) -> bool {
        let (priorities, raft) = (&self.facts.priorities, &self.replica.raft);
        let reaches = |other: NodeId| other == id || candidacy.reaches.contains(&other);
        let voters = raft.configuration().voters();
        let (reached, missed): (Vec<_>, Vec<_>) = voters.partition(|voter| reaches(*voter));
        let sync_times = candidacy.sync_time.zip(priorities.usual_write_time());
        candidacy.is_ready
            && raft.is_successor_at(id, priorities.reviewed_commit)
            && reached.len() > missed.len()
            // A member that cannot reach the new leader would have to disconnect its clients.
            && self.connected_members().all(reaches)
            && sync_times.is_some_and(|(theirs, own)| theirs <= own.times(2) + SYNC_SLACK)
    }

    fn connected_members(&self) -> impl Iterator<Item = NodeId> {
        let configuration = self.replica.raft.configuration();
        let peers = self.facts.peers.iter();
        let connected = peers.filter(|peer| peer.clock_ahead.is_some());
        let ids = connected.map(|peer| peer.id);
        ids.filter(|id| configuration.member(*id).is_some())
    }
}

#[cfg(test)]
mod tests;
