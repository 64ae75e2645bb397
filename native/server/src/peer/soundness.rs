//! Reports snapshots that do not match their digest, on both ends of a transfer. A leader whose own
//! state is corrupt hands over to a sound member.

use core::time::Duration;

use otterkeeper_node::internal::snapshot_health;
use otterkeeper_node::node::{Admin, NodeInput};
use tokio::time::sleep;

use super::question::Suspicion;
use super::{Peer, Peers};
use crate::driver::NodeHandle;
use crate::telemetry::damage::Damage;

const CHECK_EVERY: Duration = Duration::from_secs(1);
/// A suspicion is over if its sender has not repeated it for this long.
const FORGET_AFTER: Duration = Duration::from_secs(5);

impl Peer {
    pub(super) fn suspicion(&self) -> Suspicion {
        let recent = self
            .suspicion
            .get()
            .filter(|(_, at)| at.elapsed() < FORGET_AFTER);
        recent.map(|(it, _)| it).unwrap_or_default()
    }
}

impl Peers {
    pub(crate) async fn watch_soundness(self, hub: NodeHandle) {
        let (mut reported, mut stalls) = (0, 0);
        loop {
            sleep(CHECK_EVERY).await;
            let (health, applied) = hub.with_view(|view| (snapshot_health(view), view.applied()));
            // A rejection is reported even if the next attempt has succeeded already.
            let rejected = health
                .rejected
                .filter(|(_, index)| *index > applied || health.rejections > reported);
            reported = health.rejections;
            if health.stalls > stalls {
                stalls = health.stalls;
                tracing::warn!(
                    "the log has filled its share of memory-bytes and the snapshot is stuck, so \
                     this member takes no writes and gives up any leadership: check its disk"
                );
            }
            Damage::Memory.set(health.mismatch.map(|index| {
                format!("this member's data in memory does not match its digest at entry {index}")
            }));
            Damage::ReceivedSnapshot.set(rejected.map(|(from, index)| {
                format!("rejected the snapshot of member {from} at entry {index} as corrupt")
            }));
            let is_corrupt = health.mismatch.is_some();
            for (id, peer) in &*self.0.peers.borrow() {
                let rejected = rejected
                    .filter(|(from, _)| from == id)
                    .map(|(_, index)| index.0);
                Suspicion {
                    is_corrupt,
                    rejected,
                }
                .send(peer);
            }
            self.verify_if_rejected(&hub);
            if is_corrupt {
                self.hand_over(&hub, "data is corrupt").await;
            }
        }
    }

    fn verify_if_rejected(&self, hub: &NodeHandle) {
        let complaint = self.0.peers.borrow().iter().find_map(|(id, peer)| {
            let index = peer.suspicion().rejected?;
            Some(format!(
                "member {id} rejected this member's snapshot at entry {index} as corrupt"
            ))
        });
        if complaint.is_some() && !Damage::SentSnapshot.is_open() {
            hub.notify(NodeInput::RewriteSnapshot);
        }
        Damage::SentSnapshot.set(complaint);
    }

    /// If this member leads, transfers that to the most advanced voter that is sound and has room.
    pub(super) async fn hand_over(&self, hub: &NodeHandle, trouble: &str) {
        let is_fit =
            |peer: &Peer| peer.is_up() && !peer.lacks_room.get() && !peer.suspicion().is_corrupt;
        let successor = hub.with_view(|view| {
            let mut peers = view.peers();
            peers.retain(|it| {
                view.voters().contains(&it.id)
                    && it.matched.next() >= view.first_index()
                    && self.peer(it.id).is_some_and(|peer| is_fit(&peer))
            });
            Some(peers.iter().max_by_key(|it| it.matched)?.id)
        });
        let Some(to) = successor else { return };
        tracing::warn!("this leader's {trouble}: transferring leadership to member {to}");
        if let Err(why) = hub.admin(Admin::Transfer { to: Some(to) }).await {
            tracing::warn!("leadership transfer failed: {why}");
        }
    }
}
