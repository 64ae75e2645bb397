//! What the page concludes from watching the cluster.

pub(super) mod deleted;
pub(super) mod log_mirror;
pub(super) mod majority;
pub(super) mod news;
