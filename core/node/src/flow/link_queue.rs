//! The messages that wait for one connection to a peer.

use alloc::collections::VecDeque;

/// Messages with their lengths, oldest first.
pub struct LinkQueue<T> {
    messages: VecDeque<(T, usize)>,
    weight: usize,
    limit: usize,
    bytes: usize,
    /// The longest message since the queue was last empty.
    longest: usize,
}

impl<T> LinkQueue<T> {
    /// An empty queue for this many bytes.
    #[must_use]
    pub const fn new(limit: usize) -> Self {
        Self {
            messages: VecDeque::new(),
            weight: 0,
            limit,
            bytes: 0,
            longest: 0,
        }
    }

    /// Queues a message. Returns false if the queue is full.
    pub fn push(&mut self, message: T, length: usize) -> bool {
        self.push_within(message, length, usize::MAX)
    }

    /// Like [`Self::push`], but the queue is also full if it holds `share` bytes in addition to its
    /// longest message.
    pub fn push_within(&mut self, message: T, length: usize, share: usize) -> bool {
        if self.messages.is_empty() {
            self.longest = 0;
        }
        let fits = self.weight < self.limit && self.bytes.saturating_sub(self.longest) < share;
        if fits {
            self.weight += self.weight_of(length);
            self.bytes += length;
            self.longest = self.longest.max(length);
            self.messages.push_back((message, length));
        }
        fits
    }

    /// Takes the oldest message and its length.
    pub fn pop(&mut self) -> Option<(T, usize)> {
        let (message, length) = self.messages.pop_front()?;
        self.weight -= self.weight_of(length);
        self.bytes -= length;
        Some((message, length))
    }

    /// Whether no message waits.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.messages.is_empty()
    }

    /// Drops all messages.
    pub fn clear(&mut self) {
        *self = Self::new(self.limit);
    }

    /// A single message counts as one window at most, as it does for its sender.
    fn weight_of(&self, length: usize) -> usize {
        length.min(self.limit / 4)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_above_the_limit_leaves_room_for_others() {
        let mut queue = LinkQueue::new(1_000);
        assert!(queue.push('a', 5_000));
        assert_eq!((0..20).filter(|_| queue.push('b', 100)).count(), 8);
        assert_eq!(queue.pop(), Some(('a', 5_000)));
        assert!(queue.push('c', 100));
    }
}
