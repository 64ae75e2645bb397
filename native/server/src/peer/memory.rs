//! The memory of the connections between members: their share of the budget, and what they hold.

use otterkeeper_node::config::NodeConfig;

use super::Peers;

impl Peers {
    /// The bytes in the queues and buffers of all connections to peers, admitted or not, including
    /// unfinished messages. An append that waits for several followers counts for each.
    #[doc(hidden)]
    #[must_use]
    pub fn buffered_bytes(&self) -> usize {
        self.0.held.get()
    }

    /// The bytes that may wait for one peer on a connection, beside the longest message.
    pub(super) fn queue_share(&self) -> usize {
        queue_share(
            self.budget().enforced_share(),
            self.0.peers.borrow().len(),
            self.0.least_queue_bytes,
        )
    }
}

/// What a node may have in flight to a peer. A smaller queue would drop messages to a healthy one.
pub(super) fn least_queue_bytes(config: &NodeConfig) -> u64 {
    config.inflight_bytes + config.append_bytes
}

/// The peers divide an eighth of the buffers' share, which no client can use.
fn queue_share(buffers: Option<u64>, peers: usize, least: u64) -> usize {
    let share = buffers.map(|bytes| (bytes / 8 / peers.max(1) as u64).max(least));
    share
        .and_then(|it| it.try_into().ok())
        .unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_share_follows_the_budget_but_holds_a_window() {
        assert_eq!(queue_share(None, 2, 9 << 20), usize::MAX);
        assert_eq!(queue_share(Some(16 << 20), 2, 9 << 20), 9 << 20);
        assert_eq!(queue_share(Some(320 << 20), 2, 9 << 20), 20 << 20);
        assert_eq!(queue_share(Some(320 << 20), 4, 9 << 20), 10 << 20);
    }
}
