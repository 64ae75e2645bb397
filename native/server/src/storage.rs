//! The data directory: the identity of a member, its write-ahead log and its snapshots, and the
//! format of exports.

mod bit_flip;
pub mod export_format;
pub mod files;
pub mod identity;
pub(crate) mod markers;
pub mod new_cluster;
pub(crate) mod record;
pub mod salvage;
pub mod scrub;
pub mod snapshots;
pub mod store;
pub mod wal;
