//! How much one client connection may have in flight. While its window is full, the server reads no
//! more of its requests, which slows that client and no other.

use alloc::collections::VecDeque;
use alloc::rc::Rc;

use super::pipelines::{Pipeline, Pipelines};
use super::{Limits, Output};
use crate::request::{Read, ReadKind, Request};
use crate::service::tree::Tree;

/// Limit on requests without a reply.
const UNANSWERED: u64 = 1_000;
/// The cost of one name in a list, in bytes of data that take equally long to send.
pub const NAME_BYTES: usize = 64;
/// What one result of a multi-read costs in addition to its data or names.
const RESULT_BYTES: usize = 128;
/// How many names are sampled to estimate the name length in a list.
const SAMPLED_NAMES: usize = 8;

/// The requests of one connection, and their replies.
pub struct Window {
    limits: Limits,
    pipeline: Pipeline,
    asked: u64,
    answered: u64,
    /// For each large request without a reply: its number, its length, and that of its reply.
    large: VecDeque<(u64, usize, usize)>,
    /// The sums of those lengths.
    requests: usize,
    expected: usize,
    /// The unsent bytes of replies, as if they were sent before all events.
    replies: usize,
    /// The number of the last long request, and the greatest length among those without a reply.
    longest: (u64, usize),
    /// The length of the longest reply that the client may not have read.
    longest_reply: usize,
}

impl Window {
    /// The window of a new connection to the member that has these pipelines.
    #[must_use]
    pub fn new(limits: Limits, pipelines: &Rc<Pipelines>) -> Self {
        Self {
            limits,
            pipeline: pipelines.open(),
            asked: 0,
            answered: 0,
            large: VecDeque::new(),
            requests: 0,
            expected: 0,
            replies: 0,
            longest: (0, 0),
            longest_reply: 0,
        }
    }

    /// The limits that the window was made with.
    #[must_use]
    pub const fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Counts a request of this length, whose reply is expected to have `reply_bytes`.
    pub fn ask(&mut self, length: usize, reply_bytes: Option<usize>) {
        self.asked += 1;
        let expected = self.expects(reply_bytes);
        if length >= self.limits.large {
            self.longest = (self.asked, self.longest_write().max(length));
        }
        if length + expected >= self.limits.large {
            self.large.push_back((self.asked, length, expected));
            self.requests += length;
            self.expected += expected;
        }
    }

    /// The bytes to expect for a reply that would have `reply_bytes` now. A read may return what an
    /// earlier request is about to write.
    #[must_use]
    pub fn expects(&self, reply_bytes: Option<usize>) -> usize {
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
    pub fn answer(&mut self, length: usize) {
        self.longest_reply = self.longest_reply.max(length);
        self.answered = self.asked.min(self.answered + 1);
        self.replies += length;
        if let Some((_, length, expected)) = self
            .large
            .pop_front_if(|request| request.0 <= self.answered)
        {
            self.requests -= length;
            self.expected -= expected;
        }
    }

    /// Records that the socket accepted this much output.
    pub const fn took(&mut self, length: usize) {
        self.replies = self.replies.saturating_sub(length);
    }

    /// What the connection holds and expects, if this much is unsent.
    #[must_use]
    pub fn output(&self, unsent: usize) -> Output {
        let replies = self.replies.min(unsent);
        Output {
            replies,
            events: unsent - replies,
            expected: self.expected,
            ..Output::default()
        }
    }

    /// Records that all output has been sent.
    pub const fn drained(&mut self) {
        self.longest_reply = 0;
    }

    /// The number of requests so far.
    #[must_use]
    pub const fn asked(&self) -> u64 {
        self.asked
    }

    /// The number of replies so far.
    #[must_use]
    pub const fn answered(&self) -> u64 {
        self.answered
    }

    /// How many requests have no reply yet.
    #[must_use]
    pub const fn unanswered(&self) -> u64 {
        self.asked - self.answered
    }

    /// Whether the next request must wait, given `unsent` bytes of pending output.
    #[must_use]
    pub const fn is_full(&self, unsent: usize) -> bool {
        UNANSWERED <= self.unanswered()
            || self.requests + self.expected >= self.limits.unanswered
            || self.limits.backlog <= unsent
    }

    /// Whether the next request fits both this window and the connection's share of the member.
    #[must_use]
    #[inline]
    pub fn admits(&self, unsent: usize) -> bool {
        self.pipeline.admits(self.unanswered()) && !self.is_full(unsent)
    }

    /// The bytes of the large replies that are still to be built.
    #[must_use]
    pub const fn expected(&self) -> usize {
        self.expected
    }

    /// Whether the client is so far behind that it loses its connection. One reply does not count,
    /// so that every znode can be read at every member.
    #[must_use]
    pub const fn is_overrun(&self, unsent: usize) -> bool {
        self.limits.unsent < unsent.saturating_sub(self.longest_reply)
    }
}

/// About how many bytes the reply to a request would have now; `None` unless it is a read.
#[must_use]
pub fn reply_bytes(request: &Request, tree: &Tree, limits: &Limits) -> Option<usize> {
    Some(match request {
        Request::Read(read) | Request::Latest(read) => read_bytes(read, tree),
        Request::MultiRead(reads) => reads
            .iter()
            .map(|read| RESULT_BYTES + read_bytes(read, tree))
            .sum(),
        Request::List(list) => {
            let listed = children(&list.path, tree).min(list.limit as usize);
            let name = name_bytes(&list.path, listed, tree);
            let each = if list.data { limits.large + name } else { name };
            each.saturating_mul(listed).min(limits.step)
        }
        _ => return None,
    })
}

/// About how many bytes the result of one read would have now.
pub(crate) fn read_bytes(read: &Read, tree: &Tree) -> usize {
    match read.kind {
        ReadKind::Data => {
            let data = tree.get(&read.path).and_then(|znode| znode.data());
            data.map_or(0, <[u8]>::len)
        }
        ReadKind::Children => {
            let count = children(&read.path, tree);
            count.saturating_mul(name_bytes(&read.path, count, tree))
        }
        ReadKind::Ephemerals => tree.ephemeral_bytes() as usize,
        ReadKind::Exists | ReadKind::Acl | ReadKind::Descendants => 0,
    }
}

/// About what each of `count` names below `path` costs. Siblings usually have similar lengths.
fn name_bytes(path: &str, count: usize, tree: &Tree) -> usize {
    // Short lists are the most frequent, and hardly ever large.
    if count < 2 * SAMPLED_NAMES {
        return NAME_BYTES;
    }
    let sample = tree.named_children(path, "").take(SAMPLED_NAMES);
    let bytes: usize = sample.map(|(name, _)| name.len()).sum();
    NAME_BYTES.max(bytes / SAMPLED_NAMES)
}

fn children(path: &str, tree: &Tree) -> usize {
    let stat = tree.get(path).map(|znode| znode.stat());
    stat.map_or(0, |stat| stat.num_children.max(0) as usize)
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
