//! Clients that a member disconnects because it cannot serve them: their log lines, and their
//! labels in `/metrics`.

use core::time::Duration;
use std::time::Instant;

use otterkeeper_node::node::{CloseCause, Outage};

/// Clients with different timeouts are disconnected one after another, and then share a line.
const LINE_EVERY: Duration = Duration::from_secs(1);

/// The causes that the node counts, each with the `reason` of its metric.
const REASONS: &[(&str, &[CloseCause])] = {
    use CloseCause::{Mirror, Outage as Out, ReadOnlyOver, SnapshotInstalled};
    &[
        ("no_leader", &[Out(Outage::NoLeader)]),
        ("keepalives_unconfirmed", &[Out(Outage::Unconfirmed)]),
        ("disk_stalled", &[Out(Outage::DiskStalled)]),
        ("member_behind", &[Out(Outage::Behind)]),
        ("snapshot", &[Out(Outage::Snapshot), SnapshotInstalled]),
        ("not_a_member", &[Out(Outage::NotMember)]),
        ("cluster_provisional", &[Out(Outage::Provisional)]),
        ("cluster_yielded", &[Out(Outage::Yielded)]),
        ("old_copy", &[Out(Outage::OldCopy)]),
        ("corrupt_memory", &[Out(Outage::CorruptMemory)]),
        ("lost_directory", &[Out(Outage::LostDirectory)]),
        ("mirror", &[Mirror]),
        ("read_only_ended", &[ReadOnlyOver]),
    ]
};

/// Every `reason`, with the sum of the node's counts for it.
pub(crate) fn by_reason(counts: &[(CloseCause, u64)]) -> impl Iterator<Item = (&'static str, u64)> {
    REASONS.iter().map(|(reason, causes)| {
        let counts = counts.iter().filter(|(cause, _)| causes.contains(cause));
        (*reason, counts.map(|(_, count)| count).sum())
    })
}

/// Follows the node's counts.
#[derive(Default)]
pub(crate) struct DisconnectionLog {
    logged: Vec<(CloseCause, u64)>,
    logged_at: Option<Instant>,
}

impl DisconnectionLog {
    /// Logs the clients that were disconnected since the last line, if another line is due.
    pub(crate) fn follow(&mut self, counts: &[(CloseCause, u64)]) {
        if counts != self.logged {
            for line in self.take_lines(counts, Instant::now()) {
                tracing::warn!("{line}");
            }
        }
    }

    fn take_lines(&mut self, counts: &[(CloseCause, u64)], now: Instant) -> Vec<String> {
        if self.logged_at.is_some_and(|at| now < at + LINE_EVERY) {
            return Vec::new();
        }
        self.logged_at = Some(now);
        let before = core::mem::replace(&mut self.logged, counts.to_vec());
        let line = |(position, (cause, count)): (usize, &(CloseCause, u64))| {
            let new = count - before.get(position).map_or(0, |(_, count)| *count);
            let clients = if new == 1 { "client" } else { "clients" };
            (new > 0).then(|| format!("disconnected {new} {clients}: {}", describe(*cause)))
        };
        counts.iter().enumerate().filter_map(line).collect()
    }
}

fn describe(cause: CloseCause) -> String {
    match cause {
        CloseCause::Outage(outage) => outage.to_string(),
        CloseCause::SnapshotInstalled => "this member has installed a snapshot".into(),
        CloseCause::Mirror => "this cluster mirrors ZooKeeper".into(),
        CloseCause::ReadOnlyOver => "read-only sessions end once there is a leader".into(),
        other => format!("{other:?}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NO_LEADER: CloseCause = CloseCause::Outage(Outage::NoLeader);
    const SNAPSHOT: CloseCause = CloseCause::Outage(Outage::Snapshot);

    #[test]
    fn each_client_is_in_one_line() {
        let (mut log, start) = (DisconnectionLog::default(), Instant::now());
        assert_eq!(
            log.take_lines(&[(NO_LEADER, 100)], start),
            ["disconnected 100 clients: no leader is known"]
        );
        let soon = start + LINE_EVERY / 2;
        assert!(log.take_lines(&[(NO_LEADER, 101)], soon).is_empty());
        assert_eq!(
            log.take_lines(&[(NO_LEADER, 101), (SNAPSHOT, 2)], start + LINE_EVERY),
            [
                "disconnected 1 client: no leader is known",
                "disconnected 2 clients: this member is receiving a snapshot"
            ]
        );
    }

    #[test]
    fn both_stages_of_a_snapshot_count_as_one_reason() {
        let counts = [(SNAPSHOT, 2), (CloseCause::SnapshotInstalled, 3)];
        let counted = by_reason(&counts).filter(|(_, count)| *count > 0);
        assert_eq!(Vec::from_iter(counted), [("snapshot", 5)]);
    }
}
