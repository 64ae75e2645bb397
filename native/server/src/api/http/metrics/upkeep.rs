//! Metrics that need an operator's attention: certificates, backups, mirrors, memory and damage.

use core::time::Duration;
use std::time::SystemTime;

use otterkeeper_node::node::View;

use super::Metrics;
use crate::api::memory;
use crate::driver::NodeHandle;
use crate::driver::budget::Budget;
use crate::maintenance::backup;
use crate::peer::Peers;
use crate::telemetry::certificate_expiry;
use crate::telemetry::damage::Damage;

pub(super) fn put(metrics: &mut Metrics) {
    let name = "certificate_expiry_timestamp_seconds";
    let help = "Unix time at which the first certificate in this setting's file expires.";
    metrics.head("gauge", name, help);
    for (setting, end) in certificate_expiry::earliest() {
        let end = end
            .duration_since(SystemTime::UNIX_EPOCH)
            .unwrap_or_default();
        metrics.sample(name, &format!("{{setting=\"{setting}\"}}"), end.as_secs());
    }
    let Some(progress) = backup::progress() else {
        return;
    };
    let age = progress.age(SystemTime::now());
    let age = age.map_or("+Inf".to_owned(), |age| age.as_secs().to_string());
    let help = "Age of this member's last successful scheduled backup; +Inf if it has none.";
    metrics.put("gauge", "backup_age_seconds", help, age);
    let (help, interval) = (
        "Value of the backup-interval setting.",
        progress.interval.as_secs(),
    );
    metrics.put("gauge", "backup_interval_seconds", help, interval);
    let help = "Scheduled backups that failed.";
    metrics.put("counter", "backup_failures_total", help, progress.failures);
}

pub(super) fn put_history(peers: &Peers, view: View<'_>, metrics: &mut Metrics) {
    let alarm = peers
        .lifecycle()
        .look(|lifecycle, _| lifecycle.rival_alarm().or(lifecycle.late_write_alarm()));
    let help = "1 if another cluster claims this server, or ZooKeeper wrote after the take-over.";
    metrics.put("gauge", "second_history", help, u8::from(alarm.is_some()));
    let help = "1 if this member runs on an old copy of its data directory, and does not vote.";
    metrics.put(
        "gauge",
        "old_copy",
        help,
        u8::from(
            peers
                .lifecycle()
                .look(|lifecycle, _| lifecycle.is_old_copy()),
        ),
    );
    let is_mirror = view.machine().is_mirror();
    let help = "1 while the cluster mirrors a ZooKeeper ensemble and accepts no writes.";
    metrics.put("gauge", "mirror", help, u8::from(is_mirror));
    let help = "1 on the member that is copying ZooKeeper's changes into the mirror.";
    metrics.put(
        "gauge",
        "mirror_feeding",
        help,
        u8::from(is_mirror && peers.lifecycle().is_feeding()),
    );
}

pub(super) fn put_memory(budget: Budget, view: View<'_>, metrics: &mut Metrics) {
    let memory = memory::usage(budget, view);
    let help = "Size of the tree as the memory budget counts it.";
    metrics.put("gauge", "tree_bytes", help, memory.tree_bytes);
    if let Some(limit) = memory.tree_limit_bytes {
        let help = "Largest tree that the memory budget allows.";
        metrics.put("gauge", "tree_limit_bytes", help, limit);
    }
    let help = "1 while writes that grow the tree are refused.";
    metrics.put("gauge", "tree_full", help, u8::from(memory.is_full()));
    let help =
        "Time for which writes waited for a snapshot, because the log had filled its memory.";
    let held_back = Duration::from_micros(view.snapshot_health().held_back.0).as_secs_f64();
    metrics.put("counter", "writes_held_back_seconds_total", help, held_back);
}

pub(super) fn put_connections(node: &NodeHandle, peers: &Peers, metrics: &mut Metrics) {
    let totals = node.flow().totals();
    let name = "connection_bytes";
    let help = "What connections hold: clients' unsent output and unfinished requests, and members' messages.";
    metrics.head("gauge", name, help);
    for (kind, bytes) in [
        ("unsent", totals.unsent),
        ("unfinished", totals.unfinished),
        ("members", peers.buffered_bytes()),
    ] {
        metrics.sample(name, &format!("{{kind=\"{kind}\"}}"), bytes);
    }
    let help =
        "Connections whose next large read or request waits for its share of the memory budget.";
    metrics.put(
        "gauge",
        "connections_waiting_for_memory",
        help,
        totals.waiting,
    );
}

pub(super) fn put_damage(metrics: &mut Metrics) {
    let mut put = |kind, name, help, value: fn(Damage) -> u64| {
        metrics.head(kind, name, help);
        for &damage in Damage::ALL {
            let label: &str = damage.into();
            metrics.sample(name, &format!("{{what=\"{label}\"}}"), value(damage));
        }
    };
    put(
        "gauge",
        "damaged",
        "1 while damage has not been repaired.",
        |health| health.is_open().into(),
    );
    put(
        "counter",
        "damage_found_total",
        "How often damage was found.",
        Damage::count,
    );
}
