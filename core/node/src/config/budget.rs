//! The limits that a memory budget shrinks.
// See docs/design-rules.md#memory-budget.

use super::NodeConfig;

/// Shrinks a node's buffers to fit into `share`, which is what the tree, its frozen copies, the log
/// and the buffers may each use.
pub fn fit_buffers(config: &mut NodeConfig, share: u64) {
    let two_requests = 2 * u64::from(config.request_bytes);
    for (limit, most) in [
        (&mut config.watch_history_bytes, share / 8),
        (&mut config.explain_bytes, share / 16),
        (&mut config.keep_bytes, share / 8),
        (&mut config.pending_bytes, two_requests.max(share / 16)),
        (&mut config.uncommitted_bytes, two_requests.max(share / 4)),
        (&mut config.unapplied_bytes, two_requests.max(share / 4)),
    ] {
        *limit = most.min(*limit);
    }
}
