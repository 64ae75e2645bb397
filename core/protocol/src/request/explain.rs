//! Questions about the last change of a znode and the status of a session, and their answers.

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

/// What a server knows of a znode or a session.
///
/// Each server remembers changes that it has applied since it started or installed a snapshot, up to
/// `Config::explain_bytes`.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Explained {
    /// The history of a znode.
    Znode {
        /// The kind of the existing znode; `None` if there is no znode at the path.
        mode: Option<CreateMode>,
        /// The last change; `None` if the znode has not changed since `since`.
        last: Option<ChangeRecord>,
        /// The server knows all changes after this zxid.
        since: Index,
    },
    /// The history of a session.
    Session {
        /// The session's status.
        fate: SessionStatus,
        /// The server knows all sessions that ended after this zxid.
        since: Index,
    },
}

/// A change of a znode, with its author.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct ChangeRecord {
    /// The zxid of the change.
    pub zxid: Index,
    /// The time of the change, in milliseconds since 1970.
    pub at_ms: u64,
    /// The kind of change.
    pub what: ChangeKind,
    /// The session that made the change; 0 for the cluster itself.
    pub session: SessionId,
    /// The identities of the session's connection.
    pub ids: Vec<Identity>,
}

/// The kinds of changes of a znode.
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
    /// The znode was a container or had a time to live, and the cluster deleted it.
    Cleaned,
}

/// The status of a session.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SessionStatus {
    /// The session is alive.
    Alive {
        /// The member that serves the session, or served it last.
        member: NodeId,
        /// The session timeout in milliseconds.
        timeout_ms: u32,
        /// The number of the session's ephemeral znodes.
        ephemerals: u32,
        /// How long the leader has heard nothing from the session. Only the leader knows this.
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
        /// How long the session was silent, without the time in which the leader itself was stalled.
        silent_ms: u64,
    },
    /// The server knows no such session: it never existed, or it ended before `since`.
    Unknown,
}

/// A position in the log, with its time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Moment {
    /// The zxid.
    pub zxid: Index,
    /// The entry's timestamp, in milliseconds since 1970.
    pub ms: u64,
}
