//! The client and the stable parts of the server, at the paths where earlier releases had them.
//! Every item is listed, because the rest of the server is unstable.
// See docs/compatibility.md.

#![allow(deprecated)]

pub use self::driver::disk;

/// See [`otterkeeper_client`].
pub mod client {
    pub use otterkeeper_client::{
        Acl, CLOSED, Client, ClientError, CloseReason, ConnectError, ConnectOptions, CreateMode,
        Error, ErrorKind, Event, EventKind, Events, GroupMember, LockEvent, LockGuard, Options,
        Outcome, Registration, Reply, Request, Running, ServiceEvent, ServiceSeen, ServiceWatch,
        SessionEvent, SessionId, Settings, SettingsReader, Stat, Tls, Transaction, Update, Watch,
        WatchEvent, WatchMode, Written, Zxid, culprit, dial, explain, steady_time, unique, why,
    };

    /// See [`otterkeeper_client::recipe`].
    pub mod recipe {
        pub use otterkeeper_client::recipe::{
            Any, Out, Recipe, RecipeCommand, RecipeEvent, RecipeKind, RecipeOutput, RecipeSet,
            RecipeStatus, Standing, Told, Trade, Wanted, Wish,
        };

        /// See [`otterkeeper_client::recipe::barrier`].
        pub mod barrier {
            pub use otterkeeper_client::recipe::barrier::{
                Barrier, BarrierEvent, DoubleBarrier, DoubleBarrierEvent, Passed, Told,
            };
        }

        /// See [`otterkeeper_client::recipe::counter`].
        pub mod counter {
            pub use otterkeeper_client::recipe::counter::{Counter, CounterEvent, Told};
        }

        /// See [`otterkeeper_client::recipe::election`].
        pub mod election {
            pub use otterkeeper_client::recipe::election::{Election, ElectionEvent, Told};
        }

        /// See [`otterkeeper_client::recipe::fence`].
        pub mod fence {
            pub use otterkeeper_client::recipe::fence::Fence;
        }

        /// See [`otterkeeper_client::recipe::group`].
        pub mod group {
            pub use otterkeeper_client::recipe::group::{
                Called, GroupEvent, GroupMember, GroupWatcher, Member, MemberEvent, Membership,
                Roll, Seat,
            };
        }

        /// See [`otterkeeper_client::recipe::lock`].
        pub mod lock {
            pub use otterkeeper_client::recipe::lock::{Kind, Lock, LockEvent, Told};
        }

        /// See [`otterkeeper_client::recipe::queue`].
        pub mod queue {
            pub use otterkeeper_client::recipe::queue::{
                Consumer, ConsumerEvent, LAST_PRIORITY, Producer, ProducerEvent, Put, Take,
            };
        }

        /// See [`otterkeeper_client::recipe::service`].
        pub mod service {
            pub use otterkeeper_client::recipe::service::{Directory, DirectoryEvent, Seen};
        }

        /// See [`otterkeeper_client::recipe::settings`].
        pub mod settings {
            pub use otterkeeper_client::recipe::settings::{
                Reader, Settings, SettingsEvent, Shown, Update, Writer, Written,
            };
        }
    }

    /// See [`otterkeeper_client::request`].
    pub mod request {
        pub use otterkeeper_client::request::{
            Acl, Batch, Change, ChangeKind, ChangeRecord, CloseReason, Connect, CreateMode, Deed,
            Done, Error, EventKind, Explained, Extended, Extension, Fate, Hangup, Identity, List,
            Listed, MAX_TTL_MS, Moment, NodeRequest, Once, Op, Operation, Password, Query, Read,
            ReadKind, Reconfig, Reply, Request, Response, SessionStatus, SetWatches, Stat, Subject,
            WatchEvent, WatchKind, WatchMode,
        };
    }

    otterkeeper_client::__if_tls! {
        #[doc(hidden)]
        pub mod pem {
            pub use otterkeeper_client::pem::{
                authorities, certificates, explain, flaw, private_key, read, unfit,
            };
        }
    }
}

/// The settings of a server, from flags, the environment and a TOML file, in that order of
/// precedence.
pub mod config {
    pub use otterkeeper_server::settings::{
        ClientCertificates, ClientPorts, Part, Preset, SETTINGS, Secret, Security, Server, Setting,
        Settings, Setup, Surroundings, ZooCfg, markdown,
    };

    /// What `zkServer.sh` itself reads from ZooKeeper's files.
    pub mod control {
        pub use otterkeeper_server::settings::control::{ScriptVariables, StatusPort, data_dir};
    }
}

/// The one task that owns the node.
pub mod driver {
    pub use otterkeeper_server::driver::{
        ClientLimits, ClientSink, Clock, Counters, DiskStatus, Driver, Hub, Network, NodeHandle,
        PeerProbe, Scout, Signals, Storage, TooMany, Transport,
    };

    /// Two threads that write the log and the snapshots, so that votes and entries never wait for a
    /// snapshot.
    pub mod disk {
        pub use otterkeeper_server::driver::disk::Disk;
    }
}

/// Connections between members.
pub mod peer {
    pub use otterkeeper_server::peer::{KEEP_ONE_CLUSTER, Peers, frame_limits};
}

/// The HTTP port.
pub mod http {
    pub use otterkeeper_server::api::http::{
        Refusal, Site, from_json, no_route, page_file, serve, wrong_method,
    };
}

/// Clients on a WebSocket, at `/ws`.
pub mod ws {
    pub use otterkeeper_server::api::websocket::serve;
}

/// The file operations that the log and the snapshots need, in one flat directory.
pub mod files {
    pub use otterkeeper_server::storage::files::{Dir, File, Files, Patience};
}

/// Identity of a replica, created with the data directory and kept in its file `identity`.
pub mod identity {
    pub use otterkeeper_server::storage::identity::{
        Cluster, DataDir, Identity, Member, RandomId, random,
    };
}

/// Snapshots on disk, one file each.
pub mod snapshots {
    pub use otterkeeper_server::storage::snapshots::Snapshots;

    /// The bytes of a snapshot file.
    #[doc(hidden)]
    pub mod file {
        pub use otterkeeper_server::storage::snapshots::file::{Flaw, read};
    }
}

/// The write-ahead log of a node.
pub mod wal {
    pub use otterkeeper_server::storage::wal::{Recovered, SEGMENT_BYTES, Wal, WalError};
}

/// ZooKeeper's TCP protocol, which serves ZooKeeper's clients unchanged.
pub mod zk {
    pub use otterkeeper_server::api::zookeeper::{Users, serve};

    pub use self::four_letter_words as words;

    /// Decodes the frames of a client into requests.
    pub mod decode {
        pub use otterkeeper_server::api::zookeeper::decode::{
            Hello, Malformed, Packet, Refusal, hello, packet,
        };
    }

    /// Four-letter words.
    pub mod four_letter_words {
        pub use otterkeeper_server::api::zookeeper::four_letter_words::{
            ALL, Allowed, Conf, Connection, Facts, Session, VERSION, answer, recognise,
        };
    }

    /// ClickHouse Keeper's extensions of the protocol.
    #[doc(hidden)]
    pub mod keeper {
        pub use otterkeeper_server::api::zookeeper::keeper::Dialect;
    }
}
