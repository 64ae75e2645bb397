//! Copying a very long request stalls a member, so its peers are warned while the request arrives.
// See docs/design-rules.md#long-requests.

use super::Limits;
use crate::base::time::{Span, Time};
use crate::node::NodeInput;

/// Time between two warnings. Each lasts several times as long.
const WARN_EVERY: Span = Span::from_ms(1_000);

/// The warnings of one member.
#[derive(Default)]
pub struct LongRequests {
    next_warning: Time,
}

impl LongRequests {
    /// The warning for the node, if one is due now that `bytes` of a request have arrived.
    pub fn receiving(
        &mut self,
        bytes: usize,
        limits: &Limits,
        now: impl FnOnce() -> Time,
    ) -> Option<NodeInput> {
        let now = (bytes > limits.short).then(now)?;
        if now < self.next_warning {
            return None;
        }
        self.next_warning = now + WARN_EVERY;
        Some(NodeInput::LongRequest)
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
            requests.receiving(bytes, &limits, now).is_some()
        };
        assert!(!warns(8 << 20, 0));
        assert!(warns(9 << 20, 1));
        assert!(!warns(9 << 20, 1_000));
        assert!(warns(9 << 20, 1_001));
    }
}
