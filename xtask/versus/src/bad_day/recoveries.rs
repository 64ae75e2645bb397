//! The troubles that are observed until the ensemble has recovered, and what they measure.

use core::time::Duration;
use std::thread;

use anyhow::{Result, ensure};
use otterkeeper_rig::child::Process;
use otterkeeper_rig::random;
use otterkeeper_rig::server::word;

use super::clients::{Programs, Purpose};
use super::faults;
use super::outcome::NEVER;
use super::run::{BRIEF, LIGHT_CLIENTS, POLL, Run, WATCHED};
use crate::client::{CREATE, Client, EPHEMERAL, PERSISTENT, create};
use crate::observe::memory;

/// How long a recovery may take: enough for the joiner to copy its tree twice.
const RECOVERY_LIMIT: Duration = Duration::from_secs(180);

const HOLDER_TIMEOUT_MS: u32 = 30_000;
const STALL: Duration = Duration::from_secs(1);
const STALL_PERIOD: Duration = Duration::from_secs(5);

const ZONE_CLIENTS: usize = 500;
const ZONE_EPHEMERALS: usize = 6;
const WATCHERS_PER_SURVIVOR: usize = 400;

const RESTORING_CLIENTS: usize = 1_000;
const WATCHES_PER_CLIENT: usize = 1_000;

const TREE_BYTES: u32 = 18_000_000;
const VALUE_BYTES: u32 = 10_000;
const JOINER_BYTES_PER_SECOND: u32 = 250_000;

/// Lets a client die with a lock, and stalls these links repeatedly until the lock is free.
pub(super) fn abandon_lock(run: &mut Run, links: &[(usize, usize)]) -> Result<String> {
    const ABANDONED: &str = "/abandoned";
    let address = &run.ensemble.addresses()[run.bystander];
    let mut holder = Client::with_timeout(address, HOLDER_TIMEOUT_MS)?;
    holder.ask(CREATE, &create(ABANDONED, b"", EPHEMERAL))?;
    drop(holder);
    let mut reader = Client::open(address)?;
    ensure!(reader.finds(ABANDONED)?, "the lock was never held");
    let mut stalls = 0;
    let seconds = time_until(run, |run| {
        // No session can end during a stall, so it is enough to read between them.
        if run.elapsed() >= STALL_PERIOD * stalls {
            faults::stall(run, links, run.elapsed() + STALL)?;
            run.cuts.clear();
            stalls += 1;
        }
        let is_held = reader.finds(ABANDONED);
        if is_held.is_err()
            && let Ok(another) = Client::open(address)
        {
            reader = another;
        }
        Ok(is_held.is_ok_and(|is_held| !is_held))
    })?;
    run.measurements
        .push(("until its lock is free, s", seconds));
    Ok(format!("the links stalled {stalls} times"))
}

/// Registers clients on the first server, and watches their znodes from the others.
pub(super) fn prepare_zone(run: &mut Run, programs: &Programs, servers: &str) -> Result<()> {
    let ephemerals = format!("ephemerals={ZONE_EPHEMERALS}");
    let victims = programs.clients(servers, [ZONE_CLIENTS, 0, 0], &[WATCHED, &ephemerals]);
    run.connect(Purpose::Victim, victims)?;
    let counts = [0, WATCHERS_PER_SURVIVOR, WATCHERS_PER_SURVIVOR];
    let watchers = programs.clients(servers, counts, &[WATCHED, "recursive"]);
    run.connect(Purpose::Load, watchers)
}

/// Kills the leader with the registered clients, and waits for the events of their expiry.
pub(super) fn lose_zone(run: &mut Run) -> Result<String> {
    run.kill_victims();
    run.ensemble.kill(run.leader);
    run.wait_for_move(LIGHT_CLIENTS)?;
    // ZooKeeper's failover disconnects every watcher. By now it is over, and no session has ended.
    run.wait_until(BRIEF);
    let before = run.totals(Some(Purpose::Load))?;
    ensure!(before.events == 0, "the sessions ended too early");
    let expected = before.clients * ZONE_CLIENTS * ZONE_EPHEMERALS;
    let seconds = time_until(run, |run| {
        Ok(run.totals(Some(Purpose::Load))?.events >= expected)
    })?;
    let after = run.totals(Some(Purpose::Load))?;
    let (events, disconnects) = (after.events, after.disconnects - before.disconnects);
    let peak = memory(&run.ensemble.pids(), "VmHWM:");
    run.measurements.extend([
        ("until all events have arrived, s", seconds),
        (
            "watchers' disconnects after the failover",
            disconnects as f64,
        ),
        ("peak memory of a survivor, MiB", peak),
    ]);
    Ok(format!("{events} of {expected} events arrived"))
}

/// Creates the watched znodes, and connects their watchers to the first server.
pub(super) fn prepare_watches(run: &mut Run, programs: &Programs, servers: &str) -> Result<()> {
    let child = |index| create(&format!("{WATCHED}/partition-{index:06}"), b"", PERSISTENT);
    let mut client = Client::open(&run.ensemble.addresses()[run.leader])?;
    client.stream(CREATE, (0..WATCHES_PER_CLIENT).map(child))?;
    let children = format!("children={WATCHES_PER_CLIENT}");
    let watchers = programs.clients(servers, [RESTORING_CLIENTS, 0, 0], &[WATCHED, &children]);
    run.connect(Purpose::Load, watchers)?;
    // A watch on a missing znode would have fired at once.
    let events = run.totals(Some(Purpose::Load))?.events;
    ensure!(events == 0, "{events} watches have fired");
    Ok(())
}

/// Kills the follower, and waits until its clients have restored their watches elsewhere.
pub(super) fn restore_watches(run: &mut Run) -> Result<String> {
    // The extra client is the lock's holder.
    let moving = RESTORING_CLIENTS + LIGHT_CLIENTS + 1;
    run.ensemble.kill(run.follower);
    let evidence = run.wait_for_move(moving)?;
    let seconds = run.elapsed().as_secs_f64();
    run.wait_until(BRIEF);
    let disconnects = run.totals(None)?.disconnects - moving;
    run.measurements.extend([
        ("until all watches are restored, s", seconds),
        ("disconnects from the survivors", disconnects as f64),
    ]);
    Ok(evidence)
}

/// Creates the joiner's tree, with random values so that compression does not shorten the copy.
pub(super) fn prepare_tree(run: &Run) -> Result<()> {
    let mut client = Client::open(&run.ensemble.addresses()[run.leader])?;
    (0..TREE_BYTES / VALUE_BYTES).try_for_each(|index| {
        let value = random::bytes(VALUE_BYTES as usize);
        client.ask(
            CREATE,
            &create(&format!("/value-{index}"), &value, PERSISTENT),
        )
    })
}

/// Restarts the follower without its data, and limits these links until it is a voter again.
pub(super) fn join_slowly(run: &mut Run, links: &[(usize, usize)]) -> Result<String> {
    let directions = faults::directions(run, links)?;
    let set_rate = |rate| {
        directions
            .iter()
            .for_each(|direction| direction.set_rate(rate))
    };
    let carried = || -> u64 { directions.iter().map(|direction| direction.carried()).sum() };
    run.ensemble.wipe(run.follower)?;
    set_rate(Some(JOINER_BYTES_PER_SECOND));
    let before = carried();
    run.ensemble.restart(run.follower)?;
    let address = &run.ensemble.addresses()[run.follower];
    let mut replacing: Option<Process> = None;
    let seconds = time_until(run, |run| {
        // The command fails until the member has announced itself, and if it sees no progress.
        let is_due = match &mut replacing {
            Some(process) => process.try_wait()?.is_some_and(|status| !status.success()),
            None => true,
        };
        if is_due && let Some(mut command) = run.ensemble.replace_command(run.follower, run.leader)
        {
            let log = run.journal.pipe("cluster replace")?;
            replacing = Some(command.stdout(log.try_clone()?).stderr(log).spawn()?.into());
        }
        Ok(word(address, "srvr").contains("Mode: follower"))
    })?;
    let megabytes = (carried() - before) as f64 / 1e6;
    set_rate(None);
    let shortest = f64::from(TREE_BYTES / JOINER_BYTES_PER_SECOND);
    ensure!(
        seconds > 0.9 * shortest,
        "the tree did not cross a limited link"
    );
    run.measurements.extend([
        ("until it votes and serves, s", seconds),
        ("carried by its links, MB", megabytes),
    ]);
    let rate = 1_000.0 * megabytes / run.elapsed().as_secs_f64();
    Ok(format!("its links carried {rate:.0} kB/s"))
}

/// The seconds from the trouble's start until a condition holds, or [`NEVER`] at the limit.
fn time_until(run: &mut Run, mut holds: impl FnMut(&mut Run) -> Result<bool>) -> Result<f64> {
    while run.elapsed() < RECOVERY_LIMIT {
        if holds(run)? {
            return Ok(run.elapsed().as_secs_f64());
        }
        thread::sleep(POLL);
    }
    Ok(NEVER)
}
