//! `cargo xtask versus --memory`: the resident memory that idle sessions, watches and znodes cost a
//! server, and how long it takes to start, to open sessions, and to tell thousands of them of one
//! change. Both servers are measured in the same run; Otterkeeper's results have bounds, and the
//! command fails if one is exceeded.

use core::time::Duration;
use std::fs;
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result};
use xtask::screen::say;

use super::client::{
    ABREAST, CREATE, Client, EXISTS, GET_DATA, MULTI, PERSISTENT, PING, SET_DATA, TIMEOUT, multi,
    path_length, watched,
};
use super::ensemble::{Ensemble, Kind};
use super::results::{Contestant, conclude};
use super::{Args, bench, client, median, ready};

const SESSIONS: usize = 10_000;
/// The number of watches. One connection in a hundred registers them, like a client with many
/// znodes.
const WATCHES: usize = 100_000;
const WATCHERS: usize = 100;
const ZNODES: usize = 1_000_000;
/// Sessions that watch one znode, and how often the znode changes.
const AUDIENCE: usize = 5_000;
const CHANGES: usize = 9;
/// Creates in one multi, and bytes of data in one znode.
const BATCH: usize = 500;
const DATA: &[u8] = &[b'x'; 16];
/// All sessions send a ping each time this many new ones are open.
const GROUP: usize = 500;
/// How long a server gets to free memory and finish background writes before its memory is
/// measured.
const SETTLE: Duration = Duration::from_secs(10);
/// The same after a load, which is longer because the server must first notice that the load has
/// ended.
const CALM: Duration = Duration::from_secs(20);

/// The results of one server.
#[derive(Default)]
struct Results {
    sessions_mb: f64,
    watches_mb: f64,
    /// The memory of a znode, excluding its path and data.
    bytes_per_znode: f64,
    fan_out_ms: Vec<f64>,
    sessions_s: f64,
    /// All memory of the largest member with znodes of 100 B: right after the last was created, and
    /// once it is calm.
    busy_mib: f64,
    calm_mib: f64,
    /// From the kill of such a member until it answers a read.
    start_s: f64,
}

/// A metric and its bound for Otterkeeper.
struct Row {
    what: String,
    pick: fn(&Results) -> f64,
    bound: Option<f64>,
}

fn rows() -> Vec<Row> {
    let row = |what: String, pick, bound| Row { what, pick, bound };
    vec![
        row(
            format!("{SESSIONS} idle sessions, MB"),
            |f| f.sessions_mb,
            Some(50.0),
        ),
        row(
            format!("{WATCHES} watches, MB"),
            |f| f.watches_mb,
            Some(30.0),
        ),
        row(
            format!("{ZNODES} znodes, bytes each beside path and data"),
            |f| f.bytes_per_znode,
            Some(140.0),
        ),
        row(
            format!("{ZNODES} znodes of 100 B, MiB at the end of the load"),
            |f| f.busy_mib,
            None,
        ),
        row(
            format!("{ZNODES} znodes of 100 B, MiB after {CALM:?}"),
            |f| f.calm_mib,
            Some(250.0),
        ),
        row(
            format!("start with {ZNODES} znodes of 100 B, s"),
            |f| f.start_s,
            Some(2.0),
        ),
        row(
            format!("{SESSIONS} sessions opened, s"),
            |f| f.sessions_s,
            Some(2.0),
        ),
        row(
            format!("one change to {AUDIENCE} sessions, ms (median of {CHANGES})"),
            |f| median(f.fan_out_ms.clone()),
            None,
        ),
    ]
}

/// Measures these servers and prints a table. Returns whether Otterkeeper stayed within its bounds.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<bool> {
    let mut contestants = Contestant::all(kinds, args);
    let mut ours = None;
    for contestant in &mut contestants {
        let kind = contestant.kind;
        let mut results = Results::default();
        say(&format!(".... sessions and watches of {}", kind.name()));
        let ensemble = Ensemble::start(kind)?;
        settled(&ensemble)?;
        connections(&ensemble, &mut results)?;
        ensemble.stop();
        say(&format!(".... znodes of {}", kind.name()));
        let ensemble = Ensemble::start(kind)?;
        settled(&ensemble)?;
        znodes(&ensemble, &mut results)?;
        ensemble.stop();
        say(&format!(".... a large tree in {}", kind.name()));
        let mut ensemble = Ensemble::start(kind)?;
        ready(&ensemble)?;
        large_tree(&mut ensemble, &mut results)?;
        ensemble.stop();
        let result = |row: Row| (row.what, Some(vec![("", (row.pick)(&results))]));
        contestant.results.extend(rows().into_iter().map(result));
        if kind == Kind::Otterkeeper {
            ours = Some(results);
        }
    }
    let mut held = conclude(&contestants);
    if let Some(ours) = &ours {
        for row in rows() {
            let (measurement, Some(bound)) = ((row.pick)(ours), row.bound) else {
                continue;
            };
            let met = measurement <= bound;
            held &= met;
            let word = if met { "met   " } else { "MISSED" };
            println!("{word} {} at most {bound}: {measurement:.1}", row.what);
        }
    }
    Ok(held)
}

/// Waits until the ensemble serves and is over its first election.
fn settled(ensemble: &Ensemble) -> Result<()> {
    ready(ensemble)?;
    thread::sleep(SETTLE);
    ready(ensemble)
}

/// Measures idle sessions, then watches, then one change that all sessions watch, at the first
/// member.
fn connections(ensemble: &Ensemble, results: &mut Results) -> Result<()> {
    let pid = &ensemble.pids()[0];
    // The first clients touch memory that a server needs anyway.
    let mut clients = Client::many(&ensemble.addresses()[..1], ABREAST)?;
    thread::sleep(SETTLE / 5);
    let before = resident(pid)?;
    for _ in 0..SESSIONS / GROUP {
        let started = Instant::now();
        clients.extend(Client::many(&ensemble.addresses()[..1], GROUP)?);
        results.sessions_s += started.elapsed().as_secs_f64();
        ping(&mut clients)?;
    }
    thread::sleep(SETTLE / 5);
    results.sessions_mb = megabytes(before, resident(pid)?);
    say(&format!(
        "     {SESSIONS} sessions: {:.1} MB",
        results.sessions_mb
    ));

    ping(&mut clients)?;
    let before = resident(pid)?;
    for (at, client) in clients.iter_mut().take(WATCHERS).enumerate() {
        for watch in 0..WATCHES / WATCHERS {
            client.send(EXISTS, &watched(&format!("/absent/{at:03}/{watch:06}")))?;
        }
        for _ in 0..WATCHES / WATCHERS {
            client.answer()?;
        }
    }
    thread::sleep(SETTLE / 5);
    results.watches_mb = megabytes(before, resident(pid)?);
    say(&format!(
        "     {WATCHES} watches: {:.1} MB",
        results.watches_mb
    ));

    ping(&mut clients)?;
    clients.drain(..WATCHERS);
    clients.truncate(AUDIENCE);
    let mut writer = Client::many(&ensemble.addresses()[..1], 1)?.remove(0);
    writer.ask(CREATE, &create("/told"))?;
    for _ in 0..CHANGES {
        for client in &mut clients {
            client.send(GET_DATA, &watched("/told"))?;
        }
        for client in &mut clients {
            client.answer()?;
        }
        let started = Instant::now();
        writer.send(SET_DATA, &client::set("/told", DATA))?;
        for client in &mut clients {
            client
                .frame()
                .context("a session received no watch event")?;
        }
        results
            .fan_out_ms
            .push(started.elapsed().as_secs_f64() * 1_000.0);
        writer.answer()?;
    }
    let fan_out = median(results.fan_out_ms.clone());
    say(&format!("     one change to {AUDIENCE}: {fan_out:.1} ms"));
    Ok(())
}

/// Creates a million znodes and returns the mean growth of the members.
fn znodes(ensemble: &Ensemble, results: &mut Results) -> Result<()> {
    let mut client = Client::many(&ensemble.addresses()[..1], 1)?.remove(0);
    client.ask(CREATE, &create("/many"))?;
    thread::sleep(SETTLE / 5);
    let pids = ensemble.pids();
    let sizes = |pids: &[String]| {
        pids.iter()
            .map(|pid| resident(pid))
            .collect::<Result<Vec<u64>>>()
    };
    let before = sizes(&pids)?;
    let mut content = 0;
    for batch in 0..ZNODES / BATCH {
        let folder = format!("/many/{batch:05}");
        let mut ops = vec![create(&folder)];
        ops.extend((1..BATCH).map(|at| create(&format!("{folder}/{at:06}"))));
        // Every record begins with the length of its path.
        content += ops
            .iter()
            .map(|op| path_length(op) + DATA.len())
            .sum::<usize>();
        client.ask(MULTI, &multi(&ops))?;
    }
    thread::sleep(CALM);
    let after = sizes(&pids)?;
    let grown: Vec<f64> = before
        .iter()
        .zip(&after)
        .map(|(&before, &after)| (after as f64 - before as f64 - content as f64) / ZNODES as f64)
        .collect();
    say(&format!(
        "     {ZNODES} znodes: {grown:.0?} bytes each, member by member"
    ));
    results.bytes_per_znode = median(grown);
    Ok(())
}

/// Creates a million znodes of 100 B one by one. Measures all memory of the members, and then the
/// start of a follower.
fn large_tree(ensemble: &mut Ensemble, results: &mut Results) -> Result<()> {
    let keys = ZNODES.to_string();
    bench(
        ensemble,
        &["--keys", &keys, "--reads", "100", "--seconds", "0.01"],
    )?;
    let pids = ensemble.pids();
    let largest = || {
        let bytes = pids
            .iter()
            .try_fold(0, |most, pid| resident(pid).map(|bytes| bytes.max(most)));
        bytes.map(|bytes| bytes as f64 / f64::from(1 << 20))
    };
    results.busy_mib = largest()?;
    thread::sleep(CALM);
    results.calm_mib = largest()?;

    let follower = (ensemble.leader()? + 1) % pids.len();
    let address = &ensemble.addresses()[follower..=follower];
    let read = || Client::many(address, 1)?[0].ask(GET_DATA, &watched("/bench"));
    let started = Instant::now();
    ensemble.restart(follower)?;
    while let Err(error) = read() {
        if started.elapsed() > TIMEOUT {
            return Err(error.context("a member is not serving after startup"));
        }
        thread::sleep(Duration::from_millis(10));
    }
    results.start_s = started.elapsed().as_secs_f64();
    Ok(())
}

/// The resident memory of a process in bytes.
fn resident(pid: &str) -> Result<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status"))?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
    let kilobytes = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    Ok(kilobytes.context("the system does not report the process's memory use")? << 10)
}

fn megabytes(before: u64, after: u64) -> f64 {
    (after as f64 - before as f64) / 1e6
}

/// Sends a ping on each connection, so that no session expires during the measurement.
fn ping(clients: &mut [Client]) -> Result<()> {
    for client in clients.iter_mut() {
        client.send(PING, &[])?;
    }
    clients.iter_mut().try_for_each(|client| client.answer())
}

fn create(path: &str) -> Vec<u8> {
    client::create(path, DATA, PERSISTENT)
}
