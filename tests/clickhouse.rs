//! ClickHouse Keeper's extensions: what they do to the state, their bytes on real servers, and ClickHouse itself.

mod chdb;
mod model;
mod wire;

const EXTENSIONS_ON: [&str; 2] = ["--clickhouse-extensions", "true"];
