//! Repeats the requests of recipes that a server has throttled. A recipe cannot do that itself: it
//! has no clock, and may be gone by the time its release is refused.

use alloc::vec::Vec;
use core::mem;

use super::{Client, Pending, Waiting};
use crate::base::time::{Span, Time};
use crate::request::{Error, Op, Reply, Request};

const FIRST_PAUSE: Span = Span::from_ms(50);
/// A server's rate limit allows a burst of one second, so a longer pause would gain nothing.
const LONGEST_PAUSE: Span = Span::from_ms(1_000);

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Throttled {
    pub(super) calls: Vec<Waiting>,
    /// The length and the end of the current or the last pause.
    pause: Span,
    until: Time,
}

impl Throttled {
    pub(super) fn deadline(&self) -> Time {
        if self.calls.is_empty() {
            Time::NEVER
        } else {
            self.until
        }
    }
}

impl Pending {
    /// Whether the call is repeated instead of getting this reply.
    pub(super) fn is_repeated_after(&self, reply: &Reply) -> bool {
        let is_deletion = matches!(self.request, Request::Write(Op::Delete { .. }));
        let is_repeatable = match reply.result {
            // A resent write may already have been executed on its first attempt.
            Err(Error::ThrottledOp) => !self.again || self.number.is_none() || is_deletion,
            // A later write has overtaken it, and the reply that refused it was lost.
            Err(Error::OutcomeUnknown) => is_deletion,
            _ => false,
        };
        self.is_retried && is_repeatable
    }
}

impl Client {
    /// Keeps a refused call until the pause is over.
    pub(super) fn postpone(&mut self, now: Time, id: u64, refused: Pending) {
        self.persistent.registration_failed(&refused.request);
        let call = Waiting {
            id,
            request: refused.request,
            number: None,
            was_sent: refused.again,
            is_retried: true,
            is_overtaken: false,
        };
        self.pause(now, call);
    }

    /// Keeps a call until the pause is over, and starts one if necessary.
    pub(super) fn pause(&mut self, now: Time, call: Waiting) {
        let throttled = &mut self.throttled;
        if throttled.calls.is_empty() {
            let is_recurring = now < throttled.until + LONGEST_PAUSE;
            throttled.pause = if is_recurring {
                Span(2 * throttled.pause.0).clamp(FIRST_PAUSE, LONGEST_PAUSE)
            } else {
                FIRST_PAUSE
            };
            // Clients that share a limit must not all return at once.
            let pause = self.rng.between(throttled.pause.0 / 2, throttled.pause.0);
            throttled.until = now + Span(pause);
        }
        throttled.calls.push(call);
    }

    /// Queues the postponed calls again, as new ones.
    pub(super) fn end_pause(&mut self) {
        self.waiting.extend(mem::take(&mut self.throttled.calls));
    }

    /// Keeps an earlier removal of the watch at `path` from being repeated, now that the watch is
    /// wanted again.
    pub(super) fn cancel_removal(&mut self, path: &str) {
        let removes = |request: &Request| match request {
            Request::RemoveWatches { path: other, .. } => other == path,
            _ => false,
        };
        if self
            .throttled
            .calls
            .iter()
            .any(|call| removes(&call.request))
        {
            self.end_pause();
        }
        for call in &mut self.pending {
            call.is_retried &= !removes(&call.request);
        }
        for call in &mut self.waiting {
            call.is_retried &= !removes(&call.request);
        }
    }
}
