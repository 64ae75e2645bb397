//! What must hold about the logs of members. Each log has a shadow: a chain of hashes, so that two
//! logs are compared in one step whatever their length.

use super::{Checker, Finding, Property, TAILS, shadow};
use crate::base::id::{Index, NodeId, Term};
use crate::node::View;
use crate::raft::message::Payload;
use crate::raft::note::Role;
use crate::sim::cow_vec::CowVec;
use crate::sim::hash::mix;
use crate::sim::world::disk::entry_hash;

impl Checker {
    /// Brings the shadow of a member's log up to date, and checks what changed.
    pub(super) fn follow_log(&mut self, id: NodeId, view: View<'_>) {
        self.follow_snapshot(id, view);
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let last = view.last();
        let end = shadow.log.last().map(|(term, _)| *term);
        if end == Some(last.term) && shadow.log.next() - 1 == last.index.0 {
            return;
        }
        let same = self.follow_removal(id, view);
        self.follow_new_entries(id, view, same);
    }

    /// The log may begin elsewhere than before: after a boot, or because a snapshot replaced a part
    /// of it.
    fn follow_snapshot(&mut self, id: NodeId, view: View<'_>) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let before = view.first_index().0 - 1;
        if shadow.log.is_empty() || shadow.log.next() <= before {
            let chain = if before == 0 {
                Some((Term(0), 0))
            } else {
                let committed = self.committed.get(before);
                committed.map(|committed| (committed.term, committed.chain))
            };
            if chain.is_none() && self.committed.first() <= before {
                let (node, last) = (id, Index(before));
                let seen = Finding::SnapshotNotCommitted { node, last };
                self.found.push((Property::LeaderCompleteness, seen));
            }
            shadow.begin_log(before, chain.unwrap_or((Term(0), 0)));
        }
        shadow.log.drop_before(before);
        shadow.changes.retain(|change| before < change.0);
        if let Some(meta) = view.snapshot()
            && meta.last.index.0 == before
            && let Some((term, _)) = shadow.log.get(before)
            && *term != meta.last.term
        {
            // The log did not fit the snapshot, so the snapshot replaced all of it.
            // Take the snapshot's term: the start of a restored history is recorded without one,
            // and a mismatch would rebuild the whole shadow in every step.
            let chain = self.committed.get(before).map_or(0, |base| base.chain);
            shadow.begin_log(before, (meta.last.term, chain));
        }
    }

    /// Checks for entries that were removed or replaced at the end of the log. A leader never
    /// changes its own log, and no member takes back an entry that it has acknowledged in this
    /// term. Returns the last index that stayed as it was.
    fn follow_removal(&mut self, id: NodeId, view: View<'_>) -> u64 {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return 0;
        };
        let old_last = shadow.log.next() - 1;
        let mut same = old_last.min(view.last().index.0);
        while shadow.log.first() < same
            && view.entry(Index(same)).map(|entry| entry.id.term)
                != shadow.log.get(same).map(|(term, _)| *term)
        {
            same -= 1;
        }
        if same == old_last {
            return same;
        }
        let term = view.term();
        if shadow.leads == Some(term) && view.role() == Role::Leader {
            let (node, index) = (id, Index(same + 1));
            let seen = Finding::LeaderChanged { node, term, index };
            self.found.push((Property::LeaderAppendOnly, seen));
        }
        let (acknowledged_in, matched) = shadow.acknowledged;
        if acknowledged_in == term && same < matched.0 {
            let seen = Finding::EntriesTakenBack {
                node: id,
                term,
                matched,
                last: Index(same),
            };
            self.found.push((Property::DurableBeforeSent, seen));
        }
        shadow.log.truncate(same + 1);
        shadow.changes.retain(|change| change.0 <= same);
        same
    }

    /// Adds the entries after an index to the shadow, and checks log matching: logs that hold an
    /// entry of the same index and term are equal up to that entry.
    fn follow_new_entries(&mut self, id: NodeId, view: View<'_>, after: u64) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let last = view.last().index;
        for index in after + 1..=last.0 {
            let (Some(entry), Some((_, chain))) = (view.entry(Index(index)), shadow.log.last())
            else {
                let seen = Finding::EntryMissing {
                    node: id,
                    last,
                    index: Index(index),
                };
                self.found.push((Property::LogMatching, seen));
                return;
            };
            let term = entry.id.term;
            let chain = mix(*chain, entry_hash(entry));
            shadow.log.push((term, chain));
            if matches!(entry.payload, Payload::Membership(_)) {
                shadow.changes.push(Index(index));
            }
            let known = match self.committed.get(index) {
                Some(committed) if committed.term == term => committed.chain,
                _ => *self.tails.entry((Index(index), term)).or_insert(chain),
            };
            if known != chain {
                let (node, index) = (id, Index(index));
                let seen = Finding::OtherLog { node, index, term };
                self.found.push((Property::LogMatching, seen));
            }
            if TAILS < self.tails.len() {
                self.tails.pop_first();
            }
        }
    }
}

impl super::Shadow {
    /// The log begins after this index, whose entry has this term and chain hash.
    fn begin_log(&mut self, before: u64, base: (Term, u64)) {
        self.log = CowVec::new(before);
        self.log.push(base);
        self.changes.clear();
    }
}
