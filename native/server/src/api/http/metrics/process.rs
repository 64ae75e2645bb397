//! The metrics that Prometheus expects of any process, and the load of the serving thread.

use std::time::UNIX_EPOCH;

use super::Metrics;
use crate::os::{self, Usage, open_files};
use crate::telemetry::serving_thread;

/// Call it on the serving thread.
pub(super) fn put(metrics: &mut Metrics) {
    let used = Usage::read();
    let started = os::started().duration_since(UNIX_EPOCH).ok();
    #[rustfmt::skip]
    let all = [
        ("counter", "cpu_seconds_total", "CPU time of all threads.", Some(used.cpu_ms as f64 / 1e3)),
        ("gauge", "resident_memory_bytes", "Resident memory.", used.memory_bytes.map(|bytes| bytes as f64)),
        ("gauge", "open_fds", "Open file descriptors.", Some(open_files::count() as f64)),
        ("gauge", "max_fds", "Limit on open file descriptors.", Some(open_files::limit() as f64)),
        ("gauge", "start_time_seconds", "Unix time of the start.", started.map(|time| time.as_secs_f64())),
    ];
    for (kind, name, help, value) in all {
        if let Some(value) = value {
            let name = format!("process_{name}");
            metrics.head_of(kind, &name, help);
            metrics.sample_of(&name, "", value);
        }
    }
    let help =
        "CPU time of the one thread that serves clients. At a rate of 1, the member is full.";
    let seconds = serving_thread::cpu_time().as_secs_f64();
    metrics.put("counter", "serving_thread_cpu_seconds_total", help, seconds);
}
