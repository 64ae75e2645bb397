//! ClickHouse Keeper's extensions: what they do to the state, and their bytes on real servers.
//! `chdb.rs` runs ClickHouse itself.

mod chdb;
mod model;
mod wire;
