//! Counters that forget what is older than the previous period. They need no timer, so an idle
//! connection costs nothing.

use core::ops::Add;

#[derive(Clone, Copy, Default)]
pub(super) struct Counts {
    pub(super) requests: u64,
    pub(super) bytes: u64,
}

impl Add for Counts {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self {
            requests: self.requests + other.requests,
            bytes: self.bytes + other.bytes,
        }
    }
}

#[derive(Clone, Copy, Default)]
pub(super) struct Recent {
    /// The period of `current`.
    period: u32,
    current: Counts,
    previous: Counts,
}

impl Recent {
    #[inline]
    pub(super) fn add(&mut self, counts: Counts, period: u32) {
        self.advance(period);
        self.current = self.current + counts;
    }

    pub(super) fn merge(&mut self, mut other: Self, period: u32) {
        other.advance(period);
        self.add(other.current, period);
        self.previous = self.previous + other.previous;
    }

    pub(super) fn sum(mut self, period: u32) -> Counts {
        self.advance(period);
        self.current + self.previous
    }

    #[inline]
    fn advance(&mut self, period: u32) {
        if period != self.period {
            let is_next = period == self.period.wrapping_add(1);
            self.previous = if is_next {
                self.current
            } else {
                Counts::default()
            };
            (self.period, self.current) = (period, Counts::default());
        }
    }
}
