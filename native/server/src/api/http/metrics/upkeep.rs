//! Metrics of what goes stale unless someone looks after it: certificates, backups and mirrors.

use std::time::SystemTime;

use otterkeeper_node::node::View;

use super::Metrics;
use crate::driver::backup;
use crate::peer::Peers;
use crate::telemetry::certificate_expiry;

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
    let alarm = peers.life(|life, _| life.rival_alarm().or(life.late_write_alarm()));
    let help = "1 if another cluster claims this server, or ZooKeeper wrote after the take-over.";
    metrics.put("gauge", "second_history", help, u8::from(alarm.is_some()));
    let is_mirror = view.machine().is_mirror();
    let help = "1 while the cluster mirrors a ZooKeeper ensemble and accepts no writes.";
    metrics.put("gauge", "mirror", help, u8::from(is_mirror));
    let help = "1 on the member that is copying ZooKeeper's changes into the mirror.";
    metrics.put(
        "gauge",
        "mirror_feeding",
        help,
        u8::from(is_mirror && peers.is_feeding()),
    );
}
