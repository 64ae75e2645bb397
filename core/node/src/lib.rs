//! One member of an Otterkeeper cluster: a coordination service on Raft as one deterministic state
//! machine.
//!
//! A driver owns a [`node::Node`], and supplies its clock, network and disk. The documentation of
//! `otterkeeper-core` opens with [the driver's
//! duties](../otterkeeper_core/index.html#the-drivers-duties) and a complete example.
//!
//! The modules of `otterkeeper-protocol` are re-exported under the same paths.

#![no_std]
#![cfg_attr(not(test), deny(clippy::disallowed_types, clippy::float_arithmetic))]
#![warn(missing_docs)]

extern crate alloc;

pub use otterkeeper_protocol::{client, recipe, request};

// The layers, lowest first: a module imports only from layers listed before it. The exact rule is
// the table in `tests/repo/tidy/layers.rs`.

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

// One member of a cluster, which joins Raft and the service.
pub mod node;

// Windows, queues and budgets, which the server and the simulator put around a node.
#[doc(hidden)]
pub mod flow;

// A disk for a node, in memory.
pub mod store;

// Which cluster a server belongs to, and what it may serve.
#[doc(hidden)]
pub mod lifecycle;

// Records of what a node did.
pub mod flight;
pub mod trace;

#[doc(hidden)]
pub mod internal;
