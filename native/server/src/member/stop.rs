//! How a member stops: which signals ask for it, and how it leaves so that clients hardly notice.

use core::time::Duration;
use std::io;

use otterkeeper_node::node::Admin;
use otterkeeper_node::raft::note::Role;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::time::{sleep, timeout};

use crate::driver::NodeHandle;

/// How long another member may take to become the leader.
const TRANSFER_LIMIT: Duration = Duration::from_secs(3);
/// How long the disk may take for the entries that are applied, and the time between two checks.
const DISK_LIMIT: Duration = Duration::from_secs(1);
const DISK_POLL: Duration = Duration::from_millis(2);

/// Ctrl-C and SIGTERM, observed from start-up.
pub(super) struct StopSignals {
    interrupt: Signal,
    terminate: Signal,
}

impl StopSignals {
    /// Starts listening. From this call on, user signals that have no meaning here do not terminate
    /// the server.
    pub(super) fn listen() -> io::Result<Self> {
        for kind in [SignalKind::user_defined1(), SignalKind::user_defined2()] {
            // Once a signal has had a handler, it no longer terminates the process.
            drop(signal(kind)?);
        }
        Ok(Self {
            interrupt: signal(SignalKind::interrupt())?,
            terminate: signal(SignalKind::terminate())?,
        })
    }

    /// Waits for the next signal.
    pub(super) async fn next(&mut self) {
        tokio::select! {
            _ = self.interrupt.recv() => {}
            _ = self.terminate.recv() => {}
        }
    }
}

/// Hands over the leadership, disconnects the clients so that they move to other members, and waits
/// until what they have seen is on disk.
pub(super) async fn leave(node: &NodeHandle) {
    let has_led = hand_over(node).await;
    let clients = node.send_clients_away().await;
    if 0 < clients {
        tracing::info!("disconnected {clients} clients so that they reconnect to other members");
    }
    // The leader may have handed over just before it learnt that this member is stopping.
    if !has_led {
        hand_over(node).await;
    }
    let applied = node.with_view(|view| view.applied());
    let synced = async {
        while node.with_view(|view| view.durable()) < applied {
            sleep(DISK_POLL).await;
        }
    };
    if timeout(DISK_LIMIT, synced).await.is_err() {
        tracing::warn!(
            "timed out waiting for the disk: the latest writes may be stored only on the other members"
        );
    }
}

/// Transfers the leadership if this member leads others, and returns whether it did lead them.
async fn hand_over(node: &NodeHandle) -> bool {
    let leads = node.with_view(|view| view.role() == Role::Leader && view.voters().len() > 1);
    if leads {
        let transfer = node.admin(Admin::Transfer { to: None });
        match timeout(TRANSFER_LIMIT, transfer).await {
            Ok(Ok(())) => tracing::info!("transferred leadership"),
            Ok(Err(why)) => tracing::warn!("leadership transfer failed: {why}"),
            Err(_) => tracing::warn!("leadership transfer timed out"),
        }
    }
    leads
}
