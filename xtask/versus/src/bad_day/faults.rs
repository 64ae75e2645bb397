//! Faults of links, disks and processes that need no privileges. Each checks that it took effect,
//! and returns the evidence.

use core::time::Duration;
use std::sync::Arc;
use std::{fs, thread};

use anyhow::{Context, Result, ensure};
use otterkeeper_rig::child::{Signal, signal};
use otterkeeper_rig::relay::Direction;
use otterkeeper_rig::server::word;

use super::run::Run;

/// A quarter of the usual period of a container's CPU limit.
const CPU_SLICE: Duration = Duration::from_millis(25);

/// Both directions of each of these links.
pub(super) fn directions(run: &Run, links: &[(usize, usize)]) -> Result<Vec<Arc<Direction>>> {
    let relays = run.ensemble.links()?;
    let both = |(one, other): &(usize, usize)| relays.between(*one, *other);
    Ok(links.iter().flat_map(both).collect())
}

/// Checks that there is a connection to cut. ZooKeeper's followers sometimes have none.
pub(super) fn check_connected(run: &Run, link: (usize, usize)) -> Result<()> {
    let directions = directions(run, &[link])?;
    let is_used = directions
        .iter()
        .all(|direction| direction.connections() > 0);
    ensure!(is_used, "no connection passes through the link's relay");
    Ok(())
}

/// Holds back everything on these links until `time`, and leaves the cuts in `run`. Nothing is lost
/// or reset, and it all arrives when the cuts are dropped.
pub(super) fn stall(run: &mut Run, links: &[(usize, usize)], time: Duration) -> Result<String> {
    let directions = directions(run, links)?;
    run.cuts.extend(directions.iter().map(Direction::cut));
    run.wait_until(time);
    let mut held = 0;
    for ((one, other), both) in links.iter().zip(directions.chunks(2)) {
        let count = both[0].held() + both[1].held();
        // ZooKeeper's followers talk to each other only during an election.
        ensure!(
            count > 0 || ![*one, *other].contains(&run.leader),
            "nothing was held back"
        );
        held += count;
    }
    Ok(format!(
        "links cut: {}, pieces held back: {held}",
        links.len()
    ))
}

/// Imitates packet loss on a link until `time`, with TCP's timeouts but without fast retransmits.
pub(super) fn lose_packets(
    run: &Run,
    link: (usize, usize),
    percent: u32,
    time: Duration,
) -> Result<String> {
    let directions = directions(run, &[link])?;
    let set_loss = |percent| {
        directions
            .iter()
            .for_each(|direction| direction.set_loss(percent))
    };
    set_loss(percent);
    run.wait_until(time);
    set_loss(0);
    let lost: u64 = directions.iter().map(|direction| direction.held()).sum();
    ensure!(lost > 0, "nothing was lost");
    Ok(format!("{lost} packets waited for a retransmission"))
}

/// Slows these members' disks until `time`. `state` and `ms` are passed to `otterkeeper-disk`.
pub(super) fn slow_disks(
    run: &Run,
    members: &[usize],
    state: &str,
    ms: u32,
    time: Duration,
) -> Result<String> {
    let addresses = run.ensemble.addresses();
    let mut first = Vec::new();
    for member in members {
        run.ensemble.set_disk(*member, &format!("{state} {ms}"))?;
        first.push(syncs(&addresses[*member]).context("`mntr` reports no syncs")?);
    }
    // A member that is not serving may not answer, so the last answer counts.
    let mut last = first.clone();
    while run.elapsed() < time {
        thread::sleep(Duration::from_secs(1));
        for (member, last) in members.iter().zip(&mut last) {
            *last = syncs(&addresses[*member]).unwrap_or(*last);
        }
    }
    let mut means = Vec::new();
    for ((member, first), last) in members.iter().zip(first).zip(last) {
        run.ensemble.set_disk(*member, "")?;
        let mean = (last.total_ms - first.total_ms) / (last.count - first.count);
        // A fast sync may have been in progress at the switch.
        ensure!(
            mean > f64::from(ms) / 2.0,
            "a sync took only {mean:.0} ms on average"
        );
        means.push(format!("{mean:.0}"));
    }
    Ok(format!("a sync took {} ms on average", means.join(", ")))
}

/// The statistics of its log's syncs that a member reports.
#[derive(Clone, Copy)]
struct Syncs {
    count: f64,
    total_ms: f64,
}

fn syncs(address: &str) -> Option<Syncs> {
    let metrics = word(address, "mntr");
    let metric = |name| {
        metrics
            .lines()
            .find_map(|line| line.strip_prefix(name)?.trim().parse().ok())
    };
    Some(Syncs {
        count: metric("zk_cnt_fsynctime")?,
        total_ms: metric("zk_sum_fsynctime")?,
    })
}

/// Stops a member's process, and waits until `time`. Its kernel still accepts connections.
pub(super) fn freeze(run: &Run, member: usize, time: Duration) -> Result<String> {
    let pid = run.ensemble.pid(member)?;
    signal(pid, Signal::STOP);
    run.wait_until(time);
    ensure!(is_stopped(pid), "the member kept running");
    Ok(format!("the process was stopped for {} s", time.as_secs()))
}

/// Lets each member run for 25 ms of every 100, one after the other, until `time`. Unlike a real
/// CPU limit, this also stops a member that has been idle.
pub(super) fn throttle(run: &Run, time: Duration) -> Result<String> {
    let pids = [
        run.ensemble.pid(0)?,
        run.ensemble.pid(1)?,
        run.ensemble.pid(2)?,
    ];
    pids.iter().for_each(|pid| signal(*pid, Signal::STOP));
    let (mut running, mut turns, mut stopped_turns) = (Duration::ZERO, 0, 0);
    while run.elapsed() < time {
        for pid in pids {
            turns += 1;
            stopped_turns += u32::from(is_stopped(pid));
            let resumed = run.elapsed();
            signal(pid, Signal::CONT);
            thread::sleep(CPU_SLICE);
            signal(pid, Signal::STOP);
            running += run.elapsed() - resumed;
        }
        thread::sleep(CPU_SLICE);
    }
    pids.iter().for_each(|pid| signal(*pid, Signal::CONT));
    let percent = 100.0 * running.div_duration_f64(run.elapsed()) / 3.0;
    ensure!(stopped_turns * 10 > turns * 9, "the members kept running");
    ensure!(
        (20.0..30.0).contains(&percent),
        "the members ran {percent:.0} % of the time"
    );
    Ok(format!("each member could run {percent:.0} % of the time"))
}

fn is_stopped(pid: u32) -> bool {
    let status = fs::read_to_string(format!("/proc/{pid}/status"));
    status.is_ok_and(|status| status.contains("State:\tT"))
}
