//! The events of a session, as a program reads them.

use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::sync::Arc;

use futures_util::Stream;
use otterkeeper_protocol::base::id::SessionId;
use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::request::{CloseReason, WatchEvent};
use tokio::sync::mpsc;

/// What happens to a session and its watches.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SessionEvent {
    /// The client connects to a server.
    Connecting {
        /// The server, as `HOST:PORT`.
        server: String,
    },
    /// The session is attached to a server.
    Connected {
        /// The server, as `HOST:PORT`.
        server: String,
        /// The session's id.
        session: SessionId,
        /// Whether the session existed before. A new session has no watches and no ephemeral znodes.
        resumed: bool,
    },
    /// The connection ended. The client looks for another server.
    Disconnected {
        /// The reason that the server gave, if any.
        reason: Option<CloseReason>,
    },
    /// The session may have expired: no server has replied for two thirds of the session timeout.
    Suspended,
    /// The session exists: a server has replied after `Suspended`.
    Resumed,
    /// The session expired. Its ephemeral znodes and watches are gone, and the client opens a new session.
    Expired {
        /// The expired session.
        session: SessionId,
    },
    /// The session was closed. No event follows.
    Closed {
        /// The closed session.
        session: SessionId,
    },
    /// A watch fired.
    Watch(WatchEvent),
    /// A persistent watch may have missed changes, because the server's history does not reach back far enough.
    WatchOverflow {
        /// The path of the watch.
        path: String,
    },
}

/// The events of a session. The first one is [`SessionEvent::Connected`] if the session is attached.
///
/// The queue of events has no limit, so drop a value that is not read. It is a `Stream` too.
#[derive(Debug)]
pub struct Events {
    events: mpsc::UnboundedReceiver<Event>,
    servers: Arc<[String]>,
}

impl Events {
    pub(crate) const fn new(
        events: mpsc::UnboundedReceiver<Event>,
        servers: Arc<[String]>,
    ) -> Self {
        Self { events, servers }
    }

    /// Waits for the next event; `None` when the client is closed. No event is lost if the future is dropped.
    pub async fn next_event(&mut self) -> Option<SessionEvent> {
        loop {
            let event = self.receive().await?;
            if let Some(event) = self.translated(event) {
                return Some(event);
            }
        }
    }

    pub(crate) async fn receive(&mut self) -> Option<Event> {
        self.events.recv().await
    }

    /// The event for the program; `None` for the outcome of a call, which the caller gets.
    fn translated(&self, event: Event) -> Option<SessionEvent> {
        let address = |server: u32| self.servers[server as usize].clone();
        Some(match event {
            Event::Connecting { server } => SessionEvent::Connecting {
                server: address(server),
            },
            Event::Connected {
                server,
                session,
                resumed,
            } => SessionEvent::Connected {
                server: address(server),
                session,
                resumed,
            },
            Event::Disconnected { reason } => SessionEvent::Disconnected { reason },
            Event::Unsure { .. } => SessionEvent::Suspended,
            Event::Sure { .. } => SessionEvent::Resumed,
            Event::Expired { session } => SessionEvent::Expired { session },
            Event::Closed { session } => SessionEvent::Closed { session },
            Event::Watch(event) => SessionEvent::Watch(event),
            Event::Missed { path } => SessionEvent::WatchOverflow { path },
            Event::Done { .. } => return None,
        })
    }
}

impl Stream for Events {
    type Item = SessionEvent;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        loop {
            let Some(event) = ready!(self.events.poll_recv(context)) else {
                return Poll::Ready(None);
            };
            if let Some(event) = self.translated(event) {
                return Poll::Ready(Some(event));
            }
        }
    }
}
