//! Commands that run, inspect and repair a cluster.

pub(crate) mod admin;
#[cfg(feature = "tls")]
pub(crate) mod certificate;
pub(crate) mod config;
pub(crate) mod dev;
pub(crate) mod doctor;
pub(crate) mod flight;
#[cfg(feature = "tls")]
mod prepare;
pub(crate) mod reconfig;
pub(crate) mod recover;
pub(crate) mod serve;
pub(crate) mod zk_server;
