//! `cargo xtask versus --large`: trees of millions of znodes on a real disk, in alternating rounds.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use xtask::http::fetch;
use xtask::screen::say;

use self::trees::Tree;
use super::client::{self, CLOSE, CREATE, Client, EPHEMERAL, PERSISTENT, SET_DATA};
use super::ensemble::{Ensemble, Kind, Setup, certificates};
use super::observe::{ELECTIONS, LOST, Results, beside_reader, memory};
use super::results::{Contestant, conclude};
use super::{Args, folder, number, ready, run_bench};

mod trees;

/// Long enough for a server to notice that it is quiet, take its turn at a snapshot and free
/// memory.
const QUIET: Duration = Duration::from_secs(40);
const START_LIMIT: Duration = Duration::from_secs(300);
const POLL: Duration = Duration::from_millis(10);
/// The writes that a member misses: a minute's worth at 5,000 per second.
const MISSED: u32 = 300_000;
const USER: &str = "versus:password";
/// Only an administrator may export a tree with ACLs.
const ADMIN_TOKEN: &str = "--admin-token=versus-administrator";
const MIB: f64 = 1_048_576.0;

/// Measures these servers, and prints a table. Returns whether Otterkeeper had no election or
/// error.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    ensure!(
        kinds.contains(&Kind::Otterkeeper),
        "ZooKeeper starts from Otterkeeper's export, so it cannot run alone"
    );
    let mut contestants = Contestant::all(kinds, args);
    contestants.sort_by_key(|contestant| contestant.kind == Kind::ZooKeeper);
    let _absent = fs::remove_dir_all(inputs());
    fs::create_dir_all(inputs())?;
    for round in 1..=args.rounds {
        for tree in trees::SHAPES
            .into_iter()
            .filter(|shape| args.selects(shape.name))
        {
            for contestant in &mut contestants {
                say(&format!(".... round {round}, {}", contestant.name));
                let mut run = Run::start(contestant, args, tree)?;
                run.speed(kinds.contains(&Kind::ZooKeeper))?;
                // This takes ZooKeeper minutes, so it is not repeated.
                if round == 1 {
                    run.step("all three killed", Run::kill_all);
                }
                run.end()?;
            }
        }
        for contestant in &mut contestants {
            if args.selects(trees::LONG.name) && contestant.kind == Kind::Otterkeeper {
                say(&format!(".... round {round}, {}", contestant.name));
                Run::start(contestant, args, trees::LONG)?.upkeep()?;
            }
        }
    }
    fs::remove_dir_all(inputs())?;
    Ok(conclude(&contestants))
}

/// The folder of each tree's export and list of paths, which all rounds share.
fn inputs() -> PathBuf {
    folder().join("trees")
}

struct Run<'a> {
    ensemble: Ensemble,
    contestant: &'a mut Contestant,
    args: &'a Args,
    tree: Tree,
    certificates: Option<PathBuf>,
}

impl<'a> Run<'a> {
    fn start(contestant: &'a mut Contestant, args: &'a Args, tree: Tree) -> Result<Self> {
        let certificates = tree.is_secure.then(certificates).transpose()?;
        let setup = Setup {
            program: contestant.program.clone(),
            flags: vec!["--ephemerals-per-session=0".into(), ADMIN_TOKEN.into()],
            certificates: certificates.clone(),
            heap_gib: 5,
            export: (contestant.kind == Kind::ZooKeeper).then(|| inputs().join(tree.name)),
            ..Setup::default()
        };
        let ensemble = Ensemble::start_with(contestant.kind, setup)?;
        wait_until(|| ready(&ensemble))?;
        Ok(Self {
            ensemble,
            contestant,
            args,
            tree,
            certificates,
        })
    }

    fn speed(&mut self, needs_export: bool) -> Result<()> {
        if self.contestant.kind == Kind::Otterkeeper {
            self.step("fill", |run| run.fill());
            let export = inputs().join(self.tree.name);
            if needs_export && !export.exists() {
                self.command(&["export", "--zookeeper", &export.to_string_lossy()])?;
            }
        }
        let seconds = self.args.write_seconds;
        self.step("reads, 64 x 16", |run| {
            run.load("--reads=100", seconds.min(10))
        });
        self.step("writes, 64 x 16", |run| run.load("--reads=0", seconds));
        self.step("creates and deletes, 64 x 16", |run| {
            run.load("--reads=0 --churn --churn-percent=100", seconds.min(10))
        });
        Ok(())
    }

    fn upkeep(mut self) -> Result<()> {
        self.step("fill", |run| run.fill());
        thread::sleep(QUIET);
        let quiet = memory(&self.ensemble.pids(), "VmRSS:");
        self.step("quiet", |run| {
            Ok(vec![(
                "bytes per znode",
                quiet * MIB / f64::from(run.args.znodes),
            )])
        });
        self.step("a member restarts", |run| run.restart(0, 0, quiet));
        self.step("backup", Self::back_up);
        self.step("a member misses 300,000 writes", |run| {
            run.restart(MISSED, 0, quiet)
        });
        self.step("it misses so much more that it needs a snapshot", |run| {
            run.restart(MISSED, run.args.znodes / 3_500, quiet)
        });
        self.step(
            "a session with a tenth as many ephemerals ends",
            Self::end_session,
        );
        self.step("quota set", |run| {
            run.observe(|| {
                run.command(&[
                    "quota",
                    "set",
                    trees::CLICKHOUSE_ROOT,
                    "--count",
                    "1000000000",
                ])
            })
        });
        self.end()
    }

    fn step(&mut self, name: &str, measure: impl FnOnce(&mut Self) -> Result<Results>) {
        let (name, results) = (format!("{}: {name}", self.tree.name), measure(self));
        match &results {
            Ok(results) => say(&format!("     {name}: {results:.2?}")),
            Err(error) => say(&format!("     {name} failed: {error:#}")),
        }
        self.contestant.results.push((name, results.ok()));
    }

    /// Deletes the data, which takes gigabytes. The logs stay.
    fn end(mut self) -> Result<()> {
        for at in 0..3 {
            self.ensemble.kill(at);
            fs::remove_dir_all(self.ensemble.data(at))?;
        }
        Ok(())
    }

    fn leader(&self) -> Result<String> {
        Ok(self
            .ensemble
            .addresses()
            .swap_remove(wait_until(|| self.ensemble.leader())?))
    }

    /// The number of znodes with data.
    const fn count(&self) -> u32 {
        self.args.znodes / self.tree.znodes_per_path
    }

    fn path(&self, number: u32) -> String {
        (self.tree.path)(number, self.count())
    }

    /// Creates each znode with its own request, as applications do.
    fn fill(&self) -> Result<Results> {
        let (count, begun) = (self.count(), Instant::now());
        let mut writer = Client::open(&self.leader()?)?;
        let create = if self.tree.is_secure {
            writer.log_in(USER)?;
            client::create_private
        } else {
            |path: &str, data: &[u8]| client::create(path, data, PERSISTENT)
        };
        let (mut parents, mut path_bytes) = (BTreeSet::new(), 0);
        let creates = (0..count).flat_map(|number| {
            let path = self.path(number);
            path_bytes += path.len();
            let above = path.rmatch_indices('/').map(|(at, _)| &path[..at]);
            let missing = above
                .take_while(|parent| !parent.is_empty() && parents.insert((*parent).to_owned()));
            let mut all = vec![create(&path, &trees::value(number, self.tree.value_bytes))];
            all.extend(missing.map(|parent| create(parent, &[])));
            all.into_iter().rev()
        });
        writer.stream(CREATE, creates)?;
        Ok(vec![
            ("seconds", begun.elapsed().as_secs_f64()),
            ("bytes per path", path_bytes as f64 / f64::from(count)),
        ])
    }

    /// A file with the tree's paths in random order.
    fn shuffled_paths(&self) -> Result<PathBuf> {
        let file = inputs().join(self.tree.name).with_extension("txt");
        if !file.exists() {
            let mut numbers = Vec::from_iter(0..self.count());
            numbers.sort_by_cached_key(|number| trees::random(number));
            let mut out = BufWriter::new(File::create(&file)?);
            for number in numbers {
                writeln!(out, "{}", self.path(number))?;
            }
            // Otherwise the disk would be busy with it during the first load.
            out.into_inner()?.sync_all()?;
        }
        Ok(file)
    }

    fn load(&self, mix: &str, seconds: u32) -> Result<Results> {
        let ensemble = &self.ensemble;
        let warm_up = match ensemble.kind() {
            Kind::Otterkeeper => seconds.div_ceil(2).min(5),
            // It started from an export, so the JVM has not compiled this load's code yet.
            Kind::ZooKeeper => (3 * seconds).min(30),
        };
        let flags = format!(
            "bench --json -c=64 -w=16 --random-values --warm-up={warm_up} --seconds={seconds} {mix}"
        );
        let mut flags = Vec::from_iter(flags.split(' ').map(str::to_owned));
        flags.push(format!("--paths={}", self.shuffled_paths()?.display()));
        match &self.certificates {
            Some(folder) => flags.extend([
                format!("--zk={}", ensemble.secure_servers()),
                format!("--tls-ca={}/server.pem", folder.display()),
                format!("--auth=digest:{USER}"),
            ]),
            None => flags.push(format!("--zk={}", ensemble.servers())),
        }
        let (term, mut samples) = (ensemble.elections()?, Vec::new());
        let report = thread::scope(|scope| {
            let load = scope.spawn(|| run_bench(&flags));
            while !load.is_finished() {
                samples.push(memory(&ensemble.pids(), "VmRSS:"));
                (0..3).for_each(|at| purge(&ensemble.data(at)));
                thread::sleep(10 * POLL);
            }
            load.join().ok().context("the load has panicked")?
        })?;
        ensure!(
            report["refused"] == serde_json::json!([]),
            "requests were refused: {report}"
        );
        let (early, late) = samples.split_at(samples.len() / 2);
        let peak = |samples: &[f64]| samples.iter().copied().fold(0.0, f64::max);
        Ok(vec![
            ("per second", number(&report, "per_second")),
            ("peak MiB, first half", peak(early)),
            ("peak MiB, second half", peak(late)),
            (ELECTIONS, (ensemble.elections()? - term) as f64),
            (LOST, number(&report, "lost_connections")),
        ])
    }

    fn kill_all(&mut self) -> Result<Results> {
        (0..3).for_each(|at| self.ensemble.kill(at));
        let begun = Instant::now();
        (0..3).try_for_each(|at| self.ensemble.restart(at))?;
        wait_until(|| write(&self.leader()?))?;
        Ok(vec![(
            "seconds until writes work",
            begun.elapsed().as_secs_f64(),
        )])
    }

    /// Kills a follower, which misses some writes, and waits until it has applied a new one.
    fn restart(&mut self, missed: u32, megabytes: u32, quiet: f64) -> Result<Results> {
        let (at, count) = ((self.ensemble.leader()? + 1) % 3, self.count());
        self.ensemble.kill(at);
        let writes = (0..missed).map(|number| {
            let path = self.path((trees::random(number) % u64::from(count)) as u32);
            client::set(&path, &trees::value(!number, self.tree.value_bytes))
        });
        let (mut writer, large) = (
            Client::open(&self.leader()?)?,
            client::set("/", &[0; 1_000_000]),
        );
        writer.stream(SET_DATA, writes)?;
        (0..megabytes).try_for_each(|_| writer.ask(SET_DATA, &large))?;
        if megabytes > 0 {
            thread::sleep(QUIET / 2);
        }
        let begun = Instant::now();
        self.ensemble.restart(at)?;
        wait_until(|| fetch(self.ensemble.http(at), "/healthz"))?;
        let alive = begun.elapsed();
        wait_until(|| write(&self.ensemble.addresses()[at]))?;
        Ok(vec![
            ("seconds", begun.elapsed().as_secs_f64()),
            ("seconds until /healthz answers", alive.as_secs_f64()),
            (
                "peak over quiet memory",
                memory(&self.ensemble.pids()[at..=at], "VmHWM:") / quiet,
            ),
        ])
    }

    fn back_up(&mut self) -> Result<Results> {
        let file = self.ensemble.folder().join("backup");
        let mut results = self.observe(|| self.command(&["backup", &file.to_string_lossy()]))?;
        results.push(("size, MiB", file.metadata()?.len() as f64 / MIB));
        fs::remove_file(file)?;
        Ok(results)
    }

    fn end_session(&mut self) -> Result<Results> {
        let mut owner = Client::open(&self.leader()?)?;
        let paths = (0..self.args.znodes / 10).map(|number| format!("/ephemeral-{number}"));
        owner.stream(
            CREATE,
            paths.map(|path| client::create(&path, &[], EPHEMERAL)),
        )?;
        self.observe(|| owner.ask(CLOSE, &[]).map(|()| Vec::new()))
    }

    /// Runs `work`, and adds its effect on a light reader and the number of elections that it
    /// causes.
    fn observe(&self, work: impl FnOnce() -> Result<Results>) -> Result<Results> {
        let term = wait_until(|| self.ensemble.elections())?;
        let mut results = beside_reader(&self.ensemble.pids(), &self.leader()?, work)?;
        thread::sleep(Duration::from_secs(2));
        results.push((
            ELECTIONS,
            (wait_until(|| self.ensemble.elections())? - term) as f64,
        ));
        Ok(results)
    }

    /// Runs a command of the contestant against its leader.
    fn command(&self, arguments: &[&str]) -> Result<Results> {
        let server = self.ensemble.http(self.ensemble.leader()?).to_string();
        let (begun, mut peak) = (Instant::now(), 0.0);
        let mut child = Command::new(&self.contestant.program)
            .args(arguments)
            .args(["--server", &server, ADMIN_TOKEN])
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?;
        while child.try_wait()?.is_none() {
            peak = memory(&[child.id().to_string()], "VmHWM:").max(peak);
            thread::sleep(POLL);
        }
        let output = child.wait_with_output()?;
        ensure!(
            output.status.success(),
            "{}",
            String::from_utf8_lossy(&output.stderr)
        );
        Ok(vec![
            ("seconds", begun.elapsed().as_secs_f64()),
            ("memory of the command, MiB", peak),
        ])
    }
}

fn write(address: &str) -> Result<()> {
    Client::open(address)?.ask(SET_DATA, &client::set("/", &[]))
}

fn wait_until<T>(mut attempt: impl FnMut() -> Result<T>) -> Result<T> {
    let limit = Instant::now() + START_LIMIT;
    loop {
        match attempt() {
            Err(_) if Instant::now() < limit => thread::sleep(2 * POLL),
            outcome => return outcome,
        }
    }
}

/// Deletes all but ZooKeeper's last two snapshots. Its own purging runs once an hour at most.
fn purge(data: &Path) {
    let files = fs::read_dir(data.join("version-2"))
        .into_iter()
        .flatten()
        .flatten();
    let snapshots = files
        .map(|entry| entry.path())
        .filter(|path| path.file_stem().is_some_and(|stem| stem == "snapshot"));
    let mut snapshots = Vec::from_iter(snapshots);
    snapshots.sort_by_key(|path| {
        path.metadata()
            .and_then(|metadata| metadata.modified())
            .ok()
    });
    for old in snapshots.iter().rev().skip(2) {
        let _gone_already = fs::remove_file(old);
    }
}
