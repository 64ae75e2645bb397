//! `otterkeeper sim --profile regions`: a cluster whose three members are in three regions, in
//! virtual time. It shows what distance costs each region, wherever the leader is, and whether the
//! timeouts suit it. Processing time is not included.

use comfy_table::{Table, presets};
use otterkeeper_sim::base::id::NodeId;
use otterkeeper_sim::base::time::Span;
use otterkeeper_sim::request::{CreateMode, Op, Request};
use otterkeeper_sim::sim::{CallEnd, ClientId, Sim, SimAction, SimSettings};
use serde_json::{Value, json};

use crate::cli::console::print::outln;

/// The round-trip time in ms between each pair of regions.
const ROUND_TRIPS: [(u64, u64, u64); 3] = [(1, 2, 30), (1, 3, 80), (2, 3, 150)];
const REGIONS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
/// Requests of each kind that each client sends while one member leads.
const REQUESTS: usize = 100;
/// Leaders that are killed.
const KILLS: usize = 200;
/// How long the cluster is watched while no member fails.
const CALM: Span = Span::from_ms(3_600_000);
/// The time between two lost packets on a link. TCP retransmits each after `REPEATED_AFTER_MS` and
/// a round trip, and holds back everything after it.
const LOSS_EVERY: Span = Span::from_ms(10_000);
const REPEATED_AFTER_MS: u64 = 200;
/// The limit on the time for a request or an election. Beyond it, something hangs.
const LIMIT: Span = Span::from_ms(60_000);

/// Timeouts of a cluster in ms, with the names of the settings.
struct Timeouts {
    name: &'static str,
    election_min: u64,
    election_spread: u64,
    heartbeat: u64,
}

const CASES: [Timeouts; 2] = [
    Timeouts {
        name: "defaults",
        election_min: 200,
        election_spread: 200,
        heartbeat: 50,
    },
    Timeouts {
        name: "for distance",
        election_min: 800,
        election_spread: 800,
        heartbeat: 100,
    },
];

/// Measures all cases, and prints a table of each. Returns all results.
pub(super) fn measure(seed: u64) -> Value {
    let results = CASES.iter().map(|timeouts| {
        let latencies = latencies(timeouts, seed);
        let (elections, gaps) = (elections(timeouts, seed), gaps(timeouts, KILLS, seed));
        print(timeouts, &latencies, elections, &gaps);
        json!({
            "timeouts": timeouts.name,
            "election_min_ms": timeouts.election_min,
            "election_spread_ms": timeouts.election_spread,
            "heartbeat_ms": timeouts.heartbeat,
            "elections_in_an_hour": elections,
            "gap_ms": { "median": median(&gaps), "longest": gaps.last() },
            "latency_ms": latencies,
        })
    });
    json!({ "round_trips_ms": ROUND_TRIPS, "cases": results.collect::<Vec<_>>() })
}

fn print(timeouts: &Timeouts, latencies: &[Latency], elections: u64, gaps: &[f64]) {
    let Timeouts {
        name,
        election_min,
        election_spread,
        heartbeat,
    } = timeouts;
    outln!(
        "{name}: --election-min-ms {election_min} --election-spread-ms {election_spread} --heartbeat-ms {heartbeat}"
    );
    let mut table = Table::new();
    table.load_preset(presets::ASCII_MARKDOWN);
    table.set_header(["leader in", "client in", "write, ms", "sync and read, ms"]);
    for one in latencies {
        let cells = [one.leader, one.client].map(|region| region.to_string());
        let results = [one.write_ms, one.read_ms].map(|ms| format!("{ms:.0}"));
        table.add_row([cells, results].concat());
    }
    outln!("{table}");
    outln!(
        "elections in {} minutes with packet loss: {elections}; writes stop for {:.0} ms after the leader fails (median of {KILLS}), {:.0} ms at most\n",
        CALM.as_ms() / 60_000,
        median(gaps),
        gaps.last().copied().unwrap_or(f64::NAN),
    );
}

/// Median latencies for clients of one region while a member leads.
#[derive(serde::Serialize)]
struct Latency {
    leader: u64,
    client: u64,
    write_ms: f64,
    read_ms: f64,
}

fn latencies(timeouts: &Timeouts, seed: u64) -> Vec<Latency> {
    let mut cluster = Cluster::start(timeouts, seed);
    let mut latencies = Vec::new();
    for leader in REGIONS {
        cluster.let_lead(leader);
        for region in REGIONS {
            let client = cluster.open_client(region);
            let mut median_of = |request: &dyn Fn() -> Request| {
                let mut each: Vec<f64> = (0..REQUESTS)
                    .map(|_| cluster.ask(client, request()))
                    .collect();
                each.sort_by(f64::total_cmp);
                median(&each)
            };
            latencies.push(Latency {
                leader: leader.0,
                client: region.0,
                write_ms: median_of(&write),
                read_ms: median_of(&|| Request::Sync { path: "/".into() }),
            });
        }
    }
    latencies
}

/// How often the term grows although no member fails. Each link loses a packet now and then.
fn elections(timeouts: &Timeouts, seed: u64) -> u64 {
    let mut cluster = Cluster::start(timeouts, seed);
    let (before, end) = (cluster.term(), cluster.sim.now() + CALM);
    let lines = ROUND_TRIPS.map(|(a, b, ms)| [(a, b, ms), (b, a, ms)]);
    for (a, b, ms) in lines.into_iter().flatten().cycle() {
        let (from, to) = (NodeId(a), NodeId(b));
        cluster.sim.intervene(&SimAction::Clog { from, to });
        cluster.pass(Span::from_ms(ms + REPEATED_AFTER_MS));
        cluster.sim.intervene(&SimAction::Unclog { from, to });
        cluster.pass(LOSS_EVERY);
        if end <= cluster.sim.now() {
            break;
        }
    }
    cluster.term() - before
}

/// For each killed leader, how long a client of another region had to wait for its next write, in
/// ascending order.
fn gaps(timeouts: &Timeouts, kills: usize, seed: u64) -> Vec<f64> {
    let mut cluster = Cluster::start(timeouts, seed);
    let mut gaps = Vec::new();
    for _ in 0..kills {
        let leader = cluster.leader();
        let client = cluster.open_client(NodeId(leader.0 % 3 + 1));
        cluster.ask(client, write());
        cluster.sim.intervene(&SimAction::Kill(leader));
        gaps.push(cluster.ask(client, write()));
        cluster.sim.intervene(&SimAction::Restart(leader));
        cluster.pass(Span::from_ms(5_000));
    }
    gaps.sort_by(f64::total_cmp);
    gaps
}

fn write() -> Request {
    Request::Write(Op::set_data("/region", None, -1))
}

struct Cluster {
    sim: Sim,
    /// The only client.
    client: ClientId,
}

impl Cluster {
    fn start(timeouts: &Timeouts, seed: u64) -> Self {
        let mut config = SimSettings::as_shipped(3);
        (config.checks, config.log, config.node.notes) = (false, false, false);
        config.node.election_min = Span::from_ms(timeouts.election_min);
        config.node.election_spread = Span::from_ms(timeouts.election_spread);
        config.node.heartbeat = Span::from_ms(timeouts.heartbeat);
        config.node.derive_limits();
        let mut cluster = Self {
            sim: Sim::launch(config, seed),
            client: ClientId(1),
        };
        for (a, b, ms) in ROUND_TRIPS {
            for link in [(NodeId(a), NodeId(b)), (NodeId(b), NodeId(a))] {
                // The latency of long links varies by some per cent.
                cluster.sim.intervene(&SimAction::Delay {
                    link: Some(link),
                    min: Span(ms * 500),
                    max: Span(ms * 550),
                });
            }
        }
        let create = Op::create("/region", None, CreateMode::Persistent);
        let client = cluster.open_client(REGIONS[0]);
        cluster.ask(client, Request::Write(create));
        cluster
    }

    /// Replaces the client with a new one at this member, because the old one may have moved to
    /// another member.
    fn open_client(&mut self, node: NodeId) -> ClientId {
        self.sim.intervene(&SimAction::CloseClient(self.client));
        self.pass(Span::from_ms(5_000));
        self.client = ClientId(self.client.0 % 999 + 1);
        let client = self.client;
        self.sim.intervene(&SimAction::OpenClient { client, node });
        self.ask(client, Request::Sync { path: "/".into() });
        client
    }

    fn pass(&mut self, span: Span) {
        let until = self.sim.now() + span;
        self.sim.run_until(until, u64::MAX);
    }

    /// Lets the cluster run until `done`.
    fn until(&mut self, done: impl Fn(&Sim) -> bool) {
        let limit = self.sim.now() + LIMIT;
        while !done(&self.sim) && self.sim.now() < limit {
            self.sim.step_event();
        }
        assert!(done(&self.sim), "the simulated cluster hangs");
    }

    fn leader(&mut self) -> NodeId {
        self.until(|sim| sim.leader().is_some());
        self.sim.leader().unwrap_or_default()
    }

    fn term(&self) -> u64 {
        let terms = REGIONS.map(|node| self.sim.node(node).map_or(0, |view| view.term().0));
        terms.into_iter().max().unwrap_or_default()
    }

    /// Makes this member the leader.
    fn let_lead(&mut self, member: NodeId) {
        while self.leader() != member {
            let (from, to) = (self.leader(), Some(member));
            self.sim.intervene(&SimAction::Transfer { from, to });
            self.pass(Span::from_ms(5_000));
        }
    }

    /// Sends a request of the client until it succeeds, and returns the time that this took in ms.
    fn ask(&mut self, client: ClientId, request: Request) -> f64 {
        let begun = self.sim.now();
        let last = |sim: &Sim| sim.history(client).last().map_or(0, |call| call.tag);
        loop {
            let before = last(&self.sim);
            let request = request.clone();
            self.sim.intervene(&SimAction::Client { client, request });
            let end = |sim: &Sim| {
                let call = sim.history(client).last();
                call.filter(|call| before < call.tag)?.end.clone()
            };
            self.until(|sim| end(sim).is_some());
            if let Some(CallEnd::Returned { time, reply, .. }) = end(&self.sim)
                && reply.result.is_ok()
            {
                return time.since(begun).0 as f64 / 1_000.0;
            }
        }
    }
}

/// The median of values in ascending order.
fn median(results: &[f64]) -> f64 {
    results.get(results.len() / 2).copied().unwrap_or(f64::NAN)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn distant_members_do_not_split_the_votes() {
        let gaps = gaps(&CASES[0], 40, 1);
        let longest = gaps.last().copied().unwrap_or(f64::NAN);
        // Where the votes split once, the gap is at least an election timeout longer than the round
        // trips.
        assert!(longest < 450.0, "{longest} ms without a leader");
    }
}
