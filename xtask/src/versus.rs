//! `cargo xtask versus`: Otterkeeper beside ZooKeeper 3.9.5 on this machine, three processes each, in turn,
//! with the same load from `otterkeeper bench`. Beside them stands the floor: servers that do the
//! least there is to do. The figure of a cell is the median of its rounds, and the results are ratios of medians, because a machine's speed drifts.

mod client;
mod deployed;
mod ensemble;
mod large;
mod memory;
mod observe;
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
use comfy_table::{CellAlignment, Table, presets};
use serde_json::{Value, json};

use self::ensemble::{Ensemble, Kind};
use crate::screen::say;
use crate::step::Step;

/// Seconds of mixed load on a fresh ensemble before the measurement: a Java virtual machine compiles its hot
/// code in that time.
const WARM_UP: &str = "10";
/// Pause between the death of one server and the next.
const SETTLE: Duration = Duration::from_secs(3);

/// What to measure, and how often.
#[derive(clap::Args, Default)]
pub(crate) struct Args {
    /// Number of rounds; each starts both ensembles from scratch
    #[arg(long, default_value_t = 3)]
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
    /// Connects all clients to the leader, as with the floor server. By default they are spread over the members,
    /// starting with a follower
    #[arg(long)]
    at_leader: bool,
    /// Adds workloads with 90% reads
    #[arg(long)]
    mix: bool,
    /// Measures only this system
    #[arg(long, value_name = "NAME")]
    only: Option<Kind>,
    /// Measures the server packaged by `cargo xtask dist`, instead of building one
    #[arg(long)]
    packed: bool,
    /// Instead measures memory per session, watch and znode, and the time for startup, session creation and watch fan-out
    #[arg(long)]
    memory: bool,
    /// Instead measures uneven load and overload alongside a light reader, on disks whose sync takes 1 ms (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    deployed: bool,
    /// Instead measures large trees of several shapes on a real disk: speed, memory, restarts and backups (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    large: bool,
    /// Instead measures queues, locks and settings with our clients and with Curator (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    recipes: bool,
    /// Instead measures lists, transactions and large values from clients that wait for each
    /// reply, on a real disk (Linux)
    #[arg(long, group = "compared", conflicts_with = "memory")]
    traffic: bool,
    /// With --large: the number of znodes in each tree
    #[arg(long, default_value_t = 5_000_000, requires = "large")]
    znodes: u32,
    /// With --large: seconds of writes, which should include several snapshots
    #[arg(long, default_value_t = 60, requires = "large")]
    write_seconds: u32,
    /// Measures this server, such as an earlier release, instead of building one
    #[arg(long, value_name = "FILE", conflicts_with = "packed")]
    program: Option<PathBuf>,
    /// With --deployed, --large or --traffic: measures this server too, such as an earlier release.
    /// With --recipes: this build of the Rust client's example `load`
    #[arg(long, value_name = "FILE", requires = "compared")]
    baseline: Option<PathBuf>,
    /// With --deployed: multiplies the size of each load, to see how memory grows
    #[arg(long, default_value_t = 1, requires = "deployed")]
    scale: usize,
    /// With --deployed, --large, --recipes or --traffic: runs only the loads whose names contain
    /// one of these strings
    #[arg(
        long,
        value_name = "TEXT,...",
        value_delimiter = ',',
        requires = "compared"
    )]
    load: Vec<String>,
}

impl Args {
    fn selects(&self, load: &str) -> bool {
        self.load.is_empty() || self.load.iter().any(|part| load.contains(part))
    }
}

/// One row of the table: a kind of load.
struct Cell {
    reads_percent: u32,
    connections: u32,
    window: u32,
    /// Reports of `otterkeeper bench`, a list for each kind of server.
    runs: [Vec<Value>; 2],
    /// The same for the floor.
    floor: Vec<Value>,
}

/// Measures both servers and prints the table, and one line of JSON last. `packed` is the server in the packages.
pub(crate) fn versus(args: &Args, packed: &Path) -> Result<ExitCode> {
    let program = match args.packed {
        true if !packed.is_file() => {
            bail!("there is no packaged server yet: run `cargo xtask dist` first")
        }
        true => packed.to_owned(),
        false => args.program.clone().map_or_else(build_server, Ok)?,
    };
    take(&program)?;
    let kinds = args.only.map_or(Kind::ALL.to_vec(), |kind| vec![kind]);
    if kinds.contains(&Kind::ZooKeeper) {
        zookeeper::install()?;
    }
    if args.deployed || args.large || args.recipes || args.traffic || args.memory {
        let held = if args.deployed {
            deployed::measure(&kinds, args)?
        } else if args.recipes {
            recipes::measure(&kinds, args)?
        } else if args.traffic {
            traffic::measure(&kinds, args)?
        } else if args.large {
            large::measure(&kinds, args)?
        } else {
            memory::measure(&kinds)?
        };
        return Ok(ExitCode::from(u8::from(!held)));
    }
    let mut cells = cells(args.mix);
    let mut syncs = Vec::new();
    for round in 1..=args.rounds {
        for &kind in &kinds {
            syncs.push(sync_rate()?);
            let ensemble = start(kind)?;
            for cell in &mut cells {
                let report = cell.measure(&ensemble, args)?;
                tell(round, kind.name(), cell, &report);
                cell.runs[kind as usize].push(report);
                if kinds.last() == Some(&kind) {
                    // At once, because the speed of a machine drifts within a minute.
                    let report =
                        run_bench(&cell.load(args, &["--floor", &folder().to_string_lossy()]))?;
                    tell(round, "floor", cell, &report);
                    cell.floor.push(report);
                }
            }
            ensemble.stop();
        }
    }
    let mut gaps = [Vec::new(), Vec::new()];
    if args.kills > 0 {
        for &kind in &kinds {
            gaps[kind as usize] = kill_leaders(kind, args.kills)?;
        }
    }
    let result = result(&cells, &syncs, &gaps);
    fs::write(folder().join("result.json"), format!("{result}\n"))?;
    println!("\n{}\n", table(&cells));
    print_disk_and_gaps(&syncs, &gaps);
    println!("{result}");
    Ok(ExitCode::SUCCESS)
}

fn tell(round: usize, what: &str, cell: &Cell, report: &Value) {
    let rate = number(report, "per_second");
    say(&format!(
        "     round {round}, {what}, {}: {rate:.0}/s",
        cell.name()
    ));
}

/// Builds the server without the page.
pub(crate) fn build_server() -> Result<PathBuf> {
    let build = ["build", "--release", "-p", "otterkeeper"];
    Step::cargo("build the server", &build).run()?;
    Ok(crate::target("release/otterkeeper"))
}

/// Makes a program the one that is measured.
fn take(program: &Path) -> Result<()> {
    fs::create_dir_all(folder())?;
    fs::copy(program, server()).with_context(|| format!("cannot copy {}", program.display()))?;
    Ok(())
}

/// Lets a program serve all loads and lose a leader, which starts again, so that its compiler can learn from it.
pub(crate) fn exercise(program: &Path) -> Result<()> {
    take(program)?;
    let mut ensemble = start(Kind::Otterkeeper)?;
    let args = Args {
        seconds: 3,
        value_bytes: 100,
        ..Args::default()
    };
    for cell in cells(true) {
        cell.measure(&ensemble, &args)?;
    }
    kill_leader(&mut ensemble)?;
    ensemble.stop();
    Ok(())
}

/// Installs ZooKeeper if it is missing, and returns the folder of its jars.
pub(crate) fn zookeeper() -> Result<PathBuf> {
    zookeeper::install()
}

/// Installs other versions of ZooKeeper, and returns the class path of each.
pub(crate) fn other_zookeepers() -> Result<Vec<(String, String)>> {
    zookeeper::others()
}

/// The folder of everything that this command installs and writes.
fn folder() -> PathBuf {
    crate::target("versus")
}

/// The program that is measured.
fn server() -> PathBuf {
    folder().join("program")
}

fn cells(mix: bool) -> Vec<Cell> {
    let mut cells = Vec::new();
    for reads_percent in [0, 100, 90] {
        for (connections, window) in [(1, 1), (16, 1), (64, 16)] {
            if reads_percent != 90 || mix {
                cells.push(Cell {
                    reads_percent,
                    connections,
                    window,
                    runs: [Vec::new(), Vec::new()],
                    floor: Vec::new(),
                });
            }
        }
    }
    cells
}

impl Cell {
    fn name(&self) -> String {
        let what = match self.reads_percent {
            0 => "write".to_owned(),
            100 => "read".to_owned(),
            percent => format!("{percent} % read"),
        };
        format!("{what} {}x{}", self.connections, self.window)
    }

    /// The arguments for `otterkeeper bench`. `servers` says what is measured.
    fn load(&self, args: &Args, servers: &[&str]) -> Vec<String> {
        let numbers = [
            ("--reads", self.reads_percent),
            ("--connections", self.connections),
            ("--window", self.window),
            ("--seconds", args.seconds),
            ("--value-bytes", args.value_bytes),
        ];
        let mut arguments = vec!["bench".to_owned(), "--json".to_owned()];
        arguments.extend(servers.iter().map(|&argument| argument.to_owned()));
        for (name, number) in numbers {
            arguments.extend([name.to_owned(), number.to_string()]);
        }
        arguments
    }

    fn measure(&self, ensemble: &Ensemble, args: &Args) -> Result<Value> {
        let servers = placed(ensemble.addresses(), ensemble.leader()?, args.at_leader);
        let pids = ensemble.pids();
        let mut target = vec!["--zk", &servers];
        target.extend(pids.iter().flat_map(|pid| ["--server-pid", pid]));
        let report = run_bench(&self.load(args, &target))?;
        if report["refused"] != json!([]) || number(&report, "lost_connections") > 0.0 {
            say(&format!("     {} was not clean: {report}", self.name()));
        }
        Ok(report)
    }

    /// The median over the rounds of what `pick` finds in a report.
    fn median(&self, kind: Kind, pick: impl Fn(&Value) -> f64) -> f64 {
        median(self.runs[kind as usize].iter().map(pick).collect())
    }

    fn rate(&self, kind: Kind) -> f64 {
        self.median(kind, |report| number(report, "per_second"))
    }

    /// The rate beside that of the floor.
    fn of_floor(&self, kind: Kind) -> f64 {
        self.rate(kind) / rate(&self.floor)
    }

    fn cpu(&self, kind: Kind) -> f64 {
        self.median(kind, |report| number(report, "server_cpu_s_per_100k"))
    }

    /// A percentile of the writes, or of the reads where there are any.
    fn latency(&self, kind: Kind, percentile: &str) -> f64 {
        let what = if self.reads_percent == 0 {
            "write"
        } else {
            "read"
        };
        self.median(kind, |report| number(&report[what], percentile))
    }
}

/// The servers of a load, which its clients take in turn. The role of a single client's server decides about its speed, so
/// it is not left to the election.
fn placed(mut addresses: Vec<String>, leader: usize, at_leader: bool) -> String {
    if at_leader {
        return addresses.swap_remove(leader);
    }
    addresses.rotate_left(leader + 1);
    addresses.join(",")
}

/// Starts a fresh ensemble and warms it up.
fn start(kind: Kind) -> Result<Ensemble> {
    say(&format!(".... three processes of {}", kind.name()));
    let ensemble = Ensemble::start(kind)?;
    warm_up(&ensemble)?;
    Ok(ensemble)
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

/// The gap in the writes of one client, for each killed leader.
fn kill_leaders(kind: Kind, kills: usize) -> Result<Vec<f64>> {
    let mut ensemble = start(kind)?;
    let mut gaps = Vec::new();
    for kill in 1..=kills {
        let gap = kill_leader(&mut ensemble)?;
        say(&format!(
            "     {}, kill {kill}: {gap:.0} ms without a write",
            kind.name()
        ));
        gaps.push(gap);
    }
    ensemble.stop();
    Ok(gaps)
}

/// Kills the leader under the writes of one client, starts it again, and returns the gap that this caused, in ms.
fn kill_leader(ensemble: &mut Ensemble) -> Result<f64> {
    let leader = ensemble.leader()?;
    let pids = ensemble.pids();
    let failover = ["--failover", "--seconds", "8", "--kill-pid", &pids[leader]];
    let report = bench(ensemble, &failover)?;
    ensemble.restart(leader)?;
    ready(ensemble)?;
    thread::sleep(SETTLE);
    let longest = number(&report, "longest_gap_ms");
    say(&format!(
        "     {longest:.0} ms was the longest gap at any moment"
    ));
    Ok(number(&report, "gap_at_kill_ms"))
}

/// How many times a second the disk makes 512 bytes durable.
fn sync_rate() -> Result<f64> {
    fs::create_dir_all(folder())?;
    let folder = folder();
    let folder = folder.to_string_lossy();
    let probe = ["bench", "--json", "--seconds", "1", "--fsync-probe"];
    let report = run_bench(&[&probe[..], &[&*folder]].concat())?;
    Ok(number(&report, "per_second"))
}

fn bench(ensemble: &Ensemble, arguments: &[&str]) -> Result<Value> {
    let servers = ensemble.servers();
    let mut all = vec!["bench", "--json", "--servers", &servers];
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

fn table(cells: &[Cell]) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::ASCII_MARKDOWN);
    table.set_header([
        "three nodes",
        "ZooKeeper ops/s",
        "Otterkeeper ops/s",
        "ratio",
        "of the floor",
        "p50 us",
        "ours",
        "p99 us",
        "ours",
        "CPU s/100k",
        "ours",
        "ratio",
    ]);
    for cell in cells {
        let [zk, otter] = Kind::ALL;
        let row = [
            cell.name(),
            format!("{:.0}", cell.rate(zk)),
            format!("{:.0}", cell.rate(otter)),
            format!("{:.2}", cell.rate(otter) / cell.rate(zk)),
            format!("{:.2}", cell.of_floor(otter)),
            format!("{:.0}", cell.latency(zk, "p50_us")),
            format!("{:.0}", cell.latency(otter, "p50_us")),
            format!("{:.0}", cell.latency(zk, "p99_us")),
            format!("{:.0}", cell.latency(otter, "p99_us")),
            format!("{:.2}", cell.cpu(zk)),
            format!("{:.2}", cell.cpu(otter)),
            format!("{:.3}", cell.cpu(otter) / cell.cpu(zk)),
        ];
        // A server that did not run has no figures.
        table.add_row(row.map(|figure| figure.replace("NaN", "-")));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}

fn print_disk_and_gaps(syncs: &[f64], gaps: &[Vec<f64>; 2]) {
    let rate = median(syncs.to_vec());
    println!("the disk syncs 512 bytes {rate:.0} times per second");
    for (kind, gaps) in Kind::ALL.iter().zip(gaps).filter(|it| !it.1.is_empty()) {
        let name = kind.name();
        println!("{name} write gaps after killing the leader, ms: {gaps:.0?}");
    }
}

fn result(cells: &[Cell], syncs: &[f64], gaps: &[Vec<f64>; 2]) -> Value {
    let [zk, otter] = Kind::ALL;
    let cell = |cell: &Cell| {
        json!({
            "cell": cell.name(),
            "ratio": cell.rate(otter) / cell.rate(zk),
            "cpu_ratio": cell.cpu(otter) / cell.cpu(zk),
            "of_floor": cell.of_floor(otter),
            "floor": cell.floor,
            zk.name(): cell.runs[zk as usize],
            otter.name(): cell.runs[otter as usize],
        })
    };
    json!({
        "kind": "versus",
        "cells": cells.iter().map(cell).collect::<Vec<_>>(),
        "syncs_per_second": syncs,
        "gaps_ms": { zk.name(): gaps[zk as usize], otter.name(): gaps[otter as usize] },
    })
}

/// The median rate of some reports.
fn rate(reports: &[Value]) -> f64 {
    let rates = reports.iter().map(|report| number(report, "per_second"));
    median(rates.collect())
}

fn number(report: &Value, name: &str) -> f64 {
    report[name].as_f64().unwrap_or(f64::NAN)
}

/// The median; not a number for an empty list.
fn median(mut figures: Vec<f64>) -> f64 {
    figures.sort_by(f64::total_cmp);
    let Some(last) = figures.len().checked_sub(1) else {
        return f64::NAN;
    };
    f64::midpoint(figures[last / 2], figures[last.div_ceil(2)])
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
