//! Members that move: where a peer is dialled, and how the configuration learns of a new address.
//!
//! A member proves by its replica id which member it is. So an address in the configuration at which a member
//! does not answer gives way to one at which it does. The leader sees to the addresses of the others, and the
//! others to the leader's: what a member says of itself, such as `localhost`, may be true on its own machine
//! only.

use core::net::SocketAddr;
use core::time::Duration;
use std::rc::Rc;

use otterkeeper_node::base::id::{Index, NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Addresses, Settings, Uid};
use otterkeeper_node::members::{Change, Configuration, Member, is_named};
use otterkeeper_node::node::{Admin, Reconfigure, View};
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::wire::handshake::Hello;
use crate::peer::{Peer, Peers};
use crate::storage::identity::Identity;

/// Time between two comparisons of the configuration with what the members say.
const COMPARE_EVERY: Duration = Duration::from_secs(1);

/// What a member says of its own addresses, by its settings.
#[derive(Clone, Default)]
pub(in crate::peer) struct Said {
    /// HOST:PORT for the other members; empty if it is unknown.
    pub(in crate::peer) address: String,
    /// HOST:PORT for ZooKeeper's clients; empty if that port is off.
    pub(in crate::peer) clients: String,
    /// HOST:PORT for administrators; empty if they have no port of their own.
    pub(in crate::peer) admin: String,
    /// Whether `clients` has changed, and the configuration has yet to take it over.
    pub(in crate::peer) has_new_clients: bool,
    /// The address in the configuration at which the member has answered since it said this.
    confirmed: String,
}

/// The address that a server announces. It is empty for 0.0.0.0, which is every machine's own.
pub(crate) fn own_address(id: NodeId, listed: &Addresses) -> String {
    let is_any = |address: &str| {
        address
            .parse::<SocketAddr>()
            .is_ok_and(|it| it.ip().is_unspecified())
    };
    listed
        .get(&id)
        .filter(|it| !is_any(it))
        .cloned()
        .unwrap_or_default()
}

impl Said {
    /// What this member says.
    pub(in crate::peer) fn new(settings: &Settings, identity: &Identity) -> Self {
        let clients = settings.clients.clone();
        let has_new_clients = match &identity.clients {
            Some(settled) => *settled != clients,
            // The first address that an operator names is new to a cluster that formed without one. An empty server
            // gets its address as it joins, and must not undo a later `reconfig`.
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

    pub(in crate::peer) fn of(hello: &Hello) -> Self {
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
    /// The address for the next attempt, after this many failures: those that are known take turns.
    pub(in crate::peer) fn address_to_dial(&self, failures: usize) -> String {
        let configured = self.address.borrow();
        match failures % 2 == 1 && !self.listed.is_empty() || configured.is_empty() {
            true => self.listed.clone(),
            false => configured.clone(),
        }
    }

    /// Where the peer is reached, or should be.
    pub(in crate::peer) fn reached_at(&self) -> String {
        let dialled = self.dialled.borrow();
        match self.lanes[0].up.get() && !dialled.is_empty() {
            true => dialled.clone(),
            false => self.address.borrow().clone(),
        }
    }

    /// Whether the present connections lead to this address.
    pub(in crate::peer) fn is_at(&self, address: &str) -> bool {
        *self.dialled.borrow() == address || self.said.borrow().address == address
    }
}

impl Peers {
    /// Takes note of the addresses in a new configuration.
    pub(in crate::peer) fn compare_addresses(
        &self,
        before: &Configuration,
        configuration: &Configuration,
    ) {
        let own = self.own_id();
        for member in configuration.members() {
            if member.id == own {
                self.settle_clients(&member.clients);
                continue;
            }
            let Some(peer) = self.peer(member.id) else {
                continue;
            };
            let mut said = peer.said.borrow_mut();
            // From here on an operator may choose another one. The handshake may have come after `before`.
            let mut both = before.member(member.id).into_iter().chain([member]);
            said.has_new_clients &= both.all(|it| it.clients != said.clients);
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

    /// Remembers that the configuration has taken over this member's address for clients.
    fn settle_clients(&self, configured: &str) {
        let mut identity = self.0.identity.borrow().clone();
        let mut said = self.0.said.borrow_mut();
        let own = &said.clients;
        // An operator may have configured another address before this member began to remember its own.
        let settles = configured == own || !said.has_new_clients;
        if !settles || identity.clients.as_ref() == Some(own) {
            return;
        }
        identity.clients = Some(own.clone());
        match self.0.data.store(&identity) {
            Ok(()) => {
                *self.0.identity.borrow_mut() = identity;
                said.has_new_clients = false;
            }
            Err(error) => tracing::warn!("cannot store the member's identity: {error}"),
        }
    }

    /// Brings the addresses in the configuration up to date for as long as it is polled.
    pub(in crate::peer) async fn keep_addresses(self, hub: NodeHandle) {
        loop {
            sleep(COMPARE_EVERY).await;
            let Some((version, members)) = hub.with_view(|view| entrusted(&view)) else {
                continue;
            };
            let mut joining = Vec::new();
            for member in &members {
                joining.extend(self.moved(member).await);
            }
            // Two members that have swapped addresses can only be changed together.
            let own = self.0.members.borrow().member(self.own_id()).cloned();
            if let Some(own) = own
                && !own.address.is_empty()
                && joining.iter().any(|it| it.address == own.address)
            {
                joining.extend(self.moved(&own).await);
            }
            if joining.is_empty() {
                continue;
            }
            let leaving = Vec::new();
            let change = Change::Incremental { joining, leaving };
            let version = Some(version);
            let request = Admin::Reconfigure(Reconfigure { version, change });
            // Another member may have been faster. What is left is found by the next comparison.
            if let Err(why) = hub.admin(request).await {
                tracing::debug!("the new addresses were not applied: {why}");
            }
        }
    }

    /// The member with its new addresses, if it has any, or with its replica id at its first start.
    pub(in crate::peer) async fn moved(&self, member: &Member) -> Option<Member> {
        if member.replica == ReplicaId::NOT_STARTED {
            let met = self.meet(member.id, &member.address).await.ok()?;
            return Some(Member {
                replica: met.replica.number(),
                ..member.clone()
            });
        }
        let peer = self.peer(member.id);
        let is_own = member.id == self.own_id();
        let is_it = |peer: &Rc<Peer>| {
            let replica = peer.replica.borrow();
            let replica = replica.map(Uid::number);
            peer.lanes[0].up.get() && replica == Some(member.replica)
        };
        if !is_own && !peer.as_ref().is_some_and(is_it) {
            return None; // What an absent member said may be old.
        }
        let words = peer.as_ref().map_or(&self.0.said, |peer| &peer.said);
        let said = words.borrow().clone();
        let is_replaced = self
            .life(|life, _| life.replacement(member.id, &member.address) == Some(&said.address));
        let mut known = vec![said.address];
        if let Some(peer) = &peer {
            known.extend([peer.dialled.borrow().clone(), peer.listed.clone()]);
        }
        known.retain(|address| !address.is_empty() && *address != member.address);
        let mut address = String::new();
        // A cluster that was restored from a backup has no addresses yet.
        let is_unknown = member.address.is_empty();
        if !known.is_empty() && (is_unknown || said.confirmed != member.address) {
            if !is_unknown && !is_replaced && self.answers(member, &member.address).await {
                words.borrow_mut().confirmed.clone_from(&member.address);
            } else {
                address = self.first_answer(member, known).await;
            }
        }
        let is_first = member.clients.is_empty() && is_named(&said.clients);
        let clients = match is_first || said.has_new_clients && said.clients != member.clients {
            true => said.clients,
            false => String::new(),
        };
        // Empty fields keep their values.
        let is_new = !address.is_empty() || !clients.is_empty();
        is_new.then_some(Member {
            id: member.id,
            replica: ReplicaId(0),
            address,
            clients,
            standing: member.standing,
        })
    }

    /// The first of these addresses at which the member answers; empty if there is none.
    async fn first_answer(&self, member: &Member, addresses: Vec<String>) -> String {
        for address in addresses {
            if self.answers(member, &address).await {
                return address;
            }
        }
        String::new()
    }

    /// Whether this very member answers at the address. A clone differs only in its process.
    async fn answers(&self, member: &Member, address: &str) -> bool {
        let Ok(reply) = self.greet(member.id, address).await else {
            return false;
        };
        let peer = self.peer(member.id);
        let process = peer.as_ref().map_or(&self.0.process, |it| &it.process);
        reply.replica.number() == member.replica && reply.process == *process.borrow()
    }
}

/// The members whose addresses this one sees to, and the version of the configuration.
fn entrusted(view: &View<'_>) -> Option<(Index, Vec<Member>)> {
    let (own, leader) = (view.id(), view.leader()?);
    let members = view.machine().members();
    if view.machine().blocks_additions() {
        return None;
    }
    let wanted = members.wanted();
    let is_alone = wanted.members().len() == 1;
    let sees_to = |id: NodeId| match own == leader {
        true => id != own || is_alone,
        false => id == leader,
    };
    let entrusted = wanted.members().iter().filter(|member| sees_to(member.id));
    Some((
        view.machine().members_revision(),
        entrusted.cloned().collect(),
    ))
}
