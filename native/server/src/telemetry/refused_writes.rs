//! Counts the writes that this member refuses for a limit, or because it is a mirror.

use core::time::Duration;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

use otterkeeper_node::node::RefusalCause;
use otterkeeper_node::request::{Error, Reply, Response};

/// For how long a refusal is reported. The alert has the same window.
const RECENT: Duration = Duration::from_secs(300);

/// Each cause with the `reason` of its metric, and what to do.
#[rustfmt::skip]
const REASONS: [(RefusalCause, &str, &str); 7] = [
    (RefusalCause::Quota, "quota", "see `otterkeeper quota get`, and delete data or raise the quota"),
    (RefusalCause::DiskFull, "disk_full", "free up disk space"),
    (RefusalCause::MemoryFull, "memory_full", "delete znodes, or raise memory-bytes"),
    (RefusalCause::EphemeralLimit, "ephemeral_limit", "raise ephemerals-per-session"),
    (RefusalCause::RateLimit, "rate_limit", "see `otterkeeper cluster top`, or raise requests-per-second"),
    (RefusalCause::Busy, "busy", "check the members' disks and links"),
    (RefusalCause::Mirror, "mirror", "send writes to ZooKeeper until the take-over"),
];

/// The count and the last time for each of the reasons.
type Tallies = [(u64, Option<Instant>); REASONS.len()];

fn tallies() -> MutexGuard<'static, Tallies> {
    static TALLIES: Mutex<Tallies> = Mutex::new([(0, None); REASONS.len()]);
    TALLIES.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Counts the reply to a write, if it is such a refusal.
pub(crate) fn note_reply(reply: &Reply, cause: Option<RefusalCause>) {
    match (&reply.result, cause) {
        (_, Some(cause)) => note(cause),
        // The operations of a transaction have no cause, and meet no limit other than a quota.
        (Ok(Response::Multi(results)), _) if results.contains(&Err(Error::QuotaExceeded)) => {
            note(RefusalCause::Quota);
        }
        _ => {}
    }
}

pub(crate) fn note(cause: RefusalCause) {
    if let Some(index) = REASONS.iter().position(|(known, ..)| *known == cause) {
        let (count, last) = &mut tallies()[index];
        (*count, *last) = (*count + 1, Some(Instant::now()));
    }
}

/// Every `reason`, with its count since the start of the process.
pub(crate) fn by_reason() -> impl Iterator<Item = (&'static str, u64)> {
    let all = REASONS.into_iter().zip(*tallies());
    all.map(|((_, reason, _), (count, _))| (reason, count))
}

pub(crate) fn warnings() -> impl Iterator<Item = String> {
    let all = REASONS.into_iter().zip(*tallies());
    all.filter_map(|((_, reason, remedy), (_, last))| {
        let seconds = Some(last?.elapsed()).filter(|age| *age < RECENT)?.as_secs();
        Some(format!(
            "refused a write {seconds} s ago ({reason}): {remedy}"
        ))
    })
}
