//! Flow control around a node, without sockets or clocks. The server and the
//! simulator drive the same code. It is public only for the server, and may change in any version.
// See docs/design-rules.md#flow-control.

mod account;
mod connection;
mod connections;
mod facts;
mod http_limits;
mod link_queue;
mod long_requests;
mod memory;
mod pause;
mod pipelines;
mod reply_size;
mod send_buffer;
mod turns;
pub mod unidentified;
mod window;
mod write_line;

use alloc::vec::Vec;

pub use self::account::Account;
pub use self::connection::{
    Admitted, BEFORE_SESSION_BYTES, Buffered, Connection, Incoming, Policy, TooLong,
};
pub use self::connections::{Connections, Totals};
pub use self::facts::{Host, Socket};
pub use self::http_limits::{HttpLimits, HttpRefusal, HttpRequests};
pub use self::link_queue::LinkQueue;
pub use self::memory::{Eviction, Input, Output};
pub use self::reply_size::ReplySize;
pub use self::turns::Turns;
use crate::base::id::NodeId;
use crate::config::{Flaw, MAX_REQUEST_BYTES, NodeConfig, SHORT_REQUEST_BYTES};
pub use crate::node::read_size::NAME_BYTES;

/// Limit on a message between members. Beside the largest znode, a snapshot part has two paths as
/// cursors.
pub const MAX_MESSAGE_BYTES: usize = 2 * MAX_REQUEST_BYTES as usize;

/// The default of the setting `unsent-bytes`.
pub const UNSENT_BYTES: usize = 64 << 20;

/// The byte limits of a node's flow control, all derived from its settings.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The bytes of large requests and replies that all connections may handle between two steps. A
    /// longer reply is deferred.
    pub step: usize,
    /// Requests and replies count as large from this size on. The limit on their number covers
    /// smaller ones.
    pub large: usize,
    /// What a connection may read at once without taking a turn.
    pub free_read: usize,
    /// The longest request that does not trigger a warning to the peers.
    pub short: usize,
    /// The longest request until a client has logged in, if it must. A Kerberos token fits.
    pub before_login: usize,
    /// The bytes of one connection's unanswered requests and their expected replies.
    pub unanswered: usize,
    /// The amount of unsent output at which the server stops reading a client's requests.
    pub backlog: usize,
    /// The amount of unsent output at which a client's connection is closed.
    pub unsent: usize,
    /// The total memory for all clients' replies, for their events and for their requests, if a
    /// memory budget limits it.
    pub allowance: Option<usize>,
    /// The bytes that the slowest link carries in 200 ms. One that carries less is not full.
    pub least_link: usize,
    /// How much already sent output may stay in a connection's buffer.
    pub stale: usize,
    /// What a socket is sure to buffer in each direction.
    pub socket: usize,
    /// The bytes of heartbeats, votes and signals that may be queued for one peer.
    pub control_queue: usize,
    /// The bytes of entries, forwarded commands and snapshot parts that may be queued for one peer.
    pub bulk_queue: usize,
    flaw: Option<Flaw>,
}

impl Limits {
    /// The limits of a node with these settings, and this value of `unsent-bytes`.
    #[must_use]
    pub fn new(config: &NodeConfig, unsent: usize) -> Self {
        let size = |bytes: u64| usize::try_from(bytes).unwrap_or(usize::MAX).max(1 << 10);
        let (append, inflight) = (size(config.append_bytes), size(config.inflight_bytes));
        Self {
            step: append,
            large: append / 256,
            free_read: append / 64,
            short: SHORT_REQUEST_BYTES as usize,
            before_login: append / 8,
            // Requests and replies together stay below `unsent`, so that large reads alone never
            // disconnect a client.
            unanswered: (inflight / 2).min(unsent / 2).max(1),
            backlog: append.min(unsent / 4).max(1),
            unsent,
            allowance: None,
            least_link: append / 20,
            stale: append / 16,
            socket: append / 16,
            control_queue: append,
            // Several windows, so that only the queue of a peer that reads nothing fills up.
            bulk_queue: inflight.saturating_mul(4),
            flaw: None,
        }
    }

    /// These limits under a memory budget whose buffers may use `share`, if one is enforced.
    #[must_use]
    pub fn within(mut self, share: Option<u64>) -> Self {
        self.allowance = share.map(|share| usize::try_from(share / 4).unwrap_or(usize::MAX));
        if let Some(allowance) = self.allowance {
            // As for `unsent`: one client cannot exceed it just by asking for much.
            self.unanswered = self.unanswered.min(allowance / 2).max(1);
            self.backlog = self.backlog.min(allowance / 4).max(1);
        }
        self
    }

    /// These limits with a planted flaw. It has no effect without the feature `planted`.
    #[must_use]
    pub fn with_flaw(mut self, flaw: Option<Flaw>) -> Self {
        self.flaw = flaw;
        if self.has_planted_bug(Flaw::RepliesNotCounted) {
            self.unanswered = usize::MAX;
        }
        self
    }

    fn has_planted_bug(&self, flaw: Flaw) -> bool {
        flaw.is(self.flaw)
    }

    /// The memory for the buffers of waiting HTTP requests, which is one share of the budget.
    #[must_use]
    pub fn http_waiting_bytes(&self) -> usize {
        self.allowance
            .map_or(usize::MAX, |allowance| allowance.saturating_mul(4))
    }

    /// The bytes that may be queued for each of this many peers, in addition to the longest
    /// message. The peers split an eighth of the buffers' share, which clients cannot use.
    #[must_use]
    pub fn queue_share(&self, peers: usize) -> usize {
        // What may be in flight. A smaller queue would drop messages to a healthy peer.
        let least = self.bulk_queue / 4 + self.step;
        let share = self.allowance.map(|allowance| allowance / 2 / peers.max(1));
        share.map_or(usize::MAX, |share| share.max(least))
    }
}

impl Default for Limits {
    fn default() -> Self {
        Self::new(&NodeConfig::new(NodeId(1), Vec::new()), UNSENT_BYTES)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_share_of_a_peer_follows_the_budget_but_holds_a_window() {
        let share = |buffers, peers| Limits::default().within(buffers).queue_share(peers);
        assert_eq!(share(None, 2), usize::MAX);
        assert_eq!(share(Some(16 << 20), 2), 9 << 20);
        assert_eq!(share(Some(320 << 20), 2), 20 << 20);
        assert_eq!(share(Some(320 << 20), 4), 10 << 20);
    }

    #[test]
    fn the_limits_fit_each_other_for_all_settings() {
        for request_bytes in [0, 0xF_FFFF, 8 << 20, MAX_REQUEST_BYTES] {
            let mut config = NodeConfig::new(NodeId(1), Vec::new());
            config.request_bytes = request_bytes;
            let config = config.for_server();
            // The longest request fits in addition to the large writes in flight.
            assert!(config.pending_bytes / 4 + u64::from(request_bytes) < config.pending_bytes);
            for unsent in [100, 100_000, UNSENT_BYTES, u32::MAX as usize] {
                let limits = Limits::new(&config, unsent);
                assert!(limits.unanswered + limits.backlog < limits.unsent);
                assert!(2 * config.inflight_bytes < limits.bulk_queue as u64);
            }
        }
    }
}
