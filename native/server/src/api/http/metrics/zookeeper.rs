//! Metrics under the names that ZooKeeper gives them, so that dashboards and alerts made for it
//! keep working. Times are in milliseconds, as in ZooKeeper.

use super::Metrics;
use crate::api::zookeeper::Monitor;
use crate::telemetry::durations::Durations;
use crate::telemetry::zookeeper_metrics::{counters, summaries};

const HELP: &str = "Equivalent to the ZooKeeper metric of the same name.";

/// The quantiles, each with its Prometheus label.
const QUANTILES: [(f64, &str); 3] = [(0.5, "0.5"), (0.9, "0.9"), (0.99, "0.99")];

pub(super) fn put(monitor: &Monitor, metrics: &mut Metrics) {
    let (counters, summaries) = (counters(), summaries());
    for (key, value) in monitor.values() {
        let follows = counters.iter().any(|(name, _)| *name == key)
            || summaries.iter().any(|summary| key.ends_with(summary.name));
        // A version and a state are not numbers.
        if !follows && value.parse::<f64>().is_ok() {
            metrics.head_of("gauge", &key, HELP);
            metrics.sample_of(&key, "", value);
        }
    }
    for (name, value) in counters {
        metrics.head_of("counter", name, HELP);
        metrics.sample_of(name, "", value);
    }
    for summary in summaries {
        let name = summary.name;
        metrics.head_of(
            "summary",
            name,
            "Equivalent to the ZooKeeper metric of the same name, in milliseconds.",
        );
        for (part, text) in QUANTILES {
            let labels = format!("{{quantile=\"{text}\"}}");
            let quantile = Durations::quantile_ms(&summary.durations, part);
            metrics.sample_of(name, &labels, quantile);
        }
        let (count, sum_us) = summary.totals();
        metrics.sample_of(&format!("{name}_sum"), "", sum_us as f64 / 1_000.0);
        metrics.sample_of(&format!("{name}_count"), "", count);
    }
}
