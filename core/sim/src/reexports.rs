//! The items of `otterkeeper-node` that this crate re-exports. They are listed one by one, so
//! that nothing becomes public here by accident.

#![allow(deprecated)]

/// See [`otterkeeper_node::base`].
pub mod base {
    #[doc(hidden)]
    pub mod cow_deque {
        pub use otterkeeper_node::base::cow_deque::CowDeque;
    }

    #[doc(hidden)]
    pub mod map {
        pub use otterkeeper_node::base::map::{Item, Items, Key, Map};
    }

    /// See [`otterkeeper_node::base::hash`].
    pub mod hash {
        pub use otterkeeper_node::base::hash::{of_bytes, of_words};
    }

    /// See [`otterkeeper_node::base::id`].
    pub mod id {
        pub use otterkeeper_node::base::id::{
            ConnId, Index, LogId, NodeId, ReplicaId, SaveId, SessionId, Term, WriteId,
        };
    }

    /// See [`otterkeeper_node::base::rng`].
    pub mod rng {
        pub use otterkeeper_node::base::rng::Rng;
    }

    /// See [`otterkeeper_node::base::time`].
    pub mod time {
        pub use otterkeeper_node::base::time::{Span, Time};
    }

    #[doc(hidden)]
    pub mod words {
        pub use otterkeeper_node::base::words::{quoted, split};
    }
}

/// See [`otterkeeper_node::client`].
pub mod client {
    pub use otterkeeper_node::client::{Client, ClientConfig, Event, Input, Outcome, Output};
}

/// See [`otterkeeper_node::config`].
pub mod config {
    pub use otterkeeper_node::config::{
        APPLY_LATER_FROM, BATCH_WAIT, Bug, Config, EXTENSIONS_LEVEL, FEATURE_LEVEL, Flaw,
        KEPT_ANSWER_BYTES, KEPT_ANSWERS, LEASE_LEVEL, MAX_COUNTER, MAX_REQUEST_BYTES, NodeConfig,
        RESERVE_WAIT, SHORT_REQUEST_BYTES,
    };
}

/// See [`otterkeeper_node::flight`].
pub mod flight {
    pub use otterkeeper_node::flight::{
        Header, Kind, Piece, Progress, Record, Recorder, Standing, What, empty, is_rare,
    };

    /// See [`otterkeeper_node::flight::wire`].
    pub mod wire {
        pub use otterkeeper_node::flight::wire::{
            LONGEST_RECORD, MAGIC, Pieces, Records, begin, put_piece, put_record,
        };
    }
}

#[doc(hidden)]
pub mod flow {
    pub use otterkeeper_node::flow::{
        Limits, LinkQueue, MAX_MESSAGE_BYTES, NAME_BYTES, Room, SendBuffer, Turn, Turns,
        UNSENT_BYTES, Window, WriteLine, is_bulk, reply_bytes,
    };
}

/// See [`otterkeeper_node::members`].
pub mod members {
    pub use otterkeeper_node::members::{
        BadChange, Change, Configuration, Member, MemberRole, Reader, Step, is_named, named,
        named_with_election_port, parse, shown,
    };
}

/// See [`otterkeeper_node::node`].
pub mod node {
    pub use otterkeeper_node::node::{
        Admin, Boot, BootError, Candidacy, CloseCause, CloseReason, ConnView, CopyProgress, Damage,
        DataNow, Deferred, DiskSpace, Inheritance, Input, Node, NodeInput, NodeOutput, Note,
        Notice, Objection, Outage, Output, PeerReport, PeerState, PeerView, ReadNow, Reconfigure,
        Records, RefusalCause, SavePart, SnapshotImage, SnapshotStage, View, WithheldView,
        digest_id, reaches_mark, reaches_mark_with,
    };
}

/// See [`otterkeeper_node::raft`].
pub mod raft {
    pub use otterkeeper_node::raft::{Effect, Raft, Refusal, Unready};

    /// See [`otterkeeper_node::raft::halt`].
    pub mod halt {
        pub use otterkeeper_node::raft::halt::{Halt, REPLACE_MEMBER};
    }

    /// See [`otterkeeper_node::raft::message`].
    pub mod message {
        pub use otterkeeper_node::raft::message::{Entry, Message, Payload, SnapshotMeta, Vote};
    }

    /// See [`otterkeeper_node::raft::note`].
    pub mod note {
        pub use otterkeeper_node::raft::note::{
            Note, PeerState, Role, RoleReason, StreamReason, TransferEnd, TransferStage,
            VoteRefusal,
        };
    }

    /// See [`otterkeeper_node::raft::storage`].
    pub mod storage {
        pub use otterkeeper_node::raft::storage::Records;
    }

    /// See [`otterkeeper_node::raft::view`].
    pub mod view {
        pub use otterkeeper_node::raft::view::{PeerState, PeerView, WithheldView};
    }
}

/// See [`otterkeeper_node::recipe`].
pub mod recipe {
    pub use otterkeeper_node::recipe::{
        Any, Out, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet,
        RecipeStatus, Standing, Told, Trade, Wanted, Wish,
    };

    /// See [`otterkeeper_node::recipe::barrier`].
    pub mod barrier {
        pub use otterkeeper_node::recipe::barrier::{
            Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent, Passed, Told,
        };
    }

    /// See [`otterkeeper_node::recipe::counter`].
    pub mod counter {
        pub use otterkeeper_node::recipe::counter::{Counter, CounterEvent, Told};
    }

    /// See [`otterkeeper_node::recipe::election`].
    pub mod election {
        pub use otterkeeper_node::recipe::election::{Election, ElectionEvent, Told};
    }

    /// See [`otterkeeper_node::recipe::fence`].
    pub mod fence {
        pub use otterkeeper_node::recipe::fence::Fence;
    }

    /// See [`otterkeeper_node::recipe::group`].
    pub mod group {
        pub use otterkeeper_node::recipe::group::{
            Called, GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent, Membership, Roll,
            Seat,
        };
    }

    /// See [`otterkeeper_node::recipe::lock`].
    pub mod lock {
        pub use otterkeeper_node::recipe::lock::{Kind, Lock, LockEvent, Told};
    }

    /// See [`otterkeeper_node::recipe::queue`].
    pub mod queue {
        pub use otterkeeper_node::recipe::queue::{
            Consumer, ConsumerEvent, LAST_PRIORITY, Producer, ProducerEvent, Put, Take,
        };
    }

    /// See [`otterkeeper_node::recipe::service`].
    pub mod service {
        pub use otterkeeper_node::recipe::service::{Directory, DirectoryEvent, Seen};
    }

    /// See [`otterkeeper_node::recipe::settings`].
    pub mod settings {
        pub use otterkeeper_node::recipe::settings::{
            Reader, Settings, SettingsEvent, Shown, Update, Writer, Written,
        };
    }
}

/// See [`otterkeeper_node::request`].
pub mod request {
    pub use otterkeeper_node::request::{
        Acl, Batch, Change, ChangeKind, ChangeRecord, CloseReason, Connect, CreateMode, Deed, Done,
        Error, EventKind, Explained, Extended, Extension, Fate, Hangup, Identity, List, Listed,
        MAX_TTL_MS, Moment, NodeRequest, Once, Op, Operation, Password, Query, Read, ReadKind,
        Reconfig, Reply, Request, Response, SessionStatus, SetWatches, Stat, Subject, WatchCursor,
        WatchEvent, WatchKind, WatchMode,
    };
}

/// See [`otterkeeper_node::service`].
pub mod service {
    /// See [`otterkeeper_node::service::acl`].
    pub mod acl {
        pub use otterkeeper_node::service::acl::{
            SUPER, masked, named, parse, permits, read_only, stored, text, user,
        };
    }

    /// See [`otterkeeper_node::service::command`].
    pub mod command {
        pub use otterkeeper_node::service::command::{
            Applied, Asker, Change, Command, Directive, ExpiredZnode, IdleSession, LogCommand,
            Mirror, MirroredChange, MirroredZnode, Origin, Reconfigure, WriteRequest,
        };
    }

    /// See [`otterkeeper_node::service::machine`].
    pub mod machine {
        pub use otterkeeper_node::service::machine::{
            Cursor, ImportedSession, Machine, Members, Pending, Retired, StoredStat, StoredZnode,
        };
    }

    /// See [`otterkeeper_node::service::quota`].
    pub mod quota {
        pub use otterkeeper_node::service::quota::{
            Limits, Usage, limits_path, of_limits, of_stats, stats_path,
        };
    }

    /// See [`otterkeeper_node::service::session`].
    pub mod session {
        pub use otterkeeper_node::service::session::{Deadlines, Session};
    }

    /// See [`otterkeeper_node::service::stored`].
    pub mod stored {
        pub use otterkeeper_node::service::stored::{StoredStat, StoredZnode};
    }

    /// See [`otterkeeper_node::service::tree`].
    pub mod tree {
        pub use otterkeeper_node::service::tree::{Tree, Znode};
    }

    /// See [`otterkeeper_node::service::watch`].
    pub mod watch {
        pub use otterkeeper_node::service::watch::Watches;
    }

    /// See [`otterkeeper_node::service::path`].
    pub mod path {
        pub use otterkeeper_node::service::path::{
            CONFIG, InvalidPath, MIRROR, QUOTA, ZOOKEEPER, check, depth, is_plausible, is_system,
            is_valid, name, parent, prefix,
        };
    }
}

/// See [`otterkeeper_node::trace`].
pub mod trace {
    pub use otterkeeper_node::trace::{
        CallTrace, DIGEST_EVERY, Divergence, Replayed, Step, Trace, TraceStep, replay,
        replay_calls, with_bug,
    };

    /// See [`otterkeeper_node::trace::wire`].
    pub mod wire {
        pub use otterkeeper_node::trace::wire::{
            decode_calls, decode_trace, encode_calls, encode_trace,
        };
    }
}

/// See [`otterkeeper_node::wire`].
pub mod wire {
    pub use otterkeeper_node::wire::{
        Rebuild, WireError, apply_entry, decode_command, decode_configuration, decode_directive,
        decode_entry, decode_log_command, decode_message, decode_message_shared, decode_meta,
        decode_peer_message, decode_peer_message_shared, decode_vote, encode_command,
        encode_configuration, encode_directive, encode_entry, encode_log_command, encode_message,
        encode_meta, encode_peer_message, encode_vote,
    };

    /// See [`otterkeeper_node::wire::json`].
    pub mod json {
        pub use otterkeeper_node::wire::json::{
            JsonError, decode_request, decode_server, encode_bye, encode_error, encode_event,
            encode_refusal, encode_reply, encode_request,
        };
    }

    /// See [`otterkeeper_node::wire::message`].
    pub mod message {
        pub use otterkeeper_node::wire::message::{Message, PeerMessage, Signal};
    }

    /// See [`otterkeeper_node::wire::snapshot`].
    pub mod snapshot {
        pub use otterkeeper_node::wire::snapshot::Rebuild;
    }

    #[doc(hidden)]
    pub mod codec {
        pub use otterkeeper_node::wire::codec::{append, body, decoded, encode, encoded};
    }

    /// See [`otterkeeper_node::wire::client`].
    pub mod client {
        pub use otterkeeper_node::wire::client::{
            ClientFrame, ServerFrame, decode_client, decode_server, encode_client, encode_server,
        };
    }

    /// See [`otterkeeper_node::wire::format`].
    pub mod format {
        pub use otterkeeper_node::wire::format::{
            CLIENT, COMMAND, DIRECTIVE, FLIGHT, Format, INTERVENTION, LOG, MESSAGE, SNAPSHOT,
            SNAPSHOT_OF_LEVEL_3, TRACE, WireError,
        };
    }
}
