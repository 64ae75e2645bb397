//! `cargo xtask versus --recipes`: queues, locks, caches and settings, with our clients and with
//! Curator.

mod program;

use core::time::Duration;
use std::time::Instant;
use std::{fs, thread};

use anyhow::{Result, ensure};
use xtask::screen::say;

use self::program::Library;
use super::client::{CREATE, Client, create};
use super::ensemble::{Ensemble, Kind};
use super::observe::Results;
use super::program::Program;
use super::results::{Contestant, conclude};
use super::{Args, deployed, median, ready, server, warm_up};

type Load = fn(&Stage<'_>) -> Result<Results>;

/// Each program is killed afterwards, so the one with the most sessions comes last.
const LOADS: [(&str, Load); 8] = [
    (
        "queue, 5 clients of 10 workers, backlog of 1,000",
        |stage| stage.queue("/short queue 5 10 1000"),
    ),
    ("queue, the same with a backlog of 50,000", |stage| {
        stage.queue("/long queue 5 10 50000")
    }),
    ("queue, 50 workers on one client", |stage| {
        stage.queue("/one queue 1 50 1000")
    }),
    ("one lock among 16 clients", |stage| stage.lock()),
    ("a holder crashes, with a session of 10 s", |stage| {
        stage.crash()
    }),
    ("a cache of 10,000 znodes", |stage| stage.cache(10_000)),
    ("a cache of 100,000 znodes", |stage| stage.cache(100_000)),
    ("a setting for 1,000 clients", |stage| stage.setting()),
];

/// Prints a table, and returns whether every load ran.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut entries = vec![
        ("Rust", Kind::Otterkeeper, Library::rust()?),
        ("JavaScript", Kind::Otterkeeper, Library::javascript()?),
    ];
    if let Some(program) = &args.baseline {
        entries.push(("baseline", Kind::Otterkeeper, Library::built(program)));
    }
    if kinds.contains(&Kind::ZooKeeper) {
        let curator = Library::curator()?;
        entries.push(("Curator", Kind::Otterkeeper, curator.clone()));
        entries.push(("Curator on ZooKeeper", Kind::ZooKeeper, curator));
    }
    entries.retain(|(_, kind, _)| kinds.contains(kind));
    let mut contestants = Vec::from_iter(entries.iter().map(|&(name, kind, _)| Contestant {
        name,
        kind,
        program: server(),
        results: Vec::new(),
    }));
    let setup = deployed::setup(args)?;
    for round in 1..=args.rounds {
        for (contestant, (name, kind, library)) in contestants.iter_mut().zip(&entries) {
            say(&format!(".... round {round}, {name}"));
            let ensemble = Ensemble::start_with(*kind, setup.clone())?;
            let prepare = if *kind == Kind::ZooKeeper {
                warm_up
            } else {
                ready
            };
            prepare(&ensemble)?;
            let span = Duration::from_secs(args.seconds.into());
            let stage = Stage {
                ensemble,
                library,
                span,
            };
            for (name, load) in LOADS.into_iter().filter(|(name, _)| args.selects(name)) {
                let measured =
                    load(&stage).inspect_err(|error| say(&format!("     {name}: {error:#}")));
                contestant.results.push((name.into(), measured.ok()));
            }
        }
    }
    fs::remove_dir_all(&setup.folder)?;
    conclude(&contestants);
    Ok(contestants
        .iter()
        .flat_map(|contestant| &contestant.results)
        .all(|(_, measured)| measured.is_some()))
}

struct Stage<'a> {
    ensemble: Ensemble,
    library: &'a Library,
    span: Duration,
}

impl Stage<'_> {
    fn warmed_up(&self, words: &str) -> Result<Program> {
        let mut program = self.library.start(&self.ensemble, words)?;
        program.ask()?;
        let start = Instant::now();
        while start.elapsed() < self.library.warm_up {
            program.ask()?;
            thread::sleep(Duration::from_millis(20));
        }
        Ok(program)
    }

    /// Operations per second, and the log entries and received bytes of each.
    fn sample(&self, words: &str) -> Result<[f64; 3]> {
        let mut program = self.warmed_up(words)?;
        let start = Instant::now();
        let mut counters = || {
            let (bytes, zxid) = (program.received_bytes()?, self.ensemble.zxid()? as f64);
            anyhow::Ok([program.ask()?, start.elapsed().as_secs_f64(), zxid, bytes])
        };
        let before = counters()?;
        thread::sleep(self.span);
        let after = counters()?;
        let [done, seconds, entries, bytes] = core::array::from_fn(|at| after[at] - before[at]);
        ensure!(done > 0.0, "nothing was completed in {seconds:.0} s");
        Ok([done / seconds, entries / done, bytes / done])
    }

    fn queue(&self, words: &str) -> Result<Results> {
        let [rate, entries, bytes] = self.sample(words)?;
        Ok(vec![
            ("jobs a second", rate),
            ("log entries per job, with its enqueue", entries),
            ("kB received per job", bytes / 1e3),
        ])
    }

    fn lock(&self) -> Result<Results> {
        let [rate, ..] = self.sample("/lock lock 16")?;
        Ok(vec![("handovers a second", rate)])
    }

    fn crash(&self) -> Result<Results> {
        let mut holder = self.library.start(&self.ensemble, "/crash hold 1")?;
        holder.ask()?;
        drop(holder);
        let start = Instant::now();
        self.library.start(&self.ensemble, "/crash hold 1")?.ask()?;
        Ok(vec![(
            "ms until the lock moves",
            start.elapsed().as_secs_f64() * 1e3,
        )])
    }

    /// The znodes have 100 B each, and are in 100 folders.
    fn cache(&self, znodes: usize) -> Result<Results> {
        let root = format!("/cache-{znodes}");
        let folders = (0..100).map(|folder| format!("{root}/{folder}"));
        let leaves = (101..znodes).map(|leaf| format!("{root}/{}/znode-{leaf}", leaf % 100));
        let paths = [root.clone()].into_iter().chain(folders).chain(leaves);
        let creates = paths.map(|path| create(&path, &[0; 100], 0));
        Client::open(&self.ensemble.addresses()[0])?.stream(CREATE, creates)?;
        let words = format!("{root} cache 0");
        let mut fresh = self.library.start(&self.ensemble, &words)?;
        let first = fresh.ask()?;
        let (bytes, memory) = (fresh.received_bytes()?, fresh.peak_memory());
        drop(fresh);
        let mut program = self.warmed_up(&words)?;
        let times = (0..5).map(|_| program.ask()).collect::<Result<_>>()?;
        Ok(vec![
            ("ms for the first load", first),
            ("ms for a later one", median(times)),
            ("MB received", bytes / 1e6),
            ("peak memory of the process, MiB", memory),
        ])
    }

    fn setting(&self) -> Result<Results> {
        let mut program = self.warmed_up("/config config 1000")?;
        let times = (0..15).map(|_| program.ask()).collect::<Result<_>>()?;
        Ok(vec![("ms until the last has it", median(times))])
    }
}
