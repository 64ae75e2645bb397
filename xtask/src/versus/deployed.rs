//! `cargo xtask versus --deployed`: uneven load on members that each have a disk of their own, and what it costs a
//! client that only reads a little.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::fs;
use std::path::Path;
use std::thread;
use std::time::Instant;

use anyhow::{Context, Result, anyhow};
use comfy_table::{CellAlignment, Table, presets};

use super::client::{
    CLOSE, CREATE, Client, EPHEMERAL, GET_CHILDREN, GET_DATA, MULTI, PERSISTENT, SET_DATA, create,
    multi, read, set,
};
use super::ensemble::{Disks, Ensemble, Kind};
use super::{Args, cells, folder, median, number, warm_up};
use crate::screen::say;
use crate::step::Step;

const LARGE_WRITES: usize = 200;
const LARGE_BYTES: usize = 900_000;
const CHILDREN: usize = 200_000;
const LISTS: usize = 20;
const EPHEMERALS: usize = 50_000;
/// Creates in one multi.
const BATCH: usize = 1_000;
/// The pause between two reads of the light reader, and between two loads.
const READ_PAUSE: Duration = Duration::from_millis(1);
const SETTLE: Duration = Duration::from_secs(1);

/// The name and the value of each figure of one round, in the order of the table.
type Figures = Vec<(String, f64)>;

/// Measures these servers in alternating rounds, and prints a table.
pub(super) fn measure(kinds: &[Kind], args: &Args) -> Result<()> {
    let disks = disks()?;
    let mut rounds = vec![Vec::new(); kinds.len()];
    for round in 1..=args.rounds {
        for (kind, rounds) in kinds.iter().zip(&mut rounds) {
            say(&format!(".... round {round}, {}", kind.name()));
            let ensemble = Ensemble::start_on(*kind, disks.clone())?;
            rounds.push(run(&ensemble, args).context(ensemble.logs())?);
            ensemble.stop()?;
        }
    }
    fs::remove_dir_all(&disks.folder)?;
    println!("\n{}\n", table(kinds, &rounds));
    Ok(())
}

/// A folder in memory, and the library that slows its syncs.
fn disks() -> Result<Disks> {
    let source = crate::root().join("xtask/src/versus/slow_sync.c");
    let library = folder().join("slow_sync.so");
    Step::new("build the slow sync", "cc")
        .args(&["-shared", "-fPIC", "-o"])
        .args(&[&library, &source])
        .run()?;
    Ok(Disks {
        folder: Path::new("/dev/shm").join(format!("otterkeeper-versus-{}", std::process::id())),
        library: Some(library),
    })
}

fn run(ensemble: &Ensemble, args: &Args) -> Result<Figures> {
    warm_up(ensemble)?;
    let mut figures = Figures::new();
    let leader = ensemble.leader()?;
    let (addresses, elections) = (ensemble.addresses(), ensemble.elections()?);
    let follower = &addresses[(leader + 1) % addresses.len()];
    for cell in cells(false).iter().filter(|cell| cell.reads_percent == 0) {
        let rate = number(&cell.measure(ensemble, args)?, "per_second");
        figures.push((format!("{}, a second", cell.name()), rate));
    }
    connect(follower)?.ask(CREATE, &create("/large", &[], PERSISTENT))?;
    for (role, address) in [("the leader", &addresses[leader]), ("a follower", follower)] {
        let what = format!("{LARGE_WRITES} writes of {LARGE_BYTES} B at {role}");
        let write = set("/large", &vec![7; LARGE_BYTES]);
        let mut writer = connect(address)?;
        figures.extend(beside_reader(&what, address, || {
            (0..LARGE_WRITES).try_for_each(|_| writer.send(SET_DATA, &write))?;
            (0..LARGE_WRITES).try_for_each(|_| writer.answer())
        })?);
    }

    let mut owner = connect(follower)?;
    fill(&mut owner, "/owned", EPHEMERALS, EPHEMERAL)?;
    let what = format!("a session with {EPHEMERALS} ephemerals closes");
    figures.extend(beside_reader(&what, follower, || owner.ask(CLOSE, &[]))?);

    let mut lister = connect(follower)?;
    fill(&mut lister, "/wide", CHILDREN, PERSISTENT)?;
    let what = format!("{LISTS} lists of {CHILDREN} children");
    figures.extend(beside_reader(&what, follower, || {
        (0..LISTS).try_for_each(|_| lister.send(GET_CHILDREN, &read("/wide", false)))?;
        (0..LISTS).try_for_each(|_| lister.answer())
    })?);
    let elections = ensemble.elections()? - elections;
    figures.push(("elections".into(), elections as f64));
    Ok(figures)
}

fn connect(address: &str) -> Result<Client> {
    Ok(Client::many(&[address.to_owned()], 1)?.remove(0))
}

/// Creates a znode with this many children.
fn fill(client: &mut Client, parent: &str, children: usize, flags: i32) -> Result<()> {
    client.ask(CREATE, &create(parent, &[], PERSISTENT))?;
    for first in (0..children).step_by(BATCH) {
        let child = |number| create(&format!("{parent}/{number:010}"), &[], flags);
        let creates: Vec<Vec<u8>> = (first..first + BATCH).map(child).collect();
        client.ask(MULTI, &multi(&creates))?;
    }
    Ok(())
}

/// Times a load, and the waits of a light reader at the same server. A lost connection is an error.
fn beside_reader(what: &str, address: &str, load: impl FnOnce() -> Result<()>) -> Result<Figures> {
    thread::sleep(SETTLE);
    let (mut reader, is_done) = (connect(address)?, AtomicBool::new(false));
    let (took, waits) = thread::scope(|scope| {
        let waits = scope.spawn(|| -> Result<Vec<f64>> {
            let mut waits = Vec::new();
            while waits.is_empty() || !is_done.load(Ordering::Relaxed) {
                waits.push(timed(|| reader.ask(GET_DATA, &read("/", false)))?);
                thread::sleep(READ_PAUSE);
            }
            Ok(waits)
        });
        let took = timed(load);
        is_done.store(true, Ordering::Relaxed);
        (took, waits.join())
    });
    let waits = waits.map_err(|_| anyhow!("the light reader has panicked"))?;
    let mut waits = waits.with_context(|| format!("the light reader, during: {what}"))?;
    waits.sort_by(f64::total_cmp);
    let percentile = |percent: usize| waits[(waits.len() * percent).div_ceil(100) - 1];
    Ok(vec![
        (format!("{what}, ms"), took.context(what.to_owned())?),
        ("  light reader, p50 ms".into(), percentile(50)),
        ("  light reader, p99 ms".into(), percentile(99)),
        ("  light reader, longest ms".into(), percentile(100)),
    ])
}

/// The milliseconds that some work takes.
fn timed(work: impl FnOnce() -> Result<()>) -> Result<f64> {
    let begun = Instant::now();
    work()?;
    Ok(begun.elapsed().as_secs_f64() * 1_000.0)
}

/// Each figure's median and range over the rounds, with a column for each server.
fn table(kinds: &[Kind], rounds: &[Vec<Figures>]) -> Table {
    let mut table = Table::new();
    table.load_preset(presets::ASCII_MARKDOWN);
    let names = kinds.iter().map(|kind| kind.name());
    table.set_header(["median (range)"].into_iter().chain(names));
    let rows = rounds.iter().flatten().take(1).flatten();
    for (row, (name, _)) in rows.enumerate() {
        let cell = |rounds: &Vec<Figures>| {
            let values = || rounds.iter().map(|figures| figures[row].1);
            let least = values().fold(f64::INFINITY, f64::min);
            let (middle, most) = (median(values().collect()), values().fold(0.0, f64::max));
            let digits = if 0.0 < middle && middle < 10.0 { 2 } else { 0 };
            format!("{middle:.digits$} ({least:.digits$} to {most:.digits$})")
        };
        table.add_row([name.clone()].into_iter().chain(rounds.iter().map(cell)));
    }
    for column in table.column_iter_mut().skip(1) {
        column.set_cell_alignment(CellAlignment::Right);
    }
    table
}
