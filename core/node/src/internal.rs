//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use alloc::vec::Vec;

pub use otterkeeper_protocol::internal::remove_window;

use crate::base::id::NodeId;
pub use crate::config::budget::fit_buffers;
use crate::node::View;
pub use crate::node::admin::is_outcome_unknown;
pub use crate::node::snapshots::{QuietCredit, SnapshotGain, SnapshotHealth};
pub use crate::wire::snapshot::salvage::{Losses, Salvage};

/// The unreachable voters for which this leader holds back the pending membership change.
#[must_use]
pub fn awaited_voters(view: View<'_>) -> Vec<NodeId> {
    view.awaited_voters()
}

/// Whether this member's tree is large enough for its snapshots to be paced.
#[must_use]
pub fn paces_snapshots(view: View<'_>) -> bool {
    view.paces_snapshots()
}

/// Whether this member leads, and keeps a follower in reserve.
#[must_use]
pub fn has_reserve(view: View<'_>) -> bool {
    view.has_reserve()
}

/// The size of the tree that counts against the memory budget.
#[must_use]
pub fn counted_bytes(view: View<'_>) -> u64 {
    view.machine().tree().counted_bytes()
}

/// What this member has found by verifying snapshots.
#[must_use]
pub const fn snapshot_health(view: View<'_>) -> SnapshotHealth {
    view.snapshot_health()
}

/// Whether a snapshot in memory shares the blocks of this member's tree.
#[must_use]
pub fn holds_frozen_copy(view: View<'_>) -> bool {
    view.holds_frozen_copy()
}

/// What a snapshot would cost and save right now.
#[must_use]
pub fn snapshot_gain(view: View<'_>) -> SnapshotGain {
    view.snapshot_gain()
}
