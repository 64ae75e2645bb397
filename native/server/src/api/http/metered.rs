//! Wraps the stream of an HTTP connection, so that the connection's task can see the progress of
//! hyper's writes.

use core::pin::Pin;
use core::sync::atomic::Ordering::Relaxed;
use core::sync::atomic::{AtomicBool, AtomicUsize};
use core::task::{Context, Poll, ready};
use std::io::{self, IoSlice};
use std::os::fd::AsRawFd;
use std::sync::Arc;

use otterkeeper_node::flow::Socket as _;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::{Sleep, sleep};

use crate::net::socket::{CLOSING_LIMIT, Socket};
use crate::net::stream::Stream;

/// What the stream shares with the task. hyper demands a stream that can move between threads.
#[derive(Default)]
pub(super) struct Meter {
    written: AtomicUsize,
    is_blocked: AtomicBool,
    has_unread_body: AtomicBool,
}

impl Meter {
    /// The bytes that were written since the last call.
    pub(super) fn take_written(&self) -> usize {
        self.written.swap(0, Relaxed)
    }

    /// Whether output is waiting for room in the socket.
    pub(super) fn is_blocked(&self) -> bool {
        self.is_blocked.load(Relaxed)
    }

    pub(super) fn set_unread_body(&self, is_unread: bool) {
        self.has_unread_body.store(is_unread, Relaxed);
    }
}

pub(super) struct Metered {
    stream: Stream,
    meter: Arc<Meter>,
    /// Set once the output has been shut down and the remaining input is being discarded.
    draining: Option<Pin<Box<Sleep>>>,
}

impl Metered {
    pub(super) const fn new(stream: Stream, meter: Arc<Meter>) -> Self {
        Self {
            stream,
            meter,
            draining: None,
        }
    }

    fn record(&self, written: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        match written {
            Poll::Ready(Ok(bytes)) => drop(self.meter.written.fetch_add(bytes, Relaxed)),
            Poll::Ready(Err(_)) => {}
            Poll::Pending => self.meter.is_blocked.store(true, Relaxed),
        }
        written
    }

    /// Discards input until the client closes the connection.
    fn poll_drained(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let mut scratch = [0; 8 << 10];
        loop {
            let mut buffer = ReadBuf::new(&mut scratch);
            let read = ready!(Pin::new(&mut self.stream).poll_read(cx, &mut buffer));
            if read.is_err() || buffer.filled().is_empty() {
                return Poll::Ready(());
            }
        }
    }
}

impl AsyncRead for Metered {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Metered {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write(cx, bytes);
        self.record(written)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let written = Pin::new(&mut self.stream).poll_write_vectored(cx, parts);
        self.record(written)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let flushed = Pin::new(&mut self.stream).poll_flush(cx);
        self.meter.is_blocked.store(flushed.is_pending(), Relaxed);
        flushed
    }

    /// Closing a socket with unread input resets the connection, and a client that is still sending
    /// would never see why it was refused.
    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.draining.is_none() {
            let shut = Pin::new(&mut self.stream).poll_shutdown(cx);
            self.meter.is_blocked.store(shut.is_pending(), Relaxed);
            ready!(shut)?;
            let has_input = Socket(self.stream.as_raw_fd()).unread() > 0;
            if !has_input && !self.meter.has_unread_body.load(Relaxed) {
                return Poll::Ready(Ok(()));
            }
        }
        let limit = self
            .draining
            .get_or_insert_with(|| Box::pin(sleep(CLOSING_LIMIT)));
        if limit.as_mut().poll(cx).is_pending() {
            ready!(self.poll_drained(cx));
        }
        Poll::Ready(Ok(()))
    }
}
