//! What the page concludes from watching the cluster.

pub(super) mod chronicle;
pub(super) mod deleted;
mod effects;
pub(super) mod last_move;
pub(super) mod logs;
pub(super) mod majority;

/// How many entries at the end of a log the page looks at.
pub(crate) const TAIL: u64 = 64;
