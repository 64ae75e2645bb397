//! Facts that the nodes' in-memory logs do not show: what a dead node has on disk, which entries
//! were discarded, and which had no effect. They depend only on the current moment, not on how the
//! visitor got there.

use std::collections::BTreeMap;

use otterkeeper_sim::base::id::{Index, LogId, NodeId};
use otterkeeper_sim::base::time::{Span, Time};
use otterkeeper_sim::node::Note;
use otterkeeper_sim::raft::message::Entry;
use otterkeeper_sim::raft::note::Note as RaftNote;
use otterkeeper_sim::sim::{EventDetail, Sim, SimAction};

use super::TAIL;
use super::effects::Effects;
use crate::state::{Model, Run};

/// How many truncations are looked up at once. Each executes a part of the run again.
const TRUNCATIONS: usize = 4;
/// How long a discarded entry is shown at most, and how long under load.
const KEPT: Span = Span::from_ms(120_000);
const KEPT_BRIEFLY: Span = Span::from_ms(400);

/// An entry that a node has removed from its log because the leader has another one there.
pub(crate) struct Discarded {
    pub(crate) node: NodeId,
    pub(crate) entry: Entry,
    pub(crate) at: Time,
}

#[derive(Default)]
pub(crate) struct LogFacts {
    /// The branch and the event that these facts are about.
    moment: (usize, u64),
    /// The highest commit index that each node has reported. A restart makes the node forget it.
    commits: BTreeMap<NodeId, Index>,
    /// The end of the log of each node that is down.
    disks: BTreeMap<NodeId, Vec<Entry>>,
    /// The entries that were discarded since a client was last told to send a request.
    pub(crate) discarded: Vec<Discarded>,
    effects: Effects,
}

impl LogFacts {
    pub(crate) fn update(&mut self, run: &Run, is_loaded: bool) {
        if run.recording.is_some() {
            return;
        }
        if self.moment.0 != run.branch || self.moment.1 > run.events() {
            *self = Self::default();
        }
        let sim = &run.sim;
        let kept = if is_loaded { KEPT_BRIEFLY } else { KEPT };
        self.read_journal(run, kept);
        self.moment = (run.branch, run.events());
        self.discarded
            .retain(|discarded| sim.now().since(discarded.at) < kept);
        for id in sim.nodes() {
            if sim.node(id).is_some() {
                self.disks.remove(&id);
            } else {
                self.disks.entry(id).or_insert_with(|| on_disk(sim, id));
            }
        }
        self.effects.update(run);
    }

    fn read_journal(&mut self, run: &Run, kept: Span) {
        let mut truncations = Vec::new();
        for event in run.journal_after(self.moment.1) {
            match &event.what {
                EventDetail::Note {
                    node,
                    note: Note::Raft(note),
                } => match note {
                    RaftNote::Committed { index } => {
                        let known = self.commits.entry(*node).or_insert(*index);
                        *known = (*known).max(*index);
                    }
                    RaftNote::Truncated { from, .. } if run.sim.now().since(event.time) < kept => {
                        truncations.push((event, *node, *from));
                    }
                    _ => {}
                },
                EventDetail::Died { node, .. } | EventDetail::Halted { node, .. } => {
                    self.disks.remove(node);
                }
                EventDetail::Intervened(SimAction::Wipe(node) | SimAction::PutBackDisk(node)) => {
                    self.commits.remove(node);
                }
                EventDetail::Intervened(SimAction::Client { .. }) => {
                    truncations.clear();
                    self.discarded.clear();
                }
                _ => {}
            }
        }
        let skipped = truncations.len().saturating_sub(TRUNCATIONS);
        for (event, node, from) in truncations.into_iter().skip(skipped) {
            let log = run.before(event.number).map(|sim| tail(&sim, node));
            let lost = log
                .into_iter()
                .flatten()
                .filter(|entry| entry.id.index >= from);
            let at = event.time;
            self.discarded
                .extend(lost.map(|entry| Discarded { node, entry, at }));
        }
    }

    /// Whether this entry is a committed write that changed nothing.
    pub(crate) fn has_failed(&self, id: LogId) -> bool {
        self.effects.failed.contains(&id)
    }
}

/// Reads a dead node's log by restarting it in a copy of the cluster.
fn on_disk(sim: &Sim, id: NodeId) -> Vec<Entry> {
    let mut copy = sim.clone();
    copy.intervene(&SimAction::Restart(id));
    tail(&copy, id)
}

fn tail(sim: &Sim, id: NodeId) -> Vec<Entry> {
    let Some(node) = sim.node(id) else {
        return Vec::new();
    };
    let last = node.last().index.0;
    let indexes = last.saturating_sub(TAIL)..=last;
    indexes
        .filter_map(|index| node.entry(Index(index)).cloned())
        .collect()
}

impl Model {
    /// An entry of a node's log, also while the node is down.
    pub(crate) fn entry(&self, id: NodeId, index: Index) -> Option<&Entry> {
        match self.logs.disks.get(&id) {
            Some(log) => log.iter().find(|entry| entry.id.index == index),
            None => self.cluster().entry(id, index),
        }
    }

    /// The index of a node's last entry, and of the last one on its disk.
    pub(crate) fn log_ends(&self, id: NodeId) -> (Index, Index) {
        let stored = self.cluster().disk(id).map(|disk| disk.last);
        match self.cluster().member(id) {
            Some(member) => (member.last.index, member.durable),
            None => (stored.unwrap_or(Index(0)), stored.unwrap_or(Index(0))),
        }
    }

    /// Whether a node has learned that its entry at this index is committed.
    pub(crate) fn knows_committed(&self, id: NodeId, index: Index) -> bool {
        let now = self.cluster().member(id).map(|member| member.commit);
        now.max(self.logs.commits.get(&id).copied()) >= Some(index)
    }
}
