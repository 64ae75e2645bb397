//! The members in the replicated state: the current configuration, and the pending change.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::hash;
use crate::base::id::{Index, NodeId};
use crate::base::time::Time;
use crate::members::{self, Configuration, Member, MemberRole};
use crate::request::Reconfig;
use crate::service::command::{Asker, Origin};
use crate::service::machine::Machine;

/// The current members, and the pending change.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Members {
    pub(super) settled: Configuration,
    pub(super) version: Index,
    pub(super) pending: Option<Pending>,
    /// The member IDs that were removed and not added again, in ascending order. Snapshots store
    /// them as an item of their own.
    #[serde(skip)]
    pub(crate) removed: Vec<NodeId>,
}

/// A membership change that is not finished.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Pending {
    /// The index of the entry that asked for the change.
    pub at: Index,
    /// The configuration after the change.
    pub target: Configuration,
    pub(super) asker: Asker,
}

impl Machine {
    /// Turns this state into the initial state of a new cluster with `member` as its only member.
    /// The entry at `index` is the last one that the state includes.
    #[must_use]
    pub fn taken_over_by(mut self, member: Member, index: Index, stamp: Time) -> Self {
        // The members that are lost were not removed, and may join again by themselves.
        let members = Arc::make_mut(&mut self.members);
        members.pending = None;
        members.removed.retain(|id| *id != member.id);
        let alone = Configuration::new(vec![member]);
        // No client waits for this result.
        let _ = self.settle_members((index, stamp.as_ms()), alone, &mut Vec::new());
        self.tree.sweep_acls();
        self
    }
}

impl Pending {
    /// Whether a client of ZooKeeper's protocol has asked for the change, and not an operator.
    #[must_use]
    pub const fn is_by_client(&self) -> bool {
        matches!(self.asker, Asker::Client { .. })
    }
}

impl Members {
    /// The members after the last finished change.
    #[must_use]
    pub const fn settled(&self) -> &Configuration {
        &self.settled
    }

    /// The index of the entry that finished the last change: the version in `/zookeeper/config`.
    #[must_use]
    pub const fn version(&self) -> Index {
        self.version
    }

    /// The pending change, if there is one.
    #[must_use]
    pub const fn pending(&self) -> Option<&Pending> {
        self.pending.as_ref()
    }

    /// The members once the pending change is complete.
    #[must_use]
    pub fn wanted(&self) -> &Configuration {
        self.pending()
            .map_or(&self.settled, |pending| &pending.target)
    }

    /// Whether the unfinished change is the one that an operator asked for with this origin.
    pub(crate) fn is_pending_for(&self, origin: Origin) -> bool {
        self.pending()
            .is_some_and(|pending| pending.asker == Asker::Operator(origin))
    }

    /// Whether the member with this ID was removed, and not added again.
    #[doc(hidden)]
    pub fn was_removed(&self, id: NodeId) -> bool {
        self.removed.contains(&id)
    }

    /// Notes who leaves and who returns on the way to `next`.
    pub(super) fn note_removals(&mut self, next: &Configuration) {
        let present = self.settled.members().iter().map(|member| member.id);
        self.removed.extend(present);
        self.removed.retain(|id| next.member(*id).is_none());
        self.removed.sort_unstable();
        self.removed.dedup();
    }

    /// The new members of a request, with their addresses. The caller finds out their replica ids.
    #[must_use]
    pub fn new_members(&self, request: &Reconfig) -> Vec<(NodeId, String)> {
        let new = self.joining(request).into_iter();
        new.map(|member| (member.id, member.address)).collect()
    }

    /// The new members of a request that will not vote.
    pub(crate) fn new_learners(&self, request: &Reconfig) -> Vec<NodeId> {
        let mut new = self.joining(request);
        new.retain(|member| member.role == MemberRole::Learner);
        new.into_iter().map(|member| member.id).collect()
    }

    /// The request, in which the addresses for clients count as named by an operator.
    pub(crate) fn with_named_clients(&self, request: Reconfig) -> Reconfig {
        let named = |text: &str| members::with_named_clients(text, &self.settled);
        Reconfig {
            joining: named(&request.joining),
            members: named(&request.members),
            ..request
        }
    }

    fn joining(&self, request: &Reconfig) -> Vec<Member> {
        let change = members::parse(&request.joining, &request.leaving, &request.members);
        let mut joining = match change {
            None => Vec::new(),
            Some(members::Change::Incremental { joining, .. }) => joining,
            Some(members::Change::Replace(all)) => all,
        };
        joining.retain(|member| self.settled.member(member.id).is_none());
        joining
    }

    pub(super) fn digest(&self) -> u64 {
        let pending = self.pending.as_ref();
        let digest = hash::of_words(&[
            self.settled.digest(),
            self.version.0,
            pending.map_or(0, |pending| pending.at.0),
            pending.map_or(0, |pending| pending.target.digest()),
        ]);
        let removed = self.removed.iter();
        removed.fold(digest, |digest, id| hash::of_words(&[digest, id.0]))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::ReplicaId;
    use crate::members::Change;
    use crate::service::command::{LogCommand, Origin};
    use crate::wire::snapshot::Rebuild;

    fn voters(ids: &[u64]) -> Configuration {
        let members = Configuration::of_voters(ids.iter().copied().map(NodeId));
        let with_replica = |member: &Member| Member {
            replica: ReplicaId(member.id.0.into()),
            ..member.clone()
        };
        Configuration::new(members.members().iter().map(with_replica).collect())
    }

    /// The state after the members have changed from 1, 2 and 3 to each of these, as read back from
    /// its snapshot, and the snapshot's format version.
    fn after(features: u32, changes: &[&[u64]]) -> (Machine, u8) {
        let mut machine = Machine::new();
        let init = LogCommand::Init {
            members: voters(&[1, 2, 3]),
            secret: [7; 32],
            features,
            max_depth: 10,
        };
        machine.execute(Index(1), Time(0), &init, &mut Vec::new());
        for (index, ids) in (2..).map(Index).zip(changes) {
            let change = Change::Replace(voters(ids).members().into());
            let asker = Asker::Operator(Origin {
                node: NodeId(1),
                incarnation: 1,
                ticket: index.0,
            });
            machine.reconfigure(index, asker, None, Some(&change), true);
            machine.configured((index, 0), &voters(ids), &mut Vec::new());
        }
        let (part, _) = machine.part(&[], u64::MAX);
        let mut rebuild = Rebuild::new();
        rebuild.add(&part).unwrap();
        (rebuild.finish().unwrap(), part[0])
    }

    #[test]
    fn removals_are_remembered_from_level_3_on_until_the_member_returns() {
        let removed = |features, changes| {
            let (machine, version) = after(features, changes);
            (machine.members().removed.clone(), version)
        };
        assert_eq!(removed(2, &[&[1, 2]]), (vec![], 1));
        assert_eq!(
            removed(3, &[&[1, 2], &[1]]),
            (vec![NodeId(2), NodeId(3)], 2)
        );
        assert_eq!(removed(3, &[&[1], &[1, 3]]), (vec![NodeId(2)], 2));
        assert_eq!(removed(3, &[&[1, 2], &[1, 2, 3]]), (vec![], 1));
    }

    #[test]
    fn server_0_and_ids_above_255_join_from_level_3_on() {
        let zero = NodeId::of_server(0).0;
        let text = |features, id| {
            let (machine, _) = after(features, &[&[1, id]]);
            let text = machine.members().settled().text(Index(0));
            let keys = text.lines().filter_map(|line| line.split('=').next());
            keys.collect::<Vec<_>>().join(" ")
        };
        assert_eq!(text(3, zero), "server.0 server.1 version");
        assert_eq!(text(3, 256), "server.1 server.256 version");
        assert_eq!(text(2, 255), "server.1 server.255 version");
        for (features, id) in [(2, zero), (2, 256), (3, 0), (3, zero + 1)] {
            assert_eq!(text(features, id), "server.1 server.2 server.3 version");
        }
    }

    #[test]
    fn the_members_that_a_restore_leaves_out_do_not_count_as_removed() {
        let (machine, _) = after(3, &[&[1, 2]]);
        let own = voters(&[1]).members()[0].clone();
        let restored = machine.taken_over_by(own, Index(9), Time(0));
        assert_eq!(restored.members().removed, [NodeId(3)]);
    }
}
