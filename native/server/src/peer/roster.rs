//! Selects the peers that this member connects to: the members in its log, those that a handshake
//! named, and for a short time removed ones.

use core::time::Duration;
use std::rc::Rc;

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Addresses, Uid};
use otterkeeper_node::members::Configuration;
use tokio::task::spawn_local;
use tokio::time::sleep;

use super::{Peer, Peers};

/// How long a removed member stays connected, so that the node can tell it that it was removed.
const REMOVED_GRACE: Duration = Duration::from_secs(3);

impl Peers {
    /// Adds the members that a handshake names, which may be newer than this member's log.
    pub(super) fn reach_all(&self, members: &Addresses) {
        let own = self.own_id();
        for (id, address) in members {
            if *id != own && !address.is_empty() {
                self.reach(*id, address);
            }
        }
    }

    /// Connects to peer `id` at `address`, or moves its connections there.
    fn reach(&self, id: NodeId, address: &str) {
        let known = self.peer(id);
        let is_new = known.is_none();
        let peer = known.unwrap_or_else(|| {
            let peer = Peer::new(address, "", &self.0.held);
            self.0.peers.borrow_mut().insert(id, Rc::clone(&peer));
            peer
        });
        let had = peer.address.replace(address.to_owned());
        if is_new || had.is_empty() {
            self.dial_peer(id, &peer);
        } else if had != address && !peer.is_at(address) {
            peer.disconnect();
        }
    }

    /// Connects to the members of `configuration`, and drops removed members after a delay.
    pub(super) fn follow(&self, configuration: &Configuration) {
        if configuration.members().is_empty() {
            return; // The log holds no configuration yet.
        }
        let before = self.0.members.replace(configuration.clone());
        self.compare_addresses(&before, configuration);
        self.0.changes.note(configuration);
        let own = self.own_id();
        for member in configuration.members() {
            if member.id != own && !member.address.is_empty() {
                self.reach(member.id, &member.address);
            }
            // The ID may belong to a different replica than before.
            let is_other = |replica: &Uid| {
                member.replica != ReplicaId(0) && replica.number() != member.replica
            };
            if let Some(peer) = self.peer(member.id)
                && peer.replica.borrow().as_ref().is_some_and(is_other)
            {
                peer.disconnect();
            }
        }
        let left = |id: &NodeId| configuration.member(*id).is_none();
        for id in self.0.peers.borrow().keys().copied().filter(left) {
            let peers = self.clone();
            spawn_local(async move {
                sleep(REMOVED_GRACE).await;
                if peers.0.members.borrow().member(id).is_none()
                    && let Some(peer) = peers.0.peers.borrow_mut().remove(&id)
                {
                    peer.gone.set(true);
                    peer.disconnect();
                }
            });
        }
    }
}
