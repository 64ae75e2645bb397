//! The memory of the connections between members: their share of the budget, and what they hold.

use super::Peers;

impl Peers {
    /// The bytes in the queues and buffers of all connections to peers, admitted or not, including
    /// unfinished messages. An append that waits for several followers counts for each.
    #[doc(hidden)]
    #[must_use]
    pub fn buffered_bytes(&self) -> usize {
        self.0.held.get()
    }

    /// The bytes that may wait for one peer on a connection, in addition to the longest message.
    pub(super) fn queue_share(&self) -> usize {
        let limits = self.0.limits.within(self.budget().share());
        limits.queue_share(self.0.peers.borrow().len())
    }
}
