//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

#[cfg(any(test, feature = "test-cluster"))]
pub mod test_cluster;

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

pub use otterkeeper_protocol::client::internal::expect_slow_replies;
pub use otterkeeper_protocol::internal::{
    Dispatcher, JobEvent, Verdict, call_for_recipe, is_receipt, omit_receipts, put_all,
    remove_window,
};

use crate::base::id::{ConnId, Index, NodeId};
pub use crate::config::budget::fit_buffers;
pub use crate::node::admin::is_outcome_unknown;
pub use crate::node::facts::{Handover, TreeLimit, Unfit, Verdicts, WrongClock};
pub use crate::node::input_kinds::InputKinds;
pub use crate::node::snapshots::SnapshotHealth;
pub use crate::node::transfers::FailedTransfer;
use crate::node::{Candidacy, CloseCause, View};
pub use crate::wire::snapshot::salvage::{Losses, Salvage};

/// The unreachable voters for which this leader holds back the pending membership change.
#[must_use]
pub fn awaited_voters(view: View<'_>) -> Vec<NodeId> {
    view.awaited_voters()
}

/// Whether this member's tree is large enough for its snapshots to be rare and staggered.
#[must_use]
pub fn paces_snapshots(view: View<'_>) -> bool {
    view.paces_snapshots()
}

/// Whether this member leads, and keeps a follower in reserve.
#[must_use]
pub fn has_reserve(view: View<'_>) -> bool {
    view.has_reserve()
}

/// Whether this member leads, and refuses writes so that its successor can take over.
#[must_use]
pub fn refuses_for_transfer(view: View<'_>) -> bool {
    view.refuses_for_transfer()
}

/// The last leadership transfer that started on this member and failed.
#[must_use]
pub fn failed_transfer(view: View<'_>) -> Option<FailedTransfer> {
    view.failed_transfer()
}

/// The bytes of the events that wait for a session's lease, by connection.
#[must_use]
pub const fn held_events(view: View<'_>) -> &BTreeMap<ConnId, usize> {
    view.held_events()
}

/// How many established connections this member has closed because of its own state, by cause.
/// New causes are added at the end.
#[must_use]
pub fn disconnected(view: View<'_>) -> &[(CloseCause, u64)] {
    view.disconnected()
}

/// Whether a connection has a session, and has proved an identity if the settings demand one.
#[must_use]
pub fn is_admitted(view: View<'_>, conn: ConnId) -> bool {
    view.is_admitted(conn)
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

/// Whether this member has had few writes lately.
#[must_use]
pub const fn is_quiet(view: View<'_>) -> bool {
    view.is_quiet()
}

/// The sender and the index of a snapshot that this member has rejected, and should report.
#[must_use]
pub fn rejected_snapshot(view: View<'_>) -> Option<(NodeId, Index)> {
    view.rejected_snapshot()
}

/// What this member has concluded from its driver's reports.
#[must_use]
pub const fn verdicts(view: View<'_>) -> &Verdicts {
    view.verdicts()
}

/// Every reason why this member is unfit.
#[must_use]
pub fn unfitness(view: View<'_>) -> Vec<Unfit> {
    view.unfitness()
}

/// This member's leader and what to tell it, unless this member leads or has no leader priority.
#[must_use]
pub fn candidacy(view: View<'_>, is_stopping: bool) -> Option<(NodeId, Candidacy)> {
    view.candidacy(is_stopping)
}

/// This member's leader priority.
#[must_use]
pub const fn leader_priority(view: View<'_>) -> u32 {
    view.leader_priority()
}

/// About how much memory this member's watches and sessions need.
#[must_use]
pub fn client_bytes(view: View<'_>) -> u64 {
    view.client_bytes()
}

/// Whether this member is the only voter and has applied its whole log, so that its state includes
/// every acknowledged write.
#[must_use]
pub fn has_every_write(view: View<'_>) -> bool {
    view.has_every_write()
}
