//! What a load costs others: the latency of a light reader, and the members' memory.

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::time::Instant;
use std::{fs, thread};

use anyhow::{Result, anyhow};

use crate::client::{Client, GET_DATA, read};

/// The labels and values of one load's results.
pub(super) type Results = Vec<(&'static str, f64)>;

pub(super) const ELECTIONS: &str = "elections";
pub(super) const LOST: &str = "connections lost";
/// The light reader's pause between two reads, and the pause before each load.
const READ_PAUSE: Duration = Duration::from_millis(1);
const SETTLE: Duration = Duration::from_secs(1);
/// The light reader has the shortest session that the servers grant, so that it is the first to
/// expire.
const READER_TIMEOUT_MS: u32 = 4_000;

pub(super) fn is_harm((label, value): (&str, f64)) -> bool {
    [ELECTIONS, LOST].contains(&label) && 0.0 < value
}

/// A result that measures harm to other clients is shown only if it is not zero.
pub(super) fn is_shown(result: (&str, f64)) -> bool {
    is_harm(result) || ![ELECTIONS, LOST].contains(&result.0)
}

/// Runs a load beside a light reader at this server. Adds the reader's latencies, and the members'
/// peak memory.
pub(super) fn beside_reader(
    pids: &[String],
    address: &str,
    load: impl FnOnce() -> Result<Results>,
) -> Result<Results> {
    thread::sleep(SETTLE);
    for pid in pids {
        // Resets the peak. A member that is down has none.
        let _ = fs::write(format!("/proc/{pid}/clear_refs"), "5");
    }
    let mut reader = Client::with_timeout(address, READER_TIMEOUT_MS)?;
    let is_done = AtomicBool::new(false);
    let (results, read) = thread::scope(|scope| {
        let read = scope.spawn(|| read_lightly(&mut reader, &is_done));
        let results = load();
        is_done.store(true, Ordering::Relaxed);
        (results, read.join())
    });
    let (mut waits, is_lost) = read.map_err(|_| anyhow!("the light reader has panicked"))?;
    waits.sort_by(f64::total_cmp);
    let percentile = |percent: usize| waits[(waits.len() * percent).div_ceil(100) - 1];
    let mut results = results?;
    let lost = results
        .extract_if(.., |result| result.0 == LOST)
        .map(|result| result.1)
        .sum::<f64>();
    results.extend([
        ("light reader, p50 ms", percentile(50)),
        ("light reader, p99 ms", percentile(99)),
        ("light reader, longest ms", percentile(100)),
        ("peak memory of a member, MiB", memory(pids, "VmHWM:")),
        (LOST, lost + f64::from(u8::from(is_lost))),
    ]);
    Ok(results)
}

/// The latencies of all reads, and whether the last one has failed.
fn read_lightly(reader: &mut Client, is_done: &AtomicBool) -> (Vec<f64>, bool) {
    let mut waits = Vec::new();
    loop {
        let begun = Instant::now();
        let is_lost = reader.ask(GET_DATA, &read("/", false)).is_err();
        waits.push(ms_since(begun));
        if is_lost || is_done.load(Ordering::Relaxed) {
            return (waits, is_lost);
        }
        thread::sleep(READ_PAUSE);
    }
}

pub(super) fn ms_since(begun: Instant) -> f64 {
    begun.elapsed().as_secs_f64() * 1_000.0
}

/// The greatest value of a field of `/proc/PID/status` among these processes, in MiB.
pub(super) fn memory(pids: &[String], field: &str) -> f64 {
    let of = |pid: &String| {
        let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
        let line = status.lines().find_map(|line| line.strip_prefix(field))?;
        line.split_whitespace().next()?.parse::<f64>().ok()
    };
    pids.iter().filter_map(of).fold(0.0, f64::max) / 1_024.0
}
