//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

use alloc::vec::Vec;

use crate::base::id::NodeId;
use crate::node::View;

/// The unreachable voters for which this leader holds back the pending membership change.
#[must_use]
pub fn awaited_voters(view: View<'_>) -> Vec<NodeId> {
    view.awaited_voters()
}
