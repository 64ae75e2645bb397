//! The events of a session, as a program reads them.

use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::sync::Arc;

use futures_util::Stream;
use otterkeeper_protocol::base::id::SessionId;
use otterkeeper_protocol::client::Event;
use otterkeeper_protocol::request::{CloseReason, WatchEvent};
use tokio::sync::mpsc;

/// A session state change or a watch notification.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum SessionEvent {
    /// The client is connecting to a server.
    Connecting {
        /// The server, as `HOST:PORT`.
        server: String,
    },
    /// The client is connected and has a session.
    Connected {
        /// The server, as `HOST:PORT`.
        server: String,
        /// The session ID.
        session: SessionId,
        /// Whether an existing session was resumed. A new one has no one-shot watches or ephemeral
        /// znodes.
        resumed: bool,
    },
    /// The connection was lost, and the client is trying to reconnect.
    Disconnected {
        /// The reason that the server gave, if any.
        reason: Option<CloseReason>,
    },
    /// The session may have expired: no server has replied for two thirds of the session timeout.
    Suspended,
    /// A server replied after `Suspended`, so the session is still alive.
    Resumed,
    /// The session expired. Its ephemeral znodes and one-shot watches are gone. The client opens a
    /// new session, in which its persistent watches continue.
    Expired {
        /// The expired session.
        session: SessionId,
    },
    /// The session was closed. This is the last event.
    Closed {
        /// The closed session.
        session: SessionId,
    },
    /// A watch fired.
    Watch(WatchEvent),
    /// A persistent watch may have missed changes, so read the znodes again.
    WatchOverflow {
        /// The path of the watch.
        path: String,
    },
}

/// A subscription to session and watch events, returned by
/// [`Client::events`](crate::Client::events).
///
/// If the client is connected, the first event is [`SessionEvent::Connected`]. This type also
/// implements `Stream`.
///
/// Events are buffered without limit, so drop the subscription when you stop reading from it.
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

    /// Waits for the next event. Returns `None` once the client is closed.
    ///
    /// This method is cancel safe: dropping the future loses no events.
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
            Event::Suspended { .. } => SessionEvent::Suspended,
            Event::Resumed { .. } => SessionEvent::Resumed,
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
