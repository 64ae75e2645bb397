//! Periodic work beside the node: scheduled backups, samples of the metrics, and returning memory.

pub mod backup;
pub(crate) mod memory;
pub(crate) mod samples;
