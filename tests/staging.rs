//! Tests that need more than a debug server and kazoo: the packages, earlier releases, a faulty disk, or other programs.
//! The main suite leaves out the ignored ones, and `cargo xtask test --rest` runs them.

mod chdb;
mod downgrade;
mod faulty_host;
mod kerberos;
mod mixed_versions;
mod monitoring;
mod nemesis;
mod packages;
mod rolling;
mod slow_members;
mod swap;
mod wasm;
