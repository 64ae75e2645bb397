//! How much of the memory budget is used, for the status, the metrics and the log.

use core::sync::atomic::{AtomicU64, Ordering};

use indicatif::HumanBytes;
use otterkeeper_api::status::{Memory, Warning};
use otterkeeper_node::node::View;

use crate::driver::budget::Budget;

static CONNECTIONS: AtomicU64 = AtomicU64::new(0);
static CONNECTION_BYTES: AtomicU64 = AtomicU64::new(0);

#[derive(Clone, Copy)]
pub(super) enum ClientProtocol {
    ZooKeeper,
    WebSocket,
}

/// Counts a client connection towards the warning until it is dropped.
pub(super) struct OpenConnection {
    bytes: u64,
}

impl OpenConnection {
    pub(super) fn new(protocol: ClientProtocol, is_encrypted: bool) -> Self {
        // The idle costs in docs/deploy.md, less the session, which every member counts.
        let bytes = match (protocol, is_encrypted) {
            (ClientProtocol::ZooKeeper, false) => 4_700,
            (ClientProtocol::ZooKeeper, true) => 12_500,
            (ClientProtocol::WebSocket, false) => 3_500,
            (ClientProtocol::WebSocket, true) => 11_200,
        };
        CONNECTIONS.fetch_add(1, Ordering::Relaxed);
        CONNECTION_BYTES.fetch_add(bytes, Ordering::Relaxed);
        Self { bytes }
    }
}

impl Drop for OpenConnection {
    fn drop(&mut self) {
        CONNECTIONS.fetch_sub(1, Ordering::Relaxed);
        CONNECTION_BYTES.fetch_sub(self.bytes, Ordering::Relaxed);
    }
}

pub(crate) fn usage(budget: Budget, view: View<'_>) -> Memory {
    let enforced = view.verdicts().tree_limit.map(|limit| limit.bytes);
    Memory {
        budget_bytes: budget.bytes,
        tree_bytes: view.machine().tree().counted_bytes(),
        tree_limit_bytes: enforced.or(budget.share()),
        enforced: enforced.is_some(),
        largest_subtrees: Vec::new(),
    }
}

pub(crate) fn warning(budget: Budget, view: View<'_>) -> Option<Warning> {
    let memory = usage(budget, view);
    if !memory.is_nearly_full() {
        return clients_warning(budget, view);
    }
    let (kind, effect) = if memory.is_full() {
        (Warning::TREE_FULL, "so writes that grow it are refused")
    } else if memory.enforced {
        let effect = "at which writes that grow it will be refused";
        (Warning::TREE_NEARLY_FULL, effect)
    } else {
        let effect = "and nothing is refused until --memory-bytes is set";
        (Warning::TREE_NEARLY_FULL, effect)
    };
    let message = format!(
        "the tree uses {} of the {} that the memory budget allows, {effect}: {}",
        HumanBytes(memory.tree_bytes),
        HumanBytes(memory.tree_limit_bytes?),
        remedy(view)
    );
    Some(Warning::new(kind, message))
}

/// Watches and connections are on this member only, so its own budget applies.
fn clients_warning(budget: Budget, view: View<'_>) -> Option<Warning> {
    let tree = view.machine().tree().counted_bytes();
    let clients = view.client_bytes() + CONNECTION_BYTES.load(Ordering::Relaxed);
    let together = Memory {
        tree_bytes: tree + clients,
        tree_limit_bytes: budget.share(),
        ..Memory::default()
    };
    together.is_nearly_full().then_some(())?;
    let message = format!(
        "{} connections, {} watches and {} sessions use about {}, and the tree uses {}, of the {} \
         that the memory budget allows; nothing is refused for that: look for a leak with \
         `otterkeeper cluster sessions`, or give this member more memory and raise --memory-bytes",
        CONNECTIONS.load(Ordering::Relaxed),
        view.watches().len(),
        view.machine().session_count(),
        HumanBytes(clients),
        HumanBytes(tree),
        HumanBytes(budget.share()?)
    );
    Some(Warning::new(Warning::TREE_NEARLY_FULL, message))
}

/// How to make room in the tree. It names the member that sets the limit, if there is one.
pub(super) fn remedy(view: View<'_>) -> String {
    match view.verdicts().tree_limit {
        Some(limit) if limit.is_uneven => format!(
            "member {} has the least memory and sets this limit, so give it more memory and raise \
             its --memory-bytes, remove it, or delete znodes",
            limit.member
        ),
        _ => "delete znodes, or give every member more memory and raise --memory-bytes".into(),
    }
}
