//! What must hold about committed entries: they stay, every later leader has them, and a majority
//! of disks had them first.

use alloc::vec::Vec;

use super::members::configuration_at;
use super::{Checker, Committed, Finding, KEPT, Property, Shadow, shadow};
use crate::base::id::{Index, LogId, NodeId};
use crate::node::View;
use crate::raft::note::Role;
use crate::sim::place_of;
use crate::sim::world::disk::Disk;

impl Checker {
    /// Checks a newly elected leader, and the entries that a member has just committed.
    pub(super) fn leader_completeness(&mut self, id: NodeId, view: View<'_>, disks: &[&Disk]) {
        self.new_leader_has_all(id, view);
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let commit = view.commit();
        if commit == shadow.commit {
            return;
        }
        shadow.commit = commit;
        let known = self.committed.next() - 1;
        if commit.0 <= known {
            if self.differs(id, commit.0) {
                let (node, index) = (id, commit);
                let seen = Finding::OtherCommitted { node, index };
                self.found.push((Property::LeaderCompleteness, seen));
            }
        } else if self.follow_commit(id, view) {
            self.is_on_majority(id, commit, disks);
        }
    }

    /// A new leader has all entries that were committed in earlier terms.
    fn new_leader_has_all(&mut self, id: NodeId, view: View<'_>) {
        let term = view.term();
        let leads = shadow(&mut self.shadows, id).map(|shadow| shadow.leads);
        if view.role() != Role::Leader || leads.is_none_or(|leads| leads == Some(term)) {
            return;
        }
        let mut index = self.committed.next() - 1;
        while let Some(committed) = self.committed.get(index)
            && term <= committed.in_term
        {
            index -= 1;
        }
        if self.differs(id, index) {
            let (node, index) = (id, Index(index));
            let seen = Finding::LeaderLacks { node, term, index };
            self.found.push((Property::LeaderCompleteness, seen));
        }
    }

    /// Whether a member's log up to an index differs from the committed log, as far as both are
    /// kept.
    fn differs(&mut self, id: NodeId, index: u64) -> bool {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return false;
        };
        let own = shadow.log.get(index).map(|(_, chain)| *chain);
        let all = self.committed.get(index).map(|committed| committed.chain);
        shadow.log.first() <= index && all.is_some() && own != all
    }

    /// Records the entries that this member is the first to commit. Returns false if it lacks them.
    fn follow_commit(&mut self, id: NodeId, view: View<'_>) -> bool {
        let (commit, known) = (view.commit(), self.committed.next() - 1);
        if self.differs(id, known) {
            let seen = Finding::OtherBefore { node: id, commit };
            self.found.push((Property::LeaderCompleteness, seen));
        }
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return false;
        };
        for index in known + 1..=commit.0 {
            let Some((entry_term, chain)) = shadow.log.get(index) else {
                let seen = Finding::CommitsMissing { node: id, commit };
                self.found.push((Property::LeaderCompleteness, seen));
                return false;
            };
            self.committed.push(Committed {
                term: *entry_term,
                chain: *chain,
                in_term: view.term(),
            });
            self.tails.remove(&(Index(index), *entry_term));
            if let Some(members) = configuration_at(view, Index(index)) {
                self.configurations.insert(Index(index), members.clone());
            }
        }
        self.committed.keep_last(KEPT);
        true
    }

    /// Checks that a committed entry is on a majority of disks. A joint configuration needs a
    /// majority of both the old and the new voters.
    fn is_on_majority(&mut self, id: NodeId, commit: Index, disks: &[&Disk]) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let Some((entry_term, _)) = shadow.log.get(commit.0) else {
            return;
        };
        let entry = LogId {
            term: *entry_term,
            index: commit,
        };
        let members = &shadow.members;
        let sets: [Vec<NodeId>; 2] = [members.voters().collect(), members.old_voters().collect()];
        for voters in sets {
            let has = |voter: &&NodeId| {
                let place = place_of(**voter);
                let on_disk = |disk: &&Disk| disk.surely_has(entry);
                let was_acknowledged = |shadow: &Shadow| shadow.before.has_acknowledged(entry);
                disks.get(place).is_some_and(on_disk)
                    || self.shadows.get(place).is_some_and(was_acknowledged)
            };
            let having = voters.iter().filter(has).count();
            if having <= voters.len() / 2 {
                let seen = Finding::FewDisks {
                    node: id,
                    commit,
                    having,
                    voters: voters.len(),
                };
                self.found.push((Property::DurableBeforeSent, seen));
            }
        }
    }
}
