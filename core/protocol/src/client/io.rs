//! The inputs, outputs and events of a client.

use alloc::string::String;

use crate::base::id::SessionId;
use crate::request::{CloseReason, Reply, ReplyCache, Request, WatchEvent};

/// An input to a client.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Input {
    /// A call from the application. `Connect` is rejected, because the client sends it itself.
    Call {
        /// The ID that the caller assigns to this call.
        id: u64,
        /// The request to send.
        request: Request,
    },
    /// A reply has arrived.
    Reply {
        /// The connection ID.
        link: u64,
        /// The tag of the request.
        tag: u64,
        /// The server's reply.
        reply: Reply,
    },
    /// A watch event has arrived.
    Watch {
        /// The connection ID.
        link: u64,
        /// The event.
        event: WatchEvent,
    },
    /// The server has announced how many replies the session keeps.
    ReplyCache {
        /// The connection ID.
        link: u64,
        /// The announcement.
        cache: ReplyCache,
    },
    /// The server has announced the cluster's feature level.
    Level {
        /// The connection ID.
        link: u64,
        /// The announcement.
        level: u32,
    },
    /// A connection has ended, or could not be opened.
    Ended {
        /// The connection ID.
        link: u64,
        /// The server's reason, if it gave one.
        reason: Option<CloseReason>,
    },
    /// The client's deadline has been reached.
    Wake,
    /// Move the session to another server.
    Move,
    /// Stop immediately, without closing the session. It remains open until it expires.
    Stop,
}

/// An action that the client's driver must perform.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Output {
    /// Open a connection.
    Open {
        /// The connection ID. IDs are consecutive, starting at 1.
        link: u64,
        /// The server's index, starting at 0.
        server: u32,
    },
    /// Send a request.
    Send {
        /// The connection ID.
        link: u64,
        /// The request's tag, which is echoed in its reply.
        tag: u64,
        /// The request.
        request: Request,
        /// The call that the request belongs to; `None` for the client's own requests.
        call: Option<u64>,
    },
    /// Close a connection.
    Close {
        /// The connection ID.
        link: u64,
    },
    /// Deliver an event to the application.
    Event(Event),
}

/// An event that the client reports to its driver, and that recipes consume.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Event {
    /// The client is connecting to a server.
    Connecting {
        /// The server's index, starting at 0.
        server: u32,
    },
    /// The client is connected and has a session. Queued calls are now sent.
    Connected {
        /// The server's index, starting at 0.
        server: u32,
        /// The session.
        session: SessionId,
        /// Whether the session existed before, with its ephemeral znodes.
        resumed: bool,
    },
    /// The connection was lost. The session may still be alive, and the client is trying to
    /// reconnect.
    Disconnected {
        /// The server's reason; `None` if the connection broke.
        reason: Option<CloseReason>,
    },
    /// The session may have expired: the server has answered no request sent within the last two
    /// thirds of the session timeout.
    Suspended {
        /// The session.
        session: SessionId,
    },
    /// A server replied after `Suspended`, so the session is still alive.
    Resumed {
        /// The session.
        session: SessionId,
    },
    /// The session has expired, and its ephemeral znodes and one-shot watches are gone. The next
    /// `Connected` names a new session.
    Expired {
        /// The expired session.
        session: SessionId,
    },
    /// The session was closed by a call. This is the last event.
    Closed {
        /// The closed session.
        session: SessionId,
    },
    /// A call has completed.
    Done {
        /// The ID that the caller assigned to the call.
        id: u64,
        /// The outcome.
        outcome: Outcome,
    },
    /// A watch fired, or the client detected a change that a watch missed while disconnected.
    Watch(WatchEvent),
    /// A persistent watch may have missed changes, so reread the znodes. Either the server's
    /// history does not go back far enough, or the server has refused to restore the watch. The
    /// client then retries every second, and reports this once more when it has succeeded.
    Missed {
        /// The path of the watch.
        path: String,
    },
}

/// The outcome of a call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Outcome {
    /// The server replied.
    Answered(Reply),
    /// The connection or the session ended before the reply. The request may have been executed.
    Unknown,
    /// The request was not sent, because the session ended first.
    Unsent,
}
