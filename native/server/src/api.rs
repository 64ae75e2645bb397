//! What clients and operators talk to: HTTP, the WebSocket and ZooKeeper's protocol.

pub(crate) mod cluster_report;
pub mod framing;
pub mod http;
mod largest_subtrees;
mod limit_warnings;
pub(crate) mod memory;
mod parts;
pub(crate) mod refusal_cause;
mod transfer;
pub(crate) mod warnings;
pub mod websocket;
pub mod zookeeper;

use std::time::{SystemTime, UNIX_EPOCH};

use otterkeeper_node::members::Configuration;
use otterkeeper_node::node::View;
use tokio::sync::Mutex;
use tokio::task::spawn_blocking;

/// Does long work off the node's thread, one job at a time. Returns `None` if the server stops.
async fn elsewhere<T: Send + 'static>(work: impl FnOnce() -> T + Send + 'static) -> Option<T> {
    static TURN: Mutex<()> = Mutex::const_new(());
    let turn = TURN.lock().await;
    let job = spawn_blocking(move || {
        let _turn = turn;
        work()
    });
    job.await.ok()
}

/// The members, without any change that is in progress.
fn settled_members(view: View<'_>) -> &Configuration {
    let settled = view.machine().members().settled();
    // A new cluster has a leader a moment before it applies its first list of members.
    if settled.members().is_empty() {
        view.configuration()
    } else {
        settled
    }
}

/// Milliseconds since 1970, as clients and operators get dates; 0 for an earlier date.
fn ms_since_1970(time: SystemTime) -> u64 {
    let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}
