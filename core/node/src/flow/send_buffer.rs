//! Encoded output on its way to one client's socket.

use alloc::vec::Vec;
use core::mem;

use super::Limits;
use crate::config::Flaw;

/// The output for one socket, and how much of it has been written.
#[derive(Default)]
pub(super) struct SendBuffer {
    /// New output is appended here.
    pub(super) bytes: Vec<u8>,
    taken: usize,
    /// Whether the last write to the socket would have blocked.
    is_blocked: bool,
    /// Whether a write has blocked since the buffer was last empty.
    was_blocked: bool,
    /// Whether the connection has had to wait for its turn since then.
    is_postponed: bool,
}

impl SendBuffer {
    /// The bytes that have not been written to the socket.
    pub(super) fn unsent(&self) -> &[u8] {
        &self.bytes[self.taken..]
    }

    /// Whether these bytes have been delayed. The node checked the session's lease when it produced
    /// them, so that check may be stale.
    pub(super) const fn is_backlog(&self) -> bool {
        self.was_blocked || self.is_postponed
    }

    /// Whether these bytes have waited for the client. Otherwise, room in the socket does not show
    /// that it is alive.
    pub(super) const fn was_blocked(&self) -> bool {
        self.was_blocked
    }

    /// These bytes wait while the server writes to other connections.
    pub(super) const fn postpone(&mut self) {
        self.is_postponed = true;
    }

    /// Records that the socket accepted some bytes. Returns whether that proves the client alive:
    /// only a client that reads frees space in a full socket.
    pub(super) fn took(&mut self, length: usize, limits: &Limits) -> bool {
        self.taken += length;
        mem::take(&mut self.is_blocked) && !limits.has_planted_bug(Flaw::BusyReaderExpires)
    }

    /// Records that the socket is full. Frees the bytes already written, because the client may
    /// never catch up completely.
    pub(super) fn block(&mut self, limits: &Limits) {
        (self.is_blocked, self.was_blocked) = (true, true);
        let is_worth_it = limits.stale.max(self.unsent().len()) <= self.taken;
        if is_worth_it && !limits.has_planted_bug(Flaw::SentBytesKept) {
            // The account counts only what is unsent, so the sent part must really be freed. A very
            // long reply is copied only near its end.
            let is_cheap = self.unsent().len() <= 8 * limits.step;
            if is_cheap && self.bytes.capacity() > 4 * limits.stale {
                self.bytes = self.unsent().to_vec();
            } else {
                self.bytes.drain(..self.taken);
            }
            self.taken = 0;
        }
    }

    /// Whether everything has been written.
    pub(super) const fn is_written(&self) -> bool {
        self.taken == self.bytes.len()
    }

    /// Empties the buffer, and keeps its memory.
    pub(super) fn clear(&mut self) {
        self.bytes.clear();
        (self.taken, self.was_blocked, self.is_postponed) = (0, false, false);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn postponed_output_is_a_backlog_that_shows_no_live_client() {
        let mut buffer = SendBuffer::default();
        buffer.bytes.push(1);
        buffer.postpone();
        assert!(buffer.is_backlog() && !buffer.was_blocked());
        assert!(!buffer.took(1, &Limits::default()));
        buffer.clear();
        assert!(!buffer.is_backlog());
    }

    #[test]
    fn a_reader_that_stays_behind_needs_no_more_than_twice_its_backlog() {
        const BACKLOG: usize = 1 << 20;
        let (mut buffer, limits) = (SendBuffer::default(), Limits::default());
        buffer.bytes.resize(BACKLOG, 0);
        for round in 0..1_000 {
            buffer.bytes.extend([1; 10_000]);
            assert_eq!(buffer.took(10_000, &limits), 0 < round);
            buffer.block(&limits);
            assert_eq!(buffer.unsent().len(), BACKLOG);
            assert!(buffer.bytes.len() <= 2 * BACKLOG);
        }
    }
}
