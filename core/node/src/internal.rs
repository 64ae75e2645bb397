//! Types that Otterkeeper's other crates need, but that `otterkeeper-core` does not export.

#[cfg(feature = "test-cluster")]
pub mod cost_table;
#[cfg(any(test, feature = "test-cluster"))]
pub mod test_cluster;

pub use otterkeeper_protocol::internal::{
    Dispatcher, JobEvent, Router, RouterOutput, Verdict, is_receipt,
};

pub use crate::config::budget::fit_buffers;
pub use crate::node::admin::is_outcome_unknown;
pub use crate::node::facts::{Handover, TreeLimit, Unfit, Verdicts, WrongClock};
pub use crate::node::input_kinds::InputKinds;
pub use crate::node::replica::lock_wait::{LOCK_WAIT_SESSION, lock_wait_length};
pub use crate::node::snapshots::SnapshotHealth;
pub use crate::node::transfers::FailedTransfer;
pub use crate::wire::snapshot::salvage::{Losses, Salvage};
