//! Where a peer is dialled, and which addresses members advertise.

use core::net::SocketAddr;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Addresses, Settings};
use otterkeeper_node::members::{Configuration, is_named};

use super::wire::handshake::Hello;
use super::{Peer, Peers};
use crate::storage::identity::Identity;

/// The addresses that a member advertises, according to its settings.
#[derive(Clone, Default)]
pub(crate) struct Advertised {
    /// HOST:PORT for the other members; empty if it is unknown.
    pub(crate) address: String,
    /// HOST:PORT for ZooKeeper's clients; empty if that port is off.
    pub(crate) clients: String,
    /// HOST:PORT for administrators; empty if they have no port of their own.
    pub(crate) admin: String,
    /// Whether `clients` has changed, and the configuration has yet to adopt it.
    pub(crate) has_new_clients: bool,
    /// The address in the configuration at which the member has answered since it advertised these.
    pub(crate) confirmed: String,
}

/// The address that a server announces. It is empty for 0.0.0.0, which is every machine's own.
pub(crate) fn own_address(id: NodeId, listed: &Addresses) -> String {
    let is_any = |address: &str| {
        address
            .parse::<SocketAddr>()
            .is_ok_and(|socket| socket.ip().is_unspecified())
    };
    listed
        .get(&id)
        .filter(|address| !is_any(address))
        .cloned()
        .unwrap_or_default()
}

impl Advertised {
    /// The addresses that this member advertises.
    pub(super) fn new(settings: &Settings, identity: &Identity) -> Self {
        let clients = settings.clients.clone();
        let has_new_clients = match &identity.clients {
            Some(settled) => *settled != clients,
            // The first address that an operator names is new to a cluster that formed without one.
            // An empty server gets its address as it joins, and must not undo a later `reconfig`.
            None => identity.cluster.is_some() && is_named(&clients),
        };
        Self {
            address: settings.address.clone(),
            has_new_clients,
            clients,
            admin: settings.admin.clone(),
            confirmed: String::new(),
        }
    }

    pub(super) fn of(hello: &Hello) -> Self {
        Self {
            address: hello.address.clone(),
            clients: hello.clients.clone(),
            admin: hello.admin.clone(),
            has_new_clients: hello.has_new_clients,
            confirmed: String::new(),
        }
    }
}

impl Peer {
    /// The address for the next attempt, after this many failures: the known addresses are tried in
    /// rotation.
    pub(super) fn address_to_dial(&self, failures: usize) -> String {
        let configured = self.address.borrow();
        if failures % 2 == 1 && !self.listed.is_empty() || configured.is_empty() {
            self.listed.clone()
        } else {
            configured.clone()
        }
    }

    /// Where the peer is reached, or should be.
    pub(super) fn reached_at(&self) -> String {
        let dialled = self.dialled.borrow();
        if self.lanes[0].up.get() && !dialled.is_empty() {
            dialled.clone()
        } else {
            self.address.borrow().clone()
        }
    }

    /// Whether the present connections lead to this address.
    pub(super) fn is_at(&self, address: &str) -> bool {
        *self.dialled.borrow() == address || self.advertised.borrow().address == address
    }
}

impl Peers {
    /// Takes note of the addresses in a new configuration.
    pub(super) fn compare_addresses(&self, before: &Configuration, configuration: &Configuration) {
        let own = self.own_id();
        for member in configuration.members() {
            if member.id == own {
                self.settle_clients(&member.clients);
                continue;
            }
            let Some(peer) = self.peer(member.id) else {
                continue;
            };
            let mut advertised = peer.advertised.borrow_mut();
            // From here on an operator may choose another one. The handshake may have come after
            // `before`.
            let mut both = before.member(member.id).into_iter().chain([member]);
            advertised.has_new_clients &= both.all(|other| other.clients != advertised.clients);
            let had = before.member(member.id).map(|member| &member.address);
            // The configuration that a member starts with has no addresses.
            let both_known = !member.address.is_empty() && !peer.listed.is_empty();
            let differs = both_known && *member.address != *peer.listed;
            if differs && had != Some(&member.address) {
                tracing::warn!(
                    "member {} is at {} according to --peer, but at {} according to the cluster configuration",
                    member.id,
                    peer.listed,
                    member.address
                );
            }
        }
    }

    /// Remembers that the configuration has adopted this member's address for clients.
    fn settle_clients(&self, configured: &str) {
        let mut advertised = self.0.advertised.borrow_mut();
        // An operator may have configured another address before this member remembered its own.
        if configured != advertised.clients && advertised.has_new_clients {
            return;
        }
        advertised.has_new_clients &= !self.lifecycle().remember_clients(&advertised.clients);
    }
}
