//! What the tests share with `cargo xtask` and its benchmarks: ports, processes, the launchers of
//! both servers, a faulty link and ZooKeeper's protocol.

pub mod child;
pub mod member;
pub mod ports;
pub mod random;
pub mod relay;
pub mod server;
pub mod wait;
pub mod wire;
pub mod zookeeper;
