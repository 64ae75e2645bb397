//! Otterkeeper's core: a coordination service on Raft as one deterministic state machine.
//!
//! It has no clock, sockets or files. Your program, the driver, owns a `node::Node` and supplies
//! them.
//!
//! # The driver's duties
//!
//! 1. **Format each member's disk once,** with `Records::format`, when you found the cluster or add
//!    the member. Start the node with `Node::open`, which refuses a blank disk. A member whose disk
//!    is lost, or restored from a copy, has forgotten its votes: remove it, and add one with a new
//!    ID.
//! 2. **Start with fresh, secret entropy,** and a `Boot` that the written records allow: all synced
//!    ones, then any prefix of the rest.
//! 3. **Call `handle`** whenever an input arrives, and no later than `deadline()`. `now` is Unix
//!    time, and never decreases. When a deadline is due, the same call includes the completed
//!    writes and peer messages that have already arrived.
//! 4. **Carry out every output.** Perform writes in numerical order: `Written(n)` means that all
//!    writes up to `n` are durable. Never report or retry a failed write, but stop the process.
//!    Snapshot parts keep their order too, in a queue of their own, and end with `Saved`.
//! 5. **Connect only the members of one cluster,** and never alter a message. Messages may be lost,
//!    repeated, delayed and reordered. Report a broken link with `PeerLost`, so that the node
//!    resends at once.
//! 6. **Report each client's** `ClientOpened`, requests and `ClientGone`, and keep the order of its
//!    replies, events and hang-ups. If you answer reads with `read_at` or `data_at`, name their
//!    connections in `Touched`, or their sessions expire.
//!
//! All other inputs are optional. A driver may report free disk space, its memory, damage and what
//! peers say, and the node decides what follows.
//!
//! In return, a message leaves the node only after the state that it reports is durable. The same
//! configuration, `Boot`, entropy and inputs give the same outputs and digests on every target.
//!
//! # A driver for three nodes
//!
//! This one uses `store::MemoryStore` as its disk.
//!
//! ```
#![cfg_attr(feature = "node", doc = include_str!("../examples/three_nodes.rs"))]
//! ```
//!
//! # Crates and features
//!
//! **Raft alone, with another state machine, is not supported.** Snapshot transfer and safe lease
//! reads are part of the node, and nothing tests Raft with another service.
//!
//! This crate is the public part of three others, each built on the one before it. Depend on it
//! instead of them: whatever else they export is for Otterkeeper's own crates, and changes freely.
//!
//! | Crate | Feature | Contents |
//! |---|---|---|
//! | `otterkeeper-protocol` | | requests and replies, a client without sockets, recipes |
//! | `otterkeeper-node` | `node` | one member of a cluster: Raft and the service |
//! | `otterkeeper-sim` | `sim` | whole clusters in virtual time, and the scripts that they play |

#![no_std]
#![warn(missing_docs)]

#[cfg(feature = "node")]
pub use otterkeeper_node::{config, members, node, store, wire};
#[cfg(not(feature = "node"))]
pub use otterkeeper_protocol::wire;
pub use otterkeeper_protocol::{base, client, recipe, request, service};
#[cfg(feature = "sim")]
pub use otterkeeper_sim::{scenario, sim};

/// The types of Raft that a driver stores, sends or reports.
#[cfg(feature = "node")]
pub mod raft {
    pub use otterkeeper_node::raft::{halt, message, note};
}
