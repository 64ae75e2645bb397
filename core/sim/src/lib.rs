//! Otterkeeper's simulator: whole clusters in virtual time, the scripts that they play, and the
//! playback of recordings from real servers. Start at [`sim::Sim`].
//!
//! The modules of `otterkeeper-node` are re-exported under the same paths.

#![no_std]
#![cfg_attr(not(test), deny(clippy::disallowed_types, clippy::float_arithmetic))]
#![warn(missing_docs)]
// Much of the simulator has only random runs as its callers.
#![cfg_attr(not(feature = "swarm"), allow(dead_code, unused_imports))]

extern crate alloc;

pub use otterkeeper_node::{
    base, client, config, flight, flow, members, node, raft, recipe, request, service, trace, wire,
};

// The layers, lowest first: a module imports only from layers listed before it. The exact rule is
// the table in `tests/repo/tidy/layers.rs`.

// Whole clusters in virtual time.
pub mod sim;

// Scripts for them, and the web page's view of any cluster.
pub mod cluster_view;
pub mod scenario;

// Flight recordings, shown like a simulated cluster.
pub mod playback;
