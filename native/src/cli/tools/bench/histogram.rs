//! Latencies of one measurement.

use hdrhistogram::Histogram;

/// An empty histogram of latencies in ns, up to a minute, with three significant digits.
pub(super) fn latencies() -> Histogram<u64> {
    Histogram::new_with_bounds(1, 60_000_000_000, 3).expect("the bounds are constant and in order")
}
