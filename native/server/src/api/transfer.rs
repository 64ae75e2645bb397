//! How the connections of both client protocols write their output, and how long a request may be
//! before its client has been admitted.

use core::pin::Pin;
use core::task::{Context, Poll};
use std::io;

use otterkeeper_node::base::id::ConnId;
pub(super) use otterkeeper_node::flow::BEFORE_SESSION_BYTES;
use otterkeeper_node::flow::{Eviction, LengthCheck, Output, SendBuffer, Window, check_length};
use tokio::io::AsyncWrite;

use crate::driver::{Account, NodeHandle, describe_eviction};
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
        Self::Evicted(incident, why.into())
    }
}

/// A connection that has output to write.
pub(super) struct Sender<'a> {
    pub(super) node: &'a NodeHandle,
    pub(super) account: &'a Account,
    /// Absent while the node does not know the connection.
    pub(super) conn: Option<ConnId>,
    pub(super) socket: Option<Socket>,
    /// Whether a client that makes room in a full socket counts as alive.
    pub(super) is_alive_by_reading: bool,
}

impl Sender<'_> {
    /// Writes the buffer as far as the socket accepts it and the session's lease permits. Returns
    /// whether everything is written.
    pub(super) fn write(
        &self,
        stream: &mut (impl AsyncWrite + Unpin),
        buffer: &mut SendBuffer,
        window: &mut Window,
        cx: &mut Context<'_>,
    ) -> Result<bool, Broken> {
        self.account.check()?;
        let may_write = match self.conn {
            Some(conn) if buffer.is_backlog() => {
                let has_made_room =
                    || buffer.was_blocked() && self.socket.is_none_or(Socket::has_room);
                self.node.may_send_backlog(conn, has_made_room)
            }
            _ => true,
        };
        let before = buffer.unsent().len();
        while may_write && !buffer.unsent().is_empty() {
            match Pin::new(&mut *stream).poll_write(cx, buffer.unsent())? {
                Poll::Ready(0) => return Err(Broken::Gone),
                Poll::Ready(len) => {
                    let has_made_room = buffer.took(len, window.limits());
                    if let Some(conn) = self
                        .conn
                        .filter(|_| has_made_room && self.is_alive_by_reading)
                    {
                        self.node.touch(conn);
                    }
                }
                Poll::Pending => {
                    buffer.block(window.limits());
                    break;
                }
            }
        }
        let unsent = buffer.unsent().len();
        if window.is_overrun(unsent) {
            let why = format!("it left {unsent} bytes of replies unread");
            return Err(Broken::Evicted(Incident::SlowReader, why));
        }
        window.took(before - unsent);
        if let Some(conn) = self.conn.filter(|_| unsent < before) {
            self.node.count_bytes(conn, before - unsent);
        }
        let output = Output {
            taken: before - unsent,
            ..window.output(unsent)
        };
        self.account.report_output(output, self.socket);
        // With TLS, the last bytes may still wait for the socket.
        Ok(unsent == 0 && Pin::new(stream).poll_flush(cx)?.is_ready())
    }
}

/// Whether a request of this length is allowed. If that is not known yet, the task is woken later.
///
/// # Errors
/// If the request is too long for a client that has not logged in, as a sentence about the client.
pub(super) fn is_length_allowed(
    (node, conn): (&NodeHandle, ConnId),
    window: &Window,
    length: usize,
) -> Result<bool, String> {
    match check_length(length, window, || {
        node.with_view(|view| view.is_admitted(conn))
    }) {
        LengthCheck::Allowed => Ok(true),
        LengthCheck::Undecided => Ok(false),
        LengthCheck::TooLong(limit) => Err(format!(
            "it sent a request of {length} bytes, but the limit before a login is {limit}"
        )),
    }
}

/// Why a first request is refused, as a sentence about the client.
pub(super) fn too_long_before_session(length: usize) -> String {
    format!(
        "it sent a request of {length} bytes, but the limit before a session is open is \
         {BEFORE_SESSION_BYTES}"
    )
}
