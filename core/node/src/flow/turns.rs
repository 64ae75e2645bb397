//! Splits work that many clients request at once into portions, so that the node can step between
//! them.

use alloc::collections::{BTreeSet, VecDeque};

/// What is left of the present portion, and who waits for the next. Each waiter has a key `K`, and
/// is woken through a `T`.
pub struct Turns<K, T> {
    portion: usize,
    left: usize,
    waiting: VecDeque<(K, usize, T)>,
    /// The queued keys. A waiter that asks again is not queued twice.
    in_line: BTreeSet<K>,
}

impl<K: Ord + Copy, T> Turns<K, T> {
    /// Turns whose portions have this weight. One should take a few milliseconds at most.
    #[must_use]
    pub const fn new(portion: usize) -> Self {
        Self {
            portion,
            left: portion,
            waiting: VecDeque::new(),
            in_line: BTreeSet::new(),
        }
    }

    /// Whether work of this weight may be done now. If not, the caller is queued.
    pub fn take(&mut self, weight: usize, key: K, waker: impl FnOnce() -> T) -> bool {
        let left = self.left;
        if left == 0 && self.in_line.insert(key) {
            self.waiting.push_back((key, weight, waker()));
        }
        self.left = left.saturating_sub(weight);
        0 < left
    }

    /// Begins a new portion, and wakes as many waiters as it has room for. Returns whether there
    /// were any.
    pub fn renew(&mut self, mut wake: impl FnMut(T)) -> bool {
        self.left = self.portion;
        let (has_waiters, mut woken) = (!self.waiting.is_empty(), 0);
        while woken < self.portion
            && let Some((key, weight, waker)) = self.waiting.pop_front()
        {
            woken += weight;
            self.in_line.remove(&key);
            wake(waker);
        }
        has_waiters
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    #[test]
    fn waiters_are_woken_once_and_in_order() {
        let mut turns = Turns::new(10);
        assert!(turns.take(10, 'a', || 'a'));
        assert!("bcbd".chars().all(|key| !turns.take(5, key, || key)));
        for expected in [&['b', 'c'][..], &['d'], &[]] {
            let mut woken = Vec::new();
            assert_eq!(turns.renew(|key| woken.push(key)), !expected.is_empty());
            assert_eq!(woken, expected);
        }
    }
}
