//! How late the node's steps start. A late leader sends no heartbeats, and a late follower reads
//! none.

use core::cell::Cell;

use otterkeeper_node::base::time::{Span, Time};

use super::incidents::{Incident, note};

/// Timers are no more precise than this.
const NOISE: Span = Span::from_ms(2);
/// A delay is reported for one to two such periods, so that every scrape sees it.
const PERIOD: Span = Span::from_ms(60_000);

#[derive(Default)]
pub(crate) struct StepDelays {
    /// The number and the longest delay of the last even and the last odd period that had any.
    longest: [Cell<(u64, Span)>; 2],
}

impl StepDelays {
    /// Records a step that starts `now`. It is logged if it is late by more than `limit`.
    pub(crate) fn record(&self, due: Time, now: Time, limit: impl FnOnce() -> Span) {
        let delay = now.since(due);
        if delay <= NOISE {
            return;
        }
        let period = now.0 / PERIOD.0;
        let slot = &self.longest[(period % 2) as usize];
        slot.set(slot.get().max((period, delay)));
        if delay > limit() {
            note(Incident::LateStep, || {
                format!(
                    "the event loop ran {} ms late, which delays heartbeats and can cause an \
                     election: check whether the process is short of CPU, swapping or paused",
                    delay.as_ms()
                )
            });
        }
    }

    /// The longest delay of this period and the one before.
    pub(crate) fn longest(&self, now: Time) -> Span {
        let slots = self.longest.iter().map(Cell::get);
        let recent = slots.filter(|(period, _)| period + 1 >= now.0 / PERIOD.0);
        recent.map(|(_, delay)| delay).max().unwrap_or_default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_delay_is_reported_for_at_least_a_period() {
        let (delays, at) = (StepDelays::default(), |ms| Time(0) + Span::from_ms(ms));
        let record = |due, now| delays.record(at(due), at(now), || PERIOD);
        let longest = |now| delays.longest(at(now)).as_ms();
        record(1_000, 1_001);
        record(3_000, 2_000);
        assert_eq!(longest(4_000), 0);
        record(59_000, 59_300);
        record(59_400, 59_410);
        record(61_000, 61_020);
        assert_eq!([119_000, 121_000].map(longest), [300, 20]);
        record(122_000, 122_005);
        assert_eq!([123_000, 181_000, 241_000].map(longest), [20, 5, 0]);
    }
}
