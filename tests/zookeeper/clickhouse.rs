//! ClickHouse Keeper's extensions: what they do to the state, and their bytes on real servers. `staging/chdb.rs` runs
//! ClickHouse itself.

mod model;
mod wire;

pub(crate) const EXTENSIONS_ON: [&str; 2] = ["--clickhouse-extensions", "true"];
