//! What reaches the disk, and what comes back from it after a crash, a loss or a backup.

mod backups;
mod busy;
mod crash;
mod lost_log;
mod recover;
