//! Commands for backup and migration, which copy data into and out of a cluster.

pub(crate) mod backup;
mod backup_file;
pub(crate) mod diff;
pub(crate) mod export;
pub(crate) mod export_file;
pub(crate) mod import;
pub(crate) mod import_zookeeper;
pub(crate) mod mirror;
pub(crate) mod restore;
