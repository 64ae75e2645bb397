//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use alloc::vec::Vec;

pub use otterkeeper_protocol::internal::remove_window;

use crate::base::id::NodeId;
use crate::node::View;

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
