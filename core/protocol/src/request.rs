//! ZooKeeper's operations and replies as types: requests, responses, Stat, watch events and error codes.
//!
//! Programs build and read these types, so their fields never change, and [`Request`] grows only at its end.
//! The types are also the format of client frames and of the log: `tests/released/golden` holds their bytes.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId, ReplicaId, SessionId};

mod error;
mod explain;
mod extension;
mod znode;

pub use error::Error;
pub use explain::{ChangeKind, ChangeRecord, Explained, Moment, SessionStatus, Subject};
pub use extension::{Extended, Extension};
pub use znode::{Acl, CreateMode, Identity, MAX_TTL_MS, Stat};

/// A request on a client connection. The first request on each connection is `Connect`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Request {
    /// Opens a session, or attaches an existing session to this connection.
    Connect(Connect),
    /// Changes one znode.
    Write(Op),
    /// Changes several znodes in one transaction: all operations succeed, or the tree stays as it was.
    Multi(Vec<Op>),
    /// Reads one znode, and may register a one-shot watch.
    Read(Read),
    /// The reply comes when this server has applied everything that was committed before the request.
    Sync {
        /// Any text; the reply repeats it.
        path: String,
    },
    /// Adds an identity to this connection, for the requests that follow. If the server rejects the
    /// credentials, it closes the connection.
    Auth {
        /// The authentication scheme, for example `digest`.
        scheme: String,
        /// The credentials, for example `user:password`.
        proof: Bytes,
    },
    /// Changes the members of the cluster.
    Reconfig(Reconfig),
    /// Asks for the identities of this connection.
    WhoAmI,
    /// Keeps the session alive.
    Ping,
    /// Ends the session. The reply comes when the session's ephemeral znodes are deleted; then the server
    /// closes the connection.
    Close,
    /// A linearizable read: the reply shows every write that was acknowledged before the request.
    Latest(Read),
    /// Several reads of one state; each read succeeds or fails by itself. They register no watches.
    MultiRead(Vec<Read>),
    /// Registers a persistent watch: a watch that stays registered when it fires.
    AddWatch {
        /// The watched path. The znode need not exist.
        path: String,
        /// Whether the watch covers the znode alone or the whole subtree.
        mode: WatchMode,
        /// First notify the client of the changes after this zxid, which the server must have reached.
        since: Option<Index>,
    },
    /// One page of a znode's children, with their Stats.
    List(List),
    /// Restores the watches of an earlier connection. The server notifies the client of changes that it
    /// missed, and registers the watches that have not fired.
    SetWatches(SetWatches),
    /// Asks whether this connection has a watch of this kind on a path.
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
    /// A numbered change, which takes effect once, however often the client sends it.
    Once(Once),
    /// Asks for the last change of a znode, or for the status of a session.
    Explain(Subject),
}

/// A numbered change. A client that lost its connection before the reply came sends the change again, and
/// gets the reply of the first time.
///
/// A session keeps the replies of its last changes (`config::KEPT_ANSWERS`). A repeated change whose reply is
/// dropped fails with [`Error::OutcomeUnknown`].
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Once {
    /// Greater than the numbers of all earlier changes of this session.
    pub number: u64,
    /// The client has the replies to all changes up to this number, so the session may drop them.
    pub answered: u64,
    /// The change itself.
    pub change: Change,
}

/// The operations of a numbered change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Change {
    /// Changes one znode.
    One(Op),
    /// Changes several znodes in one transaction.
    All(Vec<Op>),
}

impl Change {
    /// The same change as a request without a number.
    #[must_use]
    pub fn request(self) -> Request {
        match self {
            Self::One(op) => Request::Write(op),
            Self::All(ops) => Request::Multi(ops),
        }
    }
}

/// Opens a session, or takes an existing one over to this connection.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Connect {
    /// The session to take over; 0 opens a new one.
    pub session: SessionId,
    /// The password of the session to take over; zeroes for a new one.
    pub password: Password,
    /// The session timeout that the client asks for, in milliseconds. The server clamps it to its limits.
    pub timeout_ms: u32,
    /// The highest zxid that the client has seen. A server that has not reached this zxid closes the
    /// connection.
    pub last_zxid: Index,
    /// Whether the client accepts a server that has no leader and serves only reads.
    pub read_only: bool,
    /// For a new session: an older session of the client, with its password, which ends in the same log
    /// entry. So the old session's ephemeral znodes are gone when the new session opens. An unknown session
    /// or a wrong password ends nothing.
    pub replaces: Option<(SessionId, Password)>,
}

/// A change of the members, in the text form of ZooKeeper's `reconfig`. An empty text means "no change".
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reconfig {
    /// Members to add, or to give another role or address; separated by commas.
    pub joining: String,
    /// The numbers of the members to remove, separated by commas.
    pub leaving: String,
    /// The complete new list of members; `joining` and `leaving` are then empty.
    pub members: String,
    /// The change applies only if the configuration has this version; `None` for any version.
    pub version: Option<Index>,
    /// The replica ids of new members, which the server finds out. Clients leave this empty.
    pub met: Vec<(NodeId, ReplicaId)>,
}

/// Proof that a client owns a session: a keyed hash of the session id.
pub type Password = [u8; 16];

/// A change of one znode.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Op {
    /// Creates a znode.
    Create {
        /// The path of the new znode. A sequential znode gets a number appended.
        path: String,
        /// The znode's data. `None` (null) differs from empty data.
        data: Option<Bytes>,
        /// The access control list of the new znode.
        acl: Vec<Acl>,
        /// The kind of znode.
        mode: CreateMode,
        /// Whether the reply holds the Stat (ZooKeeper's `create2`).
        stat: bool,
    },
    /// Deletes a znode without children.
    Delete {
        /// The path of the znode.
        path: String,
        /// The expected data version, or -1 for any.
        version: i32,
    },
    /// Replaces a znode's data.
    SetData {
        /// The path of the znode.
        path: String,
        /// The new data.
        data: Option<Bytes>,
        /// The expected data version, or -1 for any.
        version: i32,
    },
    /// Replaces a znode's access control list.
    SetAcl {
        /// The path of the znode.
        path: String,
        /// The new list.
        acl: Vec<Acl>,
        /// The expected version of the old list (`aversion`), or -1 for any.
        version: i32,
    },
    /// Inside a multi: fails unless the znode exists and has this version.
    Check {
        /// The path of the znode.
        path: String,
        /// The expected data version, or -1 for any.
        version: i32,
    },
}

impl Op {
    /// The path of the znode that the operation changes or checks.
    #[must_use]
    #[inline]
    pub fn path(&self) -> &str {
        match self {
            Self::Create { path, .. }
            | Self::Delete { path, .. }
            | Self::SetData { path, .. }
            | Self::SetAcl { path, .. }
            | Self::Check { path, .. } => path,
        }
    }

    /// The length of the data that the operation stores.
    #[must_use]
    #[inline]
    pub fn data_len(&self) -> usize {
        match self {
            Self::Create { data, .. } | Self::SetData { data, .. } => {
                data.as_ref().map_or(0, Bytes::len)
            }
            _ => 0,
        }
    }
}

/// The two kinds of persistent watches, with ZooKeeper's numbers.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WatchMode {
    /// Fires for changes of one znode and of the list of its children.
    Persistent = 0,
    /// Fires for changes of a znode and of every znode below it, but not for lists of children.
    Recursive = 1,
}

/// The kinds of watches that a client can check or remove, with ZooKeeper's numbers.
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

/// The watches of an earlier connection, as paths.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct SetWatches {
    /// The last zxid that the client has seen. The server notifies the client of later changes.
    pub zxid: Index,
    /// Data watches, left by `getData` and by `exists` on a znode that existed.
    pub data: Vec<String>,
    /// Watches left by `exists` on a znode that did not exist.
    pub exist: Vec<String>,
    /// Child watches, left by `getChildren`.
    pub child: Vec<String>,
    /// Persistent watches.
    pub persistent: Vec<String>,
    /// Persistent recursive watches.
    pub recursive: Vec<String>,
}

/// Asks for one page of a znode's children, in byte order of their names.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct List {
    /// The path of the parent.
    pub path: String,
    /// Only names after this one: the last name of the previous page, or "" for the first page.
    pub after: String,
    /// Only names that begin with this prefix.
    pub prefix: String,
    /// The greatest number of children on the page. A page also ends before it exceeds the size limit of a
    /// request.
    pub limit: u32,
    /// Whether the page holds the children's data.
    pub data: bool,
    /// Whether the read must be linearizable.
    pub latest: bool,
}

/// A child on a page.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Listed {
    /// The child's name, without the parent's path.
    pub name: String,
    /// The child's Stat.
    pub stat: Stat,
    /// The child's data; `None` also if the request did not ask for data.
    pub data: Option<Bytes>,
}

/// A read of one znode.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Read {
    /// What the reply shows of the znode.
    pub kind: ReadKind,
    /// The path of the znode.
    pub path: String,
    /// Whether to register a one-shot watch. `Descendants` and `Ephemerals` ignore this.
    pub watch: bool,
}

/// What a read shows of a znode.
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
    /// The paths of the session's own ephemeral znodes that begin with the given text; all of them for "" and
    /// "/".
    Ephemerals,
}

/// A successful reply. The request decides which variant comes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Response {
    /// Reply to `Connect`: the session is attached to this connection.
    Connected {
        /// The session's id.
        session: SessionId,
        /// The password with which the client takes the session over to another connection.
        password: Password,
        /// The agreed session timeout in milliseconds.
        timeout_ms: u32,
        /// Whether this server serves only reads, in a session that exists on this server alone.
        read_only: bool,
    },
    /// Reply to `Connect`: the session has ended, or the password is wrong. The server then closes the
    /// connection.
    Expired,
    /// Reply to a create.
    Created {
        /// The path of the new znode, with the appended number of a sequential znode.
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
        /// The access control list. Without the permission to set the list, a client sees no password hashes.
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
    /// Reply to a multi, with one result for each operation, or to several reads, with one result for each
    /// read.
    ///
    /// If an operation of a multi failed, all results are errors: `Error::Ok` before the failed operation,
    /// and `Error::RuntimeInconsistency` after it.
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
        /// Whether the server notified the client of every change since the given zxid. If not, the server
        /// has dropped old changes, and the client must read again.
        complete: bool,
    },
    /// Reply to a `SetWatches`; events that the client missed come before it.
    WatchesSet {
        /// Whether the persistent watches reported every missed change. If not, the client must read again.
        complete: bool,
    },
    /// Reply to a `CheckWatches`: the connection has such a watch.
    WatchesFound,
    /// Reply to a `RemoveWatches`.
    WatchesRemoved,
    /// Reply to a sync.
    Synced {
        /// The text of the request.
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

/// A reply, with the state that it shows.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reply {
    /// The last index that the server had applied; for a write, at least the write's own index.
    pub zxid: Index,
    /// The successful reply, or the error.
    pub result: Result<Response, Error>,
}

/// The notification that a watch fired.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct WatchEvent {
    /// The kind of change.
    pub kind: EventKind,
    /// The path of the changed znode.
    pub path: String,
    /// The zxid of the change; 0 if `SetWatches` found the change later.
    pub zxid: Index,
}

/// The kinds of changes that watches report, with ZooKeeper's numbers.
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

/// Why the server closes a client connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum CloseReason {
    /// The client closed the session.
    Closed,
    /// The session has expired.
    Expired,
    /// The session is attached to another connection.
    Moved,
    /// This server is behind: it has not reached a zxid that the client has seen, or has stopped applying entries.
    Behind,
    /// This server has been out of touch with a leader for longer than `Config::leaderless_limit`, or is no member.
    Leaderless,
    /// This server installs a snapshot, so watches may have missed changes.
    SnapshotInstalled,
    /// The client failed to authenticate, or did not try although the server requires it.
    AuthFailed,
    /// This server has a leader again, which ends its read-only sessions.
    ReadOnlyOver,
    /// A limit on connections or requests was exceeded, or a request came out of turn.
    Refused,
}

/// The earlier name of [`ChangeRecord`].
#[deprecated(note = "renamed to `ChangeRecord`")]
pub type Deed = ChangeRecord;

/// The earlier name of [`ChangeKind`].
#[deprecated(note = "renamed to `ChangeKind`")]
pub type Done = ChangeKind;

/// The earlier name of [`SessionStatus`].
#[deprecated(note = "renamed to `SessionStatus`")]
pub type Fate = SessionStatus;

/// The earlier name of [`CloseReason`].
#[deprecated(note = "renamed to `CloseReason`")]
pub type Hangup = CloseReason;
