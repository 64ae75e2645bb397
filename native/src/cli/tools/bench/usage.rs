//! CPU time of this process, of this thread and, on Linux, of other processes.

use core::time::Duration;
use std::io;

use nix::time::ClockId;

/// CPU time of these processes so far in seconds, user and system time together.
pub(super) fn cpu_seconds(pids: &[u32]) -> io::Result<f64> {
    pids.iter().map(|pid| seconds_of(*pid)).sum()
}

#[cfg(target_os = "linux")]
fn seconds_of(pid: u32) -> io::Result<f64> {
    let stat = procfs::process::Process::new(pid.cast_signed()).and_then(|process| process.stat());
    let stat =
        stat.map_err(|error| io::Error::other(format!("cannot read /proc/{pid}: {error}")))?;
    Ok((stat.utime + stat.stime) as f64 / procfs::ticks_per_second() as f64)
}

#[cfg(not(target_os = "linux"))]
fn seconds_of(_pid: u32) -> io::Result<f64> {
    Err(io::Error::other(
        "only Linux reports the CPU time of other processes",
    ))
}

/// CPU time of this process so far.
pub(super) fn of_process() -> io::Result<Duration> {
    Ok(ClockId::CLOCK_PROCESS_CPUTIME_ID.now()?.into())
}

/// CPU time of this thread so far.
pub(crate) fn of_thread() -> Duration {
    let time = ClockId::CLOCK_THREAD_CPUTIME_ID.now();
    time.map(Duration::from).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_has_a_cpu_time() {
        let thread = of_thread();
        assert!(!thread.is_zero() && of_process().expect("a time") >= thread);
        let from_proc = cpu_seconds(&[std::process::id()]);
        assert_eq!(from_proc.is_ok(), cfg!(target_os = "linux"));
    }
}
