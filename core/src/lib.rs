//! Otterkeeper's core: a coordination service on Raft as one deterministic state machine.
//!
//! The driver owns a [`node::Node`], and keeps five promises:
//!
//! 1. It calls `step(now, inputs, &mut out)` whenever something arrives and at the latest at
//!    `deadline()`. `now` does not decrease; writes reported and peer messages that are already there
//!    go into the same call as a due deadline.
//! 2. It carries out every output. Writes are done in the order of their numbers, and `Written(n)` says
//!    that all up to `n` are durable. A failed write is never reported and never retried: the process stops.
//! 3. Messages may be lost, repeated, delayed and reordered, but not altered.
//! 4. On one client connection, replies, events and hang-ups keep their order.
//! 5. After a crash, `Boot` is any state that the written records allow: all synced ones, then any
//!    prefix of the rest.
//!
//! In return each message leaves the node only when the facts in it are durable, and the same configuration,
//! boot image, entropy and inputs give the same outputs and digests on every target.

#![no_std]
#![warn(missing_docs)]

extern crate alloc;

// The layers, from the lowest up: a module imports only from layers above it in this list. The exact
// rule is the table at the top of `tests/tidy.rs`.

// Small tools.
pub mod base;

// What every layer speaks of: a node's settings, and what clients ask and are answered.
#[cfg(feature = "node")]
pub mod config;
pub mod request;

// Consensus.
#[cfg(feature = "node")]
pub mod raft;

// The service: znodes, sessions, watches, permissions and quotas.
pub mod service;

// Bytes of all of these.
pub mod wire;

// Windows, queues and budgets, which the server and the simulator put around a node.
#[cfg(feature = "node")]
#[doc(hidden)]
pub mod flow;

// One member of a cluster, which joins Raft and the service.
#[cfg(feature = "node")]
pub mod node;

// What stands on the service: a client without sockets, and recipes on it.
pub mod client;
pub mod recipe;

// Whole clusters in virtual time, and what a page shows of any cluster.
#[cfg(feature = "sim")]
pub mod cluster_view;
#[cfg(feature = "node")]
pub mod flight;
#[cfg(feature = "sim")]
pub mod scenario;
#[cfg(feature = "sim")]
pub mod sim;
#[cfg(feature = "node")]
pub mod trace;

// Module paths of earlier versions.
#[doc(hidden)]
pub use base::{hash, id, rng, time};
#[cfg(feature = "node")]
#[doc(hidden)]
pub use raft::{configuration, halt};
#[doc(hidden)]
pub use service::path;
#[cfg(feature = "node")]
#[doc(hidden)]
pub use service::{acl, command, machine, quota, session, tree, watch};
#[cfg(feature = "node")]
#[doc(hidden)]
pub use wire::message;
