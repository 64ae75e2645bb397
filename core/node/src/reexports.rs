//! The items of `otterkeeper-protocol` that this crate re-exports. They are listed one by one, so
//! that nothing becomes public here by accident.

#![allow(deprecated)]

/// See [`otterkeeper_protocol::client`].
pub mod client {
    pub use otterkeeper_protocol::client::{Client, ClientConfig, Event, Input, Outcome, Output};
}

/// See [`otterkeeper_protocol::recipe`].
pub mod recipe {
    pub use otterkeeper_protocol::recipe::{
        Any, Out, Parents, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet,
        RecipeStatus, Standing, Told, Trade, Wanted, Wish,
    };

    /// See [`otterkeeper_protocol::recipe::barrier`].
    pub mod barrier {
        pub use otterkeeper_protocol::recipe::barrier::{
            Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent, Passed, Told,
        };
    }

    /// See [`otterkeeper_protocol::recipe::counter`].
    pub mod counter {
        pub use otterkeeper_protocol::recipe::counter::{Counter, CounterEvent, Told};
    }

    /// See [`otterkeeper_protocol::recipe::election`].
    pub mod election {
        pub use otterkeeper_protocol::recipe::election::{Election, ElectionEvent, Told};
    }

    /// See [`otterkeeper_protocol::recipe::fence`].
    pub mod fence {
        pub use otterkeeper_protocol::recipe::fence::Fence;
    }

    /// See [`otterkeeper_protocol::recipe::group`].
    pub mod group {
        pub use otterkeeper_protocol::recipe::group::{
            Called, GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent, Membership, Roll,
            Seat,
        };
    }

    /// See [`otterkeeper_protocol::recipe::lock`].
    pub mod lock {
        pub use otterkeeper_protocol::recipe::lock::{Kind, Lock, LockEvent, Told};
    }

    /// See [`otterkeeper_protocol::recipe::queue`].
    pub mod queue {
        pub use otterkeeper_protocol::recipe::queue::{
            Consumer, ConsumerEvent, LAST_PRIORITY, Producer, ProducerEvent, Put, Take,
        };
    }

    /// See [`otterkeeper_protocol::recipe::service`].
    pub mod service {
        pub use otterkeeper_protocol::recipe::service::{Directory, DirectoryEvent, Seen};
    }

    /// See [`otterkeeper_protocol::recipe::settings`].
    pub mod settings {
        pub use otterkeeper_protocol::recipe::settings::{
            Reader, Settings, SettingsEvent, Shown, Update, Writer, Written,
        };
    }
}

/// See [`otterkeeper_protocol::request`].
pub mod request {
    pub use otterkeeper_protocol::request::{
        Acl, Batch, Change, ChangeKind, ChangeRecord, CloseReason, Connect, CreateMode, Deed, Done,
        Error, EventKind, Explained, Extended, Extension, Fate, Hangup, Identity, List, Listed,
        MAX_TTL_MS, Moment, NodeRequest, Once, Op, Operation, Password, Query, Read, ReadKind,
        Reconfig, Reply, Request, Response, SessionStatus, SetWatches, Stat, Subject, WatchCursor,
        WatchEvent, WatchKind, WatchMode,
    };
}
