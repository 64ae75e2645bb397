//! Otterkeeper's core: a coordination service on Raft as one deterministic state machine.
//!
//! This crate has no logic of its own. It re-exports three crates, each built on the one before it, and keeps the paths and
//! names of earlier versions.
//!
//! | Crate | Feature | Contents |
//! |---|---|---|
//! | `otterkeeper-protocol` | | requests and replies, their bytes, a client without sockets, recipes |
//! | `otterkeeper-node` | `node` | one member of a cluster: Raft and the service |
//! | `otterkeeper-sim` | `sim` | whole clusters in virtual time, and the scripts that they play |
//!
//! The crate documentation of `otterkeeper-node` lists the five promises that the driver of a node must keep.

#![no_std]
#![warn(missing_docs)]

#[cfg(feature = "sim")]
extern crate alloc;

#[cfg(feature = "node")]
#[doc(inline)]
pub use otterkeeper_node::trace;
#[doc(inline)]
pub use otterkeeper_protocol::{base, client, recipe, request};
#[cfg(feature = "sim")]
#[doc(inline)]
pub use otterkeeper_sim::cluster_view;

#[cfg(feature = "node")]
#[doc(hidden)]
pub use otterkeeper_node::flow;

// Module paths of earlier versions.
#[doc(hidden)]
pub use self::{
    base::{hash, id, rng, time},
    service::path,
};
#[cfg(feature = "node")]
#[doc(hidden)]
pub use self::{
    raft::{configuration, halt},
    service::{acl, command, machine, quota, session, tree, watch},
    wire::message,
};

/// A node's settings, and the limits that are the same everywhere.
#[cfg(feature = "node")]
pub mod config {
    #[doc(inline)]
    pub use otterkeeper_node::config::*;
    #[doc(hidden)]
    pub use otterkeeper_protocol::client::ClientConfig;

    /// The earlier name of [`MAX_COUNTER`].
    #[deprecated(note = "renamed to `MAX_COUNTER`")]
    pub const NUMBERS: u64 = MAX_COUNTER;
}

/// Raft: one member's part in electing a leader, replicating its log and agreeing on what is committed.
#[cfg(feature = "node")]
pub mod raft {
    #[doc(inline)]
    pub use otterkeeper_node::raft::*;

    /// The members of a cluster and their roles.
    pub mod configuration {
        #[doc(inline)]
        pub use otterkeeper_node::members::*;

        /// The earlier name of [`MemberRole`].
        #[deprecated(note = "renamed to `MemberRole`")]
        pub type Standing = MemberRole;
    }
}

/// The coordination service as a state machine: znodes, sessions, watches, permissions and quotas.
pub mod service {
    #[cfg(feature = "node")]
    #[doc(inline)]
    pub use otterkeeper_node::service::*;
    #[doc(inline)]
    pub use otterkeeper_protocol::service::path;

    /// The commands in the log, and what applying them changes.
    #[cfg(feature = "node")]
    pub mod command {
        #[doc(inline)]
        pub use otterkeeper_node::service::command::*;

        /// The earlier name of [`ExpiredZnode`].
        #[deprecated(note = "renamed to `ExpiredZnode`")]
        pub type Worn = ExpiredZnode;

        /// The earlier name of [`IdleSession`].
        #[deprecated(note = "renamed to `IdleSession`")]
        pub type Silent = IdleSession;
    }
}

/// Bytes of messages, commands, log records, snapshots, client frames, flight recordings and traces.
pub mod wire {
    #[cfg(feature = "node")]
    #[doc(inline)]
    pub use otterkeeper_node::{flight::wire as flight, trace::wire as trace, wire::*};
    #[cfg(not(feature = "node"))]
    #[doc(inline)]
    pub use otterkeeper_protocol::wire::*;

    /// The version that every format had at first.
    #[deprecated(note = "each format has its own version, see `wire::format`")]
    pub const VERSION: u8 = 1;
}

/// One member of the cluster: consensus, the service and its clients behind one call.
#[cfg(feature = "node")]
pub mod node {
    #[doc(inline)]
    pub use otterkeeper_node::node::*;
    #[doc(hidden)]
    #[allow(deprecated)]
    pub use otterkeeper_protocol::request::Hangup;
}

/// What a server's flight recorder keeps, and its playback.
#[cfg(feature = "node")]
pub mod flight {
    #[doc(inline)]
    pub use otterkeeper_node::flight::*;
    #[cfg(feature = "sim")]
    #[doc(inline)]
    pub use otterkeeper_sim::playback::{recording, replayed};
}

/// A whole cluster in virtual time: nodes, links, disks, clients, faults, and the checks on all of them.
#[cfg(feature = "sim")]
pub mod sim {
    #[doc(inline)]
    pub use otterkeeper_sim::sim::*;

    /// The earlier name of [`TimedIntervention`].
    #[deprecated(note = "renamed to `TimedIntervention`")]
    #[doc(hidden)]
    pub type Deed = TimedIntervention;

    /// The earlier name of [`SimEventKind`].
    #[deprecated(note = "renamed to `SimEventKind`")]
    #[doc(hidden)]
    pub type What = SimEventKind;

    /// The earlier path of [`judge`] and [`linearizability`].
    #[doc(hidden)]
    pub mod linear {
        pub use otterkeeper_sim::sim::judge::{Behind, Judgement, Met, Misfit};
        pub use otterkeeper_sim::sim::linearizability::*;

        /// The earlier name of [`Outcome`].
        #[deprecated(note = "renamed to `Outcome`")]
        pub type What = Outcome;
    }

    /// The earlier path of [`scenario::Case`](crate::scenario::Case).
    #[doc(hidden)]
    pub mod shrink {
        pub use otterkeeper_sim::scenario::Case;
        pub use otterkeeper_sim::scenario::pieces::Pieces;

        /// The earlier name of [`Case::RUNS`].
        pub const RUNS: u32 = Case::RUNS;
    }

    /// The earlier path of [`scenario::write`](crate::scenario::write).
    #[doc(hidden)]
    pub mod tell {
        pub use otterkeeper_sim::scenario::write::{intervention as deed, settings};
    }
}

/// The script language for simulated clusters, which tests, exported runs and the lessons of the page share.
#[cfg(feature = "sim")]
pub mod scenario {
    use alloc::string::String;
    use alloc::vec::Vec;

    #[doc(hidden)]
    pub use otterkeeper_sim::scenario::format as words;
    #[doc(inline)]
    pub use otterkeeper_sim::scenario::*;
    use otterkeeper_sim::sim::{Intervention, Sim};

    /// The earlier name of [`interventions`].
    ///
    /// # Errors
    /// Those of [`interventions`].
    #[deprecated(note = "renamed to `interventions`")]
    pub fn deeds(sim: &Sim, words: &[&str]) -> Result<Vec<Intervention>, String> {
        interventions(sim, words)
    }

    /// The earlier name of [`Shrink`].
    #[deprecated(note = "renamed to `Shrink`")]
    pub type Lessen = Shrink;

    /// The earlier name of [`ScriptError`].
    #[deprecated(note = "renamed to `ScriptError`")]
    pub type Miss = ScriptError;
}
