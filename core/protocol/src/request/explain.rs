//! Requests and replies for `explain`, which reports a znode's last change or a session's status.

use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::znode::{CreateMode, Identity};
use crate::base::id::{Index, NodeId, SessionId};

/// The subject of an explain request.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Subject {
    /// The znode at this path, whether it exists or not.
    Znode(String),
    /// A session, whether it is alive or not.
    Session(SessionId),
}

/// What a server knows about a znode or a session.
///
/// Each server keeps up to `NodeConfig::explain_bytes` of history, covering changes that it has
/// applied since it started or last installed a snapshot.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Explained {
    /// The history of a znode.
    Znode {
        /// The kind of the existing znode; `None` if there is no znode at the path.
        mode: Option<CreateMode>,
        /// The last change; `None` if the znode has not changed since `since`.
        last: Option<ChangeRecord>,
        /// The server's history of changes is complete after this zxid.
        since: Index,
    },
    /// The history of a session.
    Session {
        /// The session's status.
        status: SessionStatus,
        /// The server's history of ended sessions is complete after this zxid.
        since: Index,
    },
}

/// A change to a znode, and who made it.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The zxid of the change.
    pub zxid: Index,
    /// The time of the change, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// The kind of change.
    pub what: ChangeKind,
    /// The session that made the change; 0 for the cluster itself.
    pub session: SessionId,
    /// The identities of the session's connection.
    pub ids: Vec<Identity>,
}

/// The kind of change made to a znode.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ChangeKind {
    /// The znode was created.
    Created,
    /// The znode's data was set.
    DataSet,
    /// The znode's access control list was set.
    AclSet,
    /// The znode was deleted by a client.
    Deleted,
    /// The znode was ephemeral, and its session ended.
    Ended,
    /// The znode was a container or TTL znode, and the cluster deleted it.
    Cleaned,
}

/// The status of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SessionStatus {
    /// The session is alive.
    Alive {
        /// The member that currently serves the session, or last served it.
        member: NodeId,
        /// The session timeout in milliseconds.
        timeout_ms: u32,
        /// The number of the session's ephemeral znodes.
        ephemerals: u32,
        /// The time since the leader last heard from the session. Only the leader reports this.
        silent_ms: Option<u64>,
    },
    /// The client closed the session.
    Closed(Moment),
    /// The client opened another session, which replaced this one.
    Replaced(Moment, SessionId),
    /// The session expired.
    Expired {
        /// The log entry that ended the session.
        at: Moment,
        /// The leader that proposed the expiry.
        leader: NodeId,
        /// How long the session was silent, excluding any time during which the leader itself was
        /// stalled.
        silent_ms: u64,
    },
    /// The session is unknown: it never existed, or it ended before `since`.
    Unknown,
}

/// A position in the log, with its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Moment {
    /// The zxid.
    pub zxid: Index,
    /// The entry's timestamp, in milliseconds since the Unix epoch.
    pub ms: u64,
}
