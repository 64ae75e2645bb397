//! What a node concludes from its driver's reports about the machine and the peers: whether
//! clients may write, how large the tree may grow, and who should lead. Snapshots have their own
//! policy, which gets its facts from here.
// See docs/design-rules.md#facts.

mod clocks;
mod directory;
mod disk;
mod fitness;
mod memory;
mod priority;
#[cfg(test)]
mod tests;

use alloc::vec::Vec;

use self::clocks::Clocks;
pub use self::clocks::WrongClock;
use self::disk::Shortage;
pub use self::fitness::{Handover, Unfit};
pub use self::memory::TreeLimit;
pub(super) use self::memory::client_bytes;
use self::priority::Priorities;
use super::Node;
use super::io::{Damage, DiskSpace, NodeOutput, PeerReport};
use super::replica::Replica;
use super::replica::reply_limit::ReplyLimit;
use crate::base::id::{Index, NodeId};
use crate::base::time::Time;
use crate::config::Flaw;
use crate::raft::Effect;

/// What a node has concluded from the facts, for its driver to show and to tell peers.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Verdicts {
    /// Whether this member's disk is nearly full.
    pub is_disk_nearly_full: bool,
    /// Whether so many disks are nearly full that clients may only delete.
    pub only_deletes: bool,
    /// `None` if no voter enforces a memory budget.
    pub tree_limit: Option<TreeLimit>,
    /// The clocks that have disagreed for some time.
    pub wrong_clocks: Vec<WrongClock>,
    /// The peer that has rejected this member's snapshot, and the index of that snapshot.
    pub complaint: Option<(NodeId, Index)>,
    /// This member's last attempt to give up its leadership because it is unfit.
    pub handover: Option<Handover>,
    /// When this member last began to hand over to one of a higher leader priority, and to which.
    pub priority_handover: Option<(Time, NodeId)>,
}

#[derive(Clone, Default)]
pub(super) struct Facts {
    memory_share: Option<u64>,
    damage: Damage,
    /// The work for the disk that waits until the data directory is back.
    withheld: Vec<NodeOutput>,
    peers: Vec<PeerReport>,
    shortage: Shortage,
    clocks: Clocks,
    pub(super) priorities: Priorities,
    /// The configuration that the verdicts are for; `None` if the driver reports no facts.
    judged: Option<Index>,
    pub(super) verdicts: Verdicts,
}

impl Facts {
    /// The voters that have reported, including those that cannot be reached any more.
    fn voters<'a>(&'a self, replica: &'a Replica) -> impl Iterator<Item = &'a PeerReport> {
        let configuration = replica.raft.configuration();
        let votes = |id| {
            configuration
                .member(id)
                .is_some_and(|member| member.role.votes())
        };
        self.peers.iter().filter(move |peer| votes(peer.id))
    }
}

impl Node {
    pub(super) fn take_disk_space(&mut self, space: DiskSpace) {
        let is_disk_nearly_full = self.facts.shortage.check(space, &self.replica);
        self.facts.verdicts.is_disk_nearly_full = is_disk_nearly_full;
        self.snapshots
            .take_disk_space(space, is_disk_nearly_full, &mut self.replica);
        self.limit_clients();
    }

    pub(super) fn take_memory_share(&mut self, share: Option<u64>) {
        self.facts.memory_share = share;
        self.replica.reply_limit = ReplyLimit::of_share(share);
        self.snapshots.budget = share.unwrap_or(u64::MAX);
        self.limit_clients();
    }

    pub(super) fn take_damage(&mut self, damage: Damage) {
        self.facts.damage = damage;
        self.replica.has_lost_directory = damage.directory
            && !self
                .replica
                .config
                .has_planted_bug(Flaw::WritesWithoutDirectory);
        if damage.data && !damage.directory {
            self.snapshots.repair(self.replica.raft.last().index);
        }
    }

    /// Disconnects the clients in the very step in which a snapshot has failed its digest.
    pub(super) fn follow_digest(&mut self) {
        let is_corrupt = self.snapshots.health.mismatch.is_some()
            && !self
                .replica
                .config
                .has_planted_bug(Flaw::CorruptMemoryServes);
        if is_corrupt != self.replica.is_corrupt {
            self.replica.is_corrupt = is_corrupt;
            self.clients.close_during_outage(&mut self.replica);
        }
    }

    /// Whether to reload a corrupt state from disk. That is done only if the files have no known
    /// damage.
    pub(super) fn should_reload(&self) -> bool {
        self.replica.is_corrupt && self.facts.damage == Damage::default()
    }

    pub(super) fn take_peer_reports(&mut self, peers: Vec<PeerReport>, effects: &mut Vec<Effect>) {
        let facts = &mut self.facts;
        let complaint = peers
            .iter()
            .find_map(|peer| Some((peer.id, peer.rejected?)));
        if complaint.is_some() && facts.verdicts.complaint.is_none() {
            // Taking a snapshot verifies this member's state against its digest.
            self.snapshots.repair(Index(0));
        }
        facts.verdicts.complaint = complaint;
        facts.verdicts.wrong_clocks = facts.clocks.compare(&peers, &mut self.replica);
        facts.peers = peers;
        self.limit_clients();
        self.leave_leadership_to_the_fit(effects);
        self.hand_over_by_priority(effects);
    }

    /// A voter's limits end with its vote, without waiting for the next report.
    pub(super) fn follow_voters(&mut self) {
        let index = self.replica.raft.configuration_index();
        if self.facts.judged.is_some_and(|judged| judged != index) {
            self.limit_clients();
        }
    }

    fn limit_clients(&mut self) {
        let (facts, replica) = (&mut self.facts, &self.replica);
        facts.judged = Some(replica.raft.configuration_index());
        facts.verdicts.only_deletes = facts.is_room_short(replica);
        facts.verdicts.tree_limit = facts.tree_limit(replica);
        self.clients.set_room(!facts.verdicts.only_deletes);
        let limit = facts.verdicts.tree_limit;
        self.clients
            .limit_tree(limit.map_or(u64::MAX, |limit| limit.bytes));
    }
}
