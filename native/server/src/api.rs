//! What clients and operators talk to: HTTP, the WebSocket and ZooKeeper's protocol.

pub(crate) mod cluster_report;
pub mod http;
pub(crate) mod refusal_cause;
pub(crate) mod warnings;
pub mod websocket;
pub mod zookeeper;

use std::time::{SystemTime, UNIX_EPOCH};

/// A date as clients and operators get it; 0 for an earlier one.
fn ms_since_1970(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
