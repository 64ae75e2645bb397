//! The settings of a migration: how ZooKeeper's are read and translated, compared with the running
//! server's, and saved for our service.

pub(super) mod client_ports;
mod http_port;
mod java_properties;
pub(crate) mod losses;
mod of_member;
pub(super) mod predecessor;
mod properties;
mod saved;
pub(super) mod service;
pub(super) mod zoo_cfg;
