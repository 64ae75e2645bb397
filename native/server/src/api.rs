//! What clients and operators talk to: HTTP, the WebSocket and ZooKeeper's protocol.

pub(crate) mod cluster_report;
pub mod http;
pub(crate) mod refusal_cause;
pub(crate) mod warnings;
pub mod websocket;
pub mod zookeeper;

use std::time::{SystemTime, UNIX_EPOCH};

use otterkeeper_node::members::Configuration;
use otterkeeper_node::node::View;

/// The members, without any change that is under way.
fn settled_members(view: View<'_>) -> &Configuration {
    let settled = view.machine().members().settled();
    // A new cluster has a leader a moment before it applies its first list of members.
    if settled.members().is_empty() {
        view.configuration()
    } else {
        settled
    }
}

/// A date as clients and operators get it; 0 for an earlier one.
fn ms_since_1970(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
