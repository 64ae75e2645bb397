//! How long a room's connections may keep the server waiting.
//!
//! A crowd that speaks once and then stalls would pass a small room so slowly that nobody else got
//! in. Each dropped connection therefore shortens the moment for a while. A storm of clients that
//! all continue loses none, and keeps the whole moment.

use core::time::Duration;
use std::time::Instant;

/// A roomful of recent drops adds this to the divisor of the moment.
const SHORTENING: f64 = 4.0;
const LARGEST_DIVISOR: f64 = 40.0;

pub(super) struct Moment {
    whole: Duration,
    places: usize,
    /// The recent drops as of `dropped_at`. Their weight halves with each whole moment.
    drops: f64,
    dropped_at: Instant,
}

impl Moment {
    pub(super) fn new(whole: Duration, places: usize) -> Self {
        Self {
            whole,
            places,
            drops: 0.0,
            dropped_at: Instant::now(),
        }
    }

    pub(super) fn at(&self, now: Instant) -> Duration {
        let divisor = 1.0 + SHORTENING * self.drops_at(now) / self.places as f64;
        self.whole.div_f64(divisor.min(LARGEST_DIVISOR))
    }

    pub(super) fn count_drop(&mut self, now: Instant) {
        (self.drops, self.dropped_at) = (self.drops_at(now) + 1.0, now);
    }

    fn drops_at(&self, now: Instant) -> f64 {
        self.drops / (now - self.dropped_at).div_duration_f64(self.whole).exp2()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const WHOLE: Duration = Duration::from_secs(2);

    #[test]
    fn a_stalling_crowd_passes_quickly_and_is_then_forgotten() {
        let (mut moment, start) = (Moment::new(WHOLE, 40), Instant::now());
        let mut now = start;
        for _ in 0..3_000 / 40 {
            now += moment.at(now);
            (0..40).for_each(|_| moment.count_drop(now));
        }
        assert!(now - start < 4 * WHOLE, "{:?}", now - start);
        assert!(moment.at(now + 10 * WHOLE) > WHOLE * 3 / 4);
    }

    #[test]
    fn stragglers_leave_most_of_it() {
        let (mut moment, mut now) = (Moment::new(WHOLE, 40), Instant::now());
        for _ in 0..100 {
            now += WHOLE / 2;
            moment.count_drop(now);
            assert!(moment.at(now) > WHOLE / 2);
        }
    }
}
