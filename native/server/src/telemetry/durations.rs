//! How long things take, as histograms for `/metrics`.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;

use otterkeeper_node::request::{Change, NodeRequest, Op, Request};
use strum::{IntoStaticStr, VariantArray};

/// Upper bounds of the buckets in microseconds, with the labels that `/metrics` uses for them.
pub(crate) const BOUNDS: [(u64, &str); 13] = [
    (250, "0.00025"),
    (500, "0.0005"),
    (1_000, "0.001"),
    (2_500, "0.0025"),
    (5_000, "0.005"),
    (10_000, "0.01"),
    (25_000, "0.025"),
    (50_000, "0.05"),
    (100_000, "0.1"),
    (250_000, "0.25"),
    (1_000_000, "1"),
    (2_500_000, "2.5"),
    (10_000_000, "10"),
];

/// Writes to the log, until they are on the disk.
pub(crate) static LOG_WRITES: Durations = Durations::new();
/// Entries of this leader, from the write to its log until a quorum has them.
pub(crate) static COMMITS: Durations = Durations::new();
/// Snapshots, from their first part until all is on the disk.
pub(crate) static SNAPSHOTS: Durations = Durations::new();
/// Duration of periods in which this member had no known leader.
pub(crate) static LEADERLESS: Durations = Durations::new();
/// Requests of clients, by operation, from the request to the reply.
static REQUESTS: [Durations; Operation::ALL.len()] =
    [const { Durations::new() }; Operation::ALL.len()];

/// What a client asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, IntoStaticStr, VariantArray)]
#[strum(serialize_all = "snake_case")]
pub(crate) enum Operation {
    Read,
    /// A linearizable read, and `sync`.
    Sync,
    Create,
    Set,
    Delete,
    Multi,
    /// Opening or closing a session.
    Session,
    Other,
}

impl Operation {
    /// All operations, in the order of the enum.
    pub(crate) const ALL: &[Self] = Self::VARIANTS;

    pub(crate) const fn is_write(self) -> bool {
        matches!(self, Self::Create | Self::Set | Self::Delete | Self::Multi)
    }

    pub(crate) fn of(request: &NodeRequest) -> Self {
        let of_op = |op: &Op| match op {
            Op::Create { .. } | Op::CreateIfNotExists { .. } => Self::Create,
            Op::SetData { .. } => Self::Set,
            Op::Delete { .. } | Op::RemoveRecursive { .. } => Self::Delete,
            Op::SetAcl { .. }
            | Op::Check { .. }
            | Op::Require { .. }
            | Op::RaiseCounter { .. }
            | Op::CheckNotExists { .. }
            | Op::Invalid => Self::Other,
        };
        let request = match request {
            NodeRequest::Standard(request) | NodeRequest::Sessionless { request, .. } => request,
            NodeRequest::Read(_) => return Self::Read,
            NodeRequest::Resume { .. } => return Self::Other,
        };
        match request {
            Request::Read(_) | Request::MultiRead(_) | Request::List(_) => Self::Read,
            Request::Latest(_) | Request::Sync { .. } => Self::Sync,
            Request::Write(op) => of_op(op),
            Request::Multi(_) => Self::Multi,
            Request::Once(once) => match &once.change {
                Change::One(op) => of_op(op),
                Change::All(_) => Self::Multi,
            },
            Request::Connect(_) | Request::Close => Self::Session,
            _ => Self::Other,
        }
    }

    /// Its name in the metrics.
    pub(crate) fn name(self) -> &'static str {
        self.into()
    }

    pub(crate) fn durations(self) -> &'static Durations {
        &REQUESTS[self as usize]
    }
}

/// Counts of durations, one for each bucket and one for all that are longer.
pub(crate) struct Durations {
    counts: [AtomicU64; BOUNDS.len() + 1],
    sum_us: AtomicU64,
}

impl Durations {
    const fn new() -> Self {
        Self {
            counts: [const { AtomicU64::new(0) }; BOUNDS.len() + 1],
            sum_us: AtomicU64::new(0),
        }
    }

    pub(crate) fn add(&self, duration: Duration) {
        self.add_many(duration, 1);
    }

    /// Counts a duration `count` times.
    pub(crate) fn add_many(&self, duration: Duration, count: u64) {
        let us = u64::try_from(duration.as_micros()).unwrap_or(u64::MAX);
        let bucket = BOUNDS.partition_point(|(bound, _)| *bound < us);
        self.counts[bucket].fetch_add(count, Ordering::Relaxed);
        self.sum_us.fetch_add(us * count, Ordering::Relaxed);
    }

    /// For each bound, how many durations are not longer; then the number of all, and their sum in
    /// microseconds.
    pub(crate) fn totals(&self) -> ([u64; BOUNDS.len()], u64, u64) {
        let mut all = 0;
        let mut total = |count: &AtomicU64| {
            all += count.load(Ordering::Relaxed);
            all
        };
        let below = core::array::from_fn(|bucket| total(&self.counts[bucket]));
        let all = total(&self.counts[BOUNDS.len()]);
        (below, all, self.sum_us.load(Ordering::Relaxed))
    }

    pub(crate) fn count(&self) -> u64 {
        self.totals().1
    }

    /// The quantile `part` of all these durations in milliseconds, as precisely as the buckets
    /// allow.
    pub(crate) fn quantile_ms(each: &[&Self], part: f64) -> f64 {
        let tally = Tally::of(each);
        tally.quantile_ms(part).unwrap_or(0.0)
    }
}

/// How many durations there were up to a moment.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Tally {
    /// For each bound, how many are not longer.
    below: [u64; BOUNDS.len()],
    pub(crate) all: u64,
}

impl Tally {
    /// Counts several kinds together.
    pub(crate) fn of(each: &[&Durations]) -> Self {
        let mut tally = Self::default();
        for (below, all, _) in each.iter().map(|durations| durations.totals()) {
            let counts = tally.below.iter_mut().zip(below);
            counts.for_each(|(count, more)| *count += more);
            tally.all += all;
        }
        tally
    }

    /// The durations since an earlier moment.
    pub(crate) fn since(&self, earlier: &Self) -> Self {
        let count = |bucket: usize| self.below[bucket].saturating_sub(earlier.below[bucket]);
        Self {
            below: core::array::from_fn(count),
            all: self.all.saturating_sub(earlier.all),
        }
    }

    /// The quantile `part` in milliseconds, as precisely as the buckets allow; `None` without
    /// durations.
    pub(crate) fn quantile_ms(&self, part: f64) -> Option<f64> {
        let wanted = self.all as f64 * part;
        let (mut from_us, mut before) = (0, 0);
        for ((bound, _), below) in BOUNDS.iter().zip(self.below) {
            if 0 < below && wanted <= below as f64 {
                let inside = (wanted - before as f64) / (below - before).max(1) as f64;
                return Some((from_us as f64 + inside * (bound - from_us) as f64) / 1_000.0);
            }
            (from_us, before) = (*bound, below);
        }
        (0 < self.all).then_some(from_us as f64 / 1_000.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_bound_counts_all_that_is_not_longer() {
        let durations = Durations::new();
        for us in [0, 250, 251, 3_000, 60_000_000] {
            durations.add(Duration::from_micros(us));
        }
        let (below, all, sum) = durations.totals();
        assert_eq!(below, [2, 3, 3, 3, 4, 4, 4, 4, 4, 4, 4, 4, 4]);
        assert_eq!((all, sum), (5, 60_003_501));
        for (us, text) in BOUNDS {
            let seconds: f64 = text.parse().unwrap();
            assert_eq!((seconds * 1e6).round() as u64, us);
        }
    }

    #[test]
    fn a_quantile_lies_within_its_bucket() {
        let durations = Durations::new();
        let quantile = |part| Durations::quantile_ms(&[&durations], part);
        assert_eq!(quantile(0.5), 0.0);
        durations.add_many(Duration::from_micros(700), 100);
        assert_eq!(quantile(0.5), 0.75);
        assert_eq!(quantile(1.0), 1.0);
        let earlier = Tally::of(&[&durations]);
        durations.add(Duration::from_secs(60));
        assert_eq!(quantile(1.0), 10_000.0);
        assert_eq!(earlier.since(&earlier).quantile_ms(0.5), None);
        durations.add(Duration::from_micros(9_000));
        let later = Tally::of(&[&durations]).since(&earlier);
        assert_eq!((later.all, later.quantile_ms(0.5)), (2, Some(10.0)));
    }

    #[test]
    fn a_request_counts_as_its_operation() {
        let create = "{\"id\": 1, \"op\": \"create\", \"path\": \"/a\"}";
        let (_, create) = otterkeeper_node::wire::json::decode_request(create).unwrap();
        assert_eq!(Operation::of(&create.into()), Operation::Create);
    }
}
