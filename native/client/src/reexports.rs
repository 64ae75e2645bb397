//! The items of `otterkeeper-protocol` that this crate re-exports. They are listed one by one, so
//! that nothing becomes public here by accident.

#![allow(deprecated)]

/// Locks, leader election, queues, group membership, service discovery, settings, barriers and
/// counters, built on znodes.
///
/// See [`otterkeeper_protocol::recipe`].
pub mod recipe {
    pub use otterkeeper_protocol::recipe::{
        Any, Out, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet,
        RecipeStatus, Standing, Told, Trade, Wanted, Wish,
    };

    /// Barriers, compatible with kazoo's.
    ///
    /// See [`otterkeeper_protocol::recipe::barrier`].
    pub mod barrier {
        pub use otterkeeper_protocol::recipe::barrier::{
            Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent, Passed, Told,
        };
    }

    /// A shared counter, compatible with kazoo's `Counter`.
    ///
    /// See [`otterkeeper_protocol::recipe::counter`].
    pub mod counter {
        pub use otterkeeper_protocol::recipe::counter::{Counter, CounterEvent, Told};
    }

    /// Leader election, compatible with kazoo's `Election`.
    ///
    /// See [`otterkeeper_protocol::recipe::election`].
    pub mod election {
        pub use otterkeeper_protocol::recipe::election::{Election, ElectionEvent, Told};
    }

    /// The resource side of fencing.
    ///
    /// See [`otterkeeper_protocol::recipe::fence`].
    pub mod fence {
        pub use otterkeeper_protocol::recipe::fence::Fence;
    }

    /// Group membership, compatible with kazoo's `Party`.
    ///
    /// See [`otterkeeper_protocol::recipe::group`].
    pub mod group {
        pub use otterkeeper_protocol::recipe::group::{
            Called, GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent, Membership, Roll,
            Seat,
        };
    }

    /// Exclusive and shared locks, compatible with kazoo's `Lock`, `ReadLock` and `WriteLock`.
    ///
    /// See [`otterkeeper_protocol::recipe::lock`].
    pub mod lock {
        pub use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent, Told};
    }

    /// A priority queue, compatible with kazoo's `LockingQueue`.
    ///
    /// See [`otterkeeper_protocol::recipe::queue`].
    pub mod queue {
        pub use otterkeeper_protocol::recipe::queue::{
            Consumer, ConsumerEvent, LAST_PRIORITY, Producer, ProducerEvent, Put, Take,
        };
    }

    /// Service discovery.
    ///
    /// See [`otterkeeper_protocol::recipe::service`].
    pub mod service {
        pub use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent, Seen};
    }

    /// Settings that are read and updated atomically.
    ///
    /// See [`otterkeeper_protocol::recipe::settings`].
    pub mod settings {
        pub use otterkeeper_protocol::recipe::settings::{
            Reader, Settings, SettingsEvent, Shown, Update, Writer, Written,
        };
    }
}

/// ZooKeeper's operations and replies as types.
///
/// See [`otterkeeper_protocol::request`].
pub mod request {
    pub use otterkeeper_protocol::request::{
        Acl, Batch, Change, ChangeKind, ChangeRecord, CloseReason, Connect, CreateMode, Deed, Done,
        Error, EventKind, Explained, Extended, Extension, Fate, Hangup, Identity, List, Listed,
        MAX_TTL_MS, Moment, NodeRequest, Once, Op, Operation, Password, Query, Read, ReadKind,
        Reconfig, Reply, Request, Response, SessionStatus, SetWatches, Stat, Subject, WatchEvent,
        WatchKind, WatchMode,
    };
}
