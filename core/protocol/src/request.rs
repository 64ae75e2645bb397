//! ZooKeeper's operations and replies as types: requests, responses, Stat, watch events and error
//! codes.
//!
//! Their derived encoding is that of client frames and log entries, which `tests/released/golden`
//! pins.

use alloc::string::String;
use alloc::vec::Vec;
use core::cmp::Ordering;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId, ReplicaId, SessionId};

mod condition;
mod cursor;
mod error;
mod explain;
mod node_request;
mod op;
pub(crate) mod reply_cache;
mod znode;

pub use condition::{CONDITIONS_LEVEL, Condition};
pub use cursor::WatchCursor;
pub use error::Error;
pub use explain::{ChangeKind, ChangeRecord, Explained, Moment, SessionStatus, Subject};
pub use node_request::{Batch, Expected, NodeRequest, Query};
pub use op::Op;
pub use reply_cache::ReplyCache;
pub use znode::{Acl, CreateMode, Identity, MAX_TTL_MS, Stat};

/// A request on a client connection. The first request on each connection is `Connect`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Opens a session, or attaches an existing session to this connection.
    Connect(Connect),
    /// Modifies one znode.
    Write(Op),
    /// Modifies several znodes atomically: either all operations succeed or none takes effect.
    Multi(Vec<Op>),
    /// Reads one znode, and may register a one-shot watch.
    Read(Read),
    /// Waits until this server has applied everything that was committed before the request.
    Sync {
        /// An arbitrary string, which the reply echoes.
        path: String,
    },
    /// Adds an identity to this connection for subsequent requests. If the server rejects the
    /// credentials, it closes the connection.
    Auth {
        /// The authentication scheme, for example `digest`.
        scheme: String,
        /// The credentials, for example `user:password`.
        proof: Bytes,
    },
    /// Changes the cluster membership.
    Reconfig(Reconfig),
    /// Returns this connection's identities.
    WhoAmI,
    /// Keeps the session alive.
    Ping,
    /// Closes the session. The server deletes the session's ephemeral znodes, replies, and closes
    /// the connection.
    Close,
    /// A linearizable read, which reflects every write that was acknowledged before the request.
    Latest(Read),
    /// Performs several reads against the same state. Each succeeds or fails independently, and
    /// none sets a watch.
    MultiRead(Vec<Read>),
    /// Adds a persistent watch, which stays registered after it fires.
    AddWatch {
        /// The watched path. The znode need not exist.
        path: String,
        /// Whether the watch covers the znode alone or the whole subtree.
        mode: WatchMode,
        /// If set, first replays the changes after this zxid. The server must have reached it.
        since: Option<Index>,
    },
    /// Lists one page of a znode's children, with their Stats.
    List(List),
    /// Restores the watches of a previous connection. The server sends the events that the client
    /// missed, and registers the watches that have not fired.
    SetWatches(SetWatches),
    /// Checks whether this connection has a watch of the given kind on a path.
    CheckWatches {
        /// The watched path.
        path: String,
        /// The kind of watch.
        kind: WatchKind,
    },
    /// Removes this connection's watches of one kind from a path.
    RemoveWatches {
        /// The watched path.
        path: String,
        /// The kind of watch.
        kind: WatchKind,
    },
    /// A write with a sequence number, which is applied only once even if it is retried.
    Once(Once),
    /// Returns a znode's last change or a session's status.
    Explain(Subject),
}

impl Request {
    /// The operations of a `Write` or a `Multi`.
    #[must_use]
    pub fn ops(&self) -> Option<&[Op]> {
        match self {
            Self::Write(op) => Some(core::slice::from_ref(op)),
            Self::Multi(ops) => Some(ops),
            _ => None,
        }
    }

    /// The operations of a `Write`, a `Multi` or a `Once`, to edit them.
    #[doc(hidden)]
    pub fn ops_mut(&mut self) -> &mut [Op] {
        match self {
            Self::Write(op) => core::slice::from_mut(op),
            Self::Multi(ops) => ops,
            Self::Once(once) => once.change.ops_mut(),
            _ => &mut [],
        }
    }

    /// Whether it has an [extension](Op::is_extension).
    #[must_use]
    pub fn has_extension(&self) -> bool {
        self.any_op(Op::is_extension)
    }

    /// Whether any of its operations [needs feature level 7](Op::needs_level_7).
    #[must_use]
    pub fn needs_level_7(&self) -> bool {
        self.any_op(Op::needs_level_7)
    }

    fn any_op(&self, is_wanted: fn(&Op) -> bool) -> bool {
        let ops = match self {
            Self::Once(once) => once.change.ops(),
            request => request.ops().unwrap_or_default(),
        };
        ops.iter().any(is_wanted)
    }
}

/// A write with a sequence number, which makes it safe to retry. A client that loses its connection
/// before the reply arrives resends the write and receives the original reply.
///
/// A session caches the replies to its most recent writes ([`ReplyCache`]). If the reply has been
/// evicted, a retry fails with [`Error::OutcomeUnknown`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Once {
    /// The sequence number, which must be higher than that of any earlier write in this session.
    pub number: u64,
    /// Acknowledges the replies to all writes up to this sequence number, so that the server can
    /// evict them.
    pub answered: u64,
    /// The write to apply.
    pub change: Change,
}

/// The operations of a [`Once`] request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Change {
    /// Modifies one znode.
    One(Op),
    /// Modifies several znodes atomically.
    All(Vec<Op>),
}

impl Change {
    /// The operations in order.
    #[must_use]
    pub fn ops(&self) -> &[Op] {
        match self {
            Self::One(op) => core::slice::from_ref(op),
            Self::All(ops) => ops,
        }
    }

    /// Like [`Change::ops`], to edit them.
    pub fn ops_mut(&mut self) -> &mut [Op] {
        match self {
            Self::One(op) => core::slice::from_mut(op),
            Self::All(ops) => ops,
        }
    }

    /// Converts this into a plain request, without a sequence number.
    #[must_use]
    pub fn request(self) -> Request {
        match self {
            Self::One(op) => Request::Write(op),
            Self::All(ops) => Request::Multi(ops),
        }
    }
}

/// Opens a new session, or resumes an existing one on this connection.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Connect {
    /// The session to resume, or 0 to open a new one.
    pub session: SessionId,
    /// The password of the session to resume, or all zeros for a new session.
    pub password: Password,
    /// The requested session timeout, in milliseconds. The server clamps it to its limits.
    pub timeout_ms: u32,
    /// The highest zxid that the client has seen. A server that has not reached this zxid closes
    /// the connection.
    pub last_zxid: Index,
    /// Whether the client accepts a server that has no leader and serves only reads.
    pub read_only: bool,
    /// When opening a new session: the ID and password of a previous session to close in the same
    /// log entry, so that its ephemeral znodes are gone by the time the new session opens. Ignored
    /// if the session is unknown or the password is wrong.
    pub replaces: Option<(SessionId, Password)>,
}

impl Connect {
    /// Opens a new session with this timeout, in milliseconds.
    #[must_use]
    pub const fn new(timeout_ms: u32) -> Self {
        Self {
            session: SessionId(0),
            password: [0; 16],
            timeout_ms,
            last_zxid: Index(0),
            read_only: false,
            replaces: None,
        }
    }
}

/// A membership change, in the syntax of ZooKeeper's `reconfig`. An empty string means no change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reconfig {
    /// A comma-separated list of members to add, or whose role or address should change.
    pub joining: String,
    /// A comma-separated list of the IDs of members to remove.
    pub leaving: String,
    /// The complete new member list. If this is set, `joining` and `leaving` must be empty.
    pub members: String,
    /// The expected configuration version, or `None` to match any version.
    pub version: Option<Index>,
    /// The replica IDs of new members. The server fills this in; clients leave it empty.
    pub met: Vec<(NodeId, ReplicaId)>,
}

/// Proof that a client owns a session: a keyed hash of the session ID.
pub type Password = [u8; 16];

/// The mode of a persistent watch. The discriminants match ZooKeeper's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum WatchMode {
    /// Fires when the znode or its list of children changes.
    Persistent = 0,
    /// Fires when the znode or any descendant is created, changed or deleted. Sends no
    /// `NodeChildrenChanged` events.
    Recursive = 1,
}

/// The kind of watch to check or remove. The discriminants match ZooKeeper's.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WatchKind {
    /// One-shot, registered by `getChildren`.
    Children = 1,
    /// One-shot, registered by `exists` or `getData`.
    Data = 2,
    /// Watches of all kinds.
    Any = 3,
    /// Persistent, registered with `WatchMode::Persistent`.
    Persistent = 4,
    /// Persistent, registered with `WatchMode::Recursive`.
    Recursive = 5,
}

/// The watched paths to restore after a reconnect.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct SetWatches {
    /// The last zxid that the client has seen. The server notifies the client of later changes.
    pub zxid: Index,
    /// Data watches, set by `getData` or by `exists` on an existing znode.
    pub data: Vec<String>,
    /// Watches set by `exists` on a znode that did not exist.
    pub exist: Vec<String>,
    /// Child watches, set by `getChildren`.
    pub child: Vec<String>,
    /// Persistent watches.
    pub persistent: Vec<String>,
    /// Persistent recursive watches.
    pub recursive: Vec<String>,
}

impl SetWatches {
    /// As the zxid, it says that more persistent watches follow. The connection gets no events
    /// until a request with a real zxid replays them for all parts at once. It needs a server that
    /// announces its feature level.
    pub const CONTINUED: Index = Index(u64::MAX);
}

/// A request for one page of a znode's children, sorted bytewise by name.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct List {
    /// The path of the parent.
    pub path: String,
    /// Lists only names that sort after this one. Pass the last name of the previous page, or ""
    /// for the first page.
    pub after: String,
    /// Lists only names that start with this prefix.
    pub prefix: String,
    /// The maximum number of children to return. A page also ends early if it would exceed the
    /// request size limit.
    pub limit: u32,
    /// Whether to include each child's data.
    pub data: bool,
    /// Whether the read must be linearizable.
    pub latest: bool,
}

/// A child in the reply to a [`List`] request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed {
    /// The child's name, without the parent's path.
    pub name: String,
    /// The child's Stat.
    pub stat: Stat,
    /// The child's data, or `None` if it is null or was not requested.
    pub data: Option<Bytes>,
}

/// A read of one znode.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Read {
    /// What to read.
    pub kind: ReadKind,
    /// The path of the znode.
    pub path: String,
    /// Whether to register a one-shot watch. `Descendants` and `Ephemerals` ignore this.
    pub watch: bool,
}

impl Read {
    /// A read without a watch.
    pub fn new(kind: ReadKind, path: impl Into<String>) -> Self {
        let (path, watch) = (path.into(), false);
        Self { kind, path, watch }
    }
}

/// What a [`Read`] returns.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ReadKind {
    /// The Stat, or the error `NoNode`.
    Exists,
    /// The data and the Stat.
    Data,
    /// The access control list and the Stat. This read registers no watch.
    Acl,
    /// The names of the children, and the znode's own Stat.
    Children,
    /// The number of znodes below this one, at any depth.
    Descendants,
    /// The paths of this session's ephemeral znodes that start with the given prefix. "" and "/"
    /// match all of them.
    Ephemerals,
}

/// The payload of a successful reply. The variant depends on the request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Response {
    /// Reply to `Connect`: the session is attached to this connection.
    Connected {
        /// The session ID.
        session: SessionId,
        /// The password needed to resume the session on another connection.
        password: Password,
        /// The negotiated session timeout, in milliseconds.
        timeout_ms: u32,
        /// Whether the session is read-only, and therefore local to this server.
        read_only: bool,
    },
    /// Reply to `Connect`: the session has ended, or the password is wrong. The server then closes
    /// the connection.
    Expired,
    /// Reply to a create.
    Created {
        /// The path of the new znode, including any sequence number.
        path: String,
        /// The znode's Stat, if the request asked for it.
        stat: Option<Stat>,
    },
    /// Reply to a delete.
    Deleted,
    /// Reply to a `setData` or `setACL`, and to an `exists` that found the znode.
    Stat(Stat),
    /// Reply to a check inside a multi.
    Checked,
    /// Reply to a `getData`.
    Data {
        /// The data; `None` for null.
        data: Option<Bytes>,
        /// The znode's Stat.
        stat: Stat,
    },
    /// Reply to a `getACL`.
    Acl {
        /// The ACL. Password hashes are hidden unless the client has permission to set the ACL.
        acl: Vec<Acl>,
        /// The znode's Stat.
        stat: Stat,
    },
    /// Reply to a `getChildren`.
    Children {
        /// The names of the children without the parent's path, in byte order.
        names: Vec<String>,
        /// The parent's Stat.
        stat: Stat,
    },
    /// Reply to a multi, with one result for each operation, or to several reads, with one result
    /// for each read.
    ///
    /// If an operation of a multi failed, all results are errors: `Error::Ok` before the failed
    /// operation, and `Error::RuntimeInconsistency` after it.
    Multi(Vec<Result<Self, Error>>),
    /// Reply to a read of `Descendants`.
    Count(u32),
    /// Reply to a read of `Ephemerals`: the paths in byte order.
    Paths(Vec<String>),
    /// Reply to a `List`.
    Page {
        /// The children on this page.
        znodes: Vec<Listed>,
        /// The parent's Stat.
        stat: Stat,
        /// Whether more children follow this page.
        more: bool,
    },
    /// Reply to an `AddWatch`.
    Watching {
        /// Whether the server replayed every change since the requested zxid. If `false`, its
        /// history no longer goes back that far, and the client must reread the znodes.
        complete: bool,
    },
    /// Reply to a `SetWatches`. Missed events are sent before it.
    WatchesSet {
        /// Whether every change missed by a persistent watch was replayed. If `false`, the client
        /// must reread the znodes.
        complete: bool,
    },
    /// Reply to a `CheckWatches`: the connection has such a watch.
    WatchesFound,
    /// Reply to a `RemoveWatches`.
    WatchesRemoved,
    /// Reply to a sync.
    Synced {
        /// The string from the request.
        path: String,
    },
    /// Reply to an auth: the connection has the new identity.
    Authenticated,
    /// Reply to a `WhoAmI`: the identities of the connection.
    Identities(Vec<Identity>),
    /// Reply to a ping.
    Pong,
    /// Reply to a close. The server then closes the connection.
    Closed,
    /// Reply to an explain.
    Explained(Explained),
}

impl Response {
    /// The result of a transaction's last operation. Any other response stays as it is.
    ///
    /// # Errors
    /// The error that made the transaction fail.
    pub fn into_last(self) -> Result<Self, Error> {
        match self {
            Self::Multi(mut results) => match first_failure(&results) {
                Some((_, error)) => Err(error),
                None => results.pop().unwrap_or(Ok(Self::Checked)),
            },
            response => Ok(response),
        }
    }
}

/// The position and the error of the operation that made a transaction fail.
#[must_use]
pub fn first_failure(results: &[Result<Response, Error>]) -> Option<(usize, Error)> {
    let mut results = results.iter().enumerate();
    results.find_map(|(index, result)| match *result {
        Ok(_) | Err(Error::Ok | Error::RuntimeInconsistency) => None,
        Err(error) => Some((index, error)),
    })
}

/// The results of a transaction of `count` operations, of which the one at `failed` has failed.
#[doc(hidden)]
#[must_use]
pub fn rolled_back(count: usize, failed: usize, error: Error) -> Vec<Result<Response, Error>> {
    let result = |position: usize| match position.cmp(&failed) {
        Ordering::Less => Err(Error::Ok),
        Ordering::Equal => Err(error),
        Ordering::Greater => Err(Error::RuntimeInconsistency),
    };
    (0..count).map(result).collect()
}

/// A server's reply, with the zxid of the state that it reflects.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reply {
    /// The last index that the server had applied. For a write, this is at least the index of the
    /// write itself.
    pub zxid: Index,
    /// The successful reply, or the error.
    pub result: Result<Response, Error>,
}

/// The paths whose recursive watches cover a znode: its own, and those of its ancestors.
pub(crate) fn covering_paths(path: &str) -> impl Iterator<Item = &str> {
    let ancestors = path.rmatch_indices('/').map(|(end, _)| &path[..end.max(1)]);
    ancestors.chain((path != "/").then_some(path))
}

/// A notification that a watch has fired.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The kind of change.
    pub kind: EventKind,
    /// The path of the changed znode.
    pub path: String,
    /// The zxid of the change, or 0 if `SetWatches` detected the change afterwards.
    pub zxid: Index,
}

/// The kind of change that triggered a watch. The discriminants match ZooKeeper's.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum EventKind {
    /// The znode was created.
    NodeCreated = 1,
    /// The znode was deleted.
    NodeDeleted = 2,
    /// The znode's data was set.
    NodeDataChanged = 3,
    /// A child was created or deleted.
    NodeChildrenChanged = 4,
}

/// The reason a server closed a client connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CloseReason {
    /// The client closed the session.
    Closed,
    /// The session has expired.
    Expired,
    /// The session has moved to another connection.
    Moved,
    /// This server is behind: it has not reached a zxid that the client has seen, or has stopped
    /// applying entries.
    Behind,
    /// This server has had no contact with a leader for longer than `NodeConfig::leaderless_limit`,
    /// or is not a member.
    Leaderless,
    /// This server is installing a snapshot, so watches may have missed changes.
    SnapshotInstalled,
    /// Authentication failed, or the server requires it and the client did not authenticate.
    AuthFailed,
    /// This server has a leader again, which ends its read-only sessions.
    ReadOnlyOver,
    /// A connection or request limit was exceeded, or a request arrived out of order.
    Refused,
}
