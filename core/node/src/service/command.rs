//! Commands of the service, which the log holds, and their results. A command is encoded once,
//! where it enters the cluster.
//!
//! The derived encoding of these types is version 1 of commands, which `tests/released/golden`
//! pins. Later commands are marked `serde(skip)`, and `wire/command.rs` encodes them.

use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::slice;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::base::id::{Index, NodeId, SessionId};
use crate::members::{self, Configuration};
use crate::request::{
    Acl, Change as OnceChange, Error, EventKind, Expected, Identity, Once, Op, Password, Reconfig,
    Response,
};
use crate::service::stored::StoredStat;

/// A cluster-wide identifier of a client connection.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Origin {
    /// The member that serves the connection.
    pub node: NodeId,
    /// A random number that the member draws at each start.
    pub incarnation: u64,
    /// The number of the attachment on that member: 1, 2, 3, ... after each start.
    ///
    /// The state machine runs `Open` and `Attach` only with a greater ticket than the last one of
    /// the same incarnation, so that a repeated or delayed command changes nothing. Before `Init`
    /// no ticket is used up.
    pub ticket: u64,
}

/// A command, the payload of a log entry.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum LogCommand {
    /// Sets the constants of the cluster. The first leader proposes them before anything else, and
    /// only the first `Init` counts.
    Init {
        /// The first members.
        members: Configuration,
        /// The key of the session passwords.
        secret: [u8; 32],
        /// The feature level of the replicated state.
        features: u32,
        /// The greatest number of elements in a path. The limit is replicated, because all members
        /// must judge paths alike.
        max_depth: u32,
    },
    /// Opens a session for a connection. The entry's index becomes the session's id and first
    /// epoch. The command runs once for each origin, however often the log holds it.
    Open {
        /// The connection.
        origin: Origin,
        /// The agreed session timeout in milliseconds.
        timeout_ms: u32,
        /// An older session with its password, which ends first if the password is right.
        replaces: Option<(SessionId, Password)>,
    },
    /// Attaches a session to another connection; the entry's index becomes the new epoch. An
    /// unknown session or a wrong password changes nothing. The command runs once for each origin.
    Attach {
        /// The new connection.
        origin: Origin,
        /// The session.
        session: SessionId,
        /// The password that the client sent.
        password: Password,
        /// The newly agreed session timeout in milliseconds.
        timeout_ms: u32,
    },
    /// A request of an attached connection. The request runs only if the session still has this
    /// epoch and expects this number.
    Write {
        /// The session.
        session: SessionId,
        /// The index of the entry that attached the connection.
        epoch: Index,
        /// The number of the request: 1, 2, 3, ... for each attachment.
        number: u64,
        /// The identities of the connection when the request arrived. The log holds them, because
        /// all members must judge permissions alike.
        ids: Vec<Identity>,
        /// The request itself.
        request: WriteRequest,
        /// Whether a create may ask for [its parent's ACL](Acl::inherited), or for
        /// [another znode's](Acl::copied_from). Otherwise, those lists are invalid.
        #[serde(skip)]
        inherits: bool,
    },
    /// Ends the given sessions, except those that were attached to another connection meanwhile.
    Expire {
        /// The sessions, in the order in which they end.
        sessions: Vec<IdleSession>,
        /// The leader that proposes the expiry.
        leader: NodeId,
    },
    /// Deletes the given znodes if they are still expired.
    Clean {
        /// The expired znodes that the leader found.
        znodes: Vec<ExpiredZnode>,
    },
    /// Changes the members on behalf of an operator. The command runs once for each origin.
    Reconfigure {
        /// The member that the operator asked, with a ticket as for `Open`.
        origin: Origin,
        /// The wanted change.
        request: Reconfigure,
    },
    /// Abandons the pending membership change.
    Abandon {
        /// The index of the entry that asked for the change.
        change: Index,
    },
    /// Applies changes from the ZooKeeper that this cluster mirrors. The command runs once for each
    /// origin. Only the log of a cluster that began as a mirror has it, which is feature level 2.
    Mirror {
        /// The member that follows ZooKeeper, with a ticket as for `Open`.
        origin: Origin,
        /// The changes.
        request: Mirror,
    },
    /// Raises the cluster's feature level. Only the leader proposes it.
    #[serde(skip)]
    RaiseLevel {
        /// The new level.
        level: u32,
    },
    /// Revokes a session for an administrator. The command
    /// runs once for each origin.
    // See docs/design-rules.md#session-leases.
    #[serde(skip)]
    EndSession {
        /// The member that was asked, with a ticket as for `Open`.
        origin: Origin,
        /// The session.
        session: SessionId,
        /// Whether it expires now, although its client may still rely on it. Only tests want that.
        at_once: bool,
    },
    /// Records for later leaders how long sessions have been silent. A session that was attached to
    /// another connection meanwhile is left out. Only the leader proposes it.
    // See docs/design-rules.md#silent-sessions.
    #[serde(skip)]
    MarkSilent {
        /// The sessions.
        sessions: Vec<IdleSession>,
        /// The milliseconds since the last outage, for members that have started since then.
        calm_ms: u64,
    },
    /// Removes the marks of sessions that the leader has heard from.
    #[serde(skip)]
    MarkHeard {
        /// The sessions.
        sessions: Vec<SessionId>,
    },
    /// A write of a client without a session. The command runs once for each origin.
    // See docs/design-rules.md#sessions-through-the-log.
    #[serde(skip)]
    SessionlessWrite {
        /// The client's member, with a ticket as for `Open`.
        origin: Origin,
        /// The client's identities.
        ids: Vec<Identity>,
        /// The operation, which is one of ZooKeeper's.
        op: Op,
        /// The only znode that it may replace or delete.
        expected: Option<Expected>,
        /// As for `Write`.
        inherits: bool,
    },
}

impl LogCommand {
    /// The operations on znodes that a client has asked for.
    #[must_use]
    pub fn operations(&self) -> &[Op] {
        match self {
            Self::Write { request, .. } => request.operations(),
            Self::SessionlessWrite { op, .. } => slice::from_ref(op),
            _ => &[],
        }
    }

    /// The session, epoch and number of a client's write.
    pub(crate) const fn write_id(&self) -> Option<(SessionId, Index, u64)> {
        match *self {
            Self::Write {
                session,
                epoch,
                number,
                ..
            } => Some((session, epoch, number)),
            _ => None,
        }
    }
}

/// Changes of a mirrored ZooKeeper. A mirror that starts again sends all differences, so the
/// changes hold whole znodes.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Mirror {
    /// The changes apply only if `/zookeeper/mirror` has this version, so that changes from two
    /// members that follow ZooKeeper cannot interleave.
    pub version: i32,
    /// The znodes that have changed, with `/zookeeper/mirror` among them. Without that znode the
    /// cluster is no longer a mirror.
    pub changes: Vec<MirroredChange>,
}

/// The new state of a znode in a mirrored ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MirroredChange {
    /// The path of the znode.
    pub path: String,
    /// The znode; `None` if it is deleted.
    pub znode: Option<MirroredZnode>,
}

/// A znode of a mirrored ZooKeeper.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct MirroredZnode {
    /// The data; `None` for null.
    pub data: Option<Bytes>,
    /// The access control list; `None` for the one that permits everything.
    pub acl: Option<Vec<Acl>>,
    /// The metadata, as ZooKeeper stores it.
    pub stat: StoredStat,
}

/// A session whose client is silent.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct IdleSession {
    /// The session.
    pub session: SessionId,
    /// The session's epoch when the leader found it silent.
    pub epoch: Index,
    /// How long the session was silent, in milliseconds, without stalls of the leader.
    pub ms: u64,
}

/// A container that lost its last child, or a znode whose time to live has passed by the leader's
/// clock.
///
/// Unlike ZooKeeper's, the command identifies the znode by its zxids, so that a znode that was
/// created or changed meanwhile stays.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ExpiredZnode {
    /// The path of the znode.
    pub path: String,
    /// The zxid that created the znode.
    pub czxid: Index,
    /// The zxid of the last change of the data; ignored for a container.
    pub mzxid: Index,
}

/// A requested membership change. Applying it checks the change and makes it pending. The leader
/// then carries the change out, and the reply comes at the end.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Reconfigure {
    /// The change applies only if the configuration has this version; `None` for any version.
    pub version: Option<Index>,
    /// The change itself.
    pub change: members::Change,
}

/// The requester of a membership change, who gets the reply.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Asker {
    /// An operator, through a member.
    Operator(Origin),
    /// A client.
    Client {
        /// The client's session.
        session: SessionId,
        /// The session's epoch.
        epoch: Index,
        /// The number of the request.
        number: u64,
    },
}

/// Client requests that go through the log.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum WriteRequest {
    /// Changes one znode.
    Op(Op),
    /// Changes several znodes in one transaction.
    Multi(Vec<Op>),
    /// Ends the session.
    Close,
    /// Changes the members.
    Reconfig(Reconfig),
    /// A numbered change, which takes effect once.
    Once(Once),
}

impl WriteRequest {
    /// The operations on znodes.
    pub(crate) fn operations(&self) -> &[Op] {
        match self {
            Self::Op(op) => slice::from_ref(op),
            Self::Multi(ops) => ops,
            Self::Once(once) => once.change.ops(),
            Self::Close | Self::Reconfig(_) => &[],
        }
    }

    pub(crate) fn operations_mut(&mut self) -> &mut [Op] {
        match self {
            Self::Op(op)
            | Self::Once(Once {
                change: OnceChange::One(op),
                ..
            }) => slice::from_mut(op),
            Self::Multi(ops)
            | Self::Once(Once {
                change: OnceChange::All(ops),
                ..
            }) => ops,
            Self::Close | Self::Reconfig(_) => &mut [],
        }
    }

    pub(crate) fn needs_level_7(&self) -> bool {
        self.operations().iter().any(Op::needs_level_7)
    }

    /// Whether it has one of ClickHouse Keeper's operations.
    pub(crate) fn has_extension(&self) -> bool {
        self.operations().iter().any(Op::is_extension)
    }
}

/// The result of a command, for the node whose client waits for it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Applied {
    /// No reply is due: the command was `Init`, a repeat, or a write with an old epoch or an
    /// unexpected number.
    Nothing,
    /// A session was opened, or attached to another connection.
    Attached {
        /// The session's connection.
        origin: Origin,
        /// The session.
        session: SessionId,
        /// The epoch of this attachment.
        epoch: Index,
        /// The session timeout in milliseconds.
        timeout_ms: u32,
        /// The password with which the client attaches the session elsewhere.
        password: Password,
        /// The earlier connection of the session.
        moved_from: Option<Origin>,
        /// The older session that this one replaced.
        replaced: Option<SessionId>,
    },
    /// An `Attach` named an unknown session or a wrong password. The client gets
    /// `Response::Expired`.
    Refused {
        /// The connection that asked.
        origin: Origin,
    },
    /// A request ran. `Ok(Response::Closed)` means that the session has ended.
    Wrote {
        /// The session.
        session: SessionId,
        /// The session's epoch.
        epoch: Index,
        /// The number of the request.
        number: u64,
        /// The result. A failed multi is `Ok`, and holds errors as its results.
        result: Result<Response, Error>,
    },
    /// A write without a session ran.
    WroteSessionless {
        /// The command's origin.
        origin: Origin,
        /// The result.
        result: Result<Response, Error>,
    },
    /// A membership change is pending. The reply comes when the change ends.
    Pending(Asker),
    /// A membership change succeeded, was refused, or was abandoned. A successful reply holds the
    /// new data of `/zookeeper/config`.
    Reconfigured {
        /// The author of the change.
        asker: Asker,
        /// The result of the change.
        result: Result<Response, Error>,
    },
    /// Sessions expired.
    Expired {
        /// The sessions that ended.
        sessions: Vec<SessionId>,
    },
    /// Changes from a mirrored ZooKeeper were applied, or refused.
    Mirrored {
        /// The member that follows ZooKeeper.
        origin: Origin,
        /// `BadVersion` if `/zookeeper/mirror` has another version or does not exist.
        result: Result<(), Error>,
    },
}

/// A change of the tree, which may fire watches. The changes of a transaction have ZooKeeper's
/// order: a znode's own change comes before `NodeChildrenChanged` of its parent.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Change {
    /// The kind of change.
    pub kind: EventKind,
    /// The path of the changed znode.
    pub path: String,
    /// The znode's access control list at that moment. `None` if all clients may read it.
    pub acl: Option<Arc<[Acl]>>,
    /// The same for the parent of a deleted znode. Other changes have `None`.
    pub parent_acl: Option<Arc<[Acl]>>,
    /// Whether a write has only renewed the znode's time to live, and left its data as it was.
    pub is_renewal: bool,
}
