//! `cargo xtask versus --large`: trees of millions of znodes on a real disk, in alternating rounds.

use core::time::Duration;
use std::collections::BTreeSet;
use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};

use super::client::{self, CLOSE, CREATE, Client, EPHEMERAL, PERSISTENT, SET_DATA};
use super::ensemble::{Ensemble, Kind, Setup};
use super::observe::{ELECTIONS, Figures, LOST, beside_reader, memory};
use super::results::{Contestant, conclude};
use super::{Args, bench, folder, number, ready};
use crate::http::fetch;
use crate::screen::say;

mod trees;

/// Long enough for a server to notice that it is quiet, take its turn at a snapshot and free memory.
const QUIET: Duration = Duration::from_secs(40);
const START_LIMIT: Duration = Duration::from_secs(300);
const POLL: Duration = Duration::from_millis(10);
/// The writes that a member misses: a minute's worth at 5,000 a second.
const MISSED: u32 = 300_000;
const MIB: f64 = 1_048_576.0;

/// Measures these servers, and prints a table. Returns whether Otterkeeper had no election or
/// error.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    ensure!(
        kinds.contains(&Kind::Otterkeeper),
        "ZooKeeper starts from Otterkeeper's export, so it cannot run alone"
    );
    let mut contestants = Contestant::all(kinds, args);
    contestants.sort_by_key(|it| it.kind == Kind::ZooKeeper);
    let export = folder().join("export");
    let _absent = fs::remove_dir_all(&export);
    for round in 1..=args.rounds {
        for contestant in &mut contestants {
            say(&format!(".... round {round}, {}", contestant.name));
            if args.selects("short") {
                let export = kinds.contains(&Kind::ZooKeeper).then_some(&*export);
                Run::start(contestant, args, export)?.short(export)?;
            }
            if args.selects("long") && contestant.kind == Kind::Otterkeeper {
                Run::start(contestant, args, None)?.long()?;
            }
        }
    }
    let _absent = fs::remove_dir_all(&export);
    Ok(conclude(&contestants))
}

struct Run<'a> {
    ensemble: Ensemble,
    contestant: &'a mut Contestant,
    args: &'a Args,
}

impl<'a> Run<'a> {
    fn start(
        contestant: &'a mut Contestant,
        args: &'a Args,
        export: Option<&Path>,
    ) -> Result<Self> {
        let setup = Setup {
            program: contestant.program.clone(),
            flags: vec!["--ephemerals-per-session=0".into()],
            heap_gib: 5,
            export: export
                .filter(|_| contestant.kind == Kind::ZooKeeper)
                .map(Path::to_owned),
            ..Setup::default()
        };
        let ensemble = Ensemble::start_with(contestant.kind, setup)?;
        wait_until(|| ready(&ensemble))?;
        Ok(Self {
            ensemble,
            contestant,
            args,
        })
    }

    fn short(mut self, export: Option<&Path>) -> Result<()> {
        if self.contestant.kind == Kind::Otterkeeper {
            self.step("short: fill", |it| it.fill(trees::short, 100));
            if let Some(export) = export.filter(|it| !it.exists()) {
                self.command(&["export", "--zookeeper", &export.to_string_lossy()])?;
            }
        }
        self.step("short: reads, 64 x 16", |it| it.load(100, 10));
        self.step("short: writes, 64 x 16", |it| {
            it.load(0, it.args.write_seconds)
        });
        self.step("short: all three killed", Self::kill_all);
        self.end()
    }

    fn long(mut self) -> Result<()> {
        self.step("long: fill", |it| it.fill(trees::long, 47));
        thread::sleep(QUIET);
        let quiet = memory(&self.ensemble.pids(), "VmRSS:");
        self.step("long: quiet", |it| {
            Ok(vec![(
                "bytes per znode",
                quiet * MIB / f64::from(it.args.znodes),
            )])
        });
        self.step("long: a member restarts", |it| it.restart(0, 0, quiet));
        self.step("long: backup", Self::back_up);
        self.step("long: a member misses 300,000 writes", |it| {
            it.restart(MISSED, 0, quiet)
        });
        self.step(
            "long: it misses so much more that it needs a snapshot",
            |it| it.restart(MISSED, it.args.znodes / 3_500, quiet),
        );
        self.step(
            "long: a session with a tenth as many ephemerals ends",
            Self::end_session,
        );
        self.step("long: quota set", |it| {
            it.observe(|| it.command(&["quota", "set", trees::LONG_ROOT, "--count", "1000000000"]))
        });
        self.end()
    }

    fn step(&mut self, name: &str, measure: impl FnOnce(&mut Self) -> Result<Figures>) {
        let figures = measure(self);
        match &figures {
            Ok(figures) => say(&format!("     {name}: {figures:.2?}")),
            Err(error) => say(&format!("     {name} failed: {error:#}")),
        }
        self.contestant.results.push((name.into(), figures.ok()));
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

    /// Creates each znode with its own request, as applications do.
    fn fill(&self, path: fn(u32, u32) -> String, value_bytes: usize) -> Result<Figures> {
        let (count, begun) = (self.args.znodes, Instant::now());
        let (mut parents, mut path_bytes) = (BTreeSet::new(), 0);
        let creates = (0..count).flat_map(|number| {
            let path = path(number, count);
            path_bytes += path.len();
            let above = path.rmatch_indices('/').map(|(at, _)| &path[..at]);
            let missing = above.take_while(|it| !it.is_empty() && parents.insert((*it).to_owned()));
            let mut all = vec![client::create(
                &path,
                &trees::value(number, value_bytes),
                PERSISTENT,
            )];
            all.extend(missing.map(|it| client::create(it, &[], PERSISTENT)));
            all.into_iter().rev()
        });
        Client::open(&self.leader()?)?.stream(CREATE, creates)?;
        Ok(vec![
            ("seconds", begun.elapsed().as_secs_f64()),
            ("bytes per path", path_bytes as f64 / f64::from(count)),
        ])
    }

    fn load(&self, reads_percent: u32, seconds: u32) -> Result<Figures> {
        let (root, keys, ensemble) = (trees::SHORT_ROOT, self.args.znodes, &self.ensemble);
        let flags = format!(
            "-c 64 -w 16 --reuse --random-values --root {root} --keys {keys} --warm-up 5 \
             --reads {reads_percent} --seconds {seconds}"
        );
        let (term, mut samples) = (ensemble.elections()?, Vec::new());
        let report = thread::scope(|scope| {
            let load = scope.spawn(|| bench(ensemble, &Vec::from_iter(flags.split(' '))));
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

    fn kill_all(&mut self) -> Result<Figures> {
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
    fn restart(&mut self, missed: u32, megabytes: u32, quiet: f64) -> Result<Figures> {
        let (at, count) = ((self.ensemble.leader()? + 1) % 3, self.args.znodes);
        self.ensemble.kill(at);
        let writes = (0..missed).map(|number| {
            let path = trees::long((trees::random(number) % u64::from(count)) as u32, count);
            client::set(&path, &trees::value(!number, 47))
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

    fn back_up(&mut self) -> Result<Figures> {
        let file = self.ensemble.folder().join("backup");
        let mut figures = self.observe(|| self.command(&["backup", &file.to_string_lossy()]))?;
        figures.push(("size, MiB", file.metadata()?.len() as f64 / MIB));
        fs::remove_file(file)?;
        Ok(figures)
    }

    fn end_session(&mut self) -> Result<Figures> {
        let mut owner = Client::open(&self.leader()?)?;
        let paths = (0..self.args.znodes / 10).map(|it| format!("/ephemeral-{it}"));
        owner.stream(CREATE, paths.map(|it| client::create(&it, &[], EPHEMERAL)))?;
        self.observe(|| owner.ask(CLOSE, &[]).map(|()| Vec::new()))
    }

    /// Adds what some work costs a light reader, and the elections that it causes.
    fn observe(&self, work: impl FnOnce() -> Result<Figures>) -> Result<Figures> {
        let term = wait_until(|| self.ensemble.elections())?;
        let mut figures = beside_reader(&self.ensemble.pids(), &self.leader()?, work)?;
        thread::sleep(Duration::from_secs(2));
        figures.push((
            ELECTIONS,
            (wait_until(|| self.ensemble.elections())? - term) as f64,
        ));
        Ok(figures)
    }

    /// Runs a verb of the contestant against its leader.
    fn command(&self, arguments: &[&str]) -> Result<Figures> {
        let server = self.ensemble.http(self.ensemble.leader()?).to_string();
        let (begun, mut peak) = (Instant::now(), 0.0);
        let mut child = Command::new(&self.contestant.program)
            .args(arguments)
            .args(["--server", &server])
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
        .map(|it| it.path())
        .filter(|it| it.file_stem().is_some_and(|it| it == "snapshot"));
    let mut snapshots = Vec::from_iter(snapshots);
    snapshots.sort_by_key(|it| it.metadata().and_then(|it| it.modified()).ok());
    for old in snapshots.iter().rev().skip(2) {
        let _gone_already = fs::remove_file(old);
    }
}
