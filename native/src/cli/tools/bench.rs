//! `otterkeeper bench`: a load generator for servers that speak ZooKeeper's protocol. Each
//! connection keeps a number of requests outstanding and sends a new one for each reply. Further
//! measurements are the gap in writes when a server fails, the disk's durable writes per second,
//! and the same load on minimal servers, as a baseline.
//!
//! It shares no code with the server, so that a bug in one of them does not hide in both.

mod failover;
mod floor;
mod histogram;
mod link;
mod load;
mod paths;
#[cfg(feature = "tls")]
mod reconnect;
mod server;
mod setup;
mod sync_rate;
#[cfg(feature = "tls")]
mod tls;
mod traffic;
pub(crate) mod usage;
mod wire;

use core::ops::RangeInclusive;
use core::time::Duration;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::builder::TypedValueParser;
use hdrhistogram::Histogram;
use indicatif::ProgressBar;
use otterkeeper_server::os::quoting::shell_word;
use serde_json::{Value, json};

use self::floor::Floor;
use self::load::{Churn, Stage};
use self::paths::{Numbered, Paths};
use self::server::Server;
use self::traffic::Pattern;
use self::wire::Template;
use crate::cli::console::print::{errln, outln};
use crate::cli::console::progress::styled_progress;
use crate::cli::remote::{Auth, auth};

/// Benchmark one or more servers of a cluster over the ZooKeeper protocol.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// ZooKeeper client addresses of the servers. Connections are distributed across them in this
    /// order.
    #[arg(
        long = "zk",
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
    /// Create and delete znodes too. --reads applies to the other requests.
    #[arg(long, conflicts_with_all = ["floor", "failover"])]
    churn: bool,
    /// With --churn: percentage of requests that are creates or deletes.
    #[arg(long, value_name = "PERCENT", default_value_t = 20, requires = "churn")]
    #[arg(value_parser = within(1..=100))]
    churn_percent: u32,
    /// Send this many requests per second in total, whether or not earlier ones have been answered.
    #[arg(long, value_parser = within(1..=100_000_000), conflicts_with_all = ["window", "failover"])]
    rate: Option<u32>,
    /// Size of each value in bytes.
    #[arg(long, default_value_t = 100, value_parser = within(0..=1_000_000))]
    value_bytes: u32,
    /// Number of znodes that are read and written at random, or that --traffic lists.
    #[arg(long, default_value_t = 1_000, value_parser = within(1..=100_000_000))]
    keys: u32,
    /// Parent of these znodes. It is created if it is missing.
    #[arg(long, default_value = "/bench")]
    root: String,
    /// Skip creating the znodes, because an earlier run with the same --keys has left them.
    #[arg(long, conflicts_with = "churn")]
    reuse: bool,
    /// Use the existing znodes listed in this file, one path per line, in order and repeatedly.
    /// Writes overwrite their data, so --reads must be given. --churn creates siblings of them.
    #[arg(long, value_name = "FILE", requires = "reads")]
    #[arg(conflicts_with_all = ["keys", "root", "reuse", "failover", "fsync_probe"])]
    paths: Option<PathBuf>,
    /// Credentials to authenticate with, such as digest:USER:PASSWORD. New znodes get an ACL that
    /// allows only this user.
    #[arg(long, hide_env_values = true, value_name = "SCHEME:CREDENTIALS", value_parser = auth)]
    #[arg(conflicts_with_all = ["floor", "fsync_probe"])]
    auth: Option<Auth>,
    /// Connect with TLS, verifying servers against the CA certificates in this PEM file.
    #[cfg(feature = "tls")]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["floor", "failover", "fsync_probe"])]
    tls_ca: Option<PathBuf>,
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
    /// Measure this machine instead of a server: run the same load on three minimal servers that
    /// only parse, sync to this directory, replicate and reply.
    #[arg(long, value_name = "DIRECTORY", conflicts_with_all = ["servers", "server_pid", "failover", "fsync_probe"])]
    floor: Option<PathBuf>,
    /// Measure how long all connections take to resume their sessions at once over TLS. The file
    /// contains the certificate authority that signed the servers' certificates.
    #[cfg(feature = "tls")]
    #[arg(long, value_name = "FILE", conflicts_with_all = ["floor", "failover", "fsync_probe", "reads", "window", "churn", "rate"])]
    #[arg(conflicts_with_all = ["paths", "auth", "tls_ca", "traffic"])]
    tls_reconnect: Option<PathBuf>,
    /// Make requests as applications do, with each client waiting for its replies. The results
    /// count rounds of this pattern.
    #[arg(long, value_name = "PATTERN")]
    #[arg(conflicts_with_all = ["window", "reads", "churn", "rate", "reuse", "paths"])]
    #[arg(conflicts_with_all = ["failover", "fsync_probe"])]
    traffic: Option<Pattern>,
    /// With --traffic: length of each name in the list, in bytes.
    #[arg(long, default_value_t = 10, value_parser = within(10..=1_000), requires = "traffic")]
    name_bytes: u32,
    /// Print the results as one line of JSON.
    #[arg(long)]
    json: bool,
}

impl Args {
    fn servers(&self) -> anyhow::Result<Vec<Server>> {
        let server = |name: &String| {
            let mut server = Server::resolve(name)?;
            if let Some(auth) = &self.auth {
                server.login = wire::login(&auth.scheme, &auth.proof);
            }
            #[cfg(feature = "tls")]
            if let Some(authority) = &self.tls_ca {
                server.tls = Some(tls::config(authority)?);
            }
            Ok(server)
        };
        self.servers.iter().map(server).collect()
    }

    /// Starts the floor servers if they were asked for. A read returns `value`.
    fn start_floor(&self, value: &[u8]) -> anyhow::Result<Option<Floor>> {
        let start = |directory: &PathBuf| {
            let failed = || format!("cannot start servers with logs in {}", directory.display());
            Floor::start(directory, value).with_context(failed)
        };
        self.floor.as_ref().map(start).transpose()
    }

    fn servers_or(&self, floor: Option<&Floor>) -> anyhow::Result<Vec<Server>> {
        match floor {
            Some(floor) => Ok(vec![Server::resolve(&floor.address.to_string())?]),
            None => self.servers(),
        }
    }

    fn keys(&self) -> Numbered {
        Numbered::new(&self.root, self.keys)
    }

    fn create(&self, value: &[u8]) -> Template {
        Template::create(value, self.auth.is_some())
    }

    fn write(&self, value: &[u8]) -> Template {
        Template::set_data(value, self.random_values)
    }
}

/// Runs the measurement and prints it.
///
/// # Errors
/// If a server cannot be reached, opens no session, refuses to create the znodes, or has
/// none of those that should exist.
pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let results = if let Some(directory) = &args.fsync_probe {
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
    } else if let Some(pattern) = args.traffic {
        traffic::run(args, pattern)?
    } else {
        measure_load(args)?
    };
    if args.json {
        outln!("{results}")
    } else {
        print_plainly(&results, 0)
    }
    Ok(ExitCode::SUCCESS)
}

fn measure_load(args: &Args) -> anyhow::Result<Value> {
    #[cfg(feature = "tls")]
    if let Some(authority) = &args.tls_reconnect {
        return reconnect::run(&args.servers()?, args.connections, authority);
    }
    let value = value(args.value_bytes);
    let mut paths = match &args.paths {
        Some(file) => Paths::read(file)?,
        None => Paths::Numbered(args.keys()),
    };
    let keys = paths.count();
    let floor = args.start_floor(&value)?;
    let servers = args.servers_or(floor.as_ref())?;
    if floor.is_none() {
        setup::run(args, &servers, &value)?;
        if args.paths.is_some() || args.reuse {
            setup::find_any(&mut paths, &servers[0])?;
        }
    }
    let plan = load::Plan {
        servers: &servers,
        connections: args.connections as usize,
        window: args.rate.map_or(args.window as usize, |_| 0),
        reads_percent: args.reads,
        read: Template::get_data(),
        write: args.write(&value),
        churn: args.churn.then(|| Churn {
            percent: args.churn_percent,
            create: args.create(&value),
            delete: Template::delete(),
            run: std::process::id(),
        }),
        interval: (args.rate).map(|rate| Duration::from_secs(args.connections.into()) / rate),
        warm_up: args.warm_up,
        span: args.seconds,
        pids: &args.server_pid,
        floor: floor.as_ref(),
        seed: args.seed,
    };
    let bar = styled_progress(Some(args.seconds.as_millis() as u64), "{bar:40} {msg}");
    let results =
        load::run(&plan, paths, &mut |stage| show(&bar, &stage)).context("the benchmark failed")?;
    bar.finish_and_clear();
    if floor.is_none() && args.paths.is_none() {
        errln!(
            "{}{} znodes remain under {}: delete them with `otterkeeper deleteall {}`",
            if args.churn { "more than " } else { "" },
            args.keys,
            args.root,
            shell_word(&args.root)
        );
    }
    Ok(report(args, &results, servers.len(), keys))
}

fn report(args: &Args, results: &load::Results, servers: usize, keys: u32) -> Value {
    let is_floor = args.floor.is_some();
    let operations = results.reads.len() + results.writes.len();
    let per_100k = |seconds: f64| round(seconds * 100_000.0 / operations.max(1) as f64);
    let refused: Vec<_> = results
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
        "keys": keys,
        "seconds": round(results.seconds),
        "operations": operations,
        "per_second": round(operations as f64 / results.seconds),
        "refused": refused,
        "lost_connections": results.lost_connections,
        "client_cpu_s": round(results.client_cpu),
        "client_cpu_s_per_100k": per_100k(results.client_cpu),
    });
    if !results.reads.is_empty() {
        report["read"] = percentiles(&results.reads);
    }
    if !results.writes.is_empty() {
        report["write"] = percentiles(&results.writes);
    }
    if is_floor || !args.server_pid.is_empty() {
        report["server_cpu_s"] = round(results.server_cpu);
        report["server_cpu_s_per_100k"] = per_100k(results.server_cpu);
    }
    report
}

fn measure_failover(args: &Args) -> anyhow::Result<Value> {
    let servers = args.servers()?;
    let value = value(args.value_bytes);
    setup::run(args, &servers, &value)?;
    let plan = failover::Plan {
        servers: &servers,
        write: args.write(&value),
        keys: args.keys(),
        span: args.seconds,
        kill: args.kill_pid.map(|pid| (pid, args.after)),
    };
    let results = failover::run(&plan).context("cannot measure the failover")?;
    let ms = |span: Duration| round(span.as_secs_f64() * 1_000.0);
    Ok(json!({
        "kind": "failover",
        "longest_gap_ms": ms(results.longest_gap),
        "gap_began_ms": ms(results.gap_began),
        "gap_at_kill_ms": results.gap_at_kill.map(ms),
        "killed_ms": results.killed.map(ms),
        "writes": results.writes,
        "refused": results.errors,
        "lost_connections": results.lost_connections,
        "lost_sessions": results.lost_sessions,
    }))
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
fn round(result: f64) -> Value {
    json!((result * 1_000.0).round() / 1_000.0)
}

/// Prints one `name value` per line. Nested values are indented.
fn print_plainly(results: &Value, depth: usize) {
    let Value::Object(fields) = results else {
        return;
    };
    for (name, value) in fields {
        let name = name.replace('_', " ");
        if value.is_object() {
            outln!("{:indent$}{name}", "", indent = depth * 2);
            print_plainly(value, depth + 1);
        } else {
            let text = value
                .as_str()
                .map_or_else(|| value.to_string(), str::to_owned);
            outln!("{:indent$}{name:<24}{text}", "", indent = depth * 2);
        }
    }
}
