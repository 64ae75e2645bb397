//! What the rows do at `/app`. Each job returns the milliseconds of one operation.

use core::time::Duration;
use std::process::{Command, Stdio};
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use base64::prelude::{BASE64_STANDARD, Engine};

use super::connection::Connection;
use super::stage::Stage;
use crate::client::{EPHEMERAL, PERSISTENT};
use crate::median;
use crate::observe::ms_since;
use crate::program::Program;

const ROOT: &str = "/app";
const VALUE_BYTES: usize = 100;
/// How long an operation is repeated, if it can be.
const SPAN: Duration = Duration::from_secs(1);

/// The data that a job starts with.
#[derive(Clone, Copy)]
pub(super) enum Znodes {
    One,
    /// This many, with three children per znode.
    Tree(usize),
    /// The same, with ephemeral leaves.
    Ephemerals(usize),
    /// A queue that has set this many entries aside.
    FailedEntries(usize),
}

impl Znodes {
    /// Their paths and flags, parents first.
    fn list(self) -> Vec<(String, i32)> {
        let mut znodes = vec![(ROOT.to_owned(), PERSISTENT)];
        match self {
            Self::One => {}
            Self::Tree(count) | Self::Ephemerals(count) => {
                for index in 1..count {
                    let path = format!("{}/n{}", znodes[(index - 1) / 3].0, index % 3);
                    let is_ephemeral =
                        matches!(self, Self::Ephemerals(_)) && 3 * index + 1 >= count;
                    znodes.push((path, if is_ephemeral { EPHEMERAL } else { PERSISTENT }));
                }
            }
            Self::FailedEntries(count) => {
                let parents = ["entries", "failed", "failed/entries"].map(String::from);
                let entries =
                    (0..count).map(|index| format!("failed/entries/entry-100-{index:010}"));
                let names = parents.into_iter().chain(entries);
                znodes.extend(names.map(|name| (format!("{ROOT}/{name}"), PERSISTENT)));
            }
        }
        znodes
    }
}

fn value() -> String {
    "x".repeat(VALUE_BYTES)
}

/// A command that prints a line for each znode, or for each ephemeral one if there are any.
pub(super) fn read(stage: &Stage<'_>, znodes: Znodes, words: [&str; 2]) -> Result<f64> {
    let znodes = znodes.list();
    stage.create(&znodes, &value())?;
    let lines = match znodes.iter().filter(|znode| znode.1 == EPHEMERAL).count() {
        0 => znodes.len(),
        ephemerals => ephemerals,
    };
    repeat(|| run(stage.command(words), lines))
}

/// A command that changes the znodes. If there are several, it leaves no work for a second run.
pub(super) fn write(stage: &Stage<'_>, znodes: Znodes, words: [&str; 2]) -> Result<f64> {
    stage.create(&znodes.list(), &value())?;
    let once = || run(stage.command(words), 0);
    if matches!(znodes, Znodes::One) {
        repeat(once)
    } else {
        once()
    }
}

fn run(mut command: Command, least_lines: usize) -> Result<f64> {
    let start = Instant::now();
    let output = command.output().with_context(|| format!("{command:?}"))?;
    let time = ms_since(start);
    let errors = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?}: {errors}");
    let lines = String::from_utf8_lossy(&output.stdout).lines().count();
    ensure!(lines >= least_lines, "{command:?} printed {lines} lines");
    Ok(time)
}

/// The time from the first of these creates until a watcher has printed the data of all.
pub(super) fn watch(stage: &Stage<'_>, changes: usize) -> Result<f64> {
    let mut command = stage.command(["watch -r --data /app", "watch --prefix /app"]);
    let watcher = Program::start(command.stderr(Stdio::null()))?;
    // etcdctl does not report when its watch is registered.
    thread::sleep(Duration::from_secs(1));
    let (znodes, value, start) = (Znodes::Tree(changes).list(), value(), Instant::now());
    stage.create(&znodes, &value)?;
    for _ in 0..changes {
        while !watcher.line()?.contains(&value) {}
    }
    Ok(ms_since(start))
}

pub(super) fn get(stage: &Stage<'_>) -> Result<f64> {
    http(stage, &value(), "GET /api/v1/znodes/app?latest")
}

pub(super) fn get_large(stage: &Stage<'_>) -> Result<f64> {
    http(stage, &"x".repeat(500_000), "GET /api/v1/znodes/app")
}

pub(super) fn put(stage: &Stage<'_>) -> Result<f64> {
    http(stage, &value(), "PUT /api/v1/znodes/app")
}

/// Our request for a znode with this value, or its equivalent at etcd's gateway.
fn http(stage: &Stage<'_>, value: &str, ours: &str) -> Result<f64> {
    stage.create(&Znodes::One.list(), value)?;
    let is_read = ours.starts_with("GET");
    let [key, encoded] = [ROOT, value].map(|string| BASE64_STANDARD.encode(string));
    let (request, body) = match (stage.peer, is_read) {
        (None, true) => (ours, String::new()),
        (None, false) => (ours, value.to_owned()),
        (Some(_), true) => ("POST /v3/kv/range", format!(r#"{{"key":"{key}"}}"#)),
        (Some(_), false) => (
            "POST /v3/kv/put",
            format!(r#"{{"key":"{key}","value":"{encoded}"}}"#),
        ),
    };
    let mut connection = Connection::open(&stage.address)?;
    repeat(|| {
        let start = Instant::now();
        let length = connection.ask(request, &body)?.len();
        ensure!(!is_read || length > value.len(), "{request}: no value");
        Ok(ms_since(start))
    })
}

/// A job of `client-load`.
pub(super) fn burst(stage: &Stage<'_>, job: &str) -> Result<f64> {
    stage.create(&Znodes::One.list(), &value())?;
    let library = stage.peer.map_or("otterkeeper", |_| "zookeeper-client");
    let arguments = [library, &stage.address, job, ROOT];
    let mut load = Program::start(Command::new(stage.load).args(arguments))?;
    repeat(|| load.ask())
}

/// The median, which leaves out the cold first runs of a short operation.
fn repeat(mut operation: impl FnMut() -> Result<f64>) -> Result<f64> {
    let (start, mut times) = (Instant::now(), Vec::new());
    while start.elapsed() < SPAN {
        times.push(operation()?);
    }
    Ok(median(times))
}
