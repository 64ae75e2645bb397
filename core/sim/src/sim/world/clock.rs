//! The clocks of members. Each runs at its own rate and may jump forward; simulated time is the
//! true time. A node knows only the time on its member's clock.

use crate::base::time::{Span, Time};

/// The most by which a clock runs faster or slower than true time, per mille.
pub const DRIFT_PER_MILLE: u32 = 40;
/// The most that one clock jump can shorten a session's timeout. A node compensates for a late
/// step, but cannot distinguish a small jump from a short wait.
const JUMP_COSTS: Span = Span::from_ms(150);
/// The rate of a true clock, per mille.
const TRUE: u32 = 1_000;

/// The clock of one member: it showed `shows` at `since`, and has run at `per_mille` since then.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clock {
    since: Time,
    shows: Time,
    per_mille: u32,
}

impl Clock {
    pub(crate) const fn new(now: Time) -> Self {
        Self {
            since: now,
            shows: now,
            per_mille: TRUE,
        }
    }

    /// The time on the clock at a true moment.
    pub(crate) fn at(&self, now: Time) -> Time {
        let passed = now.since(self.since).0;
        if self.per_mille == TRUE {
            return self.shows + Span(passed);
        }
        self.shows + Span(passed.saturating_mul(self.per_mille.into()) / u64::from(TRUE))
    }

    /// The first true moment at which the clock shows this time.
    pub(crate) fn when(&self, shown: Time) -> Time {
        if shown == Time::NEVER {
            return shown;
        }
        let left = shown.since(self.shows).0;
        if self.per_mille == TRUE {
            return self.since + Span(left);
        }
        let left = left.saturating_mul(TRUE.into());
        self.since + Span(left.div_ceil(self.per_mille.into()))
    }

    /// Sets the rate.
    pub(crate) fn go(&mut self, now: Time, per_mille: u32) {
        self.shows = self.at(now);
        self.since = now;
        self.per_mille = per_mille.clamp(TRUE - DRIFT_PER_MILLE, TRUE + DRIFT_PER_MILLE);
    }

    pub(crate) fn jump(&mut self, by: Span) {
        self.shows += by;
    }
}

/// The accumulated error of all clocks, which checks of timeouts must allow for.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Clocks {
    /// The fastest rate of any clock so far.
    fastest: u32,
    /// The slowest rate of any clock so far.
    slowest: u32,
    /// The most by which all jumps so far can have shortened a session's timeout.
    jumps: Span,
    /// The sum of all jumps. With the rates since `began` it limits how far apart two clocks are.
    leapt: Span,
    began: Time,
}

/// The beginning of a timeout.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Since {
    time: Time,
    jumps: Span,
}

impl Clocks {
    pub(crate) const fn new(began: Time) -> Self {
        Self {
            fastest: TRUE,
            slowest: TRUE,
            jumps: Span(0),
            leapt: Span(0),
            began,
        }
    }

    pub(crate) fn went(&mut self, per_mille: u32) {
        self.fastest = self.fastest.max(per_mille.min(TRUE + DRIFT_PER_MILLE));
        self.slowest = self.slowest.min(per_mille.max(TRUE - DRIFT_PER_MILLE));
    }

    pub(crate) fn jumped(&mut self, by: Span) {
        self.jumps = self.jumps + by.min(JUMP_COSTS);
        self.leapt = self.leapt + by;
    }

    /// The beginning of a timeout at this moment.
    pub(crate) const fn mark(&self, time: Time) -> Since {
        Since {
            time,
            jumps: self.jumps,
        }
    }

    /// Whether less than `span` has passed since `since` on every clock, excluding the jumps that a
    /// node compensates for.
    pub(crate) fn is_sooner(&self, since: Since, now: Time, span: Span) -> bool {
        let passed = now.since(since.time).0.saturating_mul(self.fastest.into()) / u64::from(TRUE);
        let jumps = self.jumps.0 - since.jumps.0;
        passed + jumps < span.0
    }

    /// The most by which one clock can be ahead of another.
    pub(crate) fn apart(&self, now: Time) -> Span {
        let rates = u64::from(self.fastest - self.slowest);
        let drifted = now.since(self.began).0.saturating_mul(rates) / u64::from(TRUE);
        self.leapt + Span(drifted)
    }

    /// Whether less than `span` has passed since then, even if one clock showed the beginning and
    /// another one shows the end.
    pub(crate) fn is_before(&self, since: Since, now: Time, span: Span) -> bool {
        let passed = now.since(since.time).0.saturating_mul(self.fastest.into()) / u64::from(TRUE);
        Span(passed) + self.apart(now) < span
    }

    /// The longest time that a span on any of the clocks can last.
    pub(crate) fn at_most(&self, span: Span) -> Span {
        Span(
            span.0
                .saturating_mul(TRUE.into())
                .div_ceil(self.slowest.into()),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deadline_is_met_neither_early_nor_late() {
        for per_mille in [960, 993, 1_000, 1_001, 1_040] {
            let mut clock = Clock::new(Time(5_000));
            clock.go(Time(6_000), per_mille);
            clock.jump(Span(777));
            for shown in [Time(7_000), Time(1_234_567), Time(99_999_999)] {
                let when = clock.when(shown);
                assert!(shown <= clock.at(when), "{per_mille} {shown:?}");
                assert!(clock.at(Time(when.0 - 1)) < shown, "{per_mille} {shown:?}");
            }
        }
        assert_eq!(Clock::new(Time(0)).when(Time::NEVER), Time::NEVER);
    }

    #[test]
    fn what_clocks_did_is_allowed_for() {
        let mut clocks = Clocks::new(Time(0));
        let since = clocks.mark(Time(0));
        assert!(clocks.is_sooner(since, Time(999_999), Span(1_000_000)));
        clocks.went(1_040);
        assert!(!clocks.is_sooner(since, Time(999_999), Span(1_000_000)));
        assert!(clocks.is_sooner(since, Time(900_000), Span(1_000_000)));
        clocks.jumped(Span::from_ms(3_000));
        assert!(!clocks.is_sooner(since, Time(900_000), Span(1_000_000)));
        assert_eq!(clocks.at_most(Span(100)), Span(100));
        clocks.went(1);
        assert_eq!(clocks.at_most(Span(96)), Span(100));
    }
}
