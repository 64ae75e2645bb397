//! Metrics of what goes stale unless someone looks after it: certificates and backups.

use std::time::SystemTime;

use super::Metrics;
use crate::{backup, expiry};

pub(super) fn put(metrics: &mut Metrics) {
    let name = "certificate_expiry_timestamp_seconds";
    let help = "Unix time at which the first certificate in the file of this setting expires.";
    metrics.head("gauge", name, help);
    for (setting, end) in expiry::earliest() {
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
    let help = "Age of this member's last good scheduled backup; +Inf if it has none.";
    metrics.put("gauge", "backup_age_seconds", help, age);
    let (help, interval) = ("The setting backup-interval.", progress.interval.as_secs());
    metrics.put("gauge", "backup_interval_seconds", help, interval);
    let help = "Scheduled backups that failed.";
    metrics.put("counter", "backup_failures_total", help, progress.failures);
}
