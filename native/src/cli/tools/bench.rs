//! `otterkeeper bench`: a load generator for servers that speak ZooKeeper's protocol. Each connection keeps a
//! number of requests outstanding and sends a new one for each reply. Further measurements are the gap in writes when a
//! server fails, the number of durable writes that the disk makes in a second, and the same load on servers that do the
//! least there is to do.
//!
//! It shares no code with the server, so that a mistake in one of them does not hide in both.

mod failover;
mod floor;
mod histogram;
mod link;
mod load;
#[cfg(feature = "tls")]
mod reconnect;
mod sync_rate;
pub(crate) mod usage;
mod wire;

use core::net::SocketAddr;
use core::ops::RangeInclusive;
use core::time::Duration;
use std::net::ToSocketAddrs;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::{Context, bail};
use clap::builder::TypedValueParser;
use hdrhistogram::Histogram;
use indicatif::ProgressBar;
use serde_json::{Value, json};

use self::floor::Floor;
use self::link::Link;
use self::load::Stage;
use self::wire::{Keys, Session, Template};
use crate::cli::console::progress::styled_progress;

/// Limit on the wait for a reply while the znodes are created.
const SETUP_SILENCE: Duration = Duration::from_secs(10);
/// Number of outstanding requests while the znodes are created.
const SETUP_WINDOW: u32 = 100;

/// Benchmark one or more servers of a cluster over the ZooKeeper protocol.
#[derive(clap::Args, Debug)]
pub(crate) struct Args {
    /// ZooKeeper client addresses of the servers. Connections are distributed across them in this order.
    #[arg(
        long = "zk",
        alias = "servers",
        value_name = "HOST:PORT,...",
        value_delimiter = ',',
        default_value = "127.0.0.1:2181"
    )]
    servers: Vec<String>,
    /// Number of connections, each with its own session.
    #[arg(long, short, default_value_t = 16, value_parser = within(1..=100_000))]
    connections: u32,
    /// Number of outstanding requests on each connection.
    #[arg(long, short, default_value_t = 1, value_parser = within(1..=10_000))]
    window: u32,
    /// Percentage of reads (getData). All other requests are writes (setData).
    #[arg(long, value_name = "PERCENT", default_value_t = 0, value_parser = within(0..=100))]
    reads: u32,
    /// Make a tenth of all requests creates, and another tenth deletes. --reads applies to the rest.
    #[arg(long, conflicts_with_all = ["floor", "failover"])]
    churn: bool,
    /// Send this many requests per second in total, whether or not earlier ones have been answered.
    #[arg(long, value_parser = within(1..=100_000_000), conflicts_with_all = ["window", "failover"])]
    rate: Option<u32>,
    /// Size of each value in bytes.
    #[arg(long, default_value_t = 100, value_parser = within(0..=1_000_000))]
    value_bytes: u32,
    /// Number of znodes that are read and written at random.
    #[arg(long, default_value_t = 1_000, value_parser = within(1..=100_000_000))]
    keys: u32,
    /// Parent of these znodes. It is created if it is missing.
    #[arg(long, default_value = "/bench")]
    root: String,
    /// Skip creating the znodes, because an earlier run with the same --keys has left them.
    #[arg(long, conflicts_with = "churn")]
    reuse: bool,
    /// Write a different random value each time, so that snapshots cannot compress them.
    #[arg(long)]
    random_values: bool,
    /// Seconds of warm-up before the measurement.
    #[arg(long, value_name = "SECONDS", default_value = "0.7", value_parser = seconds)]
    warm_up: Duration,
    /// Duration of the measurement in seconds.
    #[arg(long, value_name = "SECONDS", default_value = "3", value_parser = seconds)]
    seconds: Duration,
    /// Seed for the random choices.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// PID of a server on this machine whose CPU time is reported. Can be repeated.
    #[arg(long, value_name = "PID")]
    server_pid: Vec<u32>,
    /// Measure the longest gap in the writes of one client, which first connects to a follower.
    #[arg(long, conflicts_with_all = ["fsync_probe", "reads", "connections", "window"])]
    failover: bool,
    /// With --failover: process to kill with SIGKILL during the measurement.
    #[arg(long, value_name = "PID", requires = "failover")]
    kill_pid: Option<u32>,
    /// With --kill-pid: seconds until the process is killed.
    #[arg(
        long,
        value_name = "SECONDS",
        default_value = "2.5",
        requires = "kill_pid"
    )]
    #[arg(value_parser = seconds)]
    after: Duration,
    /// Measure the rate of durable 512-byte writes to a file in this directory.
    #[arg(long, value_name = "DIRECTORY")]
    fsync_probe: Option<PathBuf>,
    /// Measure this machine instead of a server: run the same load on three minimal servers that only parse, sync to this
    /// directory, replicate and reply.
    #[arg(long, value_name = "DIRECTORY", conflicts_with_all = ["servers", "server_pid", "failover", "fsync_probe"])]
    floor: Option<PathBuf>,
    /// Measure how long all connections take to resume their sessions at once over TLS. The file contains the certificate
    /// authority that signed the servers' certificates.
    #[cfg(feature = "tls")]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["floor", "failover", "fsync_probe", "reads", "window", "churn", "rate"])]
    tls_reconnect: Option<PathBuf>,
    /// Print the results as one line of JSON.
    #[arg(long)]
    json: bool,
}

impl Args {
    fn keys(&self) -> Keys<'_> {
        Keys::new(&self.root, self.keys)
    }

    fn write(&self, value: &[u8]) -> Template {
        Template::set_data(self.keys(), value, self.random_values)
    }
}

/// Runs the measurement and prints it.
///
/// # Errors
/// If a server cannot be reached, opens no session, or refuses to create the znodes.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let figures = if let Some(directory) = &args.fsync_probe {
        let (rate, latencies) = sync_rate::run(directory, args.seconds)
            .with_context(|| format!("cannot measure the disk at {}", directory.display()))?;
        json!({
            "kind": "fsync",
            "bytes": 512,
            "per_second": round(rate),
            "latency": percentiles(&latencies),
        })
    } else if args.failover {
        measure_failover(args)?
    } else {
        measure_load(args)?
    };
    if args.json {
        println!("{figures}")
    } else {
        print_plainly(&figures, 0)
    }
    Ok(ExitCode::SUCCESS)
}

fn measure_load(args: &Args) -> anyhow::Result<Value> {
    #[cfg(feature = "tls")]
    if let Some(authority) = &args.tls_reconnect {
        return reconnect::run(&addresses(&args.servers)?, args.connections, authority);
    }
    let value = value(args.value_bytes);
    let floor = match &args.floor {
        Some(directory) => Some(Floor::start(directory, &value).with_context(|| {
            format!("cannot start servers with logs in {}", directory.display())
        })?),
        None => None,
    };
    let servers = match &floor {
        Some(floor) => vec![floor.address],
        None => addresses(&args.servers)?,
    };
    if floor.is_none() {
        set_up(args, &servers, &value)?;
    }
    let plan = load::Plan {
        servers: &servers,
        connections: args.connections as usize,
        window: args.rate.map_or(args.window as usize, |_| 0),
        reads_percent: args.reads,
        keys: args.keys,
        read: Template::get_data(args.keys()),
        write: args.write(&value),
        churn: args.churn.then(|| {
            let root = churn_root(args);
            let keys = Keys::new(&root, args.connections);
            [
                Template::create_key(keys, &value),
                Template::delete_key(keys),
            ]
        }),
        interval: (args.rate).map(|rate| Duration::from_secs(args.connections.into()) / rate),
        warm_up: args.warm_up,
        span: args.seconds,
        pids: &args.server_pid,
        floor: floor.as_ref(),
        seed: args.seed,
    };
    let bar = styled_progress(Some(args.seconds.as_millis() as u64), "{bar:40} {msg}");
    let figures =
        load::run(&plan, &mut |stage| show(&bar, &stage)).context("the benchmark failed")?;
    bar.finish_and_clear();
    if floor.is_none() {
        eprintln!(
            "{}{} znodes remain under {}: delete them with `otterkeeper deleteall {}`",
            if args.churn { "more than " } else { "" },
            args.keys,
            args.root,
            args.root
        );
    }
    Ok(report(args, &figures, servers.len(), floor.is_some()))
}

/// The parent of the znodes that come and go. It is new for each run, because a run can leave some behind.
fn churn_root(args: &Args) -> String {
    format!("{}/churn-{}", args.root, std::process::id())
}

fn report(args: &Args, figures: &load::Figures, servers: usize, is_floor: bool) -> Value {
    let operations = figures.reads.len() + figures.writes.len();
    let per_100k = |seconds: f64| round(seconds * 100_000.0 / operations.max(1) as f64);
    let refused: Vec<_> = figures
        .errors
        .iter()
        .map(|(code, count)| json!([code, count]))
        .collect();
    let mut report = json!({
        "kind": if is_floor { "floor" } else { "load" },
        "servers": servers,
        "connections": args.connections,
        "window": args.window,
        "reads_percent": args.reads,
        "value_bytes": args.value_bytes,
        "keys": args.keys,
        "seconds": round(figures.seconds),
        "operations": operations,
        "per_second": round(operations as f64 / figures.seconds),
        "refused": refused,
        "lost_connections": figures.lost_connections,
        "client_cpu_s": round(figures.client_cpu),
        "client_cpu_s_per_100k": per_100k(figures.client_cpu),
    });
    if !figures.reads.is_empty() {
        report["read"] = percentiles(&figures.reads);
    }
    if !figures.writes.is_empty() {
        report["write"] = percentiles(&figures.writes);
    }
    if is_floor || !args.server_pid.is_empty() {
        report["server_cpu_s"] = round(figures.server_cpu);
        report["server_cpu_s_per_100k"] = per_100k(figures.server_cpu);
    }
    report
}

fn measure_failover(args: &Args) -> anyhow::Result<Value> {
    let servers = addresses(&args.servers)?;
    let value = value(args.value_bytes);
    set_up(args, &servers, &value)?;
    let plan = failover::Plan {
        servers: &servers,
        write: args.write(&value),
        keys: args.keys,
        span: args.seconds,
        kill: args.kill_pid.map(|pid| (pid, args.after)),
    };
    let figures = failover::run(&plan).context("cannot measure the failover")?;
    let ms = |span: Duration| round(span.as_secs_f64() * 1_000.0);
    Ok(json!({
        "kind": "failover",
        "longest_gap_ms": ms(figures.longest_gap),
        "gap_began_ms": ms(figures.gap_began),
        "gap_at_kill_ms": figures.gap_at_kill.map(ms),
        "killed_ms": figures.killed.map(ms),
        "writes": figures.writes,
        "refused": figures.errors,
        "lost_connections": figures.lost_connections,
        "lost_sessions": figures.lost_sessions,
    }))
}

/// Creates the root and all znodes, then waits until every server has them, so that no read fails.
fn set_up(args: &Args, servers: &[SocketAddr], value: &[u8]) -> anyhow::Result<()> {
    const NODE_EXISTS: i32 = -110;
    if !args.root.starts_with('/') || args.root.ends_with('/') {
        bail!(
            "--root {} must start with a slash and must not end with one",
            args.root
        );
    }
    let refused = |path: &str, code: i32| match code {
        0 | NODE_EXISTS => Ok(()),
        _ => bail!("the server refused to write {path}: error {code}"),
    };
    let mut link = open(servers[0], &args.servers[0])?;
    refused(
        &args.root,
        link.call(&Template::create(&args.root, b""), 0, 0)?,
    )?;
    if args.churn {
        let root = churn_root(args);
        refused(&root, link.call(&Template::create(&root, b""), 0, 0)?)?;
    }
    let write = args.write(value);
    let missing = if args.reuse { 0 } else { args.keys };
    for first in (0..missing).step_by(SETUP_WINDOW as usize) {
        let keys = first..args.keys.min(first + SETUP_WINDOW);
        for key in keys.clone() {
            link.queue(&Template::create(&args.keys().path(key), value), 0, 0);
        }
        // An earlier run may have left values of another size.
        let mut earlier = Vec::new();
        for key in keys {
            match link.answer()? {
                NODE_EXISTS if 0 < args.reads => earlier.push(key),
                code => refused(&args.keys().path(key), code)?,
            }
        }
        earlier.iter().for_each(|&key| link.queue(&write, key, 0));
        for key in earlier {
            refused(&args.keys().path(key), link.answer()?)?;
        }
    }
    link.close();
    for (&server, name) in servers.iter().zip(&args.servers) {
        let mut link = open(server, name)?;
        let code = link.call(&Template::sync(&args.root), 0, 0)?;
        link.close();
        if code != 0 {
            bail!("{name} did not catch up with its leader: error {code}");
        }
    }
    Ok(())
}

fn open(server: SocketAddr, name: &str) -> anyhow::Result<Link> {
    Link::open(server, Session::default(), SETUP_SILENCE).with_context(|| {
        format!(
            "cannot open a session at {name}: check that a server is listening there for ZooKeeper clients and has a leader, or specify one with --zk"
        )
    })
}

fn addresses(names: &[String]) -> anyhow::Result<Vec<SocketAddr>> {
    let resolve = |name: &String| -> anyhow::Result<SocketAddr> {
        let mut found = name
            .to_socket_addrs()
            .with_context(|| format!("{name} is not HOST:PORT"))?;
        found
            .next()
            .with_context(|| format!("{name} does not resolve to an address"))
    };
    names.iter().map(resolve).collect()
}

/// Data that cannot be compressed, and is equal in every run.
fn value(length: u32) -> Vec<u8> {
    let mut state = 0x9E37_79B9_7F4A_7C15_u64;
    let next = |_| {
        state = state
            .wrapping_mul(0x5851_F42D_4C95_7F2D)
            .wrapping_add(0x1405_7B7E_F767_814F);
        (state >> 56) as u8
    };
    (0..length).map(next).collect()
}

fn within(range: RangeInclusive<u32>) -> impl TypedValueParser<Value = u32> {
    clap::value_parser!(u32).range(i64::from(*range.start())..=i64::from(*range.end()))
}

fn seconds(text: &str) -> Result<Duration, String> {
    let seconds = text
        .parse()
        .map_err(|_| format!("{text} is not a number of seconds"))?;
    Duration::try_from_secs_f64(seconds).map_err(|error| error.to_string())
}

fn show(bar: &ProgressBar, stage: &Stage) {
    match stage {
        Stage::Opening => bar.set_message("opening sessions"),
        Stage::WarmUp => bar.set_message("warming up"),
        Stage::Measuring {
            elapsed,
            operations,
        } => {
            bar.set_position(elapsed.as_millis() as u64);
            bar.set_message(format!(
                "{:.0} operations per second",
                *operations as f64 / elapsed.as_secs_f64()
            ));
        }
    }
}

/// Latencies in microseconds.
fn percentiles(latencies: &Histogram<u64>) -> Value {
    let us = |ns: u64| round(ns as f64 / 1_000.0);
    json!({
        "count": latencies.len(),
        "p50_us": us(latencies.value_at_quantile(0.5)),
        "p90_us": us(latencies.value_at_quantile(0.9)),
        "p99_us": us(latencies.value_at_quantile(0.99)),
        "p999_us": us(latencies.value_at_quantile(0.999)),
        "max_us": us(latencies.max()),
    })
}

/// Rounds to three decimal places.
fn round(figure: f64) -> Value {
    json!((figure * 1_000.0).round() / 1_000.0)
}

/// Prints one `name value` a line. Nested values are indented.
fn print_plainly(figures: &Value, depth: usize) {
    let Value::Object(fields) = figures else {
        return;
    };
    for (name, value) in fields {
        let name = name.replace('_', " ");
        if value.is_object() {
            println!("{:indent$}{name}", "", indent = depth * 2);
            print_plainly(value, depth + 1);
        } else {
            let text = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            println!("{:indent$}{name:<24}{text}", "", indent = depth * 2);
        }
    }
}
