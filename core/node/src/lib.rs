//! One member of an Otterkeeper cluster: a coordination service on Raft as one deterministic state machine.
//!
//! The driver owns a [`node::Node`], and must keep five promises:
//!
//! 1. It calls `handle(now, inputs, &mut out)` whenever an input arrives, and no later than
//!    `deadline()`. `now` never decreases. When a deadline is due, the same call includes the completed
//!    writes and peer messages that have already arrived.
//! 2. It carries out every output. Writes are performed in numerical order, and `Written(n)` means
//!    that all writes up to `n` are durable. A failed write is never reported and never retried: the process stops.
//! 3. Messages may be lost, repeated, delayed and reordered, but not altered.
//! 4. On one client connection, replies, events and hang-ups keep their order.
//! 5. After a crash, `Boot` is any state that the written records allow: all synced ones, then any
//!    prefix of the rest.
//!
//! In return a message leaves the node only after the state it reports is durable, and the same configuration,
//! boot image, entropy and inputs give the same outputs and digests on every target.
//!
//! The stable items of `otterkeeper-protocol` are re-exported under the same paths.

#![no_std]
#![warn(missing_docs)]

extern crate alloc;

mod reexports;

pub use self::reexports::{client, recipe, request};

// The layers, lowest first: a module imports only from layers listed before it. The exact rule is the table
// in `tests/repo/tidy/layers.rs`.

// Utilities.
pub mod base;

// Shared by the layers that follow: cluster membership, and a node's settings.
pub mod config;
pub mod members;

// Consensus.
pub mod raft;

// The service: znodes, sessions, watches, permissions and quotas.
pub mod service;

// The encodings of all of these.
pub mod wire;

// Windows, queues and budgets, which the server and the simulator put around a node.
#[doc(hidden)]
pub mod flow;

// One member of a cluster, which joins Raft and the service.
pub mod node;

// Which cluster a server belongs to, and what it may serve.
#[doc(hidden)]
pub mod lifecycle;

// Records of what a node did.
pub mod flight;
pub mod trace;

#[doc(hidden)]
pub mod compat;
#[doc(hidden)]
pub mod internal;
