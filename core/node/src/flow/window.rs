//! How much one client connection may have in flight. While its window is full, the server reads no
//! more of its requests, which slows that client and no other.

use alloc::collections::VecDeque;
use alloc::rc::Rc;
use core::mem;

use super::pipelines::{Pipeline, Pipelines};
use super::{Limits, Output};
use crate::config::Flaw;

/// Limit on requests without a reply.
const UNANSWERED: u64 = 1_000;

/// The requests of one connection, and their replies.
pub(super) struct Window {
    limits: Limits,
    pipeline: Pipeline,
    asked: u64,
    answered: u64,
    /// For each large request without a reply: its number, its length, and that of its reply.
    large: VecDeque<(u64, usize, usize)>,
    /// The sums of those lengths.
    requests: usize,
    expected: usize,
    /// The expected bytes of the latest small replies. They join `large` once they add up.
    small: usize,
    /// The unsent bytes of replies, as if they were sent before all events.
    replies: usize,
    /// The number of the last long request, and the greatest length among those without a reply.
    longest: (u64, usize),
    /// The length of the longest reply that the client may not have read.
    longest_reply: usize,
}

impl Window {
    /// The window of a new connection to the member that has these pipelines.
    pub(super) fn new(limits: Limits, pipelines: &Rc<Pipelines>) -> Self {
        Self {
            limits,
            pipeline: pipelines.open(),
            asked: 0,
            answered: 0,
            large: VecDeque::new(),
            requests: 0,
            expected: 0,
            small: 0,
            replies: 0,
            longest: (0, 0),
            longest_reply: 0,
        }
    }

    /// The limits that the window was made with.
    pub(super) const fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Counts a request of this length, whose reply is expected to have `reply_bytes`.
    pub(super) fn ask(&mut self, length: usize, reply_bytes: Option<usize>) {
        self.asked += 1;
        let expected = self.expects(reply_bytes);
        if length >= self.limits.large {
            self.longest = (self.asked, self.longest_write().max(length));
        }
        if self.limits.has_planted_bug(Flaw::HeldRepliesNotCounted) {
            self.small = 0;
        }
        self.small += expected;
        if length + self.small >= self.limits.large {
            let expected = mem::take(&mut self.small);
            self.large.push_back((self.asked, length, expected));
            self.requests += length;
            self.expected += expected;
        }
    }

    /// The bytes to expect for a reply that would have `reply_bytes` now. A read may return what an
    /// earlier request is about to write.
    pub(super) fn expects(&self, reply_bytes: Option<usize>) -> usize {
        reply_bytes.map_or(0, |bytes| bytes.max(self.longest_write()))
    }

    const fn longest_write(&self) -> usize {
        if self.answered < self.longest.0 {
            self.longest.1
        } else {
            0
        }
    }

    /// Counts the reply to the oldest request, which has this length.
    pub(super) fn answer(&mut self, length: usize) {
        self.longest_reply = self.longest_reply.max(length);
        self.answered = self.asked.min(self.answered + 1);
        self.replies += length;
        if self.answered == self.asked {
            self.small = 0;
        }
        if let Some((_, length, expected)) = self
            .large
            .pop_front_if(|request| request.0 <= self.answered)
        {
            self.requests -= length;
            self.expected -= expected;
        }
    }

    /// Records that the socket accepted this much output.
    pub(super) const fn took(&mut self, length: usize) {
        self.replies = self.replies.saturating_sub(length);
    }

    /// What the connection holds and expects, if this much is unsent.
    pub(super) fn output(&self, unsent: usize) -> Output {
        let replies = self.replies.min(unsent);
        Output {
            replies,
            events: unsent - replies,
            expected: self.expected,
            ..Output::default()
        }
    }

    /// Records that all output has been sent.
    pub(super) const fn drained(&mut self) {
        self.longest_reply = 0;
    }

    /// The number of requests so far.
    pub(super) const fn asked(&self) -> u64 {
        self.asked
    }

    /// How many requests have no reply yet.
    pub(super) const fn unanswered(&self) -> u64 {
        self.asked - self.answered
    }

    /// Whether the next request must wait, given `unsent` bytes of pending output.
    pub(super) const fn is_full(&self, unsent: usize) -> bool {
        UNANSWERED <= self.unanswered()
            || self.requests + self.expected >= self.limits.unanswered
            || self.limits.backlog <= unsent
    }

    /// Whether the next request fits both this window and the connection's share of the member.
    #[inline]
    pub(super) fn admits(&self, unsent: usize) -> bool {
        self.pipeline.admits(self.unanswered()) && !self.is_full(unsent)
    }

    /// The bytes of the replies that are still to come, unless they are few.
    pub(super) const fn expected(&self) -> usize {
        self.expected
    }

    /// Whether the client is so far behind that it loses its connection. One reply does not count,
    /// so that every znode can be read at every member.
    pub(super) const fn is_overrun(&self, unsent: usize) -> bool {
        self.limits.unsent < unsent.saturating_sub(self.longest_reply)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn empty() -> Window {
        Window::new(Limits::default(), &Rc::default())
    }

    /// Asks until the window is full, and returns how many requests it took.
    fn fill(window: &mut Window, length: usize, reply_bytes: Option<usize>) -> u64 {
        let before = window.asked();
        while !window.is_full(0) {
            window.ask(length, reply_bytes);
        }
        window.asked() - before
    }

    #[test]
    fn small_requests_are_limited_by_count_and_large_ones_by_bytes() {
        assert_eq!(fill(&mut empty(), 100, Some(100)), 1_000);
        assert_eq!(fill(&mut empty(), 900_000, None), 5);
        let mut window = empty();
        assert_eq!(fill(&mut window, 20, Some(1 << 20)), 4);
        window.answer(0);
        assert_eq!(fill(&mut window, 20, Some(1 << 20)), 1);
    }

    #[test]
    fn small_replies_are_expected_once_they_add_up() {
        let mut window = empty();
        (0..40).for_each(|_| window.ask(20, Some(3_500)));
        assert_eq!(window.expected(), 140_000);
        (0..40).for_each(|_| window.answer(0));
        for _ in 0..40 {
            window.ask(20, Some(3_500));
            assert_eq!(window.expected(), 0);
            window.answer(0);
        }
    }

    #[test]
    fn reads_count_as_large_until_a_large_write_before_them_is_answered() {
        let mut window = empty();
        window.ask(1 << 20, None);
        assert_eq!(fill(&mut window, 20, Some(0)), 3);
        window.answer(0);
        assert_eq!(fill(&mut window, 20, Some(0)), 997);
    }

    #[test]
    fn only_output_beside_the_longest_reply_overruns_a_client() {
        let mut window = empty();
        window.answer(90 << 20);
        assert!(!window.is_overrun(100 << 20) && window.is_overrun(160 << 20));
        window.drained();
        assert!(window.is_overrun(100 << 20));
    }
}
