//! Connections between members.
//!
//! Each pair of members has two WebSocket connections: *control* for votes and heartbeats, *bulk*
//! for entries and snapshots, so that heartbeats never wait for data. The member with the higher ID
//! dials. If it stays silent, the other one dials: nobody dials a member that was removed while it
//! was down, but it must learn of its removal.
//!
//! The first frame each way is a handshake. All further frames are messages in the binary encoding
//! of the core. A full queue drops messages and reports that to the node, which repeats what is
//! needed.
//!
//! `admission` asks the lifecycle whether a peer may connect, and `credentials` authenticates
//! members, if the settings have a secret or certificates. `roster` and `addresses` choose whom to
//! dial, and where. `reports` and `question` carry what members exchange besides their nodes'
//! messages. `memory` limits the queues, and counts what the connections hold.

mod addresses;
mod admission;
mod contact;
pub(crate) mod fuzzing;
mod greeting;
mod link;
mod memory;
mod question;
mod reports;
mod roster;
#[cfg(test)]
pub(crate) mod tests;
mod wire;

use core::cell::{Cell, OnceCell, Ref, RefCell};
use std::collections::BTreeMap;
use std::rc::{Rc, Weak};
use std::time::Instant;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::flow::Limits;
#[doc(hidden)]
pub use otterkeeper_node::lifecycle::KEEP_ONE_CLUSTER;
use otterkeeper_node::lifecycle::{Addresses, Input, Process, Uid};
use otterkeeper_node::members::{Configuration, Member as Configured};
use otterkeeper_node::wire::message::PeerMessage;
use tokio::task::spawn_local;
use tokio_tungstenite::tungstenite::protocol::frame::coding::Data;

use self::addresses::Advertised;
pub(crate) use self::addresses::own_address;
pub(crate) use self::contact::Contact;
pub use self::link::frame_limits;
use self::question::{Answerer, Questions};
pub(crate) use self::question::{NotAsked, Suspicion};
use self::wire::compression::compress;
pub(crate) use self::wire::credentials::{Channel, NONCE};
use self::wire::held::Total;
use self::wire::lane::{Lane, LaneKind};
use self::wire::last_append::LastAppend;
pub(crate) use self::wire::traffic::LinkView;
use self::wire::traffic::Traffic;
use crate::driver::Transport;
use crate::driver::budget::Budget;
use crate::lifecycle::{Importer, LifecycleDriver, Network};
use crate::net::transport::Endpoint;
use crate::storage::identity::DataDir;
use crate::storage::record::Started;
use crate::telemetry::log_limit::Warnings;
use crate::telemetry::members::ChangeLog;

/// This member's connections to its peers. Clones share them; they stay on the driver's thread.
#[derive(Clone)]
pub struct Peers(Rc<Shared>);

struct Shared {
    lifecycle: LifecycleDriver,
    /// The addresses that this member advertises.
    advertised: RefCell<Advertised>,
    /// This process's identity, because another one may claim to be the same member.
    process: RefCell<Option<Process>>,
    warnings: Warnings,
    /// Why the last lookup of a server's name has failed.
    failed_lookups: RefCell<BTreeMap<NodeId, String>>,
    budget: Cell<Budget>,
    /// The default limits. No server setting changes those that concern peers.
    limits: Limits,
    held: Total,
    is_warming_up: Cell<bool>,
    /// How connections to and from peers are protected.
    endpoint: Rc<Endpoint>,
    peers: RefCell<BTreeMap<NodeId, Rc<Peer>>>,
    /// The configuration that the node applied last.
    members: RefCell<Configuration>,
    changes: ChangeLog,
    encoded: LastAppend,
    /// Answers other members' requests. Absent until the HTTP port is served.
    answerer: OnceCell<Answerer>,
}

struct Peer {
    /// HOST:PORT of the peer in the configuration; empty while it is unknown.
    address: RefCell<String>,
    /// HOST:PORT of the peer on the command line; empty if it is not listed there.
    listed: String,
    /// Where this member reached the peer last; empty if only the peer has dialled.
    dialled: RefCell<String>,
    last_error: RefCell<Option<String>>,
    /// The addresses that the peer advertised in its last handshake.
    advertised: RefCell<Advertised>,
    lanes: [Lane; 2],
    traffic: Traffic,
    questions: Questions,
    /// Replica id of the peer, from its last handshake.
    replica: RefCell<Option<Uid>>,
    /// The peer's process, from the same handshake.
    process: RefCell<Option<Process>>,
    /// The peer's clock, in microseconds ahead of that of this member.
    clock: Cell<Option<i64>>,
    /// Whether the peer reports that its disk is nearly full.
    is_disk_nearly_full: Cell<bool>,
    /// The peer's memory budget, from its last handshake.
    budget: Cell<Budget>,
    /// Its last report of bad data, and when that came.
    suspicion: Cell<Option<(Suspicion, Instant)>>,
    /// Whether the peer has been dropped, so that dialling ends.
    gone: Cell<bool>,
}

impl Peers {
    /// The connections of a server that has just started; `dial` opens them.
    pub(crate) fn new(
        started: Started,
        data: DataDir,
        endpoint: Rc<Endpoint>,
        importer: Option<Importer>,
    ) -> Self {
        let (settings, identity) = (started.lifecycle.settings(), &started.identity);
        let known = identity.contacts.iter().chain(&settings.listed);
        let listed = |id| settings.listed.get(id).map_or("", String::as_str);
        let held = Total::default();
        let peers = known
            .filter(|(id, _)| **id != identity.node)
            .map(|(id, address)| (*id, Peer::new(address, listed(id), &held)))
            .collect();
        let advertised = Advertised::new(settings, identity);
        Self(Rc::new_cyclic(|network: &Weak<Shared>| Shared {
            lifecycle: LifecycleDriver::new(started, data, importer, network.clone()),
            advertised: RefCell::new(advertised),
            peers: RefCell::new(peers),
            process: RefCell::default(),
            warnings: Warnings::default(),
            failed_lookups: RefCell::default(),
            budget: Cell::default(),
            limits: Limits::default(),
            held,
            is_warming_up: Cell::default(),
            endpoint,
            members: RefCell::default(),
            changes: ChangeLog::default(),
            encoded: LastAppend::default(),
            answerer: OnceCell::new(),
        }))
    }

    /// The server whose connections these are.
    pub(crate) fn lifecycle(&self) -> &LifecycleDriver {
        &self.0.lifecycle
    }

    /// The configuration that the node applied last.
    pub(crate) fn members(&self) -> Ref<'_, Configuration> {
        self.0.members.borrow()
    }

    /// As `addresses`, but where administrators reach the members.
    pub(crate) fn admin_addresses(&self) -> Vec<(NodeId, String)> {
        let peers = self.0.peers.borrow();
        let admin = |id: &NodeId| {
            let admin = peers.get(id)?.advertised.borrow().admin.clone();
            (!admin.is_empty()).then_some(admin)
        };
        let known = self.addresses().into_iter();
        known
            .map(|(id, address)| (id, admin(&id).unwrap_or(address)))
            .collect()
    }

    /// The IDs of the other members and their HTTP addresses, as HOST:PORT.
    #[must_use]
    pub fn addresses(&self) -> Vec<(NodeId, String)> {
        let peers = self.0.peers.borrow();
        let known = peers.iter().map(|(id, peer)| (*id, peer.reached_at()));
        known.filter(|(_, address)| !address.is_empty()).collect()
    }

    /// HOST:PORT at which a member is reached, or should be.
    pub(crate) fn address_of(&self, member: &Configured) -> String {
        let peer = self.peer(member.id);
        peer.map_or_else(|| member.address.clone(), |peer| peer.reached_at())
    }

    /// Number of peers that are connected by both connections.
    #[must_use]
    pub fn reached(&self) -> usize {
        let peers = self.0.peers.borrow();
        peers.values().filter(|peer| peer.is_up()).count()
    }

    /// Whether this member has just started, and is still waiting for links to other voters.
    pub(crate) fn is_warming_up(&self) -> &Cell<bool> {
        &self.0.is_warming_up
    }

    /// The ID of this member.
    pub(crate) fn own_id(&self) -> NodeId {
        self.lifecycle().id()
    }

    /// How connections to other members are protected.
    pub(crate) fn endpoint(&self) -> Rc<Endpoint> {
        Rc::clone(&self.0.endpoint)
    }

    fn peer(&self, id: NodeId) -> Option<Rc<Peer>> {
        self.0.peers.borrow().get(&id).cloned()
    }
}

impl Network for Shared {
    fn greet(self: Rc<Self>, number: u64, to: NodeId, address: String) {
        let peers = Peers(self);
        spawn_local(async move {
            let reply = peers.greet(to, &address).await;
            peers.lifecycle().tell(Input::Reply { number, reply });
        });
    }

    fn reach(self: Rc<Self>, members: &Addresses) {
        Peers(self).reach_all(members);
    }

    fn disconnect(&self) {
        self.peers
            .borrow()
            .values()
            .for_each(|peer| peer.disconnect());
    }
}

/// The driver's handle for sending to the other members.
pub(crate) struct Links {
    peers: Peers,
}

impl Peers {
    pub(crate) fn transport(&self) -> Links {
        Links {
            peers: self.clone(),
        }
    }
}

impl Transport for Links {
    fn enqueue(&mut self, to: NodeId, message: &PeerMessage) -> bool {
        let Peers(shared) = &self.peers;
        let peers = shared.peers.borrow();
        let Some(lane) = peers.get(&to).map(|peer| peer.lane(lane_of(message))) else {
            return false;
        };
        if !lane.up.get() {
            return false;
        }
        let plain = shared.encoded.encode(message);
        let bytes = compress(message, plain);
        let queued = lane.push(Data::Binary, bytes, self.peers.queue_share());
        if !queued && let Some(node) = shared.lifecycle.node() {
            node.peer_lost(to);
        }
        queued
    }

    fn transmit(&mut self) {
        let Peers(shared) = &self.peers;
        shared.encoded.clear();
        for lane in shared.peers.borrow().values().flat_map(|peer| &peer.lanes) {
            lane.flush();
        }
    }

    fn set_members(&mut self, configuration: &Configuration) {
        self.peers.follow(configuration);
    }
}

impl Peer {
    fn new(address: &str, listed: &str, held: &Total) -> Rc<Self> {
        // No setting of a server changes these.
        let limits = Limits::default();
        Rc::new(Self {
            address: RefCell::new(address.to_owned()),
            listed: listed.to_owned(),
            dialled: RefCell::default(),
            last_error: RefCell::default(),
            advertised: RefCell::default(),
            process: RefCell::default(),
            clock: Cell::default(),
            is_disk_nearly_full: Cell::default(),
            budget: Cell::default(),
            suspicion: Cell::default(),
            traffic: Traffic::default(),
            questions: Questions::default(),
            lanes: [limits.control_queue, limits.bulk_queue].map(|limit| Lane::new(limit, held)),
            replica: RefCell::default(),
            gone: Cell::new(false),
        })
    }

    /// Whether the peer is connected by both connections.
    fn is_up(&self) -> bool {
        self.lanes.iter().all(|lane| lane.up.get())
    }

    /// Closes both connections.
    fn disconnect(&self) {
        self.lanes.iter().for_each(|lane| {
            lane.replace();
        });
    }

    fn lane(&self, kind: LaneKind) -> &Lane {
        match kind {
            LaneKind::Control => &self.lanes[0],
            LaneKind::Bulk => &self.lanes[1],
        }
    }
}

const fn lane_of(message: &PeerMessage) -> LaneKind {
    if message.is_bulk() {
        LaneKind::Bulk
    } else {
        LaneKind::Control
    }
}
