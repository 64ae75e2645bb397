//! Otterkeeper's command line, which also starts the server.
//!
//! The package is a library so that tests can use its parts; the binary only calls it. All modules but [`cli`] are
//! re-exports from `otterkeeper-server` and `otterkeeper-client`. Programs that talk to a cluster need only the latter.

// These macros panic if the stream is closed or full. Use those of `cli::console::print`.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod cli;
mod compat;
#[doc(hidden)]
pub mod internal;

pub use self::compat::{
    client, config, disk, driver, files, http, identity, peer, snapshots, wal, ws, zk,
};
