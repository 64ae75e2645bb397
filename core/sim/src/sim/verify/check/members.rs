//! Invariants of membership changes. The checks read configurations from the logs, instead of
//! trusting the members' own view of them.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::{Checker, Finding, Property, shadow};
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::members::{Configuration, MemberRole};
use crate::node::View;
use crate::raft::message::Payload;
use crate::raft::note::Role;
use crate::sim::place_of;
use crate::sim::world::disk::Disk;

/// The index of the entry that made each replica a learner, in the log of the latest leader.
pub(super) type Joined = BTreeMap<(NodeId, ReplicaId), Index>;

impl Checker {
    /// Checks that a member uses the latest configuration in its log, committed or not. If the log
    /// has none, it must use the one in force at the index of its snapshot.
    pub(super) fn latest_configuration(&mut self, id: NodeId, view: View<'_>) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let at = view.configuration_index();
        let newest = shadow.changes.last().copied();
        let in_log = newest.and_then(|newest| configuration_at(view, newest));
        // A booted member has the configuration of its snapshot, and nothing later up to that
        // index.
        let snapshot = view.snapshot().map(|meta| meta.last.index);
        let acts_by_it = match in_log {
            Some(members) => {
                let here = Some(at) == newest || newest < Some(at) && Some(at) <= snapshot;
                here && members == view.configuration()
            }
            None => {
                // The last configuration that was committed up to the snapshot.
                let mut committed = self.configurations.range(..=at);
                let known = committed.next_back().map(|(_, members)| members);
                let right = known.is_none_or(|known| known == view.configuration());
                (at < view.first_index() || Some(at) <= snapshot) && (right || at == Index(0))
            }
        };
        if !acts_by_it {
            let newest = newest.unwrap_or(view.first_index().prev());
            let seen = Finding::OldMembers {
                node: id,
                at,
                newest,
            };
            self.found.push((Property::LatestConfiguration, seen));
        }
    }

    /// A leader changes the configuration only when the change before it, and an entry of its own
    /// term, are committed. A learner gets a vote only when it has caught up.
    pub(super) fn one_change(&mut self, id: NodeId, view: View<'_>, disks: &[&Disk]) {
        let Some(shadow) = self.shadows.get(place_of(id)) else {
            return;
        };
        if view.role() != Role::Leader || shadow.changes.last() <= Some(&shadow.seen_change) {
            return;
        }
        // The last entry of the snapshot may be cut from the log.
        let covered = view.snapshot().map(|meta| meta.last);
        let term = |index| {
            let entry = view.entry(index).map(|entry| entry.id.term);
            entry.or(covered
                .filter(|last| last.index == index)
                .map(|last| last.term))
        };
        let before = |place: usize| shadow.changes[..place].last().copied();
        let own: Vec<(Option<Index>, Index)> = (shadow.changes.iter().enumerate())
            .filter(|(_, at)| shadow.seen_change < **at && term(**at) == Some(view.term()))
            .map(|(place, at)| (before(place), *at))
            .collect();
        for (before, at) in own {
            let commit = view.commit();
            if term(commit) != Some(view.term()) || before.is_some_and(|before| commit < before) {
                let node = id;
                let seen = Finding::EarlyChange { node, at, commit };
                self.found.push((Property::OneChange, seen));
            }
            let Some(configuration) = configuration_at(view, at) else {
                continue;
            };
            let in_log = before.and_then(|before| configuration_at(view, before));
            let earlier = in_log.unwrap_or(&shadow.members);
            for member in configuration.members() {
                let replica = (member.id, member.replica);
                let known = earlier.member(member.id);
                let is_new = known.is_none_or(|known| known.replica != member.replica);
                if member.role == MemberRole::Learner && is_new {
                    self.joined.insert(replica, at);
                }
                // The disk of another replica proves nothing about this one.
                let there = self.shadows.get(place_of(member.id)).map(|own| own.replica);
                let disk = disks.get(place_of(member.id));
                let has = disk.map_or(Index(0), |disk| disk.last());
                if member.role == MemberRole::Incoming
                    && there == Some(member.replica)
                    && let Some(joined) = self.joined.get(&replica)
                    && has < *joined
                {
                    let seen = Finding::EarlyVote {
                        node: id,
                        member: member.id,
                        at,
                        last: has,
                        joined: *joined,
                    };
                    self.found.push((Property::OneChange, seen));
                }
            }
        }
    }
}

/// The configuration in the entry at an index, if the entry holds one.
pub(super) fn configuration_at(view: View<'_>, index: Index) -> Option<&Configuration> {
    match &view.entry(index)?.payload {
        Payload::Membership(configuration) => Some(configuration),
        _ => None,
    }
}
