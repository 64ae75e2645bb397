//! Compatibility with ZooKeeper: its protocol, its clients, its tools and settings, and migration
//! from it.

mod answer;
mod clickhouse;
mod debian;
mod deployments;
pub(crate) mod foreign;
mod growing;
pub(crate) mod java;
mod kazoo;
mod lists;
pub(crate) mod member_port;
pub(crate) mod migration;
mod monitors;
mod pipeline;
mod swap;
mod zk_server;
