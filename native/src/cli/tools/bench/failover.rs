//! Measures the longest time without a successful write when a server fails. One client writes
//! without pause. If it loses the connection or gets no reply in time, it resumes its session on
//! the next server.

use core::ops::Range;
use core::time::Duration;
use std::io;
use std::thread;
use std::time::Instant;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::link::{self, Link};
use super::paths::Numbered;
use super::server::Server;
use super::wire::{Session, Template};

/// The timeout for a reply.
const SILENCE: Duration = Duration::from_millis(500);
/// Pause between attempts to connect.
const PAUSE: Duration = Duration::from_millis(5);
/// A gap that begins this soon after the kill counts as its result: replies may still be in flight
/// when a server dies.
const AFTERMATH: Duration = Duration::from_millis(50);

pub(super) struct Plan<'a> {
    pub(super) servers: &'a [Server],
    pub(super) write: Template,
    pub(super) keys: Numbered,
    pub(super) span: Duration,
    /// Process to kill, and when.
    pub(super) kill: Option<(u32, Duration)>,
}

#[derive(Default)]
pub(super) struct Results {
    pub(super) writes: u64,
    pub(super) longest_gap: Duration,
    /// Start of the longest gap, counted from the start of the measurement.
    pub(super) gap_began: Duration,
    /// The gap at the kill. A disk that stalls at another moment can cause a longer one.
    pub(super) gap_at_kill: Option<Duration>,
    /// Number of refused writes.
    pub(super) errors: u64,
    pub(super) lost_connections: u64,
    pub(super) lost_sessions: u64,
    /// Time at which the process was killed, counted from the start of the measurement.
    pub(super) killed: Option<Duration>,
}

pub(super) fn run(plan: &Plan<'_>) -> io::Result<Results> {
    let mut results = Results::default();
    let mut server = first_server(plan.servers);
    let mut session = Session::default();
    let mut link = None;
    let start = Instant::now();
    let killer = plan.kill.map(|(pid, after)| {
        thread::spawn(move || {
            thread::sleep(after);
            kill_now(pid).map(|()| start.elapsed())
        })
    });
    let mut written = Vec::new();
    let (mut keys, mut count) = (plan.keys.clone(), 0_u32);
    while start.elapsed() < plan.span {
        let Some(open) = &mut link else {
            match Link::open(&plan.servers[server], session, SILENCE) {
                Ok(open) => {
                    session = open.session();
                    link = Some(open);
                }
                Err(error) => {
                    if error.kind() == io::ErrorKind::NotFound {
                        results.lost_sessions += 1;
                        session = Session::default();
                    }
                    server = (server + 1) % plan.servers.len();
                    thread::sleep(PAUSE);
                }
            }
            continue;
        };
        count = count.wrapping_add(1);
        match open.call(&plan.write, keys.path(count % keys.count), u64::from(count)) {
            Ok(0) => written.push(start.elapsed()),
            Ok(_) => results.errors += 1,
            Err(_) => {
                results.lost_connections += 1;
                link = None;
                server = (server + 1) % plan.servers.len();
            }
        }
    }
    results.writes = written.len() as u64;
    // The time since the last write counts as a gap too.
    written.push(start.elapsed());
    (results.longest_gap, results.gap_began) = longest_gap(&written, Duration::ZERO..Duration::MAX)
        .ok_or_else(|| io::Error::other("no write succeeded"))?;
    if let Some(open) = link {
        open.close();
    }
    if let Some((killer, (_, after))) = killer.zip(plan.kill) {
        let killed = killer
            .join()
            .map_err(|_| io::Error::other("the thread that kills the process panicked"))??;
        results.killed = Some(killed);
        results.gap_at_kill = longest_gap(&written, after..killed + AFTERMATH).map(|(gap, _)| gap);
    }
    Ok(results)
}

/// Length and start of the longest gap between these moments that reaches into `period`.
fn longest_gap(moments: &[Duration], period: Range<Duration>) -> Option<(Duration, Duration)> {
    let gaps = moments
        .array_windows()
        .filter(|[from, to]| *from < period.end && period.start < *to);
    gaps.map(|&[from, to]| (to - from, from)).max()
}

/// Selects a follower, because most clients are connected to one when the leader fails.
fn first_server(servers: &[Server]) -> usize {
    let is_follower = |server: &Server| link::is_follower(server.address).unwrap_or(false);
    servers.iter().position(is_follower).unwrap_or(0)
}

/// Sends SIGKILL to a process.
fn kill_now(pid: u32) -> io::Result<()> {
    Ok(kill(Pid::from_raw(pid.cast_signed()), Signal::SIGKILL)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_gap_counts_whole_if_it_reaches_into_the_period() {
        let ms = Duration::from_millis;
        let moments = [0, 40, 41, 56, 57, 200].map(ms);
        let gap = |from, to| longest_gap(&moments, ms(from)..ms(to));
        assert_eq!(gap(42, 50), Some((ms(15), ms(41))));
        assert_eq!(gap(42, 58), Some((ms(143), ms(57))));
        assert_eq!(gap(300, 400), None);
    }
}
