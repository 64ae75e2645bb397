//! Limits how often a warning is logged. Conditions are checked every second, and one warning a
//! minute is enough.

use core::cell::RefCell;
use core::time::Duration;
use std::collections::BTreeMap;
use std::time::Instant;

/// Time for which a warning is not repeated.
const PAUSE: Duration = Duration::from_secs(60);

/// The maximum number of distinct warnings in that time. Further ones are dropped.
const LIMIT: usize = 100;

/// When each warning was given last.
#[derive(Default)]
pub(crate) struct Warnings(RefCell<BTreeMap<String, Instant>>);

impl Warnings {
    /// Logs a warning, unless it was logged recently.
    pub(crate) fn warn(&self, message: &str) {
        self.warn_of(message, message);
    }

    /// Logs a warning, unless there was another one on the same subject recently. Returns whether
    /// it did.
    pub(crate) fn warn_of(&self, subject: &str, message: &str) -> bool {
        let is_due = self.is_due(subject, Instant::now());
        if is_due {
            tracing::warn!("{message}");
        }
        is_due
    }

    fn is_due(&self, subject: &str, now: Instant) -> bool {
        let mut given = self.0.borrow_mut();
        given.retain(|_, last| now < *last + PAUSE);
        let is_due = given.len() < LIMIT && !given.contains_key(subject);
        if is_due {
            given.insert(subject.to_owned(), now);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_comes_once_a_minute() {
        let (warnings, start) = (Warnings::default(), Instant::now());
        let given = |second| {
            let now = start + Duration::from_secs(second);
            warnings.is_due("refused", now)
        };
        let times: Vec<u64> = (0..180).filter(|second| given(*second)).collect();
        assert_eq!(times, [0, 60, 120]);
        assert!(warnings.is_due("another", start));
    }

    #[test]
    fn many_different_warnings_are_limited() {
        let (warnings, now) = (Warnings::default(), Instant::now());
        let given = (0..1_000).filter(|number| warnings.is_due(&number.to_string(), now));
        assert_eq!(given.count(), LIMIT);
    }
}
