//! The visible state of a simulated cluster apart from its nodes: messages in flight, links, disks
//! and clients.

use alloc::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{DiskProfile, LinkProfile};
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::raft::message::Vote;
use crate::request::{CloseReason, Reply, Request, WatchEvent};
use crate::wire::message::PeerMessage;

/// The ID of a simulated client. Scripted and interactive clients have IDs below 1,000; those of
/// the workload start at 1,000.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct ClientId(pub u32);

/// The ID of a message in flight. It is unique in a run, and the same each time the run is
/// executed.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Serialize, Deserialize)]
#[serde(transparent)]
pub struct FlightId(pub u64);

/// The sender or the receiver of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub enum End {
    /// A member.
    Node(NodeId),
    /// A client.
    Client(ClientId),
}

/// A message in flight.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet {
    /// The message's ID.
    pub id: FlightId,
    /// The sender.
    pub from: End,
    /// The receiver.
    pub to: End,
    /// When the message was sent.
    pub sent: Time,
    /// When the message will arrive, or `Time::NEVER` while its link is clogged.
    pub arrives: Time,
    /// The content of the message.
    pub body: PacketBody,
}

impl Packet {
    /// A message that travels between these ends and times.
    #[must_use]
    pub fn new(
        id: FlightId,
        from: End,
        to: End,
        sent: Time,
        arrives: Time,
        body: PacketBody,
    ) -> Self {
        Self {
            id,
            from,
            to,
            sent,
            arrives,
            body,
        }
    }
}

/// The content of a message. Messages between members can be lost, repeated and reordered. Those of
/// a client connection keep their order, and the loss of one breaks the connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum PacketBody {
    /// A message from member to member.
    Peer(Arc<PeerMessage>),
    /// The sender's process has ended, which its peers notice when their connections break.
    PeerLost,
    /// A client opens a connection.
    Open {
        /// The new connection.
        conn: ConnId,
    },
    /// A client's request.
    Request {
        /// The client's connection.
        conn: ConnId,
        /// The client's number for this call, which the reply repeats.
        tag: u64,
        /// The request.
        request: Request,
    },
    /// The reply to a request.
    Reply {
        /// The client's connection.
        conn: ConnId,
        /// The client's number for the call.
        tag: u64,
        /// The reply.
        reply: Reply,
    },
    /// A notification of a watch.
    Watch {
        /// The client's connection.
        conn: ConnId,
        /// The change that the watch fired for.
        event: WatchEvent,
    },
    /// A connection ends.
    End {
        /// The connection.
        conn: ConnId,
        /// The server's reason for closing the connection. `None` if the connection broke.
        reason: Option<CloseReason>,
    },
}

/// The state of one direction of a link between two members.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct LinkState {
    /// False if the direction is cut, or if one of the two members is isolated.
    pub up: bool,
    /// Whether the direction holds back all messages.
    pub clogged: bool,
    /// Delays and chances of loss, repetition and overtaking.
    pub profile: LinkProfile,
}

/// The state of a simulated disk.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct DiskView {
    /// Whether `SimAction::FreezeDisk` has stopped the disk.
    pub frozen: bool,
    /// The number of writes that the disk has not reported yet.
    pub waiting: usize,
    /// When the oldest of these writes was handed over.
    pub oldest: Option<Time>,
    /// When the sync in progress will be done.
    pub syncing_until: Option<Time>,
    /// The vote that would survive a crash at this moment.
    pub vote: Vote,
    /// The last entry that would survive a crash at this moment.
    pub last: Index,
    /// The last index of the snapshot in force.
    pub snapshot: Index,
    /// Latency of a sync.
    pub profile: DiskProfile,
}

/// The state of a simulated client.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ClientView {
    /// The client's ID.
    pub id: ClientId,
    /// The member that the client is connected to, or is connecting to.
    pub node: Option<NodeId>,
    /// Whether the client's session is attached to that member.
    pub attached: bool,
    /// The client's session, or 0 before the first one.
    pub session: SessionId,
    /// The session timeout that the server granted, or 0 before the first session.
    pub timeout: Span,
    /// When the client last heard from a member.
    pub heard: Time,
    /// The highest zxid that the client has seen.
    pub last_zxid: Index,
    /// The number of calls without a reply.
    pub pending: usize,
    /// Whether `SimAction::PauseClient` holds the client's process.
    pub paused: bool,
    /// Whether the client is attached to a member without a leader, which answers only reads.
    pub read_only: bool,
    /// Whether the client repeats the requests that a lost connection left without a reply.
    pub repeat: bool,
}
