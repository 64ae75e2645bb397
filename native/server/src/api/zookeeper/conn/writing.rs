//! Methods of [`Connection`] that write its out-buffer, and close it once that is done.

use core::future::Future;
use core::task::{Context, Poll};
use core::time::Duration;
use std::io;
use std::os::fd::AsRawFd;
use std::time::SystemTime;

use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::outbox::Phase;
use super::{Connection, End, Stage};
use crate::api::transfer;
use crate::net::socket::{ABRUPT_LIMIT, CLOSING_LIMIT, Socket, closes_at_once};
use crate::telemetry::incidents::Incident;

/// An out-buffer that has grown beyond this size is taken from its connection once it is empty.
const KEPT_BYTES: usize = 16 << 10;
/// The server keeps one such buffer of at most this size, and lends it to the connection that reads
/// next.
const LENT_BYTES: usize = 256 << 10;

impl Connection {
    pub(super) fn socket(&self) -> Socket {
        Socket(self.stream.as_raw_fd())
    }

    /// Writes the out-buffer, as far as the socket accepts it and the session's lease permits.
    pub(super) fn write(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let out = &mut *self.out.borrow_mut();
        if out.flow.has_backlog() && out.closed.is_some_and(closes_at_once) {
            return Err(End::Late);
        }
        let conn = match self.stage {
            Stage::Open(id) => Some(id),
            _ => None,
        };
        let (had_output, socket) = (out.flow.unsent() > 0, self.socket());
        let (node, stream) = (&self.server.node, &mut self.stream);
        let is_flushed = transfer::write(&mut out.flow, (node, conn), (stream, socket), cx)?;
        if out.flow.unsent() > 0 {
            return Ok(());
        }
        if had_output {
            out.written = Some(SystemTime::now());
            let answered = out.flow.asked() - out.flow.unanswered();
            let server = &self.server.latency;
            server.measure(&out.latency, &mut self.marks, answered);
        }
        self.return_buffer(out.flow.output());
        match out.phase {
            Phase::Closing if is_flushed => Err(End::Done),
            _ => Ok(()),
        }
    }

    /// Gives an empty out-buffer to the server, if it is large.
    fn return_buffer(&self, buffer: &mut Vec<u8>) {
        if KEPT_BYTES < buffer.capacity() {
            let large = core::mem::take(buffer);
            if large.capacity() <= LENT_BYTES {
                let own = self.server.lent.replace(large);
                if own.capacity() <= KEPT_BYTES {
                    *buffer = own;
                }
            }
        }
    }

    /// Exchanges an empty out-buffer for the server's large one until the next write, so that long
    /// replies need no new memory.
    pub(super) fn borrow_buffer(&self) {
        let (mut out, mut lent) = (self.out.borrow_mut(), self.server.lent.borrow_mut());
        if out.flow.output().is_empty() && KEPT_BYTES < lent.capacity() {
            core::mem::swap(out.flow.output(), &mut lent);
        }
    }

    /// Ends a handshake or a close that takes too long.
    pub(super) fn watch_limit(&mut self, cx: &mut Context<'_>) -> Result<(), End> {
        let phase = self.out.borrow().phase;
        match (phase, self.stage) {
            (Phase::Handshake, _) | (_, Stage::Ending) => {}
            (Phase::Open | Phase::Parting, _) => self.limit = None,
            (Phase::Closing, stage) => {
                self.limit = Some(Box::pin(sleep(self.closing_limit())));
                if !self.is_abrupt() {
                    self.socket().buffer_much();
                }
                if let Stage::Open(id) = stage {
                    self.server.forget(id);
                }
                self.out.borrow_mut().flow.drop_input();
                self.stage = Stage::Ending;
            }
        }
        let Some(limit) = &mut self.limit else {
            return Ok(());
        };
        match limit.as_mut().poll(cx) {
            Poll::Ready(()) if self.stage == Stage::Ending => Err(End::Late),
            Poll::Ready(()) => {
                let login = self.server.node.limits().login;
                let why = format!("no session was opened within {login:?}");
                Err(End::CutOff(Incident::NoSession, why))
            }
            Poll::Pending => Ok(()),
        }
    }

    fn is_abrupt(&self) -> bool {
        self.out.borrow().closed.is_some_and(closes_at_once)
    }

    fn closing_limit(&self) -> Duration {
        if self.is_abrupt() {
            ABRUPT_LIMIT
        } else {
            CLOSING_LIMIT
        }
    }

    /// Ends a connection whose output is all written. After an outage, a client that does not close
    /// its end gets a reset.
    pub(super) async fn end_in_order(&mut self) {
        let begun = self.limit.as_ref().filter(|_| self.stage == Stage::Ending);
        let until = begun.map_or_else(
            || Instant::now() + self.closing_limit(),
            |closing| closing.deadline(),
        );
        if timeout_at(until, drain(&mut self.stream)).await.is_err() && self.is_abrupt() {
            self.socket().reset_on_close();
        }
    }
}

/// Closes a connection that has no session.
pub(in crate::api::zookeeper) async fn linger(stream: impl AsyncRead + AsyncWrite + Unpin) {
    // An error means that the connection has ended already.
    let _ = timeout(CLOSING_LIMIT, drain(stream)).await;
}

/// Closes our direction and waits for the client to close its own: closing both while the client's
/// bytes are unread would reset the connection, and the last reply could be lost.
async fn drain(mut stream: impl AsyncRead + AsyncWrite + Unpin) -> io::Result<()> {
    stream.shutdown().await?;
    let mut unread = [0; 1_024];
    while 0 < stream.read(&mut unread).await? {}
    Ok(())
}
