//! `cargo xtask versus --traffic`: the requests of applications, from clients that wait for each
//! reply. All ensembles stay up, so ZooKeeper stays warm while the rounds alternate.

use std::path::Path;

use anyhow::Result;
use xtask::screen::say;

use super::ensemble::{Ensemble, Kind, Setup, certificates};
use super::observe::Results;
use super::results::{Contestant, conclude};
use super::{Args, folder, number, ready, run_bench};

/// ZooKeeper is warm once this many runs in a row have not beaten its best rate by `RISE`.
const LEVEL_RUNS: usize = 2;
const RISE: f64 = 1.05;
const MOST_WARM_UP_RUNS: usize = 20;

/// The name of each load, and its flags for `otterkeeper bench --traffic`.
#[rustfmt::skip]
const LOADS: [(&str, &str); 14] = [
    ("list 10 short names", "list -c=32 --keys=10"),
    ("list 500 short names", "list -c=32 --keys=500"),
    ("list 500 long names", LONG_LIST),
    ("list 100,000 short names, 4 clients", "list -c=4 --keys=100000"),
    ("list 100,000 long names, 4 clients", "list -c=4 --keys=100000 --name-bytes=180"),
    ("watch 500 long names, and list them again", "discovery -c=32 --keys=500 --name-bytes=180"),
    ("rewrite 1 kB, and read it three times", "state -c=32 --value-bytes=1000"),
    ("rewrite 50 kB, and read it three times", STATE),
    ("rewrite 1 MB, and read it three times, 4 clients", "state -c=4 --value-bytes=1000000 --warm-up=3"),
    ("a multi of 100 creates, and one of 100 deletes", "multi -c=32"),
    ("a replicated table's insert", "insert -c=32"),
    ("connect, register, close", "sessions -c=32"),
    ("read with a watch, write, get the event", "watch -c=32"),
    ("sync, then read", "sync -c=32"),
];
const TLS_LOADS: [(&str, &str); 2] = [
    ("TLS: list 500 long names", LONG_LIST),
    ("TLS: rewrite 50 kB, and read it three times", STATE),
];
const LONG_LIST: &str = "list -c=32 --keys=500 --name-bytes=180";
/// Between its rounds, a member is quiet and returns the memory of its log. Getting it back takes
/// the first seconds of a load with large values.
const STATE: &str = "state -c=32 --value-bytes=50000 --warm-up=3";

/// Measures these servers, and prints a table. Returns whether Otterkeeper ran every load.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut contestants = Contestant::all(kinds, args);
    let mut floor = Contestant::floor();
    // With TLS, ZooKeeper uses another network library, so those loads get their own ensembles.
    for (loads, tls) in [(&LOADS[..], None), (&TLS_LOADS, Some(certificates()?))] {
        let loads = Vec::from_iter(loads.iter().filter(|(name, _)| args.selects(name)));
        if loads.is_empty() {
            continue;
        }
        let started = contestants
            .iter()
            .map(|contestant| Target::start(contestant, tls.as_deref()));
        let targets = started.collect::<Result<Vec<_>>>()?;
        for (name, load) in loads {
            say(&format!(".... {name}"));
            let run = |target: &[String]| {
                let results = bench(load, target, args.seconds);
                results
                    .inspect_err(|error| say(&format!("     {error:#}")))
                    .ok()
            };
            for target in &targets {
                if target.ensemble.kind() == Kind::ZooKeeper {
                    warm_up(|| Some(run(&target.flags)?[0].1));
                }
            }
            for _ in 0..args.rounds {
                for (contestant, target) in contestants.iter_mut().zip(&targets) {
                    contestant
                        .results
                        .push(((*name).into(), run(&target.flags)));
                }
                if tls.is_none() && (load.starts_with("list") || load.starts_with("state")) {
                    let flags = [format!("--floor={}", folder().display())];
                    floor.results.push(((*name).into(), run(&flags)));
                }
            }
        }
    }
    contestants.push(floor);
    Ok(conclude(&contestants))
}

/// An ensemble, and the flags that direct a load at it.
struct Target {
    ensemble: Ensemble,
    flags: Vec<String>,
}

impl Target {
    fn start(contestant: &Contestant, certificates: Option<&Path>) -> Result<Self> {
        let setup = Setup {
            folder: folder().join("traffic").join(contestant.name),
            program: contestant.program.clone(),
            certificates: certificates.map(Path::to_owned),
            heap_gib: 2,
            ..Setup::default()
        };
        let ensemble = Ensemble::start_with(contestant.kind, setup)?;
        ready(&ensemble)?;
        let mut flags = match certificates {
            Some(folder) => vec![
                format!("--zk={}", ensemble.secure_servers()),
                format!("--tls-ca={}/server.pem", folder.display()),
            ],
            None => vec![format!("--zk={}", ensemble.servers())],
        };
        flags.extend(
            ensemble
                .pids()
                .iter()
                .map(|pid| format!("--server-pid={pid}")),
        );
        Ok(Self { ensemble, flags })
    }
}

/// The rate, and then the CPU time.
fn bench(load: &str, target: &[String], seconds: u32) -> Result<Results> {
    let seconds = format!("--seconds={seconds}");
    let mut arguments = vec!["bench", "--json", &seconds, "--traffic"];
    arguments.extend(load.split(' ').chain(target.iter().map(String::as_str)));
    let report = run_bench(&arguments)?;
    Ok(vec![
        ("rounds a second", number(&report, "per_second")),
        (
            "servers' CPU per round, µs",
            number(&report, "server_cpu_us"),
        ),
    ])
}

/// Repeats a load until its rate stops rising, or until it fails.
fn warm_up(mut rate: impl FnMut() -> Option<f64>) {
    let (mut best, mut level_runs) = (0.0_f64, 0);
    for _ in 0..MOST_WARM_UP_RUNS {
        let Some(rate) = rate() else { return };
        level_runs = if rate > best * RISE {
            0
        } else {
            level_runs + 1
        };
        best = best.max(rate);
        if level_runs == LEVEL_RUNS {
            return;
        }
    }
    say("     ZooKeeper's rate is still rising");
}
