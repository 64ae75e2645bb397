//! Tests that need Java and a real ZooKeeper. Only `cargo xtask test against-zookeeper` runs them.

pub(crate) mod against;
mod check;
mod runbook;
mod running;
mod servers;
mod takeover;
