//! The I/O that the connections of both client protocols do for the core's [`Connection`].

use core::pin::Pin;
use core::task::{Context, Poll};
use core::time::Duration;
use std::io;

use otterkeeper_node::base::id::ConnId;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flow::{Connection, Eviction, TooLong};
use tokio::io::AsyncWrite;
use tokio::time::{Sleep, sleep};

use crate::driver::NodeHandle;
use crate::net::socket::Socket;
use crate::telemetry::incidents::Incident;

/// Why a connection cannot continue.
pub(super) enum Broken {
    /// The client closed the connection, or the socket failed.
    Gone,
    /// It must be reset, and drop its buffers. The message describes what the client did.
    Evicted(Incident, String),
}

impl From<io::Error> for Broken {
    fn from(_: io::Error) -> Self {
        Self::Gone
    }
}

impl From<Eviction> for Broken {
    fn from(eviction: Eviction) -> Self {
        let (incident, why) = describe_eviction(eviction);
        Self::Evicted(incident, why)
    }
}

/// The incident for an eviction, and its cause as a sentence about the client.
pub(super) fn describe_eviction(eviction: Eviction) -> (Incident, String) {
    let why = match eviction {
        Eviction::StalledReader => "it has stopped reading its replies".into(),
        Eviction::SlowReader => "it was among the slowest readers while other reads waited for a \
             share of --memory-bytes"
            .into(),
        Eviction::TooManyEvents => {
            "it was furthest behind when unsent events exceeded their share of --memory-bytes"
                .into()
        }
        Eviction::Overrun(unsent) => format!("it left {unsent} bytes of replies unread"),
        Eviction::StalledRequest => {
            let why = "it has stopped in the middle of a request";
            return (Incident::StalledRequest, why.into());
        }
    };
    (Incident::SlowReader, why)
}

/// Why a request is refused, as a sentence about the client.
pub(super) fn describe_too_long(request: TooLong) -> String {
    let TooLong { length, limit, .. } = request;
    let event = if request.has_session {
        "a login"
    } else {
        "a session is open"
    };
    format!("it sent a request of {length} bytes, but the limit before {event} is {limit}")
}

/// Writes as much of a connection's output as it permits. Returns whether everything is written.
pub(super) fn write(
    flow: &mut Connection,
    (node, conn): (&NodeHandle, Option<ConnId>),
    (stream, socket): (&mut (impl AsyncWrite + Unpin), Socket),
    cx: &mut Context<'_>,
) -> Result<bool, Broken> {
    let written = flow.write(&socket, node, |bytes| {
        match Pin::new(&mut *stream).poll_write(cx, bytes)? {
            Poll::Ready(0) => Err(Broken::Gone),
            written => Ok(written),
        }
    })?;
    if let Some(conn) = conn.filter(|_| written > 0) {
        node.count_bytes(conn, written);
    }
    // With TLS, the last bytes may still wait for the socket.
    Ok(flow.unsent() == 0 && Pin::new(stream).poll_flush(cx)?.is_ready())
}

/// Wakes a connection at the time that it has asked for. The timer is kept, because a busy
/// connection asks for the same time again and again.
#[derive(Default)]
pub(super) struct Timer(Option<(Time, Pin<Box<Sleep>>)>);

impl Timer {
    pub(super) fn wake_at(&mut self, time: Time, node: &NodeHandle, cx: &mut Context<'_>) {
        self.0
            .take_if(|(set, timer)| *set != time || timer.is_elapsed());
        let left = || Duration::from_micros(time.since(node.now()).0);
        let start = || (time, Box::pin(sleep(left())));
        let (_, timer) = self.0.get_or_insert_with(start);
        if timer.as_mut().poll(cx).is_ready() {
            cx.waker().wake_by_ref();
        }
    }
}
