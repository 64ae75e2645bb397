//! `cargo xtask versus`: Otterkeeper beside ZooKeeper 3.9.5 on this machine, three processes each,
//! in turn, with the same load from `otterkeeper bench`. Each result is the median of alternating
//! rounds, because a machine's speed drifts.

mod bad_day;
mod client;
mod deployed;
mod ensemble;
mod interfaces;
mod large;
mod links;
mod memory;
mod observe;
mod pipelines;
mod program;
mod recipes;
mod results;
mod traffic;
mod zookeeper;

use core::time::Duration;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::thread;

use anyhow::{Context, Result, bail};
use clap::Parser;
use serde_json::Value;
use xtask::step::Step;

use self::ensemble::{Ensemble, Kind};

/// Seconds of mixed load on a fresh ensemble before the measurement: a Java virtual machine
/// compiles its hot code in that time.
const WARM_UP: &str = "10";

/// Benchmarks the server against ZooKeeper 3.9.5, with three processes each
#[derive(Parser, Default)]
#[command(name = "cargo xtask versus", bin_name = "cargo xtask versus")]
struct Args {
    /// Number of rounds; each starts both ensembles from scratch. With --bad-day, the default is 1
    #[arg(long, default_value_t = 3, default_value_if("bad_day", "true", "1"))]
    rounds: usize,
    /// Seconds to measure each workload
    #[arg(long, default_value_t = 3)]
    seconds: u32,
    /// Number of leaders to kill when measuring failover
    #[arg(long, default_value_t = 5)]
    kills: usize,
    /// Size of each value in bytes
    #[arg(long, default_value_t = 100)]
    value_bytes: u32,
    /// Connects all clients to the leader, as with the floor server. By default they are spread
    /// over the members, starting with a follower
    #[arg(long)]
    at_leader: bool,
    /// Adds workloads with 90% reads
    #[arg(long)]
    mix: bool,
    /// Measures only this system. With --interfaces, `zookeeper` selects the peers
    #[arg(long, value_name = "NAME")]
    only: Option<Kind>,
    /// Measures the server packaged by `cargo xtask dist`, instead of building one
    #[arg(long)]
    packed: bool,
    /// Instead measures memory per session, watch and znode, and the time for startup, session
    /// creation and watch fan-out
    #[arg(long)]
    memory: bool,
    /// Instead measures uneven load and overload alongside a light reader, on disks whose sync
    /// takes 1 ms (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    deployed: bool,
    /// Instead measures large trees of several shapes on a real disk: speed, memory, restarts and
    /// backups (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    large: bool,
    /// Instead measures queues, locks, caches and settings with our clients and with Curator
    /// (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    recipes: bool,
    /// Instead measures lists, transactions and large values from clients that wait for each
    /// reply, on a real disk (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    traffic: bool,
    /// Instead measures the command line and HTTP against etcd, and the Rust client against the
    /// `zookeeper-client` crate, on loopback and with round trips of 20 ms
    #[arg(long, group = "compared", conflicts_with = "memory")]
    interfaces: bool,
    /// Instead counts disconnects, expired sessions and elections during stalls, slow disks,
    /// overload and crashes (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    bad_day: bool,
    /// With --bad-day: how many of the troubles that need little CPU time run at once
    #[arg(long, default_value_t = 1, requires = "bad_day")]
    #[arg(value_parser = clap::value_parser!(u8).range(1..))]
    jobs: u8,
    /// With --large: the number of znodes in each tree
    #[arg(long, default_value_t = 5_000_000, requires = "large")]
    znodes: u32,
    /// With --large: seconds of writes, which should include several snapshots
    #[arg(long, default_value_t = 60, requires = "large")]
    write_seconds: u32,
    /// Measures this server, such as an earlier release, instead of building one
    #[arg(long, value_name = "FILE", conflicts_with = "packed")]
    program: Option<PathBuf>,
    /// With --bad-day, --deployed, --interfaces, --large or --traffic: measures this server too,
    /// such as an earlier release. With --recipes: this build of the Rust client's example `load`
    #[arg(long, value_name = "FILE", requires = "compared")]
    baseline: Option<PathBuf>,
    /// With --interfaces: the baseline's build of `client-load`. By default, both columns use this
    /// checkout's Rust client
    #[arg(
        long,
        value_name = "FILE",
        requires = "baseline",
        requires = "interfaces"
    )]
    baseline_load: Option<PathBuf>,
    /// With --deployed: multiplies the size of each load, to see how memory grows
    #[arg(long, default_value_t = 1, requires = "deployed")]
    scale: usize,
    /// With --bad-day, --deployed, --interfaces, --large, --recipes or --traffic: runs only the
    /// loads whose names contain one of these strings
    #[arg(
        long,
        value_name = "TEXT,...",
        value_delimiter = ',',
        requires = "compared"
    )]
    load: Vec<String>,
    /// Measures nothing, but serves all loads and loses a leader, for profile-guided optimisation
    #[arg(long, hide = true)]
    exercise: bool,
}

impl Args {
    fn selects(&self, load: &str) -> bool {
        self.load.is_empty() || self.load.iter().any(|part| load.contains(part))
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    xtask::run(|| versus(&args))
}

/// Measures both servers and prints a table.
fn versus(args: &Args) -> Result<ExitCode> {
    let packed = xtask::dist::program();
    let program = if args.packed && !packed.is_file() {
        bail!("there is no packaged server yet: run `cargo xtask dist` first")
    } else if args.packed {
        packed
    } else {
        args.program.clone().map_or_else(build_server, Ok)?
    };
    take(&program)?;
    if args.exercise {
        return pipelines::exercise().map(|()| ExitCode::SUCCESS);
    }
    let kinds = args.only.map_or(Kind::ALL.to_vec(), |kind| vec![kind]);
    if kinds.contains(&Kind::ZooKeeper) && !args.interfaces {
        xtask::install::zookeeper::install()?;
    }
    let held = if args.deployed {
        deployed::measure(&kinds, args)?
    } else if args.bad_day {
        bad_day::measure(&kinds, args)?
    } else if args.recipes {
        recipes::measure(&kinds, args)?
    } else if args.traffic {
        traffic::measure(&kinds, args)?
    } else if args.interfaces {
        interfaces::measure(&kinds, args)?
    } else if args.large {
        large::measure(&kinds, args)?
    } else if args.memory {
        memory::measure(&kinds, args)?
    } else {
        pipelines::measure(&kinds, args)?
    };
    Ok(ExitCode::from(u8::from(!held)))
}

/// Builds the server without the page.
fn build_server() -> Result<PathBuf> {
    let build = ["build", "--release", "-p", "otterkeeper"];
    Step::cargo("build the server", &build).run()?;
    Ok(xtask::target("release/otterkeeper"))
}

/// Makes a program the one that is measured.
fn take(program: &Path) -> Result<()> {
    fs::create_dir_all(folder())?;
    fs::copy(program, server()).with_context(|| format!("cannot copy {}", program.display()))?;
    Ok(())
}

/// The folder of everything that this command writes.
fn folder() -> PathBuf {
    xtask::target("versus")
}

/// The program that is measured.
fn server() -> PathBuf {
    folder().join("program")
}

/// The servers of a load, which its clients take in turn. The role of a single client's server
/// decides about its speed, so it is not left to the election.
fn placed(mut addresses: Vec<String>, leader: usize, at_leader: bool) -> String {
    if at_leader {
        return addresses.swap_remove(leader);
    }
    addresses.rotate_left(leader + 1);
    addresses.join(",")
}

fn warm_up(ensemble: &Ensemble) -> Result<()> {
    ready(ensemble)?;
    let load = [
        "-c",
        "64",
        "-w",
        "16",
        "--reads",
        "50",
        "--seconds",
        WARM_UP,
    ];
    bench(ensemble, &load).map(drop)
}

/// Waits until every server takes sessions and has caught up.
fn ready(ensemble: &Ensemble) -> Result<()> {
    const ATTEMPTS: u32 = 100;
    let touch = ["-c", "3", "--warm-up", "0", "--seconds", "0.01"];
    let mut last = None;
    for _ in 0..ATTEMPTS {
        match bench(ensemble, &touch) {
            Ok(_) => return Ok(()),
            Err(error) => last = Some(error),
        }
        thread::sleep(Duration::from_millis(200));
    }
    let error = last.unwrap_or_else(|| anyhow::anyhow!("no request was sent"));
    Err(error.context(format!(
        "{} is not serving; see {}",
        ensemble.kind().name(),
        ensemble.logs()
    )))
}

fn bench(ensemble: &Ensemble, arguments: &[&str]) -> Result<Value> {
    let servers = ensemble.servers();
    let mut all = vec!["bench", "--json", "--zk", &servers];
    all.extend(arguments);
    run_bench(&all)
}

fn run_bench(arguments: &[impl AsRef<str>]) -> Result<Value> {
    let arguments: Vec<&str> = arguments.iter().map(AsRef::as_ref).collect();
    let mut command = Command::new(server());
    command.args(arguments);
    last_line(command)
}

/// Runs a load generator, and reads the JSON in its last line.
fn last_line(mut command: Command) -> Result<Value> {
    let name = command.get_program().display().to_string();
    let output = command
        .output()
        .with_context(|| format!("cannot start {name}"))?;
    if !output.status.success() {
        let arguments: Vec<_> = command
            .get_args()
            .map(|one| one.to_string_lossy())
            .collect();
        let why = String::from_utf8_lossy(&output.stderr);
        bail!("{name} {}: {why}", arguments.join(" "));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    let line = text.lines().last().unwrap_or_default();
    serde_json::from_str(line).with_context(|| format!("{name} printed {line:?}"))
}

fn number(report: &Value, name: &str) -> f64 {
    report[name].as_f64().unwrap_or(f64::NAN)
}

/// The median; not a number for an empty list.
fn median(mut results: Vec<f64>) -> f64 {
    results.sort_by(f64::total_cmp);
    let Some(last) = results.len().checked_sub(1) else {
        return f64::NAN;
    };
    f64::midpoint(results[last / 2], results[last.div_ceil(2)])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_first_client_has_the_same_role_whichever_member_leads() {
        let addresses = || ["a", "b", "c"].map(String::from).to_vec();
        let spread = [0, 1, 2].map(|leader| placed(addresses(), leader, false));
        assert_eq!(spread, ["b,c,a", "c,a,b", "a,b,c"]);
        assert_eq!(placed(addresses(), 1, true), "b");
    }

    #[test]
    fn the_median_of_odd_even_and_none() {
        assert_eq!(median(vec![3.0, 1.0, 2.0]), 2.0);
        assert_eq!(median(vec![4.0, 1.0]), 2.5);
        assert!(median(Vec::new()).is_nan());
    }
}
