//! Plain `cargo xtask versus`: pipelined reads and writes on a real disk, compared with minimal
//! servers (the floor), and the failover of a leader. It is the only comparison that does not need
//! Linux.

use core::time::Duration;
use std::thread;

use anyhow::Result;
use serde_json::{Value, json};
use xtask::screen::say;

use super::ensemble::{Ensemble, Kind};
use super::observe::{LOST, Results};
use super::results::{Contestant, conclude};
use super::{Args, bench, folder, number, placed, ready, run_bench, warm_up};

/// Pause between the death of one server and the next.
const SETTLE: Duration = Duration::from_secs(3);

struct Load {
    reads_percent: u32,
    connections: u32,
    window: u32,
}

/// Measures these servers, and prints a table. Returns whether Otterkeeper lost no connection.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut contestants = Contestant::all(kinds, args);
    let mut floor = Contestant::floor();
    for round in 1..=args.rounds {
        for contestant in &mut contestants {
            say(&format!(".... round {round}, {}", contestant.name));
            let syncs = vec![("syncs of 512 B per second", sync_rate()?)];
            contestant.results.push(("the disk".into(), Some(syncs)));
            let ensemble = start(contestant.kind)?;
            for load in loads(args.mix) {
                let results = load.on_ensemble(&ensemble, args)?;
                contestant.results.push((load.name(), Some(results)));
                if kinds.last() == Some(&contestant.kind) {
                    // Measure the floor right away, because the speed of a machine drifts within a
                    // minute.
                    let report = load.run(args, &["--floor", &folder().to_string_lossy()])?;
                    floor.results.push((load.name(), Some(results_of(&report))));
                }
            }
            ensemble.stop();
        }
    }
    for contestant in contestants.iter_mut().filter(|_| args.kills > 0) {
        say(&format!(".... failover of {}", contestant.name));
        let mut ensemble = start(contestant.kind)?;
        for _ in 0..args.kills {
            let gaps = Some(kill_leader(&mut ensemble)?);
            contestant.results.push(("the leader dies".into(), gaps));
        }
        ensemble.stop();
    }
    contestants.push(floor);
    Ok(conclude(&contestants))
}

/// Runs each load once, and one failover.
pub(super) fn exercise() -> Result<()> {
    let mut ensemble = start(Kind::Otterkeeper)?;
    let args = Args {
        seconds: 3,
        value_bytes: 100,
        ..Args::default()
    };
    for load in loads(true) {
        load.on_ensemble(&ensemble, &args)?;
    }
    kill_leader(&mut ensemble)?;
    ensemble.stop();
    Ok(())
}

fn loads(mix: bool) -> impl Iterator<Item = Load> {
    let percentages = [0, 100].into_iter().chain(mix.then_some(90));
    percentages.flat_map(|reads_percent| {
        [(1, 1), (16, 1), (64, 16)].map(|(connections, window)| Load {
            reads_percent,
            connections,
            window,
        })
    })
}

impl Load {
    fn name(&self) -> String {
        let what = match self.reads_percent {
            0 => "writes".to_owned(),
            100 => "reads".to_owned(),
            percent => format!("{percent} % reads"),
        };
        format!("{what}, {} x {}", self.connections, self.window)
    }

    /// Runs `otterkeeper bench`. The flags in `target` name the servers.
    fn run(&self, args: &Args, target: &[&str]) -> Result<Value> {
        let flags = [
            format!("--reads={}", self.reads_percent),
            format!("--connections={}", self.connections),
            format!("--window={}", self.window),
            format!("--seconds={}", args.seconds),
            format!("--value-bytes={}", args.value_bytes),
        ];
        let flags = flags.each_ref().map(String::as_str);
        run_bench(&[&["bench", "--json"], target, &flags].concat())
    }

    fn on_ensemble(&self, ensemble: &Ensemble, args: &Args) -> Result<Results> {
        let servers = placed(ensemble.addresses(), ensemble.leader()?, args.at_leader);
        let pids = ensemble.pids();
        let mut target = vec!["--zk", &servers];
        target.extend(pids.iter().flat_map(|pid| ["--server-pid", pid]));
        let report = self.run(args, &target)?;
        if report["refused"] != json!([]) {
            say(&format!("     {} was not clean: {report}", self.name()));
        }
        Ok(results_of(&report))
    }
}

/// The latencies are those of the reads, if there are any.
fn results_of(report: &Value) -> Results {
    let latencies = report.get("read").unwrap_or(&report["write"]);
    let mut results = vec![
        ("per second", number(report, "per_second")),
        ("p50 µs", number(latencies, "p50_us")),
        ("p99 µs", number(latencies, "p99_us")),
        (
            "servers' CPU per 100,000, s",
            number(report, "server_cpu_s_per_100k"),
        ),
        (LOST, number(report, "lost_connections")),
    ];
    results.retain(|(_, value)| !value.is_nan());
    results
}

/// Starts a fresh ensemble and warms it up.
fn start(kind: Kind) -> Result<Ensemble> {
    let ensemble = Ensemble::start(kind)?;
    warm_up(&ensemble)?;
    Ok(ensemble)
}

/// Kills the leader under the writes of one client, and starts it again.
fn kill_leader(ensemble: &mut Ensemble) -> Result<Results> {
    let leader = ensemble.leader()?;
    let pids = ensemble.pids();
    let failover = ["--failover", "--seconds", "8", "--kill-pid", &pids[leader]];
    let report = bench(ensemble, &failover)?;
    ensemble.restart(leader)?;
    ready(ensemble)?;
    thread::sleep(SETTLE);
    Ok(vec![
        ("gap in the writes, ms", number(&report, "gap_at_kill_ms")),
        ("longest at any time, ms", number(&report, "longest_gap_ms")),
    ])
}

/// How many times per second the disk makes 512 bytes durable.
fn sync_rate() -> Result<f64> {
    let probe = format!("--fsync-probe={}", folder().display());
    let report = run_bench(&["bench", "--json", "--seconds=1", &probe])?;
    Ok(number(&report, "per_second"))
}
