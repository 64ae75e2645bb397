//! A limit on each sender's requests per second.

use alloc::collections::BTreeMap;

use crate::base::time::{Span, Time};

const SECOND: Span = Span::from_ms(1_000);

/// For each recent sender, the time up to which its rate is used up. That can be up to a second in
/// the future.
#[derive(Clone)]
pub(crate) struct Rates<K> {
    used_until: BTreeMap<K, Time>,
    prune_at: Time,
}

impl<K> Default for Rates<K> {
    fn default() -> Self {
        Self {
            used_until: BTreeMap::new(),
            prune_at: Time(0),
        }
    }
}

impl<K: Ord + Clone> Rates<K> {
    /// Counts a request, unless the sender has used up `per_second`, which must not be 0.
    pub(crate) fn take(&mut self, sender: &K, per_second: u32, now: Time) -> bool {
        if now >= self.prune_at {
            self.prune_at = now + SECOND;
            self.used_until.retain(|_, until| *until > now);
        }
        let cost = Span(SECOND.0 / u64::from(per_second));
        let Some(until) = self.used_until.get_mut(sender) else {
            self.used_until.insert(sender.clone(), now + cost);
            return true;
        };
        let next = now.max(*until) + cost;
        let fits = next <= now + SECOND;
        if fits {
            *until = next;
        }
        fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_sender_has_its_limit_every_second() {
        let mut rates = Rates::default();
        let mut taken = |sender, ms| {
            let now = Time(0) + Span::from_ms(ms);
            (0..20).filter(|_| rates.take(&sender, 10, now)).count()
        };
        assert_eq!([taken("ann", 5_000), taken("bob", 5_000)], [10, 10]);
        assert_eq!(taken("ann", 5_500), 5, "half a second gives half of it");
        assert_eq!(taken("ann", 60_000), 10, "what is not used does not add up");
        assert_eq!(rates.used_until.len(), 1);
    }
}
