//! Otterkeeper's core: a coordination service on Raft as one deterministic state machine.
//!
//! It has no clock, sockets or files. Your program, the driver, owns a `node::Node` and supplies them.
//!
//! # The driver's duties
//!
//! 1. Call `handle(now, inputs, &mut out)` whenever an input arrives, and no later than
//!    `deadline()`. `now` never decreases. When a deadline is due, the same call includes the
//!    completed writes and peer messages that have already arrived.
//! 2. Carry out every output. Perform writes in numerical order: `Written(n)` means that all writes
//!    up to `n` are durable. Never report or retry a failed write, but stop the process. Snapshot
//!    parts keep their order too, in a queue of their own.
//! 3. Never alter a message. Messages may be lost, repeated, delayed and reordered.
//! 4. Keep the order of replies, events and hang-ups on each client connection.
//! 5. After a crash, start with fresh entropy and a `Boot` that the written records allow: all
//!    synced ones, then any prefix of the rest.
//! 6. Before a new cluster's first election, give each node `FoundingLevel` with the highest level
//!    that all founding members support: `FEATURE_LEVEL` if they run one version. Otherwise the
//!    cluster starts at level 1, which lacks the session leases that keep locks exclusive.
//!
//! A driver may also report free disk space, its memory, damage and what peers say, and the node
//! decides what follows.
//!
//! In return, a message leaves the node only after the state that it reports is durable. The same
//! configuration, `Boot`, entropy and inputs give the same outputs and digests on every target.
//!
//! # A complete driver
//!
//! This one handles every output, and uses `store::MemoryStore` as its disk.
//!
//! ```
#![cfg_attr(feature = "node", doc = include_str!("../examples/three_nodes.rs"))]
//! ```
//!
//! # Crates and features
//!
//! **Raft alone, with another state machine, is not supported.** Its types are public and stay
//! compatible, but snapshot transfer and safe lease reads are part of the node, and nothing tests
//! Raft with another service.
//!
//! This crate has no logic of its own. It re-exports three crates, each built on the one before it, and keeps the paths and
//! names of earlier versions. Every item is listed, so nothing becomes public here by accident.
//!
//! | Crate | Feature | Contents |
//! |---|---|---|
//! | `otterkeeper-protocol` | | requests and replies, their bytes, a client without sockets, recipes |
//! | `otterkeeper-node` | `node` | one member of a cluster: Raft and the service |
//! | `otterkeeper-sim` | `sim` | whole clusters in virtual time, and the scripts that they play |

#![no_std]
#![allow(deprecated)]
#![warn(missing_docs)]

#[cfg(feature = "sim")]
extern crate alloc;

mod compat;

#[cfg(feature = "node")]
#[doc(hidden)]
pub mod flow {
    pub use otterkeeper_node::flow::{
        Limits, LinkQueue, MAX_MESSAGE_BYTES, NAME_BYTES, Room, SendBuffer, Turn, Turns,
        UNSENT_BYTES, Window, WriteLine, is_bulk, reply_bytes,
    };
}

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

/// IDs, time, hashes and seeded random numbers.
pub mod base {
    /// The hash of the service's state.
    pub mod hash {
        pub use otterkeeper_protocol::base::hash::{of_bytes, of_words};
    }

    /// Newtypes for IDs and counters, so that they cannot be mixed up.
    pub mod id {
        pub use otterkeeper_protocol::base::id::{
            ConnId, Index, LogId, NodeId, ReplicaId, SaveId, SessionId, Term, WriteId,
        };
    }

    /// Random numbers from a seed.
    pub mod rng {
        pub use otterkeeper_protocol::base::rng::Rng;
    }

    /// Points in time and spans, in microseconds.
    pub mod time {
        pub use otterkeeper_protocol::base::time::{Span, Time};
    }

    /// The words of a command line, for the shell and for the page's console.
    #[doc(hidden)]
    pub mod words {
        pub use otterkeeper_protocol::base::words::{quoted, split};
    }
}

/// ZooKeeper's operations and replies as types.
pub mod request {
    pub use otterkeeper_protocol::request::{
        Acl, Batch, Change, ChangeKind, ChangeRecord, CloseReason, Connect, CreateMode, Deed, Done,
        Error, EventKind, Explained, Extended, Extension, Fate, Hangup, Identity, List, Listed,
        MAX_TTL_MS, Moment, NodeRequest, Once, Op, Operation, Password, Query, Read, ReadKind,
        Reconfig, Reply, Request, Response, SessionStatus, SetWatches, Stat, Subject, WatchCursor,
        WatchEvent, WatchKind, WatchMode,
    };
}

/// A client implemented as a state machine, with no sockets, clock or entropy of its own.
pub mod client {
    pub use otterkeeper_protocol::client::{Client, ClientConfig, Event, Input, Outcome, Output};
}

/// Locks, leader election, queues, group membership, service discovery, settings, barriers and
/// counters, built on znodes.
pub mod recipe {
    pub use otterkeeper_protocol::recipe::{
        Any, Out, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet,
        RecipeStatus, Standing, Told, Trade, Wanted, Wish,
    };

    /// Barriers, compatible with kazoo's.
    pub mod barrier {
        pub use otterkeeper_protocol::recipe::barrier::{
            Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent, Passed, Told,
        };
    }

    /// A shared counter, compatible with kazoo's `Counter`.
    pub mod counter {
        pub use otterkeeper_protocol::recipe::counter::{Counter, CounterEvent, Told};
    }

    /// Leader election, compatible with kazoo's `Election`.
    pub mod election {
        pub use otterkeeper_protocol::recipe::election::{Election, ElectionEvent, Told};
    }

    /// The resource side of fencing.
    pub mod fence {
        pub use otterkeeper_protocol::recipe::fence::Fence;
    }

    /// Group membership, compatible with kazoo's `Party`.
    pub mod group {
        pub use otterkeeper_protocol::recipe::group::{
            Called, GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent, Membership, Roll,
            Seat,
        };
    }

    /// Exclusive and shared locks, compatible with kazoo's `Lock`, `ReadLock` and `WriteLock`.
    pub mod lock {
        pub use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent, Told};
    }

    /// A priority queue, compatible with kazoo's `LockingQueue`.
    pub mod queue {
        pub use otterkeeper_protocol::recipe::queue::{
            Consumer, ConsumerEvent, LAST_PRIORITY, Producer, ProducerEvent, Put, Take,
        };
    }

    /// Service discovery.
    pub mod service {
        pub use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent, Seen};
    }

    /// Settings that are read and updated atomically.
    pub mod settings {
        pub use otterkeeper_protocol::recipe::settings::{
            Reader, Settings, SettingsEvent, Shown, Update, Writer, Written,
        };
    }
}

/// A node's settings, and the limits that are the same everywhere.
#[cfg(feature = "node")]
pub mod config {
    pub use otterkeeper_node::config::{
        APPLY_LATER_FROM, BATCH_WAIT, Bug, Config, EXTENSIONS_LEVEL, FEATURE_LEVEL, Flaw,
        KEPT_ANSWER_BYTES, KEPT_ANSWERS, LEASE_LEVEL, MAX_COUNTER, MAX_REQUEST_BYTES, NodeConfig,
        RESERVE_WAIT, SHORT_REQUEST_BYTES,
    };
    #[doc(hidden)]
    pub use otterkeeper_protocol::client::ClientConfig;

    #[doc(hidden)]
    pub use crate::compat::NUMBERS;
}

/// Raft: elections, replication, membership changes and snapshots.
#[cfg(feature = "node")]
pub mod raft {
    pub use otterkeeper_node::raft::{Effect, Raft, Refusal, Unready};

    /// The members of a cluster and their roles.
    pub mod configuration {
        pub use otterkeeper_node::members::{
            BadChange, Change, Configuration, Member, MemberRole, Reader, Step, is_named, named,
            named_with_election_port, parse, shown,
        };

        #[doc(hidden)]
        pub use crate::compat::Standing;
    }

    /// The reasons for which a member stops for good.
    pub mod halt {
        pub use otterkeeper_node::raft::halt::{Halt, REPLACE_MEMBER};
    }

    /// The messages between members, and the entries of the log, as types.
    pub mod message {
        pub use otterkeeper_node::raft::message::{Entry, Message, Payload, SnapshotMeta, Vote};
    }

    /// Transitions of Raft with their reasons, for people, the page and the checkers.
    pub mod note {
        pub use otterkeeper_node::raft::note::{
            Note, PeerState, Role, RoleReason, StreamReason, TransferEnd, TransferStage,
            VoteRefusal,
        };
    }

    /// The records that Raft hands to the disk.
    pub mod storage {
        pub use otterkeeper_node::raft::storage::Records;
    }

    /// The readable state of Raft, for the node, the page, metrics and tests.
    pub mod view {
        pub use otterkeeper_node::raft::view::{PeerState, PeerView, WithheldView};
    }
}

/// The coordination service as a state machine.
pub mod service {
    /// ZooKeeper's rules for the paths of znodes.
    pub mod path {
        pub use otterkeeper_protocol::service::path::{
            CONFIG, InvalidPath, MIRROR, QUOTA, ZOOKEEPER, check, depth, is_plausible, is_system,
            is_valid, name, parent, prefix,
        };
    }

    /// Access control lists.
    #[cfg(feature = "node")]
    pub mod acl {
        pub use otterkeeper_node::service::acl::{
            SUPER, masked, named, parse, permits, read_only, stored, text, user,
        };
    }

    /// Commands of the service, which the log holds, and their results.
    #[cfg(feature = "node")]
    pub mod command {
        pub use otterkeeper_node::service::command::{
            Applied, Asker, Change, Command, Directive, ExpiredZnode, IdleSession, LogCommand,
            Mirror, MirroredChange, MirroredZnode, Origin, Reconfigure, WriteRequest,
        };

        #[doc(hidden)]
        pub use crate::compat::{Silent, Worn};
    }

    /// The state machine of the service.
    #[cfg(feature = "node")]
    pub mod machine {
        pub use otterkeeper_node::service::machine::{
            Cursor, ImportedSession, Machine, Members, Pending, Retired, StoredStat, StoredZnode,
        };
    }

    /// Quotas as ZooKeeper stores them.
    #[cfg(feature = "node")]
    pub mod quota {
        pub use otterkeeper_node::service::quota::{
            Limits, Usage, limits_path, of_limits, of_stats, stats_path,
        };
    }

    /// The replicated state of sessions.
    #[cfg(feature = "node")]
    pub mod session {
        pub use otterkeeper_node::service::session::{Deadlines, Session};
    }

    /// Znodes with everything that ZooKeeper stores of them.
    #[cfg(feature = "node")]
    pub mod stored {
        pub use otterkeeper_node::service::stored::{StoredStat, StoredZnode};
    }

    /// The znodes.
    #[cfg(feature = "node")]
    pub mod tree {
        pub use otterkeeper_node::service::tree::{Tree, Znode};
    }

    /// The watches of the connections of one node.
    #[cfg(feature = "node")]
    pub mod watch {
        pub use otterkeeper_node::service::watch::Watches;
    }
}

/// Bytes of messages, commands, log records, snapshots and client frames.
pub mod wire {
    #[cfg(feature = "node")]
    pub use otterkeeper_node::wire::{
        Rebuild, apply_entry, decode_command, decode_configuration, decode_directive, decode_entry,
        decode_log_command, decode_message, decode_message_shared, decode_meta,
        decode_peer_message, decode_peer_message_shared, decode_vote, encode_command,
        encode_configuration, encode_directive, encode_entry, encode_log_command, encode_message,
        encode_meta, encode_peer_message, encode_vote,
    };
    pub use otterkeeper_protocol::wire::WireError;

    #[doc(hidden)]
    pub use crate::compat::VERSION;
    #[cfg(feature = "node")]
    pub use crate::{flight::wire as flight, trace::wire as trace};

    /// Binary frames between a client and a server over a WebSocket.
    pub mod client {
        pub use otterkeeper_protocol::wire::client::{
            ClientFrame, ServerFrame, decode_client, decode_server, encode_client, encode_server,
        };
    }

    /// The encoding that all formats share.
    #[doc(hidden)]
    pub mod codec {
        pub use otterkeeper_protocol::wire::codec::{append, body, decoded, encode, encoded};
    }

    /// The formats of the core.
    pub mod format {
        pub use otterkeeper_protocol::wire::format::{
            CLIENT, COMMAND, DIRECTIVE, FLIGHT, Format, INTERVENTION, LOG, MESSAGE, SNAPSHOT,
            SNAPSHOT_OF_LEVEL_3, TRACE, WireError,
        };
    }

    /// Text frames between a client and a server over a WebSocket.
    #[cfg(feature = "node")]
    pub mod json {
        pub use otterkeeper_node::wire::json::{
            JsonError, decode_request, decode_server, encode_bye, encode_error, encode_event,
            encode_refusal, encode_reply, encode_request,
        };
    }

    /// Messages between members.
    #[cfg(feature = "node")]
    pub mod message {
        pub use otterkeeper_node::wire::message::{Message, PeerMessage, Signal};
    }

    /// Snapshots.
    #[cfg(feature = "node")]
    pub mod snapshot {
        pub use otterkeeper_node::wire::snapshot::Rebuild;
    }
}

/// One member of the cluster.
#[cfg(feature = "node")]
pub mod node {
    pub use otterkeeper_node::node::{
        Admin, Boot, BootError, Candidacy, CloseCause, CloseReason, ConnView, CopyProgress, Damage,
        DataNow, Deferred, DiskSpace, Inheritance, Input, Node, NodeInput, NodeOutput, Note,
        Notice, Objection, Outage, Output, PeerReport, PeerState, PeerView, ReadNow, Reconfigure,
        Records, RefusalCause, SavePart, SnapshotImage, SnapshotStage, View, WithheldView,
        digest_id, reaches_mark, reaches_mark_with,
    };
    #[doc(hidden)]
    pub use otterkeeper_protocol::request::Hangup;
}

/// A disk in memory, for examples and for tests of a driver.
#[cfg(feature = "node")]
pub mod store {
    pub use otterkeeper_node::store::{MemoryStore, StoreError};
}

/// Recorded runs.
#[cfg(feature = "node")]
pub mod trace {
    pub use otterkeeper_node::trace::{
        CallTrace, DIGEST_EVERY, Divergence, Replayed, Step, Trace, TraceStep, replay,
        replay_calls, with_bug,
    };

    /// Bytes of a trace file.
    pub mod wire {
        pub use otterkeeper_node::trace::wire::{
            decode_calls, decode_trace, encode_calls, encode_trace,
        };
    }
}

/// What a server's flight recorder keeps.
#[cfg(feature = "node")]
pub mod flight {
    pub use otterkeeper_node::flight::{
        Header, Kind, Piece, Progress, Record, Recorder, Standing, What, empty, is_rare,
    };

    /// A flight recording as a cluster that can be looked at, at any of its moments.
    #[cfg(feature = "sim")]
    pub mod recording {
        pub use otterkeeper_sim::playback::recording::Recording;
    }

    /// The log of a recording, applied again.
    #[cfg(feature = "sim")]
    pub mod replayed {
        pub use otterkeeper_sim::playback::replayed::{Data, Digests, Replayed};
    }

    /// Bytes of flight recordings.
    pub mod wire {
        pub use otterkeeper_node::flight::wire::{
            LONGEST_RECORD, MAGIC, Pieces, Records, begin, put_piece, put_record,
        };
    }
}

/// A whole cluster in virtual time.
#[cfg(feature = "sim")]
pub mod sim {
    pub use otterkeeper_sim::sim::{
        Breach, Call, CallEnd, Cargo, ClientEvent, ClientId, ClientView, Counterexample,
        DRIFT_PER_MILLE, DiskProfile, DiskView, End, Event, EventDetail, Fault, Faults, Finding,
        Flight, FlightId, Guarantee, HardPaths, Intervention, Invariant, LinkProfile, LinkState,
        LossReason, Packet, PacketBody, Property, Sim, SimAction, SimConfig, SimEvent,
        SimEventKind, SimSettings, Store, TimedAction, TimedIntervention, Violation, Workload,
        digest_of_seed,
    };

    #[doc(hidden)]
    pub use crate::compat::sim::{Deed, What, linear, shrink, tell};

    /// Runs one seed from beginning to end.
    pub mod swarm {
        pub use otterkeeper_sim::sim::swarm::{
            EVENTS, Failure, LIVENESS, LifeOutcome, Options, Outcome, Profile, Reached,
            SeedOptions, SeedOutcome, TIME, digest_of_seed, plan, plan_seed, recover, run_seed,
            run_seed_with, simulate_life, simulate_seed,
        };
    }

    /// Judges whether one order explains all replies to clients (linearizability).
    pub mod judge {
        pub use otterkeeper_sim::sim::judge::{Behind, Judgement, Met, Misfit};
    }

    /// The search for an order of operations that explains every reply.
    pub mod linearizability {
        pub use otterkeeper_sim::sim::linearizability::{
            BUDGET, Cell, Contradiction, History, Operation, Outcome, Reason, Step, Verdict,
        };
    }
}

/// The script language for simulated clusters.
#[cfg(feature = "sim")]
pub mod scenario {
    pub use otterkeeper_sim::scenario::{
        Case, FailingRun, Goal, Lesson, Order, PATIENCE, Progress, Record, RunRecord, Scene,
        ScriptError, Search, Shrink, Step, Wanted, compare, holds, interventions, is_of_client,
        parse_actions, parse_settings, play, play_line, set_up, span,
    };

    #[doc(hidden)]
    pub use self::format as words;
    #[doc(hidden)]
    pub use crate::compat::sim::{Lessen, Miss, deeds};

    /// Writes a run for other programs.
    pub mod export {
        pub use otterkeeper_sim::scenario::export::{Export, Kind, as_rust_test, rust_test};
    }

    /// Events, messages, requests and entries as lines of text.
    pub mod format {
        pub use otterkeeper_sim::scenario::format::{
            cargo, client_name, describe, ends, moment, packet_body, payload, role_name, sentence,
        };
    }

    /// Chooses which pieces of a list to leave out, one after the other.
    #[doc(hidden)]
    pub mod pieces {
        pub use otterkeeper_sim::scenario::pieces::Pieces;
    }

    /// Writes the settings of a run and its interventions as lines of a script.
    pub mod write {
        pub use otterkeeper_sim::scenario::write::{
            action_line, intervention, settings, settings_line,
        };
    }
}

/// A cluster as the page shows it, whatever the cluster is.
#[cfg(feature = "sim")]
pub mod cluster_view {
    pub use otterkeeper_sim::cluster_view::{
        ClusterView, Items, MemberView, RecipeView, ServiceView, SessionView, leader,
    };
}
