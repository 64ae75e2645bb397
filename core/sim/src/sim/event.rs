//! The events of a run as values. The page makes its story, its markers and its time line from
//! them.

use alloc::string::String;

use super::{ClientId, Counterexample, End, FlightId, PacketBody, SimAction};
use crate::base::id::{Index, NodeId, SessionId, WriteId};
use crate::base::time::Time;
use crate::node::Note;
use crate::raft::halt::Halt;
use crate::recipe::RecipeEvent;
use crate::request::{CloseReason, Reply, Request, WatchEvent};

/// An event of a run.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct SimEvent {
    /// The event's number in the run: the value of `Sim::events` after it.
    pub number: u64,
    /// Virtual time of the event.
    pub time: Time,
    /// What happened.
    pub what: EventDetail,
}

impl SimEvent {
    /// An event with this number and time.
    #[must_use]
    pub const fn new(number: u64, time: Time, what: EventDetail) -> Self {
        Self { number, time, what }
    }
}

/// What happened at an event.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum EventDetail {
    /// A node's note about itself.
    Note {
        /// The member.
        node: NodeId,
        /// The note.
        note: Note,
    },
    /// A message arrived.
    Delivered {
        /// The message's ID.
        flight: FlightId,
        /// The sender.
        from: End,
        /// The receiver.
        to: End,
        /// When the message was sent.
        sent: Time,
        /// The content of the message.
        body: PacketBody,
    },
    /// A message was lost.
    Lost {
        /// The message's ID.
        flight: FlightId,
        /// The sender.
        from: End,
        /// The receiver.
        to: End,
        /// When the message was sent.
        sent: Time,
        /// The content of the message.
        body: PacketBody,
        /// How far the message had travelled, in thousandths of the distance.
        at_per_mille: u32,
        /// Why the message was lost.
        why: LossReason,
    },
    /// A disk reported that writes are durable.
    Synced {
        /// The member that the disk belongs to.
        node: NodeId,
        /// All writes up to this one are durable.
        write: WriteId,
    },
    /// A member booted.
    Booted {
        /// The member.
        node: NodeId,
    },
    /// A member's process ended.
    Died {
        /// The member.
        node: NodeId,
        /// The number of records that were not synced and did not survive.
        lost: u32,
    },
    /// A node halted, or could not boot.
    Halted {
        /// The member.
        node: NodeId,
        /// Why the node halted.
        why: Halt,
    },
    /// Something happened at a client.
    Client {
        /// The client.
        client: ClientId,
        /// What happened there.
        event: ClientEvent,
    },
    /// An intervention was made, or a fault began or was repaired.
    Intervened(SimAction),
    /// A property was violated.
    Violated(Counterexample),
}

/// Why a message was lost.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LossReason {
    /// The link dropped the message at random.
    Chance,
    /// The link is cut.
    Cut,
    /// The receiver is down, or the connection is gone.
    Down,
    /// `SimAction::DropFlight` dropped the message.
    Dropped,
    /// One end rejects the other, which is not a member or has lost its disk.
    NotAdmitted,
}

/// What happened at a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ClientEvent {
    /// The client is connecting.
    Connecting {
        /// The member that it connects to.
        node: NodeId,
    },
    /// The client's session is attached.
    Attached {
        /// The member that the client is connected to.
        node: NodeId,
        /// The session.
        session: SessionId,
    },
    /// The client's connection ended.
    Disconnected {
        /// The server's reason for closing the connection. `None` if the connection broke.
        reason: Option<CloseReason>,
    },
    /// The client learned that its session has expired.
    Expired {
        /// The session.
        session: SessionId,
    },
    /// The client sent a request.
    Called {
        /// The number of the call.
        tag: u64,
        /// The request.
        request: Request,
    },
    /// The client repeated a request on another connection, because the connection before ended
    /// without a reply.
    CalledAgain {
        /// The number of the call.
        tag: u64,
        /// The request.
        request: Request,
    },
    /// The client got a reply.
    Returned {
        /// The number of the call.
        tag: u64,
        /// The reply.
        reply: Reply,
    },
    /// The outcome of a call is unknown: the connection ended before the reply.
    Unknown {
        /// The number of the call.
        tag: u64,
    },
    /// The client was notified of a change that it watches.
    Watch(WatchEvent),
    /// One of the client's recipes emitted an event.
    Recipe(RecipeEvent),
    /// The client wrote to the store that a lock protects, because it believes that it holds the
    /// lock.
    Stored {
        /// The path of the lock.
        path: String,
        /// The value that the client wrote.
        value: String,
        /// The fencing token of the client's lock.
        token: Index,
        /// The greater token that the store has seen, if the store refused the write for that.
        refused: Option<Index>,
    },
}

/// A call of a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Call {
    /// The call's number, which counts up from 1 for each client.
    pub tag: u64,
    /// The member that the request was sent to.
    pub node: NodeId,
    /// The request.
    pub request: Request,
    /// When the request was sent.
    pub invoked: Time,
    /// How the call ended. `None` while it waits for a reply.
    pub end: Option<CallEnd>,
}

/// How a call ended.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CallEnd {
    /// The client got a reply.
    Returned {
        /// When the reply arrived.
        time: Time,
        /// The zxid of the state that the reply reflects.
        zxid: Index,
        /// The reply.
        reply: Reply,
    },
    /// The connection ended before the reply, so the outcome is unknown.
    Unknown {
        /// When the connection ended.
        time: Time,
    },
}
