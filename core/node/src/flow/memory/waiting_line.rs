//! The connections that wait for memory, to build a large reply or to receive a large request.

use alloc::collections::{BTreeMap, BTreeSet};

use super::AccountId;
use crate::base::time::{Span, Time};

/// Smaller work bypasses the queue, unless the queue has not moved for this long.
const STANDSTILL: Span = Span::from_ms(1_000);

pub(super) struct WaitingLine {
    limit: usize,
    /// The waiters and their weights, by order of arrival.
    waiters: BTreeMap<u64, (AccountId, usize)>,
    arrivals: BTreeMap<AccountId, u64>,
    /// The arrivals of the waiters that may use the spare room.
    urgent: BTreeSet<u64>,
    last_arrival: u64,
    weight: usize,
    /// The oldest and the newest waiter are served alternately. Nobody starves, and a newcomer does
    /// not wait for the whole queue.
    calls_newest: bool,
    moved_at: Time,
}

impl WaitingLine {
    pub(super) const fn new(limit: usize) -> Self {
        Self {
            limit,
            waiters: BTreeMap::new(),
            arrivals: BTreeMap::new(),
            urgent: BTreeSet::new(),
            last_arrival: 0,
            weight: 0,
            calls_newest: false,
            moved_at: Time(0),
        }
    }

    /// The weight of this many bytes. It is capped, so that a message of any size fits, one at a
    /// time.
    pub(super) fn weight_of(&self, bytes: usize) -> usize {
        bytes.min(self.limit / 8 * 3)
    }

    /// Work fits only if twice its weight is free, so that large work leaves room for smaller work.
    const fn fits(&self, weight: usize, used: usize) -> bool {
        used.saturating_add(2 * weight) <= self.limit
    }

    /// Whether work of this weight may start now. If not, the connection joins the queue.
    pub(super) fn admits(&mut self, id: AccountId, weight: usize, used: usize, now: Time) -> bool {
        if self.contains(id) {
            return false;
        }
        let may_pass = self
            .waiters
            .first_key_value()
            .is_none_or(|(_, oldest)| 2 * weight <= oldest.1 && now < self.moved_at + STANDSTILL);
        if may_pass && self.fits(weight, used) {
            return true;
        }
        if self.is_empty() {
            (self.moved_at, self.calls_newest) = (now, false);
        }
        self.last_arrival += 1;
        self.waiters.insert(self.last_arrival, (id, weight));
        self.arrivals.insert(id, self.last_arrival);
        self.weight += weight;
        false
    }

    /// Removes the next waiter if it fits, and returns it with its weight.
    pub(super) fn call(&mut self, used: usize, now: Time) -> Option<(AccountId, usize)> {
        let (_, &(id, weight)) = if self.calls_newest {
            self.waiters.last_key_value()
        } else {
            self.waiters.first_key_value()
        }?;
        if !self.fits(weight, used) {
            return None;
        }
        self.leave(id);
        (self.moved_at, self.calls_newest) = (now, !self.calls_newest);
        Some((id, weight))
    }

    pub(super) fn set_urgent(&mut self, id: AccountId) {
        self.urgent.extend(self.arrivals.get(&id));
    }

    /// Removes the oldest urgent waiter if it fits into the room that other work has left.
    pub(super) fn call_urgent(&mut self, used: usize) -> Option<(AccountId, usize)> {
        let &(id, weight) = self.waiters.get(self.urgent.first()?)?;
        (used.saturating_add(weight) <= self.limit).then(|| {
            self.leave(id);
            (id, weight)
        })
    }

    pub(super) fn leave(&mut self, id: AccountId) {
        let arrival = self.arrivals.remove(&id).inspect(|arrival| {
            self.urgent.remove(arrival);
        });
        if let Some((_, weight)) = arrival.and_then(|arrival| self.waiters.remove(&arrival)) {
            self.weight -= weight;
        }
    }

    /// Whether all waiters could be called.
    pub(super) fn has_room_for_all(&self, used: usize) -> bool {
        let heaviest = self.waiters.values().map(|(_, weight)| *weight).max();
        heaviest.is_none_or(|heaviest| used + self.weight + heaviest <= self.limit)
    }

    pub(super) fn contains(&self, id: AccountId) -> bool {
        self.arrivals.contains_key(&id)
    }

    pub(super) fn len(&self) -> usize {
        self.waiters.len()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.waiters.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;
    use core::iter::from_fn;

    use super::*;

    fn at(ms: u64) -> Time {
        Time(0) + Span::from_ms(ms)
    }

    #[test]
    fn the_oldest_and_the_newest_waiter_alternate() {
        let mut line = WaitingLine::new(100);
        assert!((1..=5).all(|id| !line.admits(AccountId(id), 10, 90, at(0))));
        assert!(!line.admits(AccountId(1), 10, 0, at(0)), "it is in line");
        assert_eq!(line.call(81, at(0)), None);
        let called: Vec<u64> = from_fn(|| Some(line.call(80, at(0))?.0.0)).collect();
        assert_eq!(called, [1, 5, 2, 4, 3]);
        assert_eq!(line.weight, 0);
    }

    #[test]
    fn smaller_work_passes_a_line_that_moves() {
        let mut line = WaitingLine::new(100);
        assert!(!line.admits(AccountId(1), 20, 70, at(0)));
        assert!(!line.admits(AccountId(2), 11, 70, at(0)));
        assert!(line.admits(AccountId(3), 10, 70, at(999)));
        assert!(!line.admits(AccountId(4), 10, 70, at(1_000)));
    }

    #[test]
    fn oversized_work_fits_one_at_a_time() {
        let mut line = WaitingLine::new(800);
        let weight = line.weight_of(1 << 30);
        assert!(line.admits(AccountId(1), weight, 200, at(0)));
        assert!(!line.admits(AccountId(2), weight, weight, at(0)));
    }
}
