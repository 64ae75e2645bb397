//! How much one client connection may have under way (docs/design-rules.md#flow-control). While its window is full,
//! the server takes no more of its requests, which slows that client and no other.

use std::collections::VecDeque;

use otterkeeper_core::request::{Read, ReadKind, Request};
use otterkeeper_core::service::tree::Tree;

/// Limit on requests without a reply.
const UNANSWERED: u64 = 1_000;
/// Limit on the bytes of these requests and of their expected replies.
const UNANSWERED_BYTES: usize = 4 << 20;
/// Limit on the bytes that the client has not taken.
const UNSENT_BYTES: usize = 1 << 20;
/// Requests and replies count as large from this size on. The limit on their number covers smaller ones.
pub(crate) const LARGE: usize = 4 << 10;
/// What one name in a list costs, as the bytes of data that take as long to send.
const NAME_BYTES: usize = 64;

#[derive(Default)]
pub(crate) struct Window {
    asked: u64,
    answered: u64,
    /// The number and the bytes of each large request without a reply.
    large: VecDeque<(u64, usize)>,
    bytes: usize,
    /// The number of the last long request, and the greatest length among those without a reply.
    longest: (u64, usize),
}

impl Window {
    /// Counts a request of this length, whose reply is expected to have `reply_bytes`.
    pub(crate) fn ask(&mut self, length: usize, reply_bytes: Option<usize>) {
        self.asked += 1;
        let written = match self.answered < self.longest.0 {
            true => self.longest.1,
            false => 0,
        };
        if LARGE <= length {
            self.longest = (self.asked, written.max(length));
        }
        // A read may return what an earlier request is about to write.
        let bytes = length + reply_bytes.map_or(0, |bytes| bytes.max(written));
        if LARGE <= bytes {
            self.large.push_back((self.asked, bytes));
            self.bytes += bytes;
        }
    }

    /// Counts the reply to the oldest request.
    pub(crate) fn answer(&mut self) {
        self.answered = self.asked.min(self.answered + 1);
        if let Some((_, bytes)) = self.large.pop_front_if(|(at, _)| *at <= self.answered) {
            self.bytes -= bytes;
        }
    }

    /// How many requests there were.
    pub(crate) const fn asked(&self) -> u64 {
        self.asked
    }

    /// How many replies there were.
    pub(crate) const fn answered(&self) -> u64 {
        self.answered
    }

    pub(crate) const fn unanswered(&self) -> u64 {
        self.asked - self.answered
    }

    /// Whether the next request must wait, if the client has yet to take `unsent` bytes.
    pub(crate) const fn is_full(&self, unsent: usize) -> bool {
        UNANSWERED <= self.unanswered() || UNANSWERED_BYTES <= self.bytes || UNSENT_BYTES <= unsent
    }
}

/// About how many bytes the reply to a read would have now; `None` for other requests.
pub(crate) fn reply_bytes(request: &Request, tree: &Tree) -> Option<usize> {
    let stat = |path: &str| tree.get(path).map(|znode| znode.stat());
    let children = |path: &str| stat(path).map_or(0, |stat| stat.num_children.max(0) as usize);
    let of_read = |read: &Read| match read.kind {
        ReadKind::Data => stat(&read.path).map_or(0, |stat| stat.data_length.max(0) as usize),
        ReadKind::Children => NAME_BYTES * children(&read.path),
        ReadKind::Ephemerals => NAME_BYTES * tree.ephemeral_count() as usize,
        ReadKind::Exists | ReadKind::Acl | ReadKind::Descendants => 0,
    };
    Some(match request {
        Request::Read(read) | Request::Latest(read) => of_read(read),
        Request::MultiRead(reads) => reads.iter().map(of_read).sum(),
        Request::List(list) => {
            let each = if list.data { LARGE } else { NAME_BYTES };
            (each * children(&list.path).min(list.limit as usize)).min(UNSENT_BYTES)
        }
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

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
        assert_eq!(fill(&mut Window::default(), 100, Some(100)), 1_000);
        assert_eq!(fill(&mut Window::default(), 900_000, None), 5);
        let mut window = Window::default();
        assert_eq!(fill(&mut window, 20, Some(1 << 20)), 4);
        window.answer();
        assert_eq!(fill(&mut window, 20, Some(1 << 20)), 1);
    }

    #[test]
    fn reads_count_as_large_until_a_large_write_before_them_is_answered() {
        let mut window = Window::default();
        window.ask(1 << 20, None);
        assert_eq!(fill(&mut window, 20, Some(0)), 3);
        window.answer();
        assert_eq!(fill(&mut window, 20, Some(0)), 997);
    }
}
