//! Otterkeeper outside the browser: the server, which runs one node of the core with real clocks, disks and
//! sockets, and the command line.
//!
//! `driver` owns the node. `wal`, `snapshots` and `disk` store its data, `peer` carries its messages, and
//! `http`, `zk` and `ws` connect its clients. `gather` asks the other members what people want to see of the
//! cluster. The package is a library so that tests can use its parts; the binary only calls it. Programs that talk
//! to a cluster need only the package `otterkeeper-client`.

mod accept;
mod access;
mod address;
mod atomic_file;
mod audit;
mod backup;
mod bench;
mod cause;
pub mod cli;
pub mod client;
pub mod config;
pub mod disk;
pub mod driver;
mod durations;
#[cfg_attr(not(feature = "tls"), allow(dead_code))]
mod expiry;
mod export_format;
mod figures;
pub mod files;
mod flight;
mod gate;
mod gather;
pub mod http;
pub mod identity;
mod incidents;
mod logging;
mod login;
mod memory;
mod new_cluster;
mod open_files;
pub mod peer;
mod peer_proxy;
mod plain;
mod platform;
mod security;
mod service_manager;
pub mod snapshots;
mod socket;
mod stream;
mod swap;
mod tallies;
mod text_file;
#[cfg_attr(not(feature = "tls"), path = "tls_absent.rs")]
mod tls;
mod turns;
pub mod wal;
mod warnings;
pub mod ws;
pub mod zk;
mod zookeeper;
