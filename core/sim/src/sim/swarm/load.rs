//! A healthy cluster under uneven load. Around each node runs the server's own flow control
//! (`port`, `conn`), links have a bandwidth and finite queues (`link`), and a step takes time by
//! the bytes that it handles.
//!
//! To keep a run short, one byte here stands for [`SCALE`] bytes of a server: in limits, values,
//! rates and costs alike.
// See docs/design-rules.md#flow-control.

mod client;
mod conn;
mod link;
mod port;
mod workload;

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::mem;

use otterkeeper_node::internal::fit_buffers;

use self::client::Client;
use self::conn::sizes_of;
use self::link::{Link, length_of};
use self::port::Port;
pub use self::workload::Workload;
use super::phase::{Phase, SeedRun};
use super::{Failure, Flow, Over};
use crate::base::id::{Index, NodeId, Term};
use crate::base::rng::Rng;
use crate::base::time::Span;
use crate::config::{Flaw, SHORT_REQUEST_BYTES};
use crate::flow::Limits;
use crate::node::{NodeInput, NodeOutput, Note, View};
use crate::sim::{LinkProfile, PacketBody, Property, Sim, SimSettings, place_of};

/// How many bytes of a server one byte stands for.
const SCALE: usize = 32;
/// The interval at which sockets and members are polled.
const TICK: Span = Span::from_ms(2);
/// The bytes that a member's thread can copy or hash in one tick: 1 GB per second.
const WORK_PER_TICK: usize = per_tick(1_000_000_000);
/// What any step costs, in such bytes: 20 microseconds.
const STEP_WORK: usize = WORK_PER_TICK / 100;
/// The most bytes that an entry may add to its request.
const BESIDE_REQUEST: u64 = 512;

/// Converts real bytes to simulated bytes.
const fn scaled(bytes: u64) -> usize {
    bytes as usize / SCALE
}

/// Converts real bytes per second to simulated bytes per tick.
const fn per_tick(bytes_per_second: u64) -> usize {
    scaled(bytes_per_second / (1_000_000 / TICK.0))
}

/// A member's thread, and what it serves.
struct Host {
    id: NodeId,
    port: Port,
    /// The links to all members, by member index.
    links: Vec<Link>,
    /// The work that the thread has yet to finish before its next step.
    owed: usize,
    /// The last entry whose size has been checked.
    checked: Index,
}

struct Load {
    sim: Sim,
    rng: Rng,
    /// The share of each member's memory budget, if there is one.
    share: Option<u64>,
    limits: Limits,
    hosts: Vec<Host>,
    clients: Vec<Client>,
    /// The term that must last, once there is a leader.
    term: Option<Term>,
}

/// Runs the wanted workload, or else draws one.
pub(super) fn run(seed_run: &mut SeedRun, wanted: Option<Workload>) -> Option<Failure> {
    let seed = seed_run.seed;
    let mut rng = Rng::stream(seed, 18);
    let drawn = Workload::ALL[rng.below(Workload::ALL.len() as u64) as usize];
    let workload = wanted.unwrap_or(drawn);
    seed_run.plan += &format!(", then a cluster under load: {workload:?}");
    let mut load = Load::new(seed, seed_run.planted, workload, rng);
    let failure = load.run_script(|load| load.elect().and_then(|()| load.run(workload)));
    seed_run.sent.add(load.sim.sent);
    failure
}

/// The share of a memory budget, scaled. It is often the smallest that the workload fits into.
fn draw_share(workload: Workload, rng: &mut Rng) -> Option<u64> {
    let has_budget = rng.chance(match workload {
        Workload::StalledReaders
        | Workload::StalledWriters
        | Workload::Oversized
        | Workload::Rereaders => 1_000,
        // Only without a budget can enough writes be pending to saturate a link.
        Workload::LargeWrites => 500,
        // With a budget, its allowance would hide a bug in the turn-taking or in a connection's
        // window.
        Workload::Herd | Workload::Cache => 500,
        _ => 850,
    });
    let mib = workload.least_share_mib() * [1, 1, 2, 5][rng.below(4) as usize];
    has_budget.then_some(scaled(mib << 20) as u64)
}

/// Three or five members as shipped, in a data center.
fn cluster(workload: Workload, share: Option<u64>, rng: &mut Rng) -> SimSettings {
    let mut config = SimSettings::as_shipped(if rng.chance(800) { 3 } else { 5 });
    config.log = false;
    config.link = LinkProfile::new(0, 1);
    let node = &mut config.node;
    for limit in [
        &mut node.inflight_bytes,
        &mut node.append_bytes,
        &mut node.uncommitted_bytes,
        &mut node.unapplied_bytes,
        &mut node.pending_bytes,
        &mut node.snapshot_part_bytes,
        &mut node.compact_bytes,
        &mut node.keep_bytes,
        &mut node.watch_history_bytes,
        &mut node.explain_bytes,
    ] {
        *limit /= SCALE as u64;
    }
    node.request_bytes /= SCALE as u32;
    node.container_check = Span::from_ms(1_000);
    match workload {
        // The members then tolerate a stall that outlasts a session's lease.
        Workload::Pipelines => node.election_min = Span::from_ms(1_500),
        // Not scaled, because the node ignores the warning unless long requests are allowed.
        Workload::LongRequest => node.request_bytes = SHORT_REQUEST_BYTES + 1,
        Workload::Oversized => node.enforce_auth = Vec::from(["digest".into()]),
        _ => {}
    }
    node.derive_limits();
    if let Some(share) = share {
        fit_buffers(node, share);
        config.shares = Vec::from([share]);
    }
    config
}

impl Load {
    fn new(seed: u64, flaw: Option<Flaw>, workload: Workload, mut rng: Rng) -> Self {
        let share = draw_share(workload, &mut rng);
        let mut sim = Sim::launch(cluster(workload, share, &mut rng), seed);
        sim.diverted = Some(Vec::new());
        if let Some(flaw) = flaw {
            sim.plant(flaw);
        }
        let unsent = scaled(rng.between(12, 20) << 20);
        let mut limits = Limits::new(&sim.settings().node, unsent)
            .within(share)
            .with_flaw(flaw);
        limits.short /= SCALE;
        let bandwidth = per_tick(rng.between(60, 1_000) * 1_000_000);
        let link = |_| Link::new(bandwidth, &limits, sim.nodes().count() - 1);
        let host = |id| Host {
            id,
            port: Port::new(limits),
            links: sim.nodes().map(link).collect(),
            owed: 0,
            checked: Index(0),
        };
        let hosts = sim.nodes().map(host).collect();
        let mut load = Self {
            sim,
            rng,
            share,
            limits,
            hosts,
            clients: Vec::new(),
            term: None,
        };
        load.sim.nodes().for_each(|id| load.take_over(id));
        load
    }

    /// From now on a member takes a step only when its thread is free.
    fn take_over(&mut self, id: NodeId) {
        self.sim.pause(id);
        let long = self.limits.step as u32;
        self.sim.notify(id, NodeInput::DeferRepliesFrom(long));
    }

    fn elect(&mut self) -> Flow {
        let is_ready = |view: View<'_>| view.outage().is_none() && view.machine().initialised();
        let are_ready = |load: &Self| load.sim.views().all(is_ready);
        self.within(Span::from_ms(10_000), "a leader is elected", are_ready)?;
        self.term = self.sim.views().map(|view| view.term()).max();
        Ok(())
    }

    /// Demands that the load does not delay something for longer than `limit`.
    fn within(&mut self, limit: Span, what: &str, holds: impl Fn(&Self) -> bool) -> Flow {
        self.demand_of_phase(Property::LoadHarmsNoOne, limit, what, |load| holds(load))
    }

    fn harm(&mut self, text: String) {
        self.sim.breach(Property::LoadHarmsNoOne, text);
    }

    /// Lets a member's thread work for one tick.
    fn work(&mut self, place: usize) {
        let (id, now) = (self.hosts[place].id, self.sim.now());
        self.hosts[place].owed = self.hosts[place].owed.saturating_sub(WORK_PER_TICK);
        while self.hosts[place].owed < WORK_PER_TICK
            && let Some(node) = self.sim.members[place].node_mut()
        {
            let host = &mut self.hosts[place];
            let hashed = node.view().machine().tree().hashed_bytes();
            host.owed += host.port.serve(now, node, &mut self.clients);
            node.report_congestion(|conn| host.port.is_congested(conn));
            if !host.port.needs_step(now) && !self.sim.members[place].has_work(now) {
                if !host.port.is_busy() {
                    return;
                }
                host.owed += STEP_WORK;
                continue;
            }
            self.sim.input(id, host.port.begin_step());
            self.sim.resume(id);
            self.sim.pause(id);
            let tree = self.sim.node(id).map(|view| view.machine().tree());
            let hashed = tree.map_or(0, |tree| tree.hashed_bytes().saturating_sub(hashed));
            self.hosts[place].owed += STEP_WORK + hashed as usize;
            for output in self
                .sim
                .diverted
                .as_mut()
                .map(mem::take)
                .unwrap_or_default()
            {
                self.carry_out(place, output);
            }
            if let Some(view) = self.sim.node(id) {
                self.hosts[place].port.end_step(view, now);
            }
            self.check(place);
        }
    }

    fn carry_out(&mut self, place: usize, output: NodeOutput) {
        let (host, now) = (&mut self.hosts[place], self.sim.now());
        match output {
            NodeOutput::Send { to, message } => {
                host.owed += length_of(&message);
                if !host.links[place_of(to)].push(message) {
                    let lost = NodeInput::PeerLost { peer: to };
                    self.sim.input(host.id, Vec::from([lost]));
                }
            }
            NodeOutput::Note(Note::SessionClosed {
                session,
                expired: true,
            }) if self.clients.iter().any(|client| client.lives_in(session)) => {
                self.harm(format!(
                    "session {session} expired although its client was alive"
                ));
            }
            output => {
                if let Some(node) = self.sim.members[place].node_mut() {
                    host.owed += host.port.take(now, output, node, &mut self.clients);
                }
            }
        }
    }

    /// Puts the messages on the wire for which a member's links have bandwidth in this tick.
    fn transmit(&mut self, place: usize) {
        let from = self.hosts[place].id;
        for (peer, to) in self.sim.nodes().enumerate() {
            for (message, length) in self.hosts[place].links[peer].tick() {
                self.hosts[peer].owed += length;
                self.sim.send(from, to, PacketBody::Peer(Arc::new(message)));
            }
        }
    }

    /// Checks a member after its step.
    fn check(&mut self, place: usize) {
        let host = &mut self.hosts[place];
        let Some(view) = self.sim.node(host.id) else {
            return;
        };
        let (id, term, config) = (host.id, view.term(), view.settings());
        let new =
            (host.checked.0 + 1..=view.last().index.0).filter_map(|index| view.entry(Index(index)));
        let entry = new.map(|entry| entry.encoded_bytes()).max().unwrap_or(0);
        host.checked = view.last().index;
        // The log grows to the size of the snapshot, and is kept for a while longer for a follower
        // that catches up.
        let compacted = config.compact_bytes.max(view.machine().tree().data_bytes());
        let log = 9 * compacted + config.uncommitted_bytes + config.unapplied_bytes;
        let queued = host.links.iter().map(Link::queued).max().unwrap_or(0);
        let limits = &self.limits;
        let held = [
            (
                "one entry",
                entry,
                u64::from(config.request_bytes) + BESIDE_REQUEST,
            ),
            ("the log", view.log_bytes(), log),
            ("pending writes", view.pending_bytes(), config.pending_bytes),
            (
                "uncommitted entries",
                view.uncommitted_bytes(),
                config.uncommitted_bytes,
            ),
            (
                "a link",
                queued as u64,
                (limits.bulk_queue + limits.control_queue) as u64,
            ),
            (
                "a client's output",
                host.port.largest_buffer() as u64,
                (2 * limits.unsent + limits.step) as u64,
            ),
            (
                "the output of all clients",
                host.port.unsent() as u64,
                self.share.unwrap_or(u64::MAX),
            ),
            (
                "replies that wait behind other output",
                view.held_replies()
                    .map(|reply| sizes_of(reply).0 as u64)
                    .sum(),
                self.share.map_or(u64::MAX, |share| share / 2),
            ),
            (
                "frozen trees",
                view.frozen_bytes().map(|(_, bytes)| bytes as u64).sum(),
                self.share.unwrap_or(u64::MAX),
            ),
            (
                "the unfinished requests of all clients",
                host.port.unfinished() as u64,
                self.share.map_or(u64::MAX, |share| share / 2),
            ),
        ];
        if let Some((what, bytes, limit)) = held.into_iter().find(|(_, used, limit)| limit < used) {
            let text =
                format!("member {id} holds {bytes} bytes for {what}, and the limit is {limit}");
            self.sim.breach(Property::MemoryWithinLimits, text);
        }
        if self.term.is_some_and(|lasting| lasting < term) {
            self.harm(format!(
                "load has caused an election: member {id} is in term {term}"
            ));
        }
    }
}

impl Phase for Load {
    const TICK: Span = TICK;

    fn sim(&mut self) -> &mut Sim {
        &mut self.sim
    }

    fn after_tick(&mut self) {
        let now = self.sim.now();
        for host in &self.hosts {
            host.port.share_link(now, &mut self.clients);
        }
        for place in 0..self.clients.len() {
            if let Err(text) = self.clients[place].tick(now) {
                self.harm(format!("client {place} {text}"));
            }
        }
        for place in 0..self.hosts.len() {
            self.work(place);
            self.transmit(place);
        }
    }
}
