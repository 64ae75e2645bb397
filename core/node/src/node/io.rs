//! The inputs and outputs of a node. What a driver must do with them is on the first page of
//! `otterkeeper-core`.

mod facts;

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

pub use self::facts::{Candidacy, Damage, DiskSpace, PeerReport};
use crate::base::id::{ConnId, Index, LogId, NodeId, ReplicaId, SaveId, SessionId, WriteId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::members::Configuration;
use crate::node::cause::{CloseCause, RefusalCause};
use crate::raft::halt::Halt;
use crate::raft::message::{Entry, SnapshotMeta, Vote};
use crate::raft::storage::Records;
use crate::request::{Error, Identity, NodeRequest, Reply, Stat, WatchCursor, WatchEvent};
use crate::service::command::{LogCommand, Mirror, Reconfigure};
use crate::service::machine::Machine;
use crate::wire::message::PeerMessage;

/// The content of the disk when a node starts. The server builds it from its log and snapshot, the
/// simulator from its simulated disk. Everything is empty at the first start.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Boot {
    /// The last durable term and vote.
    pub vote: Vote,
    /// A commit index that was stored on disk, or 0.
    pub commit_hint: Index,
    /// The current snapshot.
    pub snapshot: Option<SnapshotImage>,
    /// The entries on disk without a gap. Some may be covered by the snapshot.
    pub log: Vec<Entry>,
}

/// A whole snapshot as it is stored on disk.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SnapshotImage {
    /// The entries that the snapshot replaces.
    pub meta: SnapshotMeta,
    /// The parts in order.
    pub parts: Vec<Bytes>,
}

impl SnapshotImage {
    /// The snapshot of a cluster with these members and this feature level, and no clients' znodes.
    #[must_use]
    pub fn of_empty_tree(
        members: Configuration,
        level: u32,
        max_depth: u32,
        last: LogId,
        stamp: Time,
    ) -> Self {
        let init = LogCommand::Init {
            secret: [1; 32],
            features: level,
            max_depth,
            members: members.clone(),
        };
        let mut machine = Machine::new();
        machine.execute(last.index, stamp, &init, &mut Vec::new());
        let parts = machine.parts(u64::MAX).map(|(part, _)| part).collect();
        let meta = SnapshotMeta {
            last,
            stamp,
            configuration: members,
        };
        Self { meta, parts }
    }
}

/// The reason why a node cannot start from a [`Boot`]. The message says what to do.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct BootError(pub String);

impl core::fmt::Display for BootError {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        f.write_str(&self.0)
    }
}

impl core::error::Error for BootError {}

/// An event for a node. Inputs of one step are handled in order.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NodeInput {
    /// A message from a peer. Messages may be lost, repeated, delayed and reordered.
    Peer {
        /// The peer that sent the message.
        from: NodeId,
        /// The decoded message.
        message: PeerMessage,
    },
    /// Messages to a peer may have been lost, because the connection broke or refused one.
    PeerLost {
        /// The peer.
        peer: NodeId,
    },
    /// A client connected.
    ClientOpened {
        /// The new connection.
        conn: ConnId,
        /// The client's address. One of the form `IP:PORT` identifies the client by its IP address.
        address: String,
    },
    /// The driver has verified an identity of a client, for example by SASL. It counts for later
    /// requests.
    ClientIdentified {
        /// The connection.
        conn: ConnId,
        /// The verified identity.
        identity: Identity,
    },
    /// A request on a client connection.
    Client {
        /// The connection.
        conn: ConnId,
        /// A tag chosen by the driver, which is returned with the reply.
        tag: u64,
        /// The request.
        request: NodeRequest,
    },
    /// A client connection is gone. Its session may live on.
    ClientGone {
        /// The connection.
        conn: ConnId,
    },
    /// Clients whose requests were answered by `Node::read_at` or `Node::data_at` since the last
    /// step. This keeps their sessions alive.
    Touched {
        /// The connections in ascending order.
        conns: Vec<ConnId>,
    },
    /// Every write up to this one is durable.
    Written(WriteId),
    /// Every snapshot part up to this one is durable.
    Saved(SaveId),
    /// A request of an operator.
    Admin {
        /// A tag chosen by the driver, which is returned in `NodeOutput::Done`.
        tag: u64,
        /// The request.
        wish: Admin,
    },
    /// The driver has answered a client's request itself, for example one that it could not decode.
    /// The reply waits until all earlier requests of the connection are answered.
    ReadyReply {
        /// The connection.
        conn: ConnId,
        /// A tag chosen by the driver, which is returned with the reply.
        tag: u64,
        /// The reply, in a form that only the driver understands.
        reply: Bytes,
        /// If the connection is to be closed after this reply, the reason.
        close: Option<CloseCause>,
    },
    /// The answer to `NodeOutput::Identify`.
    Identified {
        /// The number from `NodeOutput::Identify`.
        question: u64,
        /// The replica id of the server, if it answered and can become this member.
        replica: Option<ReplicaId>,
    },
    /// Whether the members' disks have room for more data. Without it, clients may only delete.
    /// A driver that reports [`NodeInput::DiskSpace`] leaves this to the node.
    Room {
        /// Whether there is room.
        is_left: bool,
    },
    /// The feature level that all founding members support, in case this node becomes the first
    /// leader. A new cluster starts at [`OLDEST_LEVEL`](crate::config::OLDEST_LEVEL) or above, also
    /// without this input.
    FoundingLevel(u32),
    /// An operator asks the leader to raise the feature level. It ends with `NodeOutput::Done`.
    RaiseLevel {
        /// A tag chosen by the driver, which is returned in `NodeOutput::Done`.
        tag: u64,
        /// The new level.
        level: u32,
    },
    /// The members whose clocks are known to be wrong, each with the microseconds by which it is
    /// ahead of the majority. A driver that sends [`NodeInput::PeerReports`] leaves this to the
    /// node.
    WrongClocks(Vec<(NodeId, i64)>),
    /// The client on this connection speaks ZooKeeper's protocol. The last zxid of such a client
    /// does not cover the events that it has received, so its persistent watches replay nothing.
    /// It stays connected through a short outage: see
    /// [`NodeConfig::outage_grace`](crate::config::NodeConfig::outage_grace).
    ZooKeeperClient(ConnId),
    /// Checks that the leader hears this member, even if it has no sessions to renew.
    /// `View::outage` shows the result.
    ProbeLeader,
    /// Plants a flaw. It has no effect without the feature `planted`.
    Plant(Flaw),
    /// The driver builds the replies to reads of about this many bytes or more itself, and to some
    /// shorter lists: see [`Node::take_deferred`](crate::node::Node::take_deferred).
    DeferRepliesFrom(u32),
    /// A request of more than `SHORT_REQUEST_BYTES` is arriving. The node warns its peers, so the
    /// driver must let it send before passing the request on.
    LongRequest,
    /// Whether this cluster was made from existing data, and may still turn out to be one of
    /// several. It then serves no clients, but its members can change.
    Provisional(bool),
    /// Whether this member is still asking the others if its cluster has been superseded. Meanwhile
    /// it serves no clients.
    AskingPeers(bool),
    /// This cluster gives way to another one. The node serves no clients, and lets nothing expire.
    Yield,
    /// A peer's [`NodeConfig::promise`](crate::config::NodeConfig::promise), before any message on
    /// a new connection. Without it, lease reads need the same election timeout on all members.
    PeerPromise {
        /// The peer.
        peer: NodeId,
        /// Zero if it is unknown.
        length: Span,
    },
    /// For how long this member's previous process promised not to vote, if its settings differed.
    /// It must come before any message.
    EarlierPromise(Span),
    /// An administrator ends a session. `NodeOutput::Done` comes once it is no longer renewed.
    EndSession {
        /// A tag chosen by the driver, which is returned in `NodeOutput::Done`.
        tag: u64,
        /// The session.
        session: SessionId,
        /// Whether it expires now, although its client may still rely on it. Only tests want that.
        at_once: bool,
    },
    /// Limits this node's memory. `u64::MAX` is no limit. A driver that reports
    /// [`NodeInput::MemoryShare`] leaves this to the node.
    // See docs/design-rules.md#memory-budget.
    MemoryBudget {
        /// The counted size of the tree from which writes may not grow it.
        tree_bytes: u64,
        /// The memory for the log. Frozen copies of the tree get as much again.
        log_bytes: u64,
    },
    /// Takes a snapshot as soon as possible, even if nothing has changed since the last one.
    RewriteSnapshot,
    /// This replica has forgotten entries that it acknowledged. It ignores its peers from now on,
    /// never leads, and serves no clients.
    OldCopy,
    /// This part could not be saved, so its snapshot is lost. The driver discards the later parts
    /// of that snapshot, and reports them in the same way. The node keeps its log, and waits for a
    /// minute or for a report of `Damage` before it takes another snapshot.
    SaveFailed(SaveId),
    /// Nobody waits for an operator's request any more. If it changes the membership or ends a
    /// session, and has not been applied, the node stops sending it, and its outcome is unknown.
    CallerGone {
        /// The tag of the request.
        tag: u64,
    },
    /// The space on this member's disk. Report it about once a second.
    DiskSpace(DiskSpace),
    /// The bytes that the tree, its frozen copies and the log may each use on this member, or
    /// `None` without a limit. The voter with the smallest share limits the tree on all members.
    MemoryShare(Option<u64>),
    /// What is wrong with this member's files. Each report of damaged data causes one attempt to
    /// replace it with a snapshot, as soon as that fits on the disk.
    Damage(Damage),
    /// What each peer last said about itself. Report it about once a second.
    PeerReports(Vec<PeerReport>),
    /// Changes [`NodeConfig::requests_per_second`](crate::config::NodeConfig::requests_per_second).
    RateLimit(u32),
    /// This member's leader priority, which is 0 at the start. A leader hands over to a voter whose
    /// priority is higher, if its [`Candidacy`] allows that.
    LeaderPriority(u32),
    /// What a peer with a leader priority has just told this member.
    Candidacy {
        /// The peer.
        from: NodeId,
        /// Its report.
        candidacy: Candidacy,
    },
}

impl NodeInput {
    /// A request on a client connection.
    pub fn client(conn: ConnId, tag: u64, request: impl Into<NodeRequest>) -> Self {
        let request = request.into();
        Self::Client { conn, tag, request }
    }

    /// A request of an operator.
    #[must_use]
    pub const fn admin(tag: u64, request: Admin) -> Self {
        Self::Admin { tag, wish: request }
    }
}

/// A request of an operator to a node.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Admin {
    /// Take a snapshot now and compact the log, whatever its size.
    TakeSnapshot,
    /// Campaign at once, as if the election timeout had run out.
    Campaign,
    /// Transfer the leadership. Only the leader can do this. `Done` comes once the outcome is
    /// known.
    Transfer {
        /// The member that is to lead; `None` for the voter with the most complete log.
        to: Option<NodeId>,
    },
    /// Cancel the leadership transfer in progress.
    CancelTransfer,
    /// Change the members. `Done` comes when the new configuration is in force, or when the change
    /// has failed. It needs a leader, and its outcome is unknown if that is lost before the request
    /// is applied.
    Reconfigure(Reconfigure),
    /// Apply changes from the ZooKeeper that this cluster mirrors. `Done` comes when they are
    /// applied here.
    Mirror(Mirror),
}

/// A task for the driver. Three kinds of outputs must keep their order: writes, snapshot parts, and
/// everything for one client connection. All others may be carried out in any order.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum NodeOutput {
    /// Make these records durable, then report `NodeInput::Written(id)`. Several writes may share
    /// one sync, and be reported by the highest number alone.
    Write {
        /// The number of the write.
        id: WriteId,
        /// The records to append to the log on disk.
        records: Records,
    },
    /// Save a part of a snapshot, then report `NodeInput::Saved(id)`. Writes must not wait behind
    /// parts, so both need queues of their own.
    Save {
        /// The number of the part, counted over all snapshots.
        id: SaveId,
        /// The part.
        part: SavePart,
    },
    /// Send a message to a peer. The message may be dropped, but not altered.
    Send {
        /// The peer.
        to: NodeId,
        /// The message.
        message: PeerMessage,
    },
    /// Send a reply on a client connection.
    Reply {
        /// The connection.
        conn: ConnId,
        /// The tag of the request.
        tag: u64,
        /// The reply.
        reply: Reply,
        /// Why the request was refused, if the reply's error has several causes.
        cause: Option<RefusalCause>,
    },
    /// Send the event of a watch that fired.
    Notify {
        /// The connection.
        conn: ConnId,
        /// The event.
        event: WatchEvent,
        /// Where the watch resumes after this event.
        cursor: WatchCursor,
    },
    /// Close a client connection after everything that was emitted for it before.
    Hangup {
        /// The connection.
        conn: ConnId,
        /// The reason.
        reason: CloseCause,
    },
    /// An operator's request has completed.
    Done {
        /// The tag of the request.
        tag: u64,
        /// `Err` holds the reason why the request failed.
        result: Result<(), String>,
    },
    /// Information for people and checkers. The driver may drop it.
    Note(Note),
    /// Stop this member: acknowledged data is missing, or an invariant is broken.
    Halt(Halt),
    /// A reply from `NodeInput::ReadyReply` is next in order: send it on the client connection.
    ReadyReply {
        /// The connection.
        conn: ConnId,
        /// The tag of the request.
        tag: u64,
        /// The reply, as the driver made it.
        reply: Bytes,
    },
    /// Ask the server at this address for its replica id, and report it with
    /// `NodeInput::Identified`. A client wants this server to become a member.
    Identify {
        /// A number that comes back with the answer.
        question: u64,
        /// The member ID that the server is to have.
        id: NodeId,
        /// Where the server is reached by other members, as the client wrote it.
        address: String,
    },
    /// A long reply is next in order. The driver gets it from
    /// [`Node::take_deferred`](super::Node::take_deferred) and builds it itself.
    DeferredReply {
        /// The connection.
        conn: ConnId,
        /// The tag of the request.
        tag: u64,
    },
}

/// A part of a snapshot on its way to disk. The parts of a snapshot come in order. The first part
/// of another snapshot means that the unfinished one is abandoned.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct SavePart {
    /// The snapshot that the part belongs to.
    pub meta: SnapshotMeta,
    /// The number of the part in its snapshot, from 0.
    pub number: u32,
    /// The encoded part.
    pub bytes: Bytes,
    /// Whether this is the last part. Then the file is synced and gets its name before `Saved` is
    /// reported.
    pub last: bool,
}

/// Information for people and checkers.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Note {
    /// A note of consensus.
    Raft(crate::raft::note::Note),
    /// An entry was applied to the service.
    Applied {
        /// The index of the entry.
        index: Index,
    },
    /// A session was opened.
    SessionOpened {
        /// The session.
        session: SessionId,
    },
    /// The leader is about to let a session expire, because its deadline has passed.
    SessionExpiring {
        /// The session.
        session: SessionId,
    },
    /// A session has ended, and its ephemeral znodes with it.
    SessionClosed {
        /// The session.
        session: SessionId,
        /// Whether the session expired, rather than being closed by its client.
        expired: bool,
    },
    /// All sessions were extended, because this node was paused.
    StallForgiven {
        /// The additional time in microseconds.
        us: u64,
    },
    /// A snapshot was begun, finished, or installed.
    Snapshot {
        /// The last index that the snapshot covers.
        last: Index,
        /// The stage that the snapshot has reached.
        stage: SnapshotStage,
    },
    /// A read was answered.
    ReadServed {
        /// The connection.
        conn: ConnId,
        /// The zxid of the state that the reply shows.
        zxid: Index,
    },
}

/// The stages of a snapshot, for notes.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum SnapshotStage {
    /// This node has frozen its state for the snapshot.
    Taken,
    /// The snapshot is durable, and the log was compacted.
    InForce,
    /// A leader has offered the snapshot.
    Offered,
    /// The snapshot has replaced this node's state.
    Installed,
}

/// The result of [`Node::read_at`](super::Node::read_at).
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ReadNow {
    /// The reply. Send it after everything that was emitted for the connection before, and name the
    /// connection in the next `NodeInput::Touched`.
    Now(Reply),
    /// The request must go to `handle`.
    Later,
}

/// The reply of [`Node::data_at`](super::Node::data_at), to be treated as `ReadNow::Now`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct DataNow<'a> {
    /// The last transaction that the reply may reflect.
    pub zxid: Index,
    /// The znode's data and Stat.
    pub result: Result<(Option<&'a [u8]>, Stat), Error>,
}
