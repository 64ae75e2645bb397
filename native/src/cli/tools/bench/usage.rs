//! CPU time of this process, of this thread and, on Linux, of other processes.

use core::time::Duration;
use std::{fs, io};

use nix::time::ClockId;

/// Ticks a second in `/proc/PID/stat`. Linux uses 100 on x86 and ARM.
const TICKS: f64 = 100.0;

/// CPU time of these processes so far in seconds, user and system time together.
pub(super) fn cpu_seconds(pids: &[u32]) -> io::Result<f64> {
    let mut ticks = 0;
    for pid in pids {
        let path = format!("/proc/{pid}/stat");
        let stat = fs::read_to_string(&path)
            .map_err(|error| io::Error::other(format!("cannot read Linux's {path}: {error}")))?;
        ticks += cpu_ticks(&stat)?;
    }
    Ok(ticks as f64 / TICKS)
}

/// Sums up user and system time. The fields are counted from the end of the command's name, because the name
/// can contain any character.
fn cpu_ticks(stat: &str) -> io::Result<u64> {
    let fields = stat.rsplit_once(')').map_or("", |(_, rest)| rest);
    let mut times = fields
        .split_ascii_whitespace()
        .skip(11)
        .map_while(|field| field.parse::<u64>().ok());
    match (times.next(), times.next()) {
        (Some(user), Some(system)) => Ok(user + system),
        _ => Err(io::Error::other("/proc/PID/stat has an unexpected format")),
    }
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
    fn odd_names_do_not_shift_the_fields() {
        let stat = "7 (a ) b) S 1 7 7 0 -1 4194560 100 0 0 0 25 17 0 0 20 0 1 0 5 0 0";
        assert_eq!(cpu_ticks(stat).expect("a sum"), 42);
    }

    #[test]
    fn this_process_has_a_cpu_time() {
        let thread = of_thread();
        assert!(!thread.is_zero() && of_process().expect("a time") >= thread);
        let from_proc = cpu_seconds(&[std::process::id()]);
        assert_eq!(from_proc.is_ok(), cfg!(target_os = "linux"));
    }
}
