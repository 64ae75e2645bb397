//! Remembers the ends of the logs, so that entries that a node truncates can still be shown.

use std::collections::BTreeMap;

use otterkeeper_sim::base::id::{Index, NodeId, Term};
use otterkeeper_sim::base::time::Span;

use crate::command;
use crate::state::Run;

/// How many entries of each node are remembered, and how many of them are compared with the log at a time.
const REMEMBERED: u64 = 80;
const COMPARED: u64 = 16;
/// How long a truncated entry is shown, in virtual time.
const SHOWN: Span = Span::from_ms(400);

/// An entry that a node has truncated.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LostEntry {
    pub node: NodeId,
    pub index: u64,
    pub term: Term,
    pub label: String,
    pub at: Span,
}

/// The ends of the logs as they were last seen.
#[derive(Default)]
pub struct LogMirror {
    entries: BTreeMap<(NodeId, u64), (Term, String)>,
    /// Entries that a node has truncated a short while ago.
    pub lost: Vec<LostEntry>,
}

impl LogMirror {
    /// The term and the label of an entry at the end of a node's log, also while the node is down.
    pub fn remembered(&self, node: NodeId, index: u64) -> Option<(Term, &str)> {
        let (term, label) = self.entries.get(&(node, index))?;
        Some((*term, label))
    }

    /// Compares the ends of the logs with what is remembered, and takes over what is new.
    pub(crate) fn update(&mut self, run: &Run) {
        let now = run.now();
        for id in run.cluster().members() {
            let cluster = run.cluster();
            let Some(view) = cluster.member(id) else {
                continue;
            };
            let last = view.last.index.0;
            let first = last.saturating_sub(COMPARED).max(view.first.0);
            let entries = (first..=last).filter_map(|index| cluster.entry(id, Index(index)));
            let is_new = |id: NodeId, index: u64, term: Term| {
                let known = self.entries.get(&(id, index));
                known.is_none_or(|(known, _)| *known != term)
            };
            let new: Vec<(u64, Term, String)> = entries
                .filter(|entry| is_new(id, entry.id.index.0, entry.id.term))
                .map(|entry| (entry.id.index.0, entry.id.term, command::label(entry)))
                .collect();
            let old = (id, 0)..(id, last.saturating_sub(REMEMBERED));
            while let Some((place, _)) = self.entries.range(old.clone()).next() {
                let place = *place;
                self.entries.remove(&place);
            }
            let beyond = self.entries.range((id, last + 1)..=(id, u64::MAX));
            let truncated: Vec<u64> = beyond.map(|((_, index), _)| *index).collect();
            for index in truncated {
                self.lose_entry(id, index, now);
            }
            for (index, term, label) in new {
                self.lose_entry(id, index, now);
                self.entries.insert((id, index), (term, label));
            }
        }
        self.lost
            .retain(|lost| now.0.saturating_sub(lost.at.0) < SHOWN.0);
    }

    pub(crate) fn clear(&mut self) {
        self.entries.clear();
        self.lost.clear();
    }

    /// Moves a remembered entry to those that were truncated.
    fn lose_entry(&mut self, node: NodeId, index: u64, at: Span) {
        if let Some((term, label)) = self.entries.remove(&(node, index)) {
            self.lost.push(LostEntry {
                node,
                index,
                term,
                label,
                at,
            });
        }
    }
}
