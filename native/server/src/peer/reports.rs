//! Carries what members tell each other about their clocks, disks and memory.

use core::time::Duration;

use otterkeeper_node::base::id::{Index, NodeId};
use otterkeeper_node::node::{PeerReport, View};

use super::Peers;
use super::question::{Suspicion, TextMessage};
use super::wire::pulse::Pulse;
use crate::driver::NodeHandle;
use crate::driver::budget::Budget;

/// A suspicion expires if its sender has not repeated it for this long.
const FORGET_AFTER: Duration = Duration::from_secs(5);

impl Peers {
    /// Tells each peer what `suspicion_for` has to report to it.
    pub(crate) fn send_suspicions(&self, suspicion_for: impl Fn(NodeId) -> Suspicion) {
        for (id, peer) in &*self.0.peers.borrow() {
            suspicion_for(*id).send(self, peer);
        }
    }

    /// Tells the leader whether this member could take over, if it has a leader priority.
    pub(crate) fn send_candidacy(&self, node: &NodeHandle, is_stopping: bool) {
        if let Some((leader, candidacy)) = node.with_view(|view| view.candidacy(is_stopping))
            && let Some(peer) = self.peer(leader)
        {
            self.say(&peer, &TextMessage::Candidacy(candidacy));
        }
    }

    /// The latest report of each peer about itself.
    pub(crate) fn reports(&self) -> Vec<PeerReport> {
        let peers = self.0.peers.borrow();
        let reports = peers.iter().map(|(id, peer)| {
            let recent = peer.suspicion.get();
            let recent = recent.filter(|(_, at)| at.elapsed() < FORGET_AFTER);
            let suspicion = recent.map(|(suspicion, _)| suspicion).unwrap_or_default();
            let mut report = PeerReport::new(*id);
            report.clock_ahead = peer.clock.get().filter(|_| peer.is_up());
            report.memory_share = self.memory_share_of(*id);
            report.lacks_room = peer.is_disk_nearly_full.get();
            report.is_corrupt = suspicion.is_corrupt;
            report.rejected = suspicion.rejected.map(Index);
            report
        });
        reports.collect()
    }

    /// Call this before the first handshake, which is where peers learn the budget.
    pub(crate) fn set_budget(&self, budget: Budget) {
        self.0.budget.set(budget);
    }

    pub(crate) fn budget(&self) -> Budget {
        self.lifecycle().effective(self.0.budget.get())
    }

    /// The enforced share of the budget in a peer's last handshake.
    pub(crate) fn memory_share_of(&self, id: NodeId) -> Option<u64> {
        self.lifecycle()
            .effective(self.peer(id)?.budget.get())
            .enforced_share()
    }

    /// A voter whose default budget would refuse writes once it is enforced, and its share.
    pub(crate) fn outgrown_default_budget(&self, view: View<'_>) -> Option<(NodeId, u64)> {
        let tree_bytes = view.machine().tree().counted_bytes();
        view.voters().iter().find_map(|&id| {
            let budget = self
                .peer(id)
                .map_or(self.0.budget.get(), |peer| peer.budget.get());
            let share = budget.share().filter(|share| *share <= tree_bytes)?;
            (!self.lifecycle().effective(budget).is_enforced).then_some((id, share))
        })
    }

    /// The data that this member sends with each ping.
    pub(super) fn pulse(&self) -> Option<Pulse> {
        let handle = self.lifecycle().node()?;
        Some(Pulse {
            now: handle.now(),
            is_disk_nearly_full: handle.with_view(|view| view.verdicts().is_disk_nearly_full),
            acknowledged: self
                .lifecycle()
                .update(|lifecycle, _, node| Some(lifecycle.share_acknowledged(node?)))?,
        })
    }

    /// Handles the data in a ping from peer `from`.
    pub(super) fn felt(&self, from: NodeId, pulse: &Pulse) {
        let Some(peer) = self.peer(from) else { return };
        peer.is_disk_nearly_full.set(pulse.is_disk_nearly_full);
        if let Some(handle) = self.lifecycle().node() {
            let own = handle.now();
            peer.clock.set(Some(
                pulse.now.0.cast_signed().wrapping_sub(own.0.cast_signed()),
            ));
            self.lifecycle().update(|lifecycle, _, node| {
                node.map(|view| lifecycle.learn_acknowledged(&pulse.acknowledged, view))
            });
        }
    }
}
