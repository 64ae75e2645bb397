//! Connections between members.
//!
//! Each pair of members has two WebSocket connections: *control* for votes and heartbeats, *bulk* for entries
//! and snapshots, so that heartbeats never wait for data. The member with the higher number dials. If it
//! stays silent, the other one dials: a member that was removed while it was away is dialled by no other and
//! must learn of its removal.
//!
//! The first frame each way is a handshake. All further frames are messages in the binary encoding of the
//! core. A full queue drops messages and reports that to the node, which repeats what is needed.
//!
//! **Founding and joining.** The core's lifecycle decides who is greeted, admitted and added.
//! `lifecycle` drives it.
//!
//! **Recognition.** Anything that can reach this port can claim to be a member. `credentials` tells members from others,
//! if the settings give them something to prove.
//!
//! **Reports.** `health` carries what members say about their clocks, disks and memory. The node
//! decides what follows.
//!
//! **Moving.** The lifecycle chooses between a member's address in the configuration and the one in
//! the peer list. `relocation` brings the configuration up to date.

mod distance;
mod greeting;
mod health;
mod lifecycle;
mod link;
mod membership;
mod question;
#[cfg(test)]
mod tests;
mod wire;

use core::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::rc::Rc;
use std::time::Instant;

use otterkeeper_api::take_over::Switch;
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::flow::{Limits, is_bulk};
#[doc(hidden)]
pub use otterkeeper_node::lifecycle::KEEP_ONE_CLUSTER;
use otterkeeper_node::lifecycle::{Input, Intent, Lifecycle, Process, Settings, Uid};
use otterkeeper_node::members::{Configuration, Member as Configured};
use otterkeeper_node::node::View;
use otterkeeper_node::wire::message::PeerMessage;
use tokio::sync::Notify;
use tokio::task::spawn_local;
use tokio_tungstenite::tungstenite::Message as Frame;

pub(crate) use self::lifecycle::Importer;
pub use self::link::frame_limits;
use self::membership::relocation::Said;
pub(crate) use self::membership::relocation::own_address;
pub(crate) use self::question::NotAsked;
use self::question::{Answerer, Questions, Suspicion};
use self::wire::compression::Compressor;
pub(crate) use self::wire::credentials::{Channel, NONCE};
use self::wire::lane::{Lane, LaneKind};
use self::wire::last_append::LastAppend;
pub(crate) use self::wire::traffic::LinkView;
use self::wire::traffic::Traffic;
use crate::driver::budget::Budget;
use crate::driver::{NodeHandle, Transport};
use crate::net::transport::Gate;
use crate::os::clock::Clock;
use crate::storage::identity::{DataDir, Identity, random};
use crate::storage::record::Started;
use crate::telemetry::log_limit::Warnings;

/// This member's connections to its peers. Clones share them; they stay on the driver's thread.
#[derive(Clone)]
pub struct Peers(Rc<Shared>);

struct Shared {
    life: RefCell<Lifecycle>,
    clock: Clock,
    importer: RefCell<Option<Importer>>,
    /// Present once this process has begun a take-over, with its report once that is complete.
    switch: RefCell<Option<Option<Switch>>>,
    /// The file that holds the lifecycle's record, as it is on disk.
    identity: RefCell<Identity>,
    data: DataDir,
    /// HOST:PORT of all members in the settings, this one included.
    listed: BTreeMap<NodeId, String>,
    /// What this member says of its addresses.
    said: RefCell<Said>,
    /// This process, as another one may claim to be the same member.
    process: RefCell<Option<Process>>,
    warnings: Warnings,
    budget: Cell<Budget>,
    is_warming_up: Cell<bool>,
    /// How connections to and from peers are protected.
    gate: Rc<Gate>,
    peers: RefCell<BTreeMap<NodeId, Rc<Peer>>>,
    /// The configuration that the node applied last.
    members: RefCell<Configuration>,
    /// The last configuration whose differences from the one before were logged.
    logged: RefCell<Configuration>,
    encoded: LastAppend,
    /// What this member says when others ask. Absent before its HTTP port is served.
    answerer: OnceCell<Answerer>,
    /// The node that receives the messages. Absent until the cluster has been formed.
    hub: RefCell<Option<NodeHandle>>,
    /// Why this member cannot go on, for the operator.
    refused: OnceCell<String>,
    /// Notified when the node can start, or `refused` is set.
    news: Notify,
}

struct Peer {
    /// HOST:PORT of the peer in the configuration; empty while it is unknown.
    address: RefCell<String>,
    /// HOST:PORT of the peer on the command line; empty if it is not listed there.
    listed: String,
    /// Where this member reached the peer last; empty if only the peer has dialled.
    dialled: RefCell<String>,
    /// What the peer said of itself in its last handshake.
    said: RefCell<Said>,
    lanes: [Lane; 2],
    traffic: Traffic,
    questions: Questions,
    /// Replica id of the peer, from its last handshake.
    replica: RefCell<Option<Uid>>,
    /// The peer's process, from the same handshake.
    process: RefCell<Option<Process>>,
    /// The peer's clock, in microseconds ahead of that of this member.
    clock: Cell<Option<i64>>,
    /// Whether the peer's disk is nearly full, as it says.
    lacks_room: Cell<bool>,
    /// The peer's memory budget, from its last handshake.
    budget: Cell<Budget>,
    /// Its last report of bad data, and when that came.
    suspicion: Cell<Option<(Suspicion, Instant)>>,
    /// Seconds without both connections.
    silent: Cell<u32>,
    /// Whether the loss of the peer is in the log of this member.
    is_reported: Cell<bool>,
    /// Whether the peer has been dropped, so that dialling ends.
    gone: Cell<bool>,
}

impl Peers {
    /// Creates the connections of the member that `identity` describes; `dial` starts them.
    /// `members` holds the HOST:PORT of every member, this one included, or only this one if it
    /// `joins` a cluster that exists. `clients` is the HOST:PORT for ZooKeeper's clients, or empty.
    #[must_use]
    pub fn new(
        identity: Identity,
        data: DataDir,
        members: &BTreeMap<NodeId, String>,
        joins: bool,
        clients: String,
    ) -> Self {
        let settings = Settings {
            listed: members.clone(),
            address: own_address(identity.node, members),
            clients,
            joins,
            ..Settings::offline(identity.node)
        };
        let read = identity
            .record(data.path())
            .and_then(|record| Ok((Some(record), random()?)));
        let failure = read.as_ref().err().map(ToString::to_string);
        let (record, entropy) = read.unwrap_or_default();
        let life = Lifecycle::start(
            settings,
            Intent::Serve,
            record,
            entropy,
            Clock::start().now(),
        );
        let peers = Self::of(
            Started {
                life,
                identity,
                fill: None,
            },
            data,
            Gate::open(),
            None,
        );
        if let Some(sentence) = failure {
            peers.stop_refused(sentence);
        }
        peers
    }

    pub(crate) fn of(
        Started { life, identity, .. }: Started,
        data: DataDir,
        gate: Rc<Gate>,
        importer: Option<Importer>,
    ) -> Self {
        let members = life.settings().listed.clone();
        let known = identity.contacts.iter().chain(&members);
        let listed = |id| members.get(id).map_or("", String::as_str);
        let peers = known
            .filter(|(id, _)| **id != identity.node)
            .map(|(id, address)| (*id, Peer::new(address, listed(id))))
            .collect();
        Self(Rc::new(Shared {
            said: RefCell::new(Said::new(life.settings(), &identity)),
            life: RefCell::new(life),
            clock: Clock::start(),
            importer: RefCell::new(importer),
            switch: RefCell::default(),
            peers: RefCell::new(peers),
            identity: RefCell::new(identity),
            data,
            listed: members,
            process: RefCell::default(),
            warnings: Warnings::default(),
            budget: Cell::default(),
            is_warming_up: Cell::default(),
            gate,
            members: RefCell::default(),
            logged: RefCell::default(),
            encoded: LastAppend::default(),
            answerer: OnceCell::new(),
            hub: RefCell::default(),
            refused: OnceCell::new(),
            news: Notify::new(),
        }))
    }

    pub(crate) fn identity(&self) -> Identity {
        self.0.identity.borrow().clone()
    }

    pub(crate) fn data(&self) -> &DataDir {
        &self.0.data
    }

    /// As `addresses`, but where administrators reach the members.
    pub(crate) fn admin_addresses(&self) -> Vec<(NodeId, String)> {
        let peers = self.0.peers.borrow();
        let admin = |id: &NodeId| {
            let admin = peers.get(id)?.said.borrow().admin.clone();
            (!admin.is_empty()).then_some(admin)
        };
        let known = self.addresses().into_iter();
        known
            .map(|(id, address)| (id, admin(&id).unwrap_or(address)))
            .collect()
    }

    /// Numbers of the other members and their HTTP addresses, as HOST:PORT.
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

    /// The id of the cluster that this member belongs to.
    #[must_use]
    pub fn cluster(&self) -> Option<String> {
        let identity = self.0.identity.borrow();
        identity
            .cluster
            .as_ref()
            .map(|cluster| cluster.id.to_string())
    }

    /// Waits until the cluster refuses this member, and returns the reason.
    pub async fn refused(&self) -> String {
        loop {
            if let Some(sentence) = self.0.refused.get() {
                return sentence.clone();
            }
            self.0.news.notified().await;
        }
    }

    /// Sets the node that receives the messages.
    pub fn attach(&self, hub: NodeHandle) {
        spawn_local(self.clone().keep_addresses(hub.clone()));
        spawn_local(self.clone().exchange_reports(hub.clone()));
        if self.0.life.borrow().settings().auto_join.is_none() {
            spawn_local(self.clone().advise_on_growth(hub.clone()));
        }
        self.0.hub.replace(Some(hub));
        self.tell(Input::Booted);
    }

    /// Number of peers that are connected by both connections.
    #[must_use]
    pub fn reached(&self) -> usize {
        let peers = self.0.peers.borrow();
        peers.values().filter(|peer| peer.is_up()).count()
    }

    /// The node that receives the messages, once the cluster has been formed.
    pub(crate) fn node(&self) -> Option<NodeHandle> {
        self.0.hub.borrow().clone()
    }

    /// Looks at the node; `None` until the cluster has been formed.
    pub(crate) fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> Option<R> {
        Some(self.node()?.with_view(look))
    }

    /// Whether this member has just started, and is still waiting for links to other voters.
    pub(crate) fn is_warming_up(&self) -> &Cell<bool> {
        &self.0.is_warming_up
    }

    /// The number of this member.
    pub(crate) fn own_id(&self) -> NodeId {
        self.0.identity.borrow().node
    }

    /// How connections to other members are protected.
    pub(crate) fn gate(&self) -> Rc<Gate> {
        Rc::clone(&self.0.gate)
    }

    fn peer(&self, id: NodeId) -> Option<Rc<Peer>> {
        self.0.peers.borrow().get(&id).cloned()
    }

    fn is_stopping(&self) -> bool {
        self.0.refused.get().is_some()
    }

    fn stop_refused(&self, sentence: String) {
        self.0.refused.get_or_init(|| sentence);
        self.0.news.notify_one();
    }
}

/// The driver's way to the other members.
pub(crate) struct Links {
    peers: Peers,
    compressor: Compressor,
}

impl Peers {
    pub(crate) fn transport(&self) -> Links {
        Links {
            peers: self.clone(),
            compressor: Compressor::default(),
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
        let queued = lane.push(Frame::Binary(self.compressor.compress(message, plain)));
        if !queued && let Some(hub) = &*shared.hub.borrow() {
            hub.peer_lost(to);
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
    fn new(address: &str, listed: &str) -> Rc<Self> {
        // No setting of a server changes these.
        let limits = Limits::default();
        Rc::new(Self {
            address: RefCell::new(address.to_owned()),
            listed: listed.to_owned(),
            dialled: RefCell::default(),
            said: RefCell::default(),
            process: RefCell::default(),
            clock: Cell::default(),
            lacks_room: Cell::default(),
            budget: Cell::default(),
            suspicion: Cell::default(),
            silent: Cell::default(),
            is_reported: Cell::default(),
            traffic: Traffic::default(),
            questions: Questions::default(),
            lanes: [limits.control_queue, limits.bulk_queue].map(Lane::new),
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
    match is_bulk(message) {
        true => LaneKind::Bulk,
        false => LaneKind::Control,
    }
}
