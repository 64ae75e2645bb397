//! A whole cluster in virtual time: nodes, links, disks, clients, faults, and the checks on all of
//! them. The page, the tests and `otterkeeper sim` run this cluster.
//!
//! A run is a configuration, a seed and a list of interventions with their moments. These three
//! give the same digests on every target. The simulator calls a node through `handle`, `read` and
//! `view` alone, as a server does.
//!
//! Time jumps from event to event: the next message that arrives, the next disk that reports, the
//! next deadline of a node or a client, the next fault.

mod act;
mod cow_vec;
mod event;
mod guests;
mod hard_paths;
mod hash;
mod intervention;
mod operator;
mod profile;
pub mod swarm;
mod verify;
mod view;
mod workload;
mod world;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

pub use self::event::{Call, CallEnd, ClientEvent, EventDetail, LossReason, SimEvent};
pub use self::hard_paths::HardPaths;
pub(crate) use self::intervention::looped_recipe;
pub use self::intervention::{SimAction, TimedAction};
pub use self::profile::{DiskProfile, Faults, LinkProfile, SimSettings, Workload};
pub use self::swarm::digest_of_seed;
pub use self::verify::check::{Counterexample, Finding};
pub use self::verify::property::Property;
pub use self::verify::{judge, linearizability};
pub use self::view::{
    ClientId, ClientView, DiskView, End, FlightId, LinkState, Packet, PacketBody,
};
pub use self::workload::store::Store;
pub use self::world::clock::DRIFT_PER_MILLE;
pub use self::world::fault::Fault;

use litemap::LiteMap;
use otterkeeper_node::internal::InputKinds;

use self::cow_vec::CowVec;
use self::hash::mix;
use self::verify::check::Checker;
use self::verify::judge::Judge;
use self::verify::monitor::Monitor;
use self::verify::oracle::{Complaint, Oracle, Verdict};
use self::workload::Worker;
use self::workload::client::{Client, ClientContext, Start};
use self::workload::contender::{Contender, Ledger};
use self::workload::sessionless::{SessionlessWriter, is_sessionless};
use self::world::clock::Clocks;
use self::world::fault::{Aim, Nemesis};
use self::world::host::Reports;
use self::world::member::Member;
use self::world::net::Net;
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::{NodeOutput, View};
use crate::raft::note::Role;
use crate::recipe::group::GroupMember;
use crate::recipe::{RecipeKind, RecipeStatus};
use crate::request::Response;
use crate::trace::{CallTrace, TraceStep};

/// Events kept for `take_events`.
const LOG: usize = 65_536;
/// The ID of the workload's first client.
const FIRST_WORKER: u32 = 1_000;

/// A simulated cluster. Clones share whatever grows with the run, so a clone for each moment of a
/// time line is cheap.
#[derive(Clone)]
pub struct Sim {
    config: SimSettings,
    seed: u64,
    now: Time,
    events: u64,
    members: Vec<Member>,
    net: Net,
    clients: LiteMap<ClientId, Client>,
    contenders: Vec<Contender>,
    ledger: Ledger,
    sessionless_writers: Vec<SessionlessWriter>,
    /// The external stores that locks protect, by lock path.
    stores: BTreeMap<String, Store>,
    oracle: Oracle,
    nemesis: Option<Nemesis>,
    checker: Checker,
    monitor: Monitor,
    clocks: Clocks,
    /// The clocks that members must know to be wrong, each with its offset in microseconds.
    wrong_clocks: Vec<(NodeId, i64)>,
    flaw: Option<Flaw>,
    /// The ID of the last client connection.
    conns: u64,
    disk_rng: Rng,
    boot_rng: Rng,
    log: VecDeque<SimEvent>,
    interventions: CowVec<TimedAction>,
    trace: CowVec<TraceStep>,
    violations: Vec<Counterexample>,
    /// The state of the linearizability check, and how many unchecked calls trigger its next
    /// search.
    judge: Arc<Judge>,
    judge_at: u64,
    out: Vec<NodeOutput>,
    /// If present, messages and outputs for clients are left here, for a driver that models sockets
    /// itself.
    diverted: Option<Vec<NodeOutput>>,
    /// What has arrived for clients that run outside of the simulator.
    for_guests: Vec<PacketBody>,
    /// Whether the servers' lifecycles decide which members run and are connected, and not the
    /// simulator.
    is_hosted: bool,
    hard_paths: HardPaths,
    reports: Reports,
    /// The kinds of inputs and requests that the nodes have had.
    sent: InputKinds,
}

/// The random stream of each source of randomness, so that extra draws in one do not affect the
/// others.
mod stream {
    pub(super) const NET: u64 = 1;
    pub(super) const DISK: u64 = 2;
    pub(super) const BOOT: u64 = 4;
    pub(super) const FAULTS: u64 = 5;
    pub(super) const MISHAPS: u64 = 6;
    /// The client's ID is added to this.
    pub(super) const CLIENT: u64 = 1_000_000;
    /// The worker's index is added to this.
    pub(super) const WORKER: u64 = 1_000;
}

/// The next event.
enum Due {
    Flight,
    Disk(NodeId),
    Node(NodeId),
    Client(ClientId),
    Contender(usize),
    SessionlessWriter(usize),
    Nemesis,
    Report,
}

impl Sim {
    /// Makes a cluster whose nodes have booted on empty disks at `config.start`.
    #[must_use]
    pub fn launch(config: SimSettings, seed: u64) -> Self {
        let mut sim = Self::all_down(config, seed);
        if sim.config.begins_after != Index(0) {
            sim.restore();
        }
        for id in sim.nodes() {
            sim.boot(id);
        }
        sim.pace(
            sim.config
                .workload
                .map_or(0, |workload| workload.ops_per_second),
        );
        sim
    }

    fn all_down(config: SimSettings, seed: u64) -> Self {
        let now = config.start;
        let net_rng = Rng::stream(seed, stream::NET);
        Self {
            seed,
            now,
            events: 0,
            members: (1..=config.nodes)
                .map(|id| Member::new(now, config.disk, ReplicaId(id.into())))
                .collect(),
            net: Net::new(config.nodes, config.link, config.client_link, net_rng),
            clients: LiteMap::new(),
            contenders: Vec::new(),
            ledger: Ledger::default(),
            sessionless_writers: Vec::new(),
            stores: BTreeMap::new(),
            oracle: Oracle::default(),
            nemesis: config
                .faults
                .map(|faults| Nemesis::new(faults, now, Rng::stream(seed, stream::FAULTS))),
            checker: Checker::new(&config),
            monitor: Monitor::new(now),
            clocks: Clocks::new(now),
            wrong_clocks: Vec::new(),
            flaw: config.planted,
            conns: 0,
            disk_rng: Rng::stream(seed, stream::DISK),
            boot_rng: Rng::stream(seed, stream::BOOT),
            log: VecDeque::new(),
            interventions: CowVec::new(0),
            trace: CowVec::new(0),
            violations: Vec::new(),
            judge: Arc::new(Judge::default()),
            judge_at: 0,
            out: Vec::new(),
            diverted: None,
            for_guests: Vec::new(),
            is_hosted: false,
            hard_paths: HardPaths::default(),
            reports: Reports::new(&config, Rng::stream(seed, stream::MISHAPS)),
            sent: InputKinds::default(),
            config,
        }
    }

    /// The configuration that the cluster was made with.
    #[must_use]
    pub fn settings(&self) -> &SimSettings {
        &self.config
    }

    /// The seed that the cluster was made with.
    #[must_use]
    pub fn seed(&self) -> u64 {
        self.seed
    }

    /// Virtual time: the time of the last event, or the end of the last `run_until`.
    #[must_use]
    pub fn now(&self) -> Time {
        self.now
    }

    /// The number of events so far. An intervention counts as one.
    #[must_use]
    pub fn events(&self) -> u64 {
        self.events
    }

    /// A hash of all nodes, disks, clients and messages in flight. Two runs with equal digests are
    /// the same run.
    #[must_use]
    pub fn digest(&self) -> u64 {
        let mut hash = mix(mix(self.seed, self.now.0), self.events);
        for member in &self.members {
            hash = member.digest(hash);
        }
        for flight in self.net.flights() {
            hash = mix(mix(hash, flight.id.0), flight.arrives.0);
        }
        for client in self.clients.values() {
            let view = client.view();
            hash = mix(mix(hash, view.session.0), view.last_zxid.0);
        }
        for store in self.stores.values() {
            hash = mix(mix(hash, store.writes), store.greatest().0);
        }
        hash
    }

    /// When the next event is due. `None` if nothing will ever happen again.
    #[must_use]
    pub fn next_event(&self) -> Option<Time> {
        self.next_due().map(|(time, _)| time)
    }

    /// Executes exactly one event. Returns false if there is none.
    pub fn step_event(&mut self) -> bool {
        let Some((time, due)) = self.next_due() else {
            return false;
        };
        self.happen(time, due);
        true
    }

    fn happen(&mut self, time: Time, due: Due) {
        self.now = self.now.max(time);
        self.events += 1;
        match due {
            Due::Flight => {
                if let Some(flight) = self.net.arrive() {
                    self.deliver(flight);
                }
            }
            Due::Disk(id) => self.disk_reports(id),
            Due::Node(id) => self.call(id, Vec::new()),
            Due::Client(id) => self.with_client(id, |client, context| client.wake(context)),
            Due::Contender(place) => self.run_contender(place, None),
            Due::SessionlessWriter(index) => self.wake_sessionless_writer(index),
            Due::Nemesis => self.fault(),
            Due::Report => self.next_report(),
        }
        self.settle();
    }

    /// Executes all events due at or before `until`, but at most `max_events`, and returns their
    /// number. Afterwards `now()` is `until`, unless `max_events` ended the run.
    pub fn run_until(&mut self, until: Time, max_events: u64) -> u64 {
        let mut events = 0;
        while events < max_events {
            let Some((time, due)) = self.next_due().filter(|(time, _)| *time <= until) else {
                self.now = self.now.max(until);
                break;
            };
            self.happen(time, due);
            events += 1;
        }
        events
    }

    /// Goes to a recorded moment: executes events until there were `events` of them, then lets time
    /// pass to `now`. A recorded intervention that is applied there meets the same state as the
    /// first time.
    pub fn run_to(&mut self, events: u64, now: Time) {
        while self.events < events && self.step_event() {}
        let now = self.next_event().map_or(now, |next| now.min(next));
        self.now = self.now.max(now);
    }

    /// How often each kind of fault has been drawn so far.
    pub fn faults_drawn(&self) -> impl Iterator<Item = (Fault, u64)> {
        let drawn = self.nemesis.iter().flat_map(|nemesis| nemesis.drawn);
        Fault::ALL.iter().copied().zip(drawn)
    }

    /// The interventions so far, with their moments. Faults that were drawn are not among them.
    pub fn actions(&self) -> impl Iterator<Item = &TimedAction> {
        self.interventions.iter()
    }

    /// The recorded calls of all nodes. Empty unless `config.record` is on.
    #[must_use]
    pub fn call_trace(&self) -> CallTrace {
        self.trace.iter().cloned().collect()
    }

    /// The IDs of all members in ascending order, whether they are up or down.
    pub fn nodes(&self) -> impl Iterator<Item = NodeId> + use<> {
        (1..=u64::from(self.config.nodes)).map(NodeId)
    }

    /// The state of a member's node. `None` while the member is down.
    #[must_use]
    pub fn node(&self, id: NodeId) -> Option<View<'_>> {
        self.member(id)?.view()
    }

    /// The [fingerprint](crate::node::Node::fingerprint) of a member. `None` while it is down.
    #[must_use]
    pub fn fingerprint(&self, id: NodeId) -> Option<u64> {
        self.member(id)?.fingerprint()
    }

    /// The time on a member's own clock, which the deadlines in its view refer to.
    #[must_use]
    pub fn clock(&self, id: NodeId) -> Time {
        self.member(id)
            .map_or(self.now, |member| member.clock(self.now))
    }

    /// Whether `SimAction::Pause` holds a member's process. What arrives waits until
    /// `SimAction::Resume`.
    #[must_use]
    pub fn is_paused(&self, id: NodeId) -> bool {
        self.member(id).is_some_and(Member::is_paused)
    }

    /// Whether `SimAction::Isolate` has cut a member off. `SimAction::Rejoin` ends that.
    #[must_use]
    pub fn is_isolated(&self, id: NodeId) -> bool {
        self.net.is_isolated(id)
    }

    /// The state of one direction of a link.
    #[must_use]
    pub fn link(&self, from: NodeId, to: NodeId) -> LinkState {
        self.net.link(from, to)
    }

    /// The state of a member's disk, which outlives the member's process.
    #[must_use]
    pub fn disk(&self, id: NodeId) -> Option<DiskView> {
        Some(self.member(id)?.disk.view())
    }

    /// All messages in flight, in the order in which they were sent.
    pub fn packets(&self) -> impl Iterator<Item = &Packet> {
        self.net.flights()
    }

    /// One message in flight. `None` once it has arrived or is lost.
    #[must_use]
    pub fn packet(&self, id: FlightId) -> Option<&Packet> {
        self.net.flight(id)
    }

    /// All clients that are still there, in ascending order.
    pub fn clients(&self) -> impl Iterator<Item = ClientView> {
        self.clients
            .values()
            .filter(|client| !client.is_gone())
            .map(Client::view)
    }

    /// All clients that have a history, in ascending order, also those that are gone.
    pub fn callers(&self) -> impl Iterator<Item = ClientId> {
        let spoke = self.clients.iter().filter(|(_, one)| one.has_history());
        spoke.map(|(id, _)| *id)
    }

    /// The last 1,024 calls of a client, oldest first. Calls at the end may still wait for a reply.
    pub fn history(&self, client: ClientId) -> impl Iterator<Item = &Call> {
        self.clients
            .get(&client)
            .into_iter()
            .flat_map(Client::history)
    }

    /// The fencing tokens that a client's recipes hold, as far as the client knows, with the paths
    /// of their locks.
    pub fn tokens(&self, client: ClientId) -> impl Iterator<Item = (&str, Index)> {
        self.clients
            .get(&client)
            .into_iter()
            .flat_map(Client::tokens)
    }

    /// The recipes of a client: kind, path and status of each.
    pub fn statuses(
        &self,
        client: ClientId,
    ) -> impl Iterator<Item = (RecipeKind, &str, RecipeStatus)> {
        let client = self.clients.get(&client);
        client.into_iter().flat_map(Client::statuses)
    }

    /// The job that a client took last, or the values of the settings that it read last.
    #[doc(hidden)]
    #[must_use]
    pub fn application_input(&self, client: ClientId) -> Option<&str> {
        self.clients.get(&client)?.application_input()
    }

    /// Whether [`SimAction::CutClient`] has cut a client's link.
    #[must_use]
    pub fn is_client_cut(&self, client: ClientId) -> bool {
        self.net.is_client_cut(client)
    }

    /// The members of the group at a path, as a client's group watcher sees them.
    pub fn present(&self, client: ClientId, path: &str) -> impl Iterator<Item = GroupMember> {
        let client = self.clients.get(&client);
        client
            .into_iter()
            .flat_map(move |client| client.present(path))
    }

    /// The paths of a client's registered watches, and whether each is for the children.
    pub fn watches(&self, client: ClientId) -> impl Iterator<Item = (&str, bool)> {
        let client = self.clients.get(&client);
        client.into_iter().flat_map(Client::watches)
    }

    /// The stores that locks protect, by the paths of the locks. A store is external to the
    /// cluster, and clients write to it when they believe that they hold the lock.
    pub fn stores(&self) -> impl Iterator<Item = (&str, &Store)> {
        self.stores.iter().map(|(path, store)| (&**path, store))
    }

    /// Takes the events since the last call, in order, and at most the last 65,536. Empty unless
    /// `config.log` is on.
    pub fn take_events(&mut self) -> Vec<SimEvent> {
        self.log.drain(..).collect()
    }

    /// The violated properties, in order of discovery, each with its first violation.
    #[must_use]
    pub fn counterexamples(&self) -> &[Counterexample] {
        &self.violations
    }

    /// Whether this property has been violated.
    #[must_use]
    pub fn violates(&self, property: Property) -> bool {
        self.violations
            .iter()
            .any(|violation| violation.property == property)
    }

    fn has_failed(&self) -> bool {
        !self.violations.is_empty()
    }

    /// The number of facts about clients that were dropped because a limit was reached. A
    /// contradiction to such a fact goes unnoticed; seeds of the usual length drop none.
    #[must_use]
    pub fn forgotten(&self) -> u64 {
        self.oracle.forgotten()
    }

    /// The highest index that any member has committed so far.
    #[must_use]
    pub fn committed(&self) -> Index {
        self.checker.committed()
    }

    /// The leader of the highest term, among the members that are up.
    #[must_use]
    pub fn leader(&self) -> Option<NodeId> {
        self.leader_view().map(|view| view.id())
    }

    /// The state of that leader.
    pub(crate) fn leader_view(&self) -> Option<View<'_>> {
        let leaders = self.views().filter(|view| view.role() == Role::Leader);
        leaders.max_by_key(View::term)
    }

    /// The states of the members that are up.
    pub(crate) fn views(&self) -> impl Iterator<Item = View<'_>> {
        self.members.iter().filter_map(Member::view)
    }

    fn next_due(&self) -> Option<(Time, Due)> {
        let mut time = self.net.deadline();
        let mut due = Due::Flight;
        let mut earlier = |candidate: Time, what: Due| {
            if candidate < time {
                time = candidate;
                due = what;
            }
        };
        for (id, member) in self.nodes().zip(&self.members) {
            earlier(member.disk.deadline(), Due::Disk(id));
        }
        for (id, member) in self.nodes().zip(&self.members) {
            earlier(member.deadline(), Due::Node(id));
        }
        for (id, client) in &self.clients {
            earlier(client.deadline(), Due::Client(*id));
        }
        for (place, contender) in self.contenders.iter().enumerate() {
            earlier(contender.deadline(), Due::Contender(place));
        }
        for (index, writer) in self.sessionless_writers.iter().enumerate() {
            earlier(writer.due, Due::SessionlessWriter(index));
        }
        if let Some(nemesis) = &self.nemesis {
            earlier(nemesis.deadline(), Due::Nemesis);
        }
        earlier(self.reports.due, Due::Report);
        (time != Time::NEVER).then_some((time, due))
    }

    fn deliver(&mut self, flight: Packet) {
        if let End::Node(id) = flight.to
            && self.member(id).is_none_or(|member| !member.is_up())
        {
            if let (&PacketBody::Open { conn }, End::Client(client)) = (&flight.body, flight.from) {
                let end = PacketBody::End { conn, reason: None };
                self.net.member_sends(self.now, id, client, end);
            }
            return self.lost(flight, LossReason::Down);
        }
        self.note(|| EventDetail::Delivered {
            flight: flight.id,
            from: flight.from,
            to: flight.to,
            sent: flight.sent,
            body: flight.body.clone(),
        });
        match flight.to {
            End::Node(id) => self.arrive_at_node(id, flight),
            End::Client(id) => {
                if let PacketBody::End { conn, .. } = &flight.body {
                    self.net.forget(*conn);
                }
                match self.contender(id) {
                    Some(place) => self.run_contender(place, Some(flight.body)),
                    None if id == guests::GUEST => self.for_guests.push(flight.body),
                    None if is_sessionless(id) => {
                        self.arrive_at_sessionless_writer(id, flight.body)
                    }
                    None => self.arrive_at_client(id, flight),
                }
            }
        }
    }

    fn lost(&mut self, flight: Packet, why: LossReason) {
        let way = flight.arrives.since(flight.sent).0.max(1);
        let at = self.now.since(flight.sent).0.min(way);
        self.note(|| EventDetail::Lost {
            flight: flight.id,
            from: flight.from,
            to: flight.to,
            sent: flight.sent,
            at_per_mille: (at * 1_000 / way) as u32,
            body: flight.body,
            why,
        });
    }

    /// As a server does, a member announces its feature level before a reply, and the size of the
    /// reply cache after the reply to a connect.
    fn arrive_at_client(&mut self, id: ClientId, flight: Packet) {
        let (mut level, mut cache) = (None, None);
        if let (End::Node(node), PacketBody::Reply { conn, reply, .. }) =
            (flight.from, &flight.body)
            && let Some(view) = self.node(node)
        {
            let is_connected = matches!(reply.result, Ok(Response::Connected { .. }));
            level = Some((*conn, view.machine().features()));
            cache = is_connected.then(|| (*conn, view.machine().reply_cache()));
        }
        self.with_client(id, |client, context| {
            if let Some((conn, level)) = level {
                client.announce_level(context.now, conn, level);
            }
            client.arrive(context, flight.body)?;
            cache.map_or(Ok(()), |(conn, cache)| {
                client.announce(context, conn, cache)
            })
        });
    }

    fn with_client(
        &mut self,
        id: ClientId,
        act: impl FnOnce(&mut Client, &mut ClientContext<'_>) -> Verdict,
    ) {
        let Some(client) = self.clients.get_mut(&id) else {
            return;
        };
        let mut events = Vec::new();
        let verdict = act(
            client,
            &mut ClientContext {
                now: self.now,
                net: &mut self.net,
                oracle: &mut self.oracle,
                clocks: self.clocks,
                conns: &mut self.conns,
                events: &mut events,
                stores: &mut self.stores,
            },
        );
        if client.is_gone() && !client.has_history() {
            self.clients.remove(&id);
        }
        for event in events {
            self.note(|| EventDetail::Client { client: id, event });
        }
        if let Err(Complaint(invariant, text)) = verdict
            && self.config.checks
        {
            self.broken(invariant, format!("client {}: {text}", id.0));
        }
    }

    fn fault(&mut self) {
        let clients: Vec<ClientId> = self.clients.keys().copied().collect();
        let (voters, learners) = match self.latest_configuration() {
            Some(latest) => (latest.voters().collect(), latest.learners().collect()),
            None => (Vec::new(), Vec::new()),
        };
        let aim = Aim {
            members: u64::from(self.config.nodes),
            leader: self.leader(),
            clients: &clients,
            disk: self.config.disk,
            link: self.config.link,
            voters: &voters,
            learners: &learners,
            settled: self.all_settled(),
        };
        let Some(nemesis) = &mut self.nemesis else {
            return;
        };
        for intervention in nemesis.draw(self.now, &aim) {
            self.carry_out(&intervention);
        }
    }

    /// Collects the checker's violations, and runs the periodic checks.
    fn settle(&mut self) {
        for (invariant, seen) in self.checker.take_found() {
            self.broken(invariant, seen);
        }
        self.monitor();
    }

    fn broken(&mut self, property: Property, seen: impl Into<Finding>) {
        if self.violates(property) {
            return;
        }
        let violation = Counterexample {
            property,
            event: self.events,
            time: self.now,
            seen: seen.into(),
        };
        self.note(|| EventDetail::Violated(violation.clone()));
        self.violations.push(violation);
    }

    fn note(&mut self, what: impl FnOnce() -> EventDetail) {
        if self.config.log {
            if LOG <= self.log.len() {
                self.log.pop_front();
            }
            self.log.push_back(SimEvent {
                number: self.events,
                time: self.now,
                what: what(),
            });
        }
    }

    /// Adds the clients of the workload.
    fn hire(&mut self, workload: Workload) {
        let workers = u64::from(workload.clients);
        for number in 0..workload.clients {
            let id = ClientId(FIRST_WORKER + number);
            let number = u64::from(number);
            let rng = Rng::stream(self.seed, stream::WORKER + number);
            let worker = Worker::new(number, workers, workload.write_per_mille, self.now, rng);
            let home = NodeId(number % u64::from(self.config.nodes) + 1);
            let start = Start {
                repeat: workload.repeat,
                ..self.start(id, self.all_from(home), workload.timeout_ms)
            };
            let client = Client::new(start, Some(worker));
            self.clients.insert(id, client);
        }
    }

    /// The initial settings of a client with this session timeout and these servers.
    fn start(&self, id: ClientId, servers: Vec<NodeId>, timeout_ms: u32) -> Start {
        Start {
            id,
            servers,
            timeout_ms,
            read_only: false,
            repeat: false,
            flaw: self.flaw,
            now: self.now,
            rng: Rng::stream(self.seed, stream::CLIENT + u64::from(id.0)),
        }
    }

    /// All members, beginning with this one.
    fn all_from(&self, home: NodeId) -> Vec<NodeId> {
        let members = u64::from(self.config.nodes);
        let number = |place| NodeId((home.0 - 1 + place) % members + 1);
        (0..members).map(number).collect()
    }

    /// Sets the rate of the workload. Its clients are added with the first rate above zero.
    fn pace(&mut self, ops_per_second: u32) {
        let Some(workload) = self.config.workload else {
            return;
        };
        if ops_per_second > 0 && !self.clients.contains_key(&ClientId(FIRST_WORKER)) {
            self.hire(workload);
        }
        if ops_per_second == 0 {
            self.sessionless_writers.clear();
        }
        let interval = match ops_per_second {
            0 => Span(0),
            rate => Span(1_000_000 * u64::from(workload.clients) / u64::from(rate)),
        };
        self.clients
            .iter_mut()
            .map(|(_, client)| client)
            .for_each(|client| client.pace(interval));
    }

    fn member(&self, id: NodeId) -> Option<&Member> {
        self.members.get(place_of(id))
    }

    fn member_mut(&mut self, id: NodeId) -> Option<&mut Member> {
        self.members.get_mut(place_of(id))
    }
}

/// A member's index in the list of all members. An invalid ID gives an out-of-range index.
const fn place_of(id: NodeId) -> usize {
    (id.0 as usize).wrapping_sub(1)
}
