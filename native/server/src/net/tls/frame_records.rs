//! Ends a TLS record with each frame of ZooKeeper's protocol.
//!
//! kazoo reads one frame and then waits on its socket. A second frame in the same record would stay
//! in its TLS buffer until the next ping. The records still share system calls.

use core::pin::Pin;
use core::task::{Context, Poll, ready};
use std::io::{self, Write};
use std::os::fd::{AsRawFd, RawFd};

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

pub(super) struct FrameRecords {
    stream: TlsStream<TcpStream>,
    /// The bytes of the current frame that have not been written yet.
    left: usize,
}

impl FrameRecords {
    pub(super) const fn new(stream: TlsStream<TcpStream>) -> Self {
        Self { stream, left: 0 }
    }
}

/// Writes each frame separately until `records` is full, and returns how many bytes it consumed.
/// The text of a four-letter word's reply reads as one very long frame.
fn write_frames(records: &mut impl Write, bytes: &[u8], left: &mut usize) -> io::Result<usize> {
    let mut rest = bytes;
    while !rest.is_empty() {
        if *left == 0 {
            let length = rest
                .first_chunk()
                .map_or(0, |header| u32::from_be_bytes(*header));
            *left = length.saturating_add(4) as usize;
        }
        let taken = records.write(&rest[..rest.len().min(*left)])?;
        if taken == 0 {
            break;
        }
        *left -= taken;
        rest = &rest[taken..];
    }
    Ok(bytes.len() - rest.len())
}

impl AsyncWrite for FrameRecords {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        ready!(self.as_mut().poll_flush(cx))?;
        let Self { stream, left } = &mut *self;
        let taken = write_frames(&mut stream.get_mut().1.writer(), bytes, left)?;
        // What the socket does not accept now goes out with the next write or flush.
        let _ = self.poll_flush(cx)?;
        Poll::Ready(Ok(taken))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(cx)
    }
}

impl AsyncRead for FrameRecords {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(cx, buffer)
    }
}

impl AsRawFd for FrameRecords {
    fn as_raw_fd(&self) -> RawFd {
        self.stream.as_raw_fd()
    }
}
