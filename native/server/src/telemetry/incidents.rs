//! What an operator looks for when clients complain: closed connections, refused requests, expired
//! sessions, slow writes. Each is counted for `/metrics` and logged, but only once in ten seconds
//! for each kind, so that a thousand clients in trouble do not fill the log.

use core::time::Duration;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

use otterkeeper_node::base::id::Index;
use strum::VariantArray;

/// Time between two log lines about incidents of one kind.
const LINE_EVERY: Duration = Duration::from_secs(10);

/// A kind of incident.
#[derive(Clone, Copy, PartialEq, Eq, Debug, VariantArray)]
pub(crate) enum Incident {
    /// A connection was closed: there are as many as `--connections` permits.
    TooManyConnections,
    /// A connection was closed: it would have taken one of the last open files.
    TooManyFiles,
    /// A connection was closed: no session was opened on it in time.
    NoSession,
    /// A connection was closed: its client does not read its replies.
    SlowReader,
    /// A connection was closed: the client announced a request that is too long.
    LongRequest,
    /// A connection was closed: the input was not a valid request.
    Malformed,
    /// A connection was closed: it connected without TLS or the certificate that it needs, or TLS
    /// failed.
    NoTls,
    /// A connection was closed: its address has too many.
    CrowdedAddress,
    /// A connection was closed: its client has seen a later state than this server's.
    ClientAhead,
    /// A connection was closed: its client expects another cluster.
    WrongEnsemble,
    /// A connection was closed: its client did not finish a request that it had started.
    StalledRequest,
    /// A connection was closed: it was the oldest of too many without a session or a request.
    TooManyUnidentified,
    /// A connection was closed: an operator is moving clients to other members.
    Rebalanced,
    /// A connection was closed: its HTTP request would have had to wait, and too many do.
    TooManyWaiting,
    /// A SASL login has failed.
    FailedLogin,
    /// A write was refused, because it is too long.
    LongWrite,
    /// A request was refused, because it is too much work.
    CostlyRequest,
    /// An HTTP request was refused, because its sender exceeded `--requests-per-second`.
    Throttled,
    /// A session has expired.
    SessionExpired,
    /// A write to the log took longer than a second.
    SlowSync,
    /// A step started more than half an election timeout late.
    LateStep,
    /// Something could not be written yet, because the disk is full.
    DiskFull,
}

impl Incident {
    /// All kinds. Their order is that of the enum.
    pub(crate) const ALL: &[Self] = Self::VARIANTS;

    /// Why a connection was closed, as its metric says; `None` if it was not.
    pub(crate) fn closing_reason(self) -> Option<&'static str> {
        Some(match self {
            Self::TooManyConnections => "too_many_connections",
            Self::TooManyFiles => "too_many_open_files",
            Self::NoSession => "no_session_in_time",
            Self::SlowReader => "replies_not_taken",
            Self::LongRequest => "request_too_long",
            Self::Malformed => "malformed",
            Self::NoTls => "no_tls",
            Self::CrowdedAddress => "too_many_from_address",
            Self::ClientAhead => "client_ahead",
            Self::WrongEnsemble => "wrong_ensemble",
            Self::StalledRequest => "request_not_finished",
            Self::TooManyUnidentified => "too_many_unidentified",
            Self::Rebalanced => "rebalanced",
            Self::TooManyWaiting => "too_many_waiting_requests",
            Self::FailedLogin
            | Self::LongWrite
            | Self::CostlyRequest
            | Self::Throttled
            | Self::SessionExpired
            | Self::SlowSync
            | Self::LateStep
            | Self::DiskFull => {
                return None;
            }
        })
    }
}

/// The counters of one kind of incident.
#[derive(Clone, Copy)]
struct Tally {
    count: u64,
    /// How many there were since the last line.
    unlogged: u64,
    logged: Option<Instant>,
    last: Option<Instant>,
}

/// The tallies of this process, in the order of the enum.
static TALLIES: Mutex<[Tally; Incident::ALL.len()]> = Mutex::new(
    [Tally {
        count: 0,
        unlogged: 0,
        logged: None,
        last: None,
    }; Incident::ALL.len()],
);

/// Counts an incident, and logs `message` unless there was a line about its kind a moment ago.
pub(crate) fn note(incident: Incident, message: impl FnOnce() -> String) {
    let Some(unlogged) = count_one(incident, Instant::now()) else {
        return;
    };
    let mut message = message();
    if 0 < unlogged {
        message += &format!(" ({unlogged} similar messages suppressed)");
    }
    match incident {
        Incident::SessionExpired | Incident::Rebalanced => tracing::info!("{message}"),
        _ => tracing::warn!("{message}"),
    }
}

/// Notes that a client was refused because it has seen more than this server has applied.
pub(crate) fn client_is_ahead(address: &str, seen: Index, applied: Index) {
    // A stalled server closes its connections for the same reason.
    if seen <= applied {
        return;
    }
    note(Incident::ClientAhead, || {
        format!(
            "closed the connection from {address}: the client has seen zxid {:#x}, and this server has {:#x}; if the client \
             was connected to another cluster before, restart it",
            seen.0, applied.0
        )
    });
}

/// Counts an incident. If a line is due, returns how many incidents of its kind had none.
fn count_one(incident: Incident, now: Instant) -> Option<u64> {
    let tally = &mut TALLIES.lock().unwrap_or_else(PoisonError::into_inner)[incident as usize];
    tally.count += 1;
    tally.last = Some(now);
    if tally
        .logged
        .is_some_and(|logged| now.duration_since(logged) < LINE_EVERY)
    {
        tally.unlogged += 1;
        return None;
    }
    tally.logged = Some(now);
    Some(core::mem::take(&mut tally.unlogged))
}

/// How many incidents of this kind there were since the start of the process.
pub(crate) fn count(incident: Incident) -> u64 {
    TALLIES.lock().unwrap_or_else(PoisonError::into_inner)[incident as usize].count
}

/// The time since the last incident of this kind.
pub(crate) fn last_age(incident: Incident) -> Option<Duration> {
    let last = TALLIES.lock().unwrap_or_else(PoisonError::into_inner)[incident as usize].last;
    last.map(|at| at.elapsed())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_is_counted_and_few_are_logged() {
        // No other test of this package has slow writes.
        let (start, kind) = (Instant::now(), Incident::SlowSync);
        assert_eq!(count_one(kind, start), Some(0));
        assert_eq!(count_one(kind, start + Duration::from_secs(1)), None);
        assert_eq!(count_one(kind, start + Duration::from_secs(9)), None);
        assert_eq!(count_one(kind, start + LINE_EVERY), Some(2));
        assert_eq!(count_one(kind, start + 2 * LINE_EVERY), Some(0));
        assert_eq!(count(kind), 5);
    }
}
