//! What reaches the disk, and what comes back from it after a crash, a loss or a backup.

mod backups;
mod busy;
mod device;
pub(crate) mod lost_log;
pub(crate) mod memory;
mod recover;
mod salvage;
pub(crate) mod scrub;
mod voters;
