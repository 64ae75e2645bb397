//! The Otterkeeper server: it runs one node of the core with real clocks, disks and sockets.
//!
//! This package serves only the `otterkeeper` binary, and its API changes freely. Programs that
//! talk to a cluster need `otterkeeper-client`.
// docs/architecture.md#modules describes the modules, and which may use which.

// These macros panic if the stream is closed or full.
#![deny(clippy::print_stdout, clippy::print_stderr)]

pub mod api;
pub mod diagnosis;
pub mod driver;
pub mod internal;
mod lifecycle;
pub mod maintenance;
pub mod member;
mod membership;
pub mod migration;
pub mod net;
pub mod os;
pub mod peer;
pub mod security;
pub mod settings;
pub mod storage;
mod telemetry;
