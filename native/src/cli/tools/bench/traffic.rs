//! `otterkeeper bench --traffic`: requests as applications make them. Each client is a thread that
//! waits for every reply. Any error ends the run, so that a refusal never counts as work.

mod patterns;

use core::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;
use std::time::Instant;

use anyhow::{Context, ensure};
use otterkeeper_server::os::quoting::shell_word;
use serde_json::{Value, json};

use self::patterns::Client;
pub(super) use self::patterns::Pattern;
use super::floor::Floor;
use super::server::Server;
use super::wire::Template;
use super::{Args, round, setup, usage, value};
use crate::cli::console::print::errln;

/// What the clients of one run share.
struct Run<'a> {
    args: &'a Args,
    /// The znode whose children are listed.
    list: String,
    /// The parent of the clients' own znodes.
    root: String,
    value: Vec<u8>,
    rounds: AtomicU64,
    is_over: AtomicBool,
    /// The clients that have not ended yet.
    active: AtomicU64,
}

pub(super) fn run(args: &Args, pattern: Pattern) -> anyhow::Result<Value> {
    ensure!(
        pattern != Pattern::Discovery || args.connections > 1,
        "--traffic discovery needs at least two connections: one changes the list"
    );
    let run = Run {
        args,
        list: format!("{}/list-{}-{}", args.root, args.keys, args.name_bytes),
        root: format!("{}/traffic-{}", args.root, std::process::id()),
        value: value(args.value_bytes),
        rounds: AtomicU64::new(0),
        is_over: AtomicBool::new(false),
        active: AtomicU64::new(args.connections.into()),
    };
    let floor = run.start_floor(pattern)?;
    let servers = args.servers_or(floor.as_ref())?;
    if floor.is_none() {
        run.prepare(pattern, &servers)?;
    }
    let server_cpu = || match &floor {
        Some(floor) => Ok(floor.cpu_seconds()),
        None => usage::cpu_seconds(&args.server_pid),
    };
    let [rounds, seconds, cpu] = run.measure(pattern, &servers, server_cpu)?;
    ensure!(rounds > 0.0, "no round ended within {seconds:.1} s");
    let mut report = json!({
        "kind": "traffic",
        "connections": args.connections,
        "seconds": round(seconds),
        "rounds": rounds as u64,
        "per_second": round(rounds / seconds),
    });
    if floor.is_some() || !args.server_pid.is_empty() {
        report["server_cpu_us"] = round(cpu / rounds * 1e6);
    }
    if floor.is_none() {
        let root = &args.root;
        errln!(
            "znodes remain under {root}: delete them with `otterkeeper deleteall {}`",
            shell_word(root)
        );
    }
    Ok(report)
}

impl Run<'_> {
    fn start_floor(&self, pattern: Pattern) -> anyhow::Result<Option<Floor>> {
        if self.args.floor.is_none() {
            return Ok(None);
        }
        ensure!(
            matches!(pattern, Pattern::List | Pattern::State),
            "--floor supports only --traffic list and --traffic state"
        );
        if pattern == Pattern::List {
            let bytes = self.args.keys.saturating_mul(4 + self.args.name_bytes);
            self.args.start_floor(&value(bytes))
        } else {
            self.args.start_floor(&self.value)
        }
    }

    fn prepare(&self, pattern: Pattern, servers: &[Server]) -> anyhow::Result<()> {
        setup::check_root(&self.args.root)?;
        let create = self.args.create(b"");
        let mut link = setup::open(&servers[0])?;
        let mut create_all = |paths: &[String]| {
            paths
                .iter()
                .for_each(|path| link.queue(&create, path.as_bytes(), 0));
            let check = |path: &String| setup::check(path.as_bytes(), link.answer()?);
            paths.iter().try_for_each(check)
        };
        create_all(&[self.args.root.clone(), self.root.clone()])?;
        if matches!(pattern, Pattern::List | Pattern::Discovery) && !self.has_list(&servers[0])? {
            create_all(core::slice::from_ref(&self.list))?;
            let names = Vec::from_iter((0..self.args.keys).map(|key| self.child(key)));
            names.chunks(100).try_for_each(create_all)?;
        }
        link.close();
        setup::catch_up(servers)
    }

    fn child(&self, key: u32) -> String {
        let width = self.args.name_bytes as usize;
        format!("{}/{key:x<width$}", self.list)
    }

    /// Whether an earlier run has left the whole list.
    fn has_list(&self, server: &Server) -> anyhow::Result<bool> {
        let (mut link, last) = (setup::open(server)?, self.child(self.args.keys - 1));
        let code = link.call(&Template::get_data(), last.as_bytes(), 0)?;
        link.close();
        Ok(code == 0)
    }

    /// The rounds, the seconds and the servers' CPU seconds of the measured period.
    fn measure(
        &self,
        pattern: Pattern,
        servers: &[Server],
        server_cpu: impl Fn() -> std::io::Result<f64>,
    ) -> anyhow::Result<[f64; 3]> {
        let begun = Instant::now();
        let sample = |after| {
            thread::sleep(after);
            let rounds = self.rounds.load(Ordering::Relaxed) as f64;
            anyhow::Ok([rounds, begun.elapsed().as_secs_f64(), server_cpu()?])
        };
        thread::scope(|scope| {
            let start = |number: u32| {
                let server = &servers[number as usize % servers.len()];
                thread::Builder::new().spawn_scoped(scope, move || {
                    let result =
                        Client::open(self, server, number).and_then(|client| client.run(pattern));
                    self.active.fetch_sub(1, Ordering::Relaxed);
                    result.with_context(|| format!("a client of {} failed", server.name))
                })
            };
            let clients: Result<Vec<_>, _> = (0..self.args.connections).map(start).collect();
            let (before, after) = (sample(self.args.warm_up), sample(self.args.seconds));
            self.is_over.store(true, Ordering::Relaxed);
            for client in clients.context("cannot start a thread for each connection")? {
                client.join().ok().context("a client panicked")??;
            }
            let (before, after) = (before?, after?);
            Ok(core::array::from_fn(|at| after[at] - before[at]))
        })
    }
}
