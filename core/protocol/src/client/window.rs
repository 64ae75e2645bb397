//! How many writes may be in flight. The session must be able to keep all their replies, or a
//! broken connection would leave the outcome of the oldest ones unknown.

use crate::request::reply_cache::most_reply_bytes;
use crate::request::{Op, ReplyCache};

/// Above this many bytes in flight, the client uses only the small reply cache that every cluster
/// has. On a slow link, a longer backlog would delay the replies that prove the session to be
/// alive.
const BURST_BYTES: usize = 256 << 10;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Window {
    pub(super) cache: ReplyCache,
    writes: usize,
    reply_bytes: u64,
    request_bytes: usize,
}

fn request_bytes(ops: &[Op]) -> usize {
    ops.iter().map(|op| op.path().len() + op.data_len()).sum()
}

impl Window {
    pub(super) const fn new(cache: ReplyCache) -> Self {
        Self {
            cache,
            writes: 0,
            reply_bytes: 0,
            request_bytes: 0,
        }
    }

    pub(super) const fn is_empty(&self) -> bool {
        self.writes == 0
    }

    pub(super) fn has_room_for(&self, ops: &[Op]) -> bool {
        let (writes, bytes) = (self.writes + 1, self.reply_bytes + most_reply_bytes(ops));
        let is_short = writes <= ReplyCache::SMALL.replies as usize
            || self.request_bytes + request_bytes(ops) <= BURST_BYTES;
        // A reply that is too large to keep evicts all others, so its write is sent alone.
        self.is_empty() || is_short && self.cache.holds(writes, bytes)
    }

    pub(super) fn add(&mut self, ops: &[Op]) {
        self.writes += 1;
        self.reply_bytes += most_reply_bytes(ops);
        self.request_bytes += request_bytes(ops);
    }

    pub(super) fn remove(&mut self, ops: &[Op]) {
        self.writes -= 1;
        self.reply_bytes -= most_reply_bytes(ops);
        self.request_bytes -= request_bytes(ops);
    }
}
