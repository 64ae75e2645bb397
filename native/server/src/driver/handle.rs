//! The handle of the node. Connections and links pass inputs to the next step through it, and have
//! reads answered outside a step. It lives on the thread of the driver, so nothing is locked.

use core::cell::{Cell, OnceCell, RefCell, RefMut};
use core::time::Duration;
use std::collections::{BTreeMap, VecDeque};
use std::rc::Rc;
use std::sync::Arc;
use std::time::Instant;

use bytes::Bytes;
use otterkeeper_node::base::id::{ConnId, NodeId, SessionId};
use otterkeeper_node::base::time::{Span, Time};
use otterkeeper_node::flow::{Connections, Limits};
use otterkeeper_node::members::Reader;
use otterkeeper_node::node::{
    Admin, CloseReason, DataNow, Node, NodeInput, NodeOutput, ReadNow, View,
};
use otterkeeper_node::raft::message::Entry;
use otterkeeper_node::request::{Identity, List, NodeRequest, Read, Reply, Request};
use otterkeeper_node::service::tree::RepackCursor;
use otterkeeper_node::wire::message::PeerMessage;
use tokio::sync::oneshot;
use tokio::task::spawn_local;

use super::activity::{Activity, Meter, read_bytes, visit_paths};
use super::changes::RoleChanges;
use super::config_znode;
use super::disk_status::DiskStatus;
use super::limits::{Addresses, ClientLimits, ConnectionPermit};
use super::traits::{ClientSink, PeerProbe};
use crate::os::clock::Clock;
use crate::telemetry::audit::{self, Audited};
use crate::telemetry::durations::Operation;
use crate::telemetry::flight_recorder::FlightRecorder;
use crate::telemetry::serving_thread::ThreadLoad;
use crate::telemetry::step_delay::StepDelays;
use crate::telemetry::troubles::TroubleLog;

/// There are `NodeConfig::connections` client connections already.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct TooMany;

/// The longest delay before the node is informed of sessions that were active without a request in
/// a step.
pub(super) const TOUCH_EVERY: Span = Span::from_ms(200);

/// One in this many reads outside a step is timed.
const READS_PER_LOOK: u64 = 64;

/// Counters since the start of the process, for `/metrics` and `mntr`.
#[derive(Clone, Copy, Default, Debug)]
pub struct Counters {
    /// Calls of `handle`.
    pub steps: u64,
    /// Requests that were passed to `handle`.
    pub requests: u64,
    /// Requests that were answered outside a step.
    pub reads: u64,
    /// Messages from peers.
    pub received: u64,
    /// Messages to peers.
    pub sent: u64,
    /// Messages to peers that were dropped because a queue was full or a link down.
    pub dropped: u64,
    /// Log writes submitted to the disk.
    pub writes: u64,
}

/// The outcome of a read without a session.
pub(crate) enum Reading {
    Done(Reply),
    /// The work of building a long reply from a frozen state.
    Long(Box<dyn FnOnce() -> Reply + Send>),
}

/// A handle to the node of this process. It is cheap to clone and stays on the thread of the
/// driver.
#[derive(Clone)]
pub struct NodeHandle {
    pub(super) shared: Rc<Shared>,
}

/// What the handles and the driver share. Each part is borrowed for the length of one call only.
pub(super) struct Shared {
    pub(super) node: RefCell<Node>,
    /// A copy of the driver's clock.
    pub(super) clock: Cell<Clock>,
    pub(super) clients: RefCell<BTreeMap<ConnId, Client>>,
    pub(super) queues: RefCell<Queues>,
    pub(super) counters: Cell<Counters>,
    /// Encoded bytes of the last, the smallest and the largest entry that was written.
    entry_bytes: Cell<Option<(u64, u64, u64)>>,
    pub(super) disk: Arc<DiskStatus>,
    /// How many client connections there may be.
    limit: Cell<usize>,
    /// Each client that does not count towards `limit` holds a clone.
    uncounted: Rc<()>,
    peer_probe: OnceCell<Box<dyn PeerProbe>>,
    /// The limits on each client.
    limits: Cell<ClientLimits>,
    pub(super) flow: RefCell<Connections>,
    addresses: Addresses,
    pub(super) changes: RefCell<RoleChanges>,
    /// How many client connections are still open.
    pub(super) served: Cell<usize>,
    /// Whether this server is stopping.
    pub(super) is_leaving: Cell<bool>,
    pub(super) flight: FlightRecorder,
    pub(super) step_delays: StepDelays,
    pub(super) activity: Rc<Activity>,
    troubles: RefCell<TroubleLog>,
    thread_load: RefCell<ThreadLoad>,
    started: Instant,
}

/// Inputs for the next steps.
#[derive(Default)]
pub(super) struct Queues {
    pub(super) peers: Vec<NodeInput>,
    pub(super) clients: VecDeque<NodeInput>,
    /// With an audit log: the record of each request in `clients`, if it is a write.
    pub(super) audits: VecDeque<Option<Rc<Audited>>>,
    /// How many inputs have left `clients` for a step since the start.
    pub(super) stepped: u64,
    /// Connections with a read that was answered outside a step, for the next `Touched`.
    pub(super) touched: Vec<ConnId>,
    /// When the first request in `clients` arrived. It stands in for the others, because a step
    /// takes everything that the connections have read.
    since: Option<Instant>,
    last_conn: ConnId,
    last_admin: u64,
    /// Operators that wait for `Done`, by the tag of their request.
    pub(super) admin_requests: BTreeMap<u64, oneshot::Sender<Result<(), String>>>,
}

pub(super) struct Client {
    pub(super) sink: Box<dyn ClientSink>,
    /// Absent for the connection of an HTTP request.
    pub(super) place: Option<ConnectionPermit>,
    pub(super) opened: Instant,
    pub(super) meter: Meter,
    _uncounted: Option<Rc<()>>,
    /// The last input of this connection, counted as `Queues::stepped` counts. Until it has been
    /// stepped, the node does not know of all earlier requests, so nothing may be read outside a
    /// step.
    last_input: u64,
    /// The connection is in `Queues::touched`.
    pub(super) touched: bool,
    /// The requests that wait for a step, in order.
    pub(super) waiting: VecDeque<Waiting>,
    /// A reply that is being built, and the outputs after it.
    pub(super) behind: VecDeque<NodeOutput>,
}

/// A request that waits for its reply.
pub(super) struct Waiting {
    pub(super) operation: Operation,
    pub(super) since: Instant,
    /// Its record for the audit log.
    pub(super) audited: Option<Rc<Audited>>,
}

/// Tells the node if an operator stops waiting before the request has ended.
struct Caller<'a> {
    handle: &'a NodeHandle,
    tag: u64,
}

impl Drop for Caller<'_> {
    fn drop(&mut self) {
        let Self { handle, tag } = *self;
        let unanswered = handle
            .shared
            .queues
            .borrow_mut()
            .admin_requests
            .remove(&tag);
        if unanswered.is_some() {
            handle.notify(NodeInput::CallerGone { tag });
        }
    }
}

impl Client {
    /// Whether a reply may be sent outside a step, given that `stepped` inputs have been processed.
    fn is_in_step(&self, stepped: u64) -> bool {
        self.last_input <= stepped && self.behind.is_empty()
    }

    /// Whether further output would have to wait in memory.
    pub(super) fn is_congested(&self) -> bool {
        !self.behind.is_empty() || self.sink.is_congested()
    }

    /// Whether all requests that were passed on have their replies, given that `stepped` inputs
    /// have been processed.
    pub(super) fn waits_for_nothing(&self, stepped: u64) -> bool {
        self.waiting.is_empty() && self.is_in_step(stepped)
    }
}

impl Shared {
    /// Records the sizes of entries.
    pub(super) fn measure(&self, entries: &[Entry]) {
        for last in entries.iter().map(Entry::encoded_bytes) {
            let (_, least, most) = self.entry_bytes.get().unwrap_or((last, last, last));
            let sizes = (last, least.min(last), most.max(last));
            self.entry_bytes.set(Some(sizes));
        }
    }
}

impl Queues {
    /// A step has taken this many inputs from `clients`.
    pub(super) fn count_stepped(&mut self, count: usize) {
        self.stepped += count as u64;
        self.since = None;
    }

    pub(super) fn touch(&mut self, conn: ConnId, client: &mut Client) {
        if !core::mem::replace(&mut client.touched, true) {
            self.touched.push(conn);
        }
    }

    /// Queues an input of a client connection.
    fn push(&mut self, client: &mut Client, input: NodeInput) {
        self.clients.push_back(input);
        client.last_input = self.stepped + self.clients.len() as u64;
    }
}

impl NodeHandle {
    pub(super) fn new(node: Node, clock: Clock, limit: usize, disk: Arc<DiskStatus>) -> Self {
        let flow = Limits::new(node.view().settings(), ClientLimits::default().unsent_bytes);
        let flow = Connections::new(flow, Arc::clone(&disk).into());
        Self {
            shared: Rc::new(Shared {
                node: RefCell::new(node),
                clock: Cell::new(clock),
                clients: RefCell::default(),
                queues: RefCell::default(),
                counters: Cell::default(),
                entry_bytes: Cell::default(),
                disk,
                limit: Cell::new(limit),
                uncounted: Rc::default(),
                peer_probe: OnceCell::new(),
                limits: Cell::default(),
                addresses: Addresses::default(),
                flow: RefCell::new(flow),
                changes: RefCell::default(),
                served: Cell::new(0),
                is_leaving: Cell::new(false),
                flight: FlightRecorder::default(),
                step_delays: StepDelays::default(),
                activity: Rc::new(Activity::new(Instant::now())),
                troubles: RefCell::default(),
                thread_load: RefCell::default(),
                started: Instant::now(),
            }),
        }
    }

    /// Packs a part of the tree more tightly. Returns where to continue.
    pub(crate) fn repack(&self, cursor: RepackCursor) -> Option<RepackCursor> {
        self.shared.node.borrow_mut().repack(cursor)
    }

    /// The present time on the node's clock.
    pub(crate) fn now(&self) -> Time {
        self.shared.clock.get().now()
    }

    /// The longest time by which a step started late, within the last one to two minutes.
    pub(crate) fn longest_step_delay(&self) -> Span {
        self.shared.step_delays.longest(self.now())
    }

    /// The time since the node was loaded.
    pub(crate) fn uptime(&self) -> Duration {
        self.shared.started.elapsed()
    }

    pub(crate) fn troubles(&self) -> RefMut<'_, TroubleLog> {
        self.shared.troubles.borrow_mut()
    }

    /// The flight recorder.
    pub(crate) fn flight(&self) -> &FlightRecorder {
        &self.shared.flight
    }

    /// Opens a client connection. An `address` of the form `IP:PORT` identifies the client by its
    /// IP address.
    ///
    /// # Errors
    /// If there are too many connections.
    pub fn open(&self, address: String, sink: Box<dyn ClientSink>) -> Result<ConnId, TooMany> {
        let (count, limit) = self.connections_and_limit();
        if count >= limit {
            return Err(TooMany);
        }
        let place = self.shared.addresses.take_place(&address);
        Ok(self.add_client(address, sink, Some(place)))
    }

    /// Opens a connection for one HTTP request, which has been counted apart from sessions.
    pub(crate) fn open_for_request(&self, address: String, sink: Box<dyn ClientSink>) -> ConnId {
        self.add_client(address, sink, None)
    }

    /// The setting `connections`.
    pub(crate) fn connection_limit(&self) -> usize {
        self.shared.limit.get()
    }

    /// Changes the limits on new connections. Those that are open stay.
    pub(crate) fn limit_connections(&self, total: usize, per_address: u32) {
        self.shared.limit.set(total);
        self.shared.limits.set(ClientLimits {
            connections_per_address: per_address,
            ..self.limits()
        });
    }

    /// The connections that count against the limit, and that limit.
    pub(crate) fn connections_and_limit(&self) -> (usize, usize) {
        let uncounted = Rc::strong_count(&self.shared.uncounted) - 1;
        (
            self.connections().saturating_sub(uncounted),
            self.connection_limit(),
        )
    }

    /// By how many microseconds the system's date is ahead of this member's clock, if it is far
    /// off.
    pub(crate) fn clock_step(&self) -> Option<i64> {
        self.shared.clock.get().step()
    }

    fn add_client(
        &self,
        address: String,
        sink: Box<dyn ClientSink>,
        place: Option<ConnectionPermit>,
    ) -> ConnId {
        let mut clients = self.shared.clients.borrow_mut();
        let mut queues = self.shared.queues.borrow_mut();
        queues.last_conn = queues.last_conn.next();
        let conn = queues.last_conn;
        let mut client = Client {
            sink,
            _uncounted: place.is_none().then(|| Rc::clone(&self.shared.uncounted)),
            place,
            opened: Instant::now(),
            meter: self.shared.activity.meter(&address),
            last_input: 0,
            touched: false,
            waiting: VecDeque::new(),
            behind: VecDeque::new(),
        };
        queues.push(&mut client, NodeInput::ClientOpened { conn, address });
        clients.insert(conn, client);
        self.shared.disk.wakeup.notify_one();
        conn
    }

    /// The limits on each client.
    pub(crate) fn limits(&self) -> ClientLimits {
        self.shared.limits.get()
    }

    /// Call this before the driver runs. `share` is that of an enforced memory budget.
    pub(crate) fn set_limits(&self, limits: ClientLimits, share: Option<u64>) {
        self.shared.limits.set(limits);
        let flow = self.with_view(|view| Limits::new(view.settings(), limits.unsent_bytes));
        let driver = Arc::clone(&self.shared.disk).into();
        *self.shared.flow.borrow_mut() = Connections::new(flow.within(share), driver);
    }

    /// Whether the address in `IP:PORT` has as many connections as it may have.
    pub(crate) fn is_crowded(&self, address: &str) -> bool {
        self.limits().connections_per_address <= self.shared.addresses.count(address)
    }

    /// Adds an identity to a connection. It counts for the requests that come after this call.
    pub fn identify(&self, conn: ConnId, identity: Identity) {
        self.queue(conn, NodeInput::ClientIdentified { conn, identity });
    }

    /// Passes a request on. Its reply comes to the sink with the same tag: before this call returns
    /// if the node can answer at once, else after a later step. Requests of a connection that is
    /// gone are dropped, and all while the server stops.
    pub fn request(&self, conn: ConnId, tag: u64, request: Request) {
        self.submit(conn, tag, request.into(), 0);
    }

    /// Like [`Self::request`], for any request that a node accepts. `bytes` is the approximate size
    /// of the request and its reply, if that is known.
    pub(crate) fn submit(&self, conn: ConnId, tag: u64, request: NodeRequest, bytes: usize) {
        let mut clients = self.shared.clients.borrow_mut();
        let Some(client) = clients.get_mut(&conn).filter(|_| !self.is_leaving()) else {
            return;
        };
        // These only prepare an HTTP request's read or write, which is counted itself.
        let is_counted = !matches!(&request, NodeRequest::Sessionless { request, .. } if request.ops().is_none());
        client.meter.count(is_counted.into(), 0);
        if is_counted && let Some(weight) = self.shared.activity.sample(bytes) {
            let count =
                &mut |path: &str, bytes| self.shared.activity.count_path(path, bytes, weight);
            self.with_view(|view| visit_paths(&request, view.machine().tree(), count));
        }
        let mut queues = self.shared.queues.borrow_mut();
        let operation = Operation::of(&request);
        let may_be_now = operation == Operation::Read || operation == Operation::Other;
        let since = may_be_now.then(|| self.begin_read()).flatten();
        if may_be_now
            && let NodeRequest::Standard(request) = &request
            && client.is_in_step(queues.stepped)
            && self.answer_now(conn, &mut *client.sink, tag, request)
        {
            self.end_read(conn, client, &mut queues, since);
            return;
        }
        let audited = Audited::of(&request);
        if audit::is_on() {
            queues.audits.push_back(audited.clone());
        }
        client.waiting.push_back(Waiting {
            operation,
            since: *queues.since.get_or_insert_with(Instant::now),
            audited,
        });
        queues.push(client, NodeInput::Client { conn, tag, request });
        self.shared.disk.wakeup.notify_one();
    }

    /// Answers a request outside a step, if the node can.
    fn answer_now(
        &self,
        conn: ConnId,
        sink: &mut dyn ClientSink,
        tag: u64,
        request: &Request,
    ) -> bool {
        let (node, now) = (self.shared.node.borrow(), self.now());
        if let Request::Read(read) = request
            && let Some(listing) = node
                .listing_at(now, conn, read)
                .filter(config_znode::spares)
            && sink.listing(tag, &listing)
        {
            return true;
        }
        let ReadNow::Now(reply) = node.read_at(now, conn, request) else {
            return false;
        };
        let stored = || config_znode::stored(&self.shared.node);
        sink.reply(tag, config_znode::shown(reply, sink.reader(tag), stored));
        true
    }

    /// Passes the data of a znode to `answer`, if the node can answer at once. If it cannot, or
    /// `answer` declines, the read must go through `request`. Reads that arrived together share one
    /// `now`.
    pub(crate) fn read_data(
        &self,
        now: Time,
        conn: ConnId,
        path: &str,
        answer: impl FnOnce(DataNow<'_>) -> bool,
    ) -> bool {
        let mut clients = self.shared.clients.borrow_mut();
        let Some(client) = clients.get_mut(&conn).filter(|_| !self.is_leaving()) else {
            return false;
        };
        let mut queues = self.shared.queues.borrow_mut();
        if !client.is_in_step(queues.stepped) {
            return false;
        }
        let since = self.begin_read();
        let node = self.shared.node.borrow();
        let Some(reply) = node.data_at(now, conn, path) else {
            return false;
        };
        let data = reply.result.as_ref().ok().and_then(|(data, _)| *data);
        if !answer(reply) {
            return false;
        }
        client.meter.count(1, 0);
        let bytes = data.map_or(0, <[u8]>::len);
        if let Some(weight) = self.shared.activity.sample(bytes) {
            self.shared.activity.count_path(path, bytes, weight);
        }
        self.end_read(conn, client, &mut queues, since);
        true
    }

    /// Returns the current time for one in `READS_PER_LOOK` reads. Timing all of them would be
    /// costly, because a read outside a step takes about as long as reading the clock.
    fn begin_read(&self) -> Option<Instant> {
        let is_timed = self.counters().reads.is_multiple_of(READS_PER_LOOK);
        is_timed.then(Instant::now)
    }

    /// Records a read that was answered outside a step.
    fn end_read(
        &self,
        conn: ConnId,
        client: &mut Client,
        queues: &mut Queues,
        since: Option<Instant>,
    ) {
        if let Some(since) = since {
            let durations = Operation::Read.durations();
            durations.add_many(since.elapsed(), READS_PER_LOOK);
        }
        self.count(|counters| counters.reads += 1);
        queues.touch(conn, client);
    }

    /// Answers a read from the present state, for a client at this address that has no session.
    pub(crate) fn read(&self, read: Read, address: &str, ids: Vec<Identity>) -> Reading {
        let moved = self.with_view(|view| read_bytes(&read, view.machine().tree()));
        self.shared.activity.meter(address).count(1, moved);
        if let Some(weight) = self.shared.activity.sample(moved) {
            self.shared.activity.count_path(&read.path, moved, weight);
        }
        let bytes = self.reply_bytes(&Request::Read(read.clone()));
        let (zxid, machine) = self.with_view(|view| (view.applied(), view.machine().clone()));
        let build = move || Reply {
            zxid,
            result: machine.read(SessionId(0), &read, &ids),
        };
        if bytes < self.flow_limits().step {
            let stored = || config_znode::stored(&self.shared.node);
            Reading::Done(config_znode::shown(build(), Reader::Otterkeeper, stored))
        } else {
            Reading::Long(Box::new(build))
        }
    }

    /// Like [`Self::read`], for a page of children of about this many bytes.
    pub(crate) fn list(
        &self,
        list: List,
        bytes: u64,
        address: &str,
        ids: Vec<Identity>,
    ) -> Reading {
        let moved = self.reply_bytes(&Request::List(list.clone()));
        self.shared.activity.meter(address).count(1, moved);
        let (zxid, machine) = self.with_view(|view| (view.applied(), view.machine().clone()));
        Reading::Long(Box::new(move || Reply {
            zxid,
            result: machine.list(&list, &ids, bytes),
        }))
    }

    /// Queues a reply that the connection has made itself, after those to its earlier requests. The
    /// sink gets it back when it is due. With a reason in `close`, the connection is closed after
    /// this reply.
    pub fn ready_reply(&self, conn: ConnId, tag: u64, reply: Bytes, close: Option<CloseReason>) {
        let input = NodeInput::ReadyReply {
            conn,
            tag,
            reply,
            close: close.map(Into::into),
        };
        self.queue(conn, input);
    }

    /// Tells the node something in its next step, in order with the inputs of clients.
    pub(crate) fn notify(&self, notice: NodeInput) {
        self.shared.queues.borrow_mut().clients.push_back(notice);
        self.shared.disk.wakeup.notify_one();
    }

    fn queue(&self, conn: ConnId, input: NodeInput) {
        if let Some(client) = self.shared.clients.borrow_mut().get_mut(&conn) {
            self.shared.queues.borrow_mut().push(client, input);
            self.shared.disk.wakeup.notify_one();
        }
    }

    /// Closes a connection whose client is gone. Its sink is dropped at once.
    pub fn gone(&self, conn: ConnId) {
        self.take_out(conn);
    }

    /// Forgets a connection.
    pub(super) fn take_out(&self, conn: ConnId) -> Option<Client> {
        let client = self.shared.clients.borrow_mut().remove(&conn)?;
        let gone = NodeInput::ClientGone { conn };
        self.shared.queues.borrow_mut().clients.push_back(gone);
        self.shared.disk.wakeup.notify_one();
        Some(client)
    }

    /// Gives `look` a view of the node. `look` must not call the handle.
    pub fn with_view<R>(&self, look: impl FnOnce(View<'_>) -> R) -> R {
        look(self.shared.node.borrow().view())
    }

    /// Passes an operator's request on and waits for its end. If the future is dropped, a
    /// membership change that has not reached the leader is dropped too.
    ///
    /// # Errors
    /// The reason why the node refused or gave up.
    pub async fn admin(&self, request: Admin) -> Result<(), String> {
        self.operate(|tag| NodeInput::admin(tag, request)).await
    }

    /// Asks the node, which must lead, to raise the cluster's feature level, and waits for the
    /// outcome.
    pub(crate) async fn raise_level(&self, level: u32) -> Result<(), String> {
        let request = |tag| NodeInput::RaiseLevel { tag, level };
        self.operate(request).await
    }

    /// Ends a session for an administrator.
    pub(crate) async fn end_session(
        &self,
        session: SessionId,
        at_once: bool,
    ) -> Result<(), String> {
        self.operate(|tag| NodeInput::EndSession {
            tag,
            session,
            at_once,
        })
        .await
    }

    async fn operate(&self, request: impl FnOnce(u64) -> NodeInput) -> Result<(), String> {
        let (tag, answer) = {
            let mut queues = self.shared.queues.borrow_mut();
            queues.last_admin += 1;
            let tag = queues.last_admin;
            let (sender, answer) = oneshot::channel();
            queues.admin_requests.insert(tag, sender);
            queues.clients.push_back(request(tag));
            (tag, answer)
        };
        let _caller = Caller { handle: self, tag };
        self.shared.disk.wakeup.notify_one();
        answer
            .await
            .unwrap_or_else(|_| Err("the server is stopping".into()))
    }

    /// Sets the component that identifies servers for the node. Later calls have no effect.
    pub fn set_peer_probe(&self, probe: Box<dyn PeerProbe>) {
        // An error means that there is one already.
        let _ = self.shared.peer_probe.set(probe);
    }

    /// Has the probe identify a server, and passes the answer to the node.
    pub(super) fn identify_server(&self, question: u64, id: NodeId, address: String) {
        let handle = self.clone();
        spawn_local(async move {
            let replica = match handle.shared.peer_probe.get() {
                Some(probe) => probe.meet(id, address).await,
                None => None,
            };
            let answer = NodeInput::Identified { question, replica };
            handle.shared.queues.borrow_mut().clients.push_back(answer);
            handle.shared.disk.wakeup.notify_one();
        });
    }

    /// How many client connections there are.
    #[must_use]
    pub fn connections(&self) -> usize {
        self.shared.clients.borrow().len()
    }

    pub(crate) fn thread_load(&self) -> RefMut<'_, ThreadLoad> {
        self.shared.thread_load.borrow_mut()
    }

    /// The last changes of the role, the term or the leader.
    pub(crate) fn role_changes(&self) -> RoleChanges {
        self.shared.changes.borrow().clone()
    }

    /// Counters since the start of the process.
    #[must_use]
    pub fn counters(&self) -> Counters {
        self.shared.counters.get()
    }

    /// Converts the sample count of the read-latency histogram to the true number of reads. Each
    /// timed read is counted `READS_PER_LOOK` times, although the last of those reads may not have
    /// happened yet.
    pub(crate) fn reads_among(&self, durations: u64) -> u64 {
        let reads = self.counters().reads;
        let counted = reads.div_ceil(READS_PER_LOOK) * READS_PER_LOOK;
        (durations + reads).saturating_sub(counted)
    }

    /// Bytes of the last, the smallest and the largest entry since the start of the process. On a
    /// leader these are its proposals.
    pub(crate) fn proposal_bytes(&self) -> Option<(u64, u64, u64)> {
        self.shared.entry_bytes.get()
    }

    /// Passes a message from a peer on.
    pub fn receive(&self, from: NodeId, message: PeerMessage) {
        self.hear(NodeInput::Peer { from, message });
    }

    /// Reports that messages to this peer may have been lost.
    pub fn peer_lost(&self, peer: NodeId) {
        self.hear(NodeInput::PeerLost { peer });
    }

    /// Queues an input in order with the messages of peers.
    pub(crate) fn hear(&self, input: NodeInput) {
        self.shared.queues.borrow_mut().peers.push(input);
        self.shared.disk.wakeup.notify_one();
    }

    pub(super) fn count(&self, change: impl FnOnce(&mut Counters)) {
        let mut counters = self.shared.counters.get();
        change(&mut counters);
        self.shared.counters.set(counters);
    }
}
