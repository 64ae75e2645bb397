//! Simulates the whole lifetime of a few servers, starting with empty disks. Each runs the real
//! lifecycle. There can be several clusters at once, and each is a [`Sim`] with all of its checks
//! (`clusters`).
//!
//! A run founds a cluster and then plays a few episodes (`story`). After each, an operator who only
//! follows the servers' advice must end up with the cluster that was wanted (`operator`).

mod clusters;
mod majority;
mod network;
mod operator;
mod probes;
mod server;
mod story;
#[cfg(test)]
mod tests;
mod zookeeper;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use otterkeeper_node::internal::InputKinds;
use otterkeeper_node::lifecycle::{Phase, Uid};

use self::network::Network;
use self::probes::Writes;
use self::server::Server;
pub use self::story::Episode;
use self::zookeeper::ZooKeeper;
use super::{Failure, Flow, Over};
use crate::base::id::NodeId;
use crate::base::rng::Rng;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::members::MemberRole;
use crate::node::Inheritance;
use crate::sim::workload::contender::Survivors;
use crate::sim::{Property, Sim};

const TICK: Span = Span::from_ms(10);
/// 2026-01-01 00:00 UTC.
const START: Time = Time(1_767_225_600_000_000);
const SERVERS: [NodeId; 6] = [
    NodeId(1),
    NodeId(2),
    NodeId(3),
    NodeId(4),
    NodeId(5),
    NodeId(6),
];

/// The result of [`simulate_lifecycle`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct LifecycleOutcome {
    /// A human-readable description of the founding and the episodes.
    pub plan: String,
    /// The first failure, if there was one.
    pub failure: Option<Failure>,
    /// The names of the states that any server was in.
    pub states: BTreeSet<&'static str>,
    /// The calls that the clusters' clients made, each checked like those of any random run.
    pub calls: u64,
    /// What the servers logged, and what was done to them.
    pub log: Vec<String>,
    pub(super) sent: InputKinds,
}

struct World {
    now: Time,
    rng: Rng,
    flaw: Option<Flaw>,
    servers: Vec<Server>,
    clusters: BTreeMap<Uid, Sim>,
    /// The clients that wait for the main cluster to start after a disaster.
    survivors: Option<Survivors>,
    network: Network,
    zookeeper: Option<ZooKeeper>,

    // What the operator has set up, and wants.
    auto_join: bool,
    /// Every peer list that was ever in use.
    lists: Vec<Vec<NodeId>>,
    wanted: BTreeMap<NodeId, MemberRole>,
    /// The cluster that clients are meant to use, once it is known.
    main: Option<Uid>,
    /// The data for `restore` or an import.
    backup: Option<Inheritance>,

    /// Random crashes and partitions occur until this time.
    chaos_until: Time,
    /// When the preconditions of the `one-history` property were deliberately violated.
    may_split: Option<Time>,
    /// Whether the operator knows that the cluster has never had data.
    is_new: bool,
    /// Whether the two clusters may first meet when the new one is too old to yield.
    may_meet_late: bool,
    /// Until then, clients of a lost cluster may believe that they hold its locks.
    locks_end_at: Time,
    /// Whether the operator knows that those locks are gone, and passes `--no-wait`.
    skips_wait: bool,
    has_ballast: bool,
    has_slow_disk: bool,
    writes: BTreeMap<Uid, Writes>,
    outcome: LifecycleOutcome,
}

/// Runs the cluster lifecycle that this seed draws. A quarter of the swarm's seeds include it.
#[must_use]
pub fn simulate_lifecycle(seed: u64, flaw: Option<Flaw>) -> LifecycleOutcome {
    let mut world = World::new(seed, flaw);
    let (Ok(()) | Err(Over)) = world.live();
    world.end()
}

/// Runs a short lifecycle simulation with a single episode.
pub(super) fn simulate_episode(
    seed: u64,
    episode: Episode,
    flaw: Option<Flaw>,
) -> LifecycleOutcome {
    let mut world = World::new(seed, flaw);
    let (Ok(()) | Err(Over)) = world.live_through(episode);
    world.end()
}

impl World {
    fn new(seed: u64, flaw: Option<Flaw>) -> Self {
        let mut rng = Rng::stream(seed, 20);
        let auto_join = rng.chance(300);
        Self {
            now: START,
            flaw,
            servers: SERVERS.map(|_| Server::new()).into(),
            clusters: BTreeMap::new(),
            survivors: None,
            network: Network::default(),
            zookeeper: None,
            auto_join,
            lists: Vec::new(),
            wanted: BTreeMap::new(),
            main: None,
            backup: None,
            chaos_until: START,
            may_split: None,
            is_new: false,
            may_meet_late: false,
            locks_end_at: Time(0),
            skips_wait: false,
            has_ballast: false,
            has_slow_disk: false,
            writes: BTreeMap::new(),
            outcome: LifecycleOutcome {
                plan: String::new(),
                failure: None,
                states: BTreeSet::new(),
                calls: 0,
                log: Vec::new(),
                sent: InputKinds::default(),
            },
            rng,
        }
    }

    fn end(mut self) -> LifecycleOutcome {
        self.count_inputs();
        self.outcome
    }

    fn count_inputs(&mut self) {
        for sim in self.clusters.values() {
            self.outcome.sent.add(sim.sent);
        }
    }

    fn pass(&mut self, span: Span) -> Flow {
        for _ in 0..span.0.div_ceil(TICK.0) {
            self.now += TICK;
            self.run_clusters();
            self.deliver();
            self.run_zookeeper();
            for id in SERVERS {
                self.run_server(id);
            }
            if self.outcome.failure.is_some() {
                return Err(Over);
            }
        }
        Ok(())
    }

    fn server(&self, id: NodeId) -> &Server {
        &self.servers[id.0 as usize - 1]
    }

    fn server_mut(&mut self, id: NodeId) -> &mut Server {
        &mut self.servers[id.0 as usize - 1]
    }

    fn pick<T: Clone>(&mut self, items: &[T]) -> T {
        items[self.rng.below(items.len() as u64) as usize].clone()
    }

    fn span(&mut self, least_ms: u64, most_ms: u64) -> Span {
        Span::from_ms(self.rng.between(least_ms, most_ms))
    }

    fn entropy(&mut self) -> [u8; 32] {
        core::array::from_fn(|_| self.rng.next_u64() as u8)
    }

    fn is_chaotic(&self) -> bool {
        self.now < self.chaos_until
    }

    fn reach(&mut self, phase: Phase) {
        self.outcome.states.insert(phase.name());
    }

    fn log(&mut self, id: NodeId, text: &str) {
        let (log, line) = (&mut self.outcome.log, format!("server {id}: {text}"));
        if !log
            .iter()
            .rev()
            .take(SERVERS.len())
            .any(|entry| entry.ends_with(&line))
        {
            log.push(format!("{:>6} ms  {line}", self.now.since(START).as_ms()));
        }
    }

    fn breach(&mut self, property: Property, text: String) {
        let after = self.now.since(START);
        let (name, event) = (property.name(), after.0 / TICK.0);
        self.outcome.failure.get_or_insert(Failure {
            name,
            event,
            after,
            text,
        });
    }
}

fn address(id: NodeId) -> String {
    format!("server-{id}:8080")
}
