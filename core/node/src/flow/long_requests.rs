//! Copying a very long request stalls a member, so its peers are warned while the request arrives.
// See docs/design-rules.md#long-requests.

use super::Limits;
use crate::base::time::{Span, Time};

/// Time between two warnings. Each lasts several times as long.
const WARN_EVERY: Span = Span::from_ms(1_000);

/// The warnings of one member.
#[derive(Default)]
pub(super) struct LongRequests {
    next_warning: Time,
}

impl LongRequests {
    /// Whether the node must be sent `NodeInput::LongRequest`, now that a request has `bytes` so
    /// far.
    pub(super) fn warns(
        &mut self,
        bytes: usize,
        limits: &Limits,
        now: impl FnOnce() -> Time,
    ) -> bool {
        if bytes <= limits.short {
            return false;
        }
        let now = now();
        let is_due = self.next_warning <= now;
        if is_due {
            self.next_warning = now + WARN_EVERY;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_long_requests_warn_and_only_once_per_second() {
        let (mut requests, limits) = (LongRequests::default(), Limits::default());
        let mut warns = |bytes, ms| {
            let now = || Time(0) + Span::from_ms(ms);
            requests.warns(bytes, &limits, now)
        };
        assert!(!warns(8 << 20, 0));
        assert!(warns(9 << 20, 1));
        assert!(!warns(9 << 20, 1_000));
        assert!(warns(9 << 20, 1_001));
    }
}
