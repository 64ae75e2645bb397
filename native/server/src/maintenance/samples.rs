//! This server's request rates, latencies and sizes: a sample every ten seconds, kept for an hour
//! in memory.

use core::time::Duration;
use std::collections::VecDeque;
use std::time::Instant;

use otterkeeper_api::figures::Samples;

use crate::driver::NodeHandle;
use crate::os::Usage;
use crate::telemetry::durations::{Durations, LOG_WRITES, Operation, Tally};

/// Time between two samples.
pub(crate) const EVERY: Duration = Duration::from_secs(10);
/// The number of samples in an hour.
const KEPT: usize = 360;

/// What a server has done since its process started.
#[derive(Clone, Copy, Default, Debug)]
pub(crate) struct Totals {
    /// Reads that were answered, linearizable ones and syncs included.
    pub(crate) reads: u64,
    read_times: Tally,
    pub(crate) writes: Tally,
    /// Writes to the log that are on the disk.
    pub(crate) syncs: Tally,
}

impl Totals {
    pub(crate) fn read(node: &NodeHandle) -> Self {
        let of = |operation: Operation| operation.durations();
        let changes = [
            Operation::Create,
            Operation::Set,
            Operation::Delete,
            Operation::Multi,
        ];
        let read_times = Tally::of(&[of(Operation::Read), of(Operation::Sync)]);
        Self {
            reads: node.reads_among(read_times.all),
            read_times,
            writes: Tally::of(&changes.map(of)),
            syncs: Tally::of(&[&LOG_WRITES as &Durations]),
        }
    }
}

/// The metrics of one interval. Values that were not measured are absent.
#[derive(Clone, Copy, PartialEq, Debug, Default)]
struct Sample {
    /// Writes and reads per second.
    writes: f64,
    reads: f64,
    write_ms: Option<f64>,
    write_p99_ms: Option<f64>,
    read_ms: Option<f64>,
    sync_ms: Option<f64>,
    sync_p99_ms: Option<f64>,
    sessions: u64,
    memory_bytes: Option<u64>,
}

impl Sample {
    fn between(earlier: &Totals, later: &Totals, seconds: f64) -> Self {
        let [writes, syncs, reads] = [
            later.writes.since(&earlier.writes),
            later.syncs.since(&earlier.syncs),
            later.read_times.since(&earlier.read_times),
        ];
        let rate = |count: u64| rounded(count as f64 / seconds);
        let quantile = |tally: &Tally, part| tally.quantile_ms(part).map(rounded);
        Self {
            writes: rate(writes.all),
            reads: rate(later.reads.saturating_sub(earlier.reads)),
            write_ms: quantile(&writes, 0.5),
            write_p99_ms: quantile(&writes, 0.99),
            read_ms: quantile(&reads, 0.5),
            sync_ms: quantile(&syncs, 0.5),
            sync_p99_ms: quantile(&syncs, 0.99),
            ..Self::default()
        }
    }
}

/// Three decimal places already exceed the precision of the buckets.
fn rounded(value: f64) -> f64 {
    (value * 1_000.0).round() / 1_000.0
}

/// The samples of the last hour.
#[derive(Default)]
pub(crate) struct MetricHistory {
    /// Oldest first. An interval in which the server had no node has no sample.
    samples: VecDeque<Option<Sample>>,
    last: Option<(Instant, Totals)>,
    until_ms: u64,
}

impl MetricHistory {
    /// Adds the sample of the time since the last call. `now_ms` is the date.
    pub(crate) fn sample(&mut self, node: Option<&NodeHandle>, now_ms: u64) {
        let now = Instant::now();
        let present = node.map(|node| (now, Totals::read(node)));
        let sample = node.zip(present).map(|(node, (now, totals))| {
            // The first sample begins with the node.
            let (since, earlier) = self.last.unwrap_or((now - EVERY, Totals::default()));
            let passed = now.duration_since(since);
            self.skip(passed);
            let seconds = passed.as_secs_f64();
            Sample {
                sessions: node.with_view(|view| view.machine().session_count()),
                memory_bytes: Usage::read().memory_bytes,
                ..Sample::between(&earlier, &totals, seconds)
            }
        });
        self.last = present;
        self.push(sample, now_ms);
    }

    /// Leaves gaps for the samples that were not taken, because the process was paused for this
    /// long.
    fn skip(&mut self, passed: Duration) {
        let due = (passed.as_secs_f64() / EVERY.as_secs_f64()).round() as usize;
        let missed = due.saturating_sub(1).min(KEPT);
        (0..missed).for_each(|_| self.push(None, 0));
    }

    fn push(&mut self, sample: Option<Sample>, now_ms: u64) {
        if self.samples.len() == KEPT {
            self.samples.pop_front();
        }
        self.samples.push_back(sample);
        self.until_ms = now_ms;
    }

    /// The samples as lists, one for each metric, newest last.
    pub(crate) fn samples(&self) -> Samples {
        Samples {
            every_s: EVERY.as_secs(),
            until_ms: self.until_ms,
            writes: self.list(|sample| Some(sample.writes)),
            reads: self.list(|sample| Some(sample.reads)),
            write_ms: self.list(|sample| sample.write_ms),
            write_p99_ms: self.list(|sample| sample.write_p99_ms),
            read_ms: self.list(|sample| sample.read_ms),
            sync_ms: self.list(|sample| sample.sync_ms),
            sync_p99_ms: self.list(|sample| sample.sync_p99_ms),
            sessions: self.list(|sample| Some(sample.sessions)),
            memory_bytes: self.list(|sample| sample.memory_bytes),
        }
    }

    fn list<T>(&self, metric: fn(&Sample) -> Option<T>) -> Vec<Option<T>> {
        let samples = self.samples.iter();
        samples.map(|sample| metric(sample.as_ref()?)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_hour_is_kept_and_gaps_are_shown() {
        let mut metric_history = MetricHistory::default();
        let sample = |writes| Sample {
            writes,
            ..Sample::default()
        };
        (0..400).for_each(|second| metric_history.push(Some(sample(f64::from(second))), 0));
        metric_history.skip(Duration::from_secs(11));
        metric_history.skip(Duration::from_secs(19));
        metric_history.push(None, 7);
        let samples = metric_history.samples();
        assert_eq!(
            (samples.writes.len(), samples.writes[0]),
            (KEPT, Some(42.0))
        );
        assert_eq!(samples.writes[KEPT - 3..], [Some(399.0), None, None]);
        assert_eq!(samples.write_ms[0], None);
        assert_eq!((samples.until_ms, samples.every_s), (7, 10));
    }

    #[test]
    fn a_sample_counts_what_came_between() {
        let earlier = Totals {
            reads: 5,
            ..Totals::default()
        };
        let later = Totals {
            reads: 30,
            ..Totals::default()
        };
        let sample = Sample::between(&earlier, &later, 10.0);
        assert_eq!((sample.reads, sample.writes), (2.5, 0.0));
        assert_eq!(sample.write_ms, None);
    }
}
