//! What the tests share with the benchmarks of `cargo xtask versus`.

pub mod relay;
pub mod wire;
pub mod zookeeper;
