//! What the connections have revealed about each server, for the code that manages the membership.

use core::time::Duration;

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Process, Uid};

use super::Peers;
use super::addresses::Advertised;

/// A server as of its last handshake.
#[derive(Default)]
pub(crate) struct Contact {
    /// Its replica ID, if the control connection is up.
    pub(crate) replica: Option<ReplicaId>,
    pub(crate) process: Option<Process>,
    pub(crate) advertised: Advertised,
    /// Where this member last reached it; empty if only the peer has dialled.
    pub(crate) dialled: String,
    /// Its address in this member's settings; empty if it is not listed there.
    pub(crate) listed: String,
}

impl Peers {
    /// What is known of a peer, or of this member.
    pub(crate) fn contact(&self, id: NodeId) -> Option<Contact> {
        if id == self.own_id() {
            return Some(Contact {
                process: self.0.process.borrow().clone(),
                advertised: self.0.advertised.borrow().clone(),
                ..Contact::default()
            });
        }
        let peer = self.peer(id)?;
        let replica = peer.replica.borrow().filter(|_| peer.lanes[0].up.get());
        Some(Contact {
            replica: replica.map(Uid::number),
            process: peer.process.borrow().clone(),
            advertised: peer.advertised.borrow().clone(),
            dialled: peer.dialled.borrow().clone(),
            listed: peer.listed.clone(),
        })
    }

    /// Notes that a member answers at `address`. That holds until its next handshake.
    pub(crate) fn confirm_address(&self, id: NodeId, address: &str) {
        let peer = self.peer(id);
        let advertised = peer
            .as_ref()
            .map_or(&self.0.advertised, |peer| &peer.advertised);
        address.clone_into(&mut advertised.borrow_mut().confirmed);
    }

    /// The time that pings to a connected peer usually take.
    pub(crate) fn steady_round_trip(&self, id: NodeId) -> Option<Duration> {
        let peer = self.peer(id).filter(|peer| peer.is_up())?;
        peer.traffic.steady_round_trip()
    }
}
