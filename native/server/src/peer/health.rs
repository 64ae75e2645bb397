//! What members tell each other about themselves, and which of them are lost. The node gets these
//! reports once a second, and decides what follows.

use core::time::Duration;

use otterkeeper_node::base::id::{Index, NodeId};
use otterkeeper_node::internal::{rejected_snapshot, snapshot_health, verdicts};
use otterkeeper_node::lifecycle::check_quorum;
use otterkeeper_node::members::{Configuration, MemberRole};
use otterkeeper_node::node::{NodeInput, PeerReport};
use tokio::time::sleep;

use super::Peers;
use super::question::Suspicion;
use super::wire::pulse::Pulse;
use crate::driver::NodeHandle;
use crate::driver::budget::Budget;

const REPORT_EVERY: Duration = Duration::from_secs(1);
/// Reports in a row after which a peer without connections is logged as lost.
const LOST_AFTER: u32 = 3;
/// A suspicion is over if its sender has not repeated it for this long.
const FORGET_AFTER: Duration = Duration::from_secs(5);

impl Peers {
    pub(super) async fn exchange_reports(self, hub: NodeHandle) {
        loop {
            sleep(REPORT_EVERY).await;
            hub.hear(NodeInput::PeerReports(self.reports()));
            hub.notify(NodeInput::ProbeLeader);
            let (is_corrupt, rejected, leads) = hub.with_view(|view| {
                let is_corrupt = snapshot_health(view).mismatch.is_some();
                let leads = view.leader() == Some(view.id());
                (is_corrupt, rejected_snapshot(view), leads)
            });
            for (id, peer) in &*self.0.peers.borrow() {
                let rejected = rejected.filter(|(from, _)| from == id);
                let suspicion = Suspicion {
                    is_corrupt,
                    rejected: rejected.map(|(_, index)| index.0),
                };
                suspicion.send(peer);
            }
            self.report_lost_peers(leads);
            if let Some(sentence) = hub.with_view(|view| self.distance_warning(view)) {
                self.0.warnings.warn_of("distance", &sentence);
            }
        }
    }

    fn reports(&self) -> Vec<PeerReport> {
        let peers = self.0.peers.borrow();
        let reports = peers.iter().map(|(id, peer)| {
            let recent = peer.suspicion.get();
            let recent = recent.filter(|(_, at)| at.elapsed() < FORGET_AFTER);
            let suspicion = recent.map(|(it, _)| it).unwrap_or_default();
            let mut report = PeerReport::new(*id);
            report.clock_ahead = peer.clock.get().filter(|_| peer.is_up());
            report.memory_share = self.memory_share_of(*id);
            report.lacks_room = peer.lacks_room.get();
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
        self.effective(self.0.budget.get())
    }

    /// The enforced share of the budget in a peer's last handshake.
    pub(crate) fn memory_share_of(&self, id: NodeId) -> Option<u64> {
        self.effective(self.peer(id)?.budget.get()).enforced_share()
    }

    /// Enforces a default budget too, unless the cluster is old enough to have outgrown it. A peer
    /// cannot decide that in its handshake, because it may not have joined the cluster yet.
    pub(super) fn effective(&self, mut budget: Budget) -> Budget {
        let life = self.0.life.borrow();
        budget.is_enforced |= life.record().history().is_some_and(|it| it.limits_memory);
        budget
    }

    /// Checks that this member reaches a majority of the voters in `target`.
    ///
    /// # Errors
    /// Which members are missing.
    pub fn check_quorum(&self, target: &Configuration) -> Result<(), String> {
        let reaches = |id| id == self.own_id() || self.is_connected(id);
        check_quorum(&self.0.members.borrow(), target, reaches)
    }

    /// The leader logs which peers are lost, and when they are back.
    fn report_lost_peers(&self, leads: bool) {
        let members = self.0.members.borrow();
        for member in members.members() {
            let Some(peer) = self.peer(member.id) else {
                continue;
            };
            let name = match member.standing {
                MemberRole::Learner => format!("learner {}", member.id),
                _ => format!("member {}", member.id),
            };
            let silent = match peer.is_up() {
                true => 0,
                false => peer.silent.get().saturating_add(1),
            };
            peer.silent.set(silent);
            if LOST_AFTER <= silent && leads && !peer.is_reported.get() {
                let sentence = format!(
                    "{name} is unreachable: there is no connection to {}",
                    peer.reached_at()
                );
                let is_logged = self
                    .0
                    .warnings
                    .warn_of(&format!("{name} is unreachable"), &sentence);
                peer.is_reported.set(is_logged);
            } else if silent == 0 && peer.is_reported.replace(false) {
                tracing::info!("{name} is reachable again");
            }
        }
    }

    /// What this member tells its peers.
    pub(super) fn pulse(&self) -> Option<Pulse> {
        let hub = self.0.hub.borrow();
        let hub = hub.as_ref()?;
        Some(Pulse {
            now: hub.now(),
            lacks_room: hub.with_view(|view| verdicts(view).lacks_room),
            acknowledged: hub.with_view(|view| self.0.life.borrow_mut().share_acknowledged(view)),
        })
    }

    /// Takes what peer `from` tells.
    pub(super) fn felt(&self, from: NodeId, pulse: &Pulse) {
        let Some(peer) = self.peer(from) else { return };
        peer.lacks_room.set(pulse.lacks_room);
        if let Some(hub) = &*self.0.hub.borrow() {
            let own = hub.now();
            peer.clock.set(Some(
                pulse.now.0.cast_signed().wrapping_sub(own.0.cast_signed()),
            ));
            let mut life = self.0.life.borrow_mut();
            hub.with_view(|view| life.learn_acknowledged(&pulse.acknowledged, view));
        }
    }
}
