//! Counters and timings under ZooKeeper's names, which `mntr` and `/metrics` share.

use core::sync::atomic::{AtomicU64, Ordering};

use super::durations::{Durations, LEADERLESS, LOG_WRITES, Operation, SNAPSHOTS};
use super::incidents::{Incident, count};

/// Entries that this member has committed as the leader.
pub(crate) static COMMITTED: Counter = Counter::new();
/// Snapshots that this member has sent to others.
pub(crate) static SNAPSHOTS_SENT: Counter = Counter::new();
/// Bytes from ZooKeeper's clients.
pub(crate) static BYTES_RECEIVED: Counter = Counter::new();
/// Connections of ZooKeeper's clients that asked to resume a session.
pub(crate) static RESUMED: Counter = Counter::new();
/// Connections of ZooKeeper's clients that broke, or that the client closed.
pub(crate) static DROPPED: Counter = Counter::new();

pub(crate) struct Counter(AtomicU64);

impl Counter {
    const fn new() -> Self {
        Self(AtomicU64::new(0))
    }

    pub(crate) fn add(&self, more: u64) {
        self.0.fetch_add(more, Ordering::Relaxed);
    }

    fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

pub(crate) fn counters() -> [(&'static str, u64); 11] {
    let rejected = [
        Incident::TooManyConnections,
        Incident::TooManyFiles,
        Incident::CrowdedAddress,
    ];
    [
        ("bytes_received_count", BYTES_RECEIVED.get()),
        ("connection_drop_count", DROPPED.get()),
        ("connection_rejected", rejected.into_iter().map(count).sum()),
        ("connection_revalidate_count", RESUMED.get()),
        ("stale_sessions_expired", count(Incident::SessionExpired)),
        ("large_requests_rejected", count(Incident::LongWrite)),
        ("commit_count", COMMITTED.get()),
        ("snap_count", SNAPSHOTS_SENT.get()),
        ("looking_count", LEADERLESS.count()),
        // Counters for steps of ZooKeeper's server protocol that do not exist here. Zabbix needs
        // the keys.
        ("diff_count", 0),
        ("revalidate_count", 0),
    ]
}

/// Several kinds of durations under one name.
pub(crate) struct Summary {
    pub(crate) name: &'static str,
    pub(crate) durations: Vec<&'static Durations>,
}

impl Summary {
    /// How many durations there were, and their sum in microseconds.
    pub(crate) fn totals(&self) -> (u64, u64) {
        let each = self.durations.iter().map(|each| each.totals());
        each.fold((0, 0), |all, (_, count, us)| (all.0 + count, all.1 + us))
    }
}

pub(crate) fn summaries() -> [Summary; 5] {
    let updates = [
        Operation::Create,
        Operation::Set,
        Operation::Delete,
        Operation::Multi,
    ];
    [
        ("readlatency", vec![Operation::Read.durations()]),
        ("updatelatency", updates.map(Operation::durations).into()),
        ("fsynctime", vec![&LOG_WRITES]),
        ("snapshottime", vec![&SNAPSHOTS]),
        ("election_time", vec![&LEADERLESS]),
    ]
    .map(|(name, durations)| Summary { name, durations })
}
