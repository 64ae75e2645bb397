//! Merges the clocks of several members into one timeline. No clock is trusted. A message arrives
//! after it was sent, so each message bounds the offset between its sender's and its receiver's
//! clock.
//!
//! Clocks drift and get adjusted, so the offset is estimated again for each [`WINDOW`].

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use litemap::LiteMap;

use crate::base::id::NodeId;
use crate::base::time::Time;

/// How long one offset estimate applies, in microseconds. Many heartbeats cross each link in that
/// time, and a typical clock drifts by less than a message's latency.
const WINDOW: u64 = 5_000_000;

/// A message whose sender and receiver both have recorded it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Crossing {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    /// When it was sent, by the clock of the sender.
    pub(super) sent: Time,
    /// When it arrived, by the clock of the receiver.
    pub(super) arrived: Time,
}

/// The offset to add to a member's clock, in microseconds, sampled at ascending times of that
/// clock. It is interpolated between the samples.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Correction(Vec<(Time, i64)>);

/// The corrections of all clocks. A clock that no message links to the others is not corrected.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Clocks(LiteMap<NodeId, Correction>);

impl Clocks {
    /// Lines the clocks up with that of the first member.
    pub(super) fn of(members: &[NodeId], crossings: &[Crossing]) -> Self {
        let mut clocks = Self::default();
        for root in members {
            if clocks.0.contains_key(root) {
                continue;
            }
            clocks.0.insert(*root, Correction::default());
            let mut ahead = VecDeque::from([*root]);
            while let Some(known) = ahead.pop_front() {
                for next in members {
                    if !clocks.0.contains_key(next)
                        && let Some(correction) = clocks.between(known, *next, crossings)
                    {
                        clocks.0.insert(*next, correction);
                        ahead.push_back(*next);
                    }
                }
            }
        }
        clocks
    }

    /// Converts a member's local time to the common timeline.
    pub(super) fn common(&self, id: NodeId, time: Time) -> Time {
        let by = self.0.get(&id).map_or(0, |correction| correction.at(time));
        Time(time.0.saturating_add_signed(by))
    }

    /// Derives the correction of `next` from its messages with a member whose correction is known.
    fn between(&self, known: NodeId, next: NodeId, crossings: &[Crossing]) -> Option<Correction> {
        // The lower and upper bound of the offset, for each window.
        let mut windows: LiteMap<u64, (Option<i64>, Option<i64>)> = LiteMap::new();
        for one in crossings {
            if (one.from, one.to) == (known, next) {
                let least = difference(self.common(known, one.sent), one.arrived);
                let bound = &mut windows.entry(one.arrived.0 / WINDOW).or_default().0;
                *bound = Some(bound.map_or(least, |bound| bound.max(least)));
            } else if (one.from, one.to) == (next, known) {
                let most = difference(self.common(known, one.arrived), one.sent);
                let bound = &mut windows.entry(one.sent.0 / WINDOW).or_default().1;
                *bound = Some(bound.map_or(most, |bound| bound.min(most)));
            }
        }
        let middle = |window: u64| Time(window.saturating_mul(WINDOW).saturating_add(WINDOW / 2));
        let both = windows.iter().filter_map(|(window, bounds)| {
            let (least, most) = (bounds.0?, bounds.1?);
            Some((middle(*window), least.midpoint(most)))
        });
        let both: Vec<(Time, i64)> = both.collect();
        if !both.is_empty() {
            return Some(Correction(both));
        }
        // Messages went one way only.
        let one_way = windows
            .iter()
            .filter_map(|(window, (least, most))| Some((middle(*window), least.or(*most)?)));
        let one_way: Vec<(Time, i64)> = one_way.collect();
        (!one_way.is_empty()).then_some(Correction(one_way))
    }
}

impl Correction {
    fn at(&self, time: Time) -> i64 {
        let next = self.0.partition_point(|(at, _)| *at <= time);
        let before = next.checked_sub(1).and_then(|place| self.0.get(place));
        match (before, self.0.get(next)) {
            (Some((from, start)), Some((to, end))) => {
                let passed = i128::from(time.since(*from).0);
                let change = i128::from(*end) - i128::from(*start);
                let gained = change.saturating_mul(passed) / i128::from(to.since(*from).0.max(1));
                start.saturating_add(i64::try_from(gained).unwrap_or(0))
            }
            (Some((_, only)), None) | (None, Some((_, only))) => *only,
            (None, None) => 0,
        }
    }
}

/// `one` minus `other`.
const fn difference(one: Time, other: Time) -> i64 {
    one.0.wrapping_sub(other.0).cast_signed()
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: u64 = 1_000_000;

    /// Three members with clocks that are hours apart and drift. Only the first talks to the
    /// others.
    #[test]
    fn clocks_that_differ_and_drift_are_lined_up_by_heartbeats() {
        let ids = [1, 2, 3].map(NodeId);
        let local = |id: NodeId, time: u64| match id.0 {
            1 => Time(time),
            // 100 ppm too fast, which is a bad clock.
            2 => Time(time + 7_200 * SECOND + time / 10_000),
            _ => Time(time - 3_600 * SECOND - time / 20_000),
        };
        let mut crossings = Vec::new();
        let begin = 10_000 * SECOND;
        for beat in 0..6_000_u64 {
            for other in [ids[1], ids[2]] {
                let sent = begin + beat * 50_000;
                let delay = 150 + beat % 7 * 90;
                for (from, to, sent) in [(ids[0], other, sent), (other, ids[0], sent + delay)] {
                    crossings.push(Crossing {
                        from,
                        to,
                        sent: local(from, sent),
                        arrived: local(to, sent + delay),
                    });
                }
            }
        }
        let clocks = Clocks::of(&ids, &crossings);
        for second in 3..297 {
            let truth = begin + second * SECOND;
            for id in ids {
                let found = clocks.common(id, local(id, truth));
                assert!(found.0.abs_diff(truth) < 100, "{id} {second}: {found:?}");
            }
        }
        for one in &crossings[400..22_000] {
            let sent = clocks.common(one.from, one.sent);
            assert!(sent < clocks.common(one.to, one.arrived), "{one:?}");
        }
    }

    #[test]
    fn any_numbers_give_corrections() {
        let ids = [1, 2].map(NodeId);
        let ends = [0, u64::MAX, u64::MAX / 2, 1 << 63].map(Time);
        for sent in ends {
            for arrived in ends {
                let crossing = |from, to| Crossing {
                    from,
                    to,
                    sent,
                    arrived,
                };
                let crossings = [crossing(ids[0], ids[1]), crossing(ids[1], ids[0])];
                let clocks = Clocks::of(&ids, &crossings);
                for time in ends {
                    clocks.common(ids[1], time);
                }
            }
        }
    }
}
