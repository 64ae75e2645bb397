//! A connection of this server, with TLS or without.

use core::pin::Pin;
use core::task::{Context, Poll};
use std::io::{self, IoSlice};
use std::os::fd::{AsRawFd, RawFd};
use std::sync::Arc;

use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;

use super::plain_connections::Listed;

/// The TLS channel binding: a value that both ends know, and that is unique to the connection.
pub(crate) type Binding = [u8; 32];

/// The protocol of a port.
#[derive(Clone, Copy)]
pub(crate) enum Protocol {
    /// HTTP, which members use too.
    Http,
    ZooKeeper,
}

/// What the other end of a connection has proved by TLS.
#[derive(Clone, Default, Debug)]
pub(crate) struct Proof {
    /// Absent without TLS.
    pub(crate) binding: Option<Binding>,
    /// The subject of its certificate, if it has shown that of a client.
    pub(crate) subject: Option<Arc<str>>,
    /// Whether its certificate is that of a member.
    pub(crate) is_member: bool,
}

/// The traits of a TLS stream.
pub(crate) trait Encrypted: AsyncRead + AsyncWrite + AsRawFd + Unpin + Send {}

impl<T: AsyncRead + AsyncWrite + AsRawFd + Unpin + Send> Encrypted for T {}

pub(crate) enum Stream {
    Plain(TcpStream),
    /// Without TLS, although this server has a certificate.
    Tolerated {
        stream: TcpStream,
        _listed: Box<Listed>,
    },
    Encrypted(Box<dyn Encrypted>),
}

impl Stream {
    pub(crate) const fn is_encrypted(&self) -> bool {
        matches!(self, Self::Encrypted(_))
    }
}

impl AsRawFd for Stream {
    fn as_raw_fd(&self) -> RawFd {
        match self {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => stream.as_raw_fd(),
            Self::Encrypted(stream) => stream.as_raw_fd(),
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => {
                Pin::new(stream).poll_read(cx, buffer)
            }
            Self::Encrypted(stream) => Pin::new(stream).poll_read(cx, buffer),
        }
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => {
                Pin::new(stream).poll_write(cx, bytes)
            }
            Self::Encrypted(stream) => Pin::new(stream).poll_write(cx, bytes),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        parts: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => {
                Pin::new(stream).poll_write_vectored(cx, parts)
            }
            Self::Encrypted(stream) => Pin::new(stream).poll_write_vectored(cx, parts),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => stream.is_write_vectored(),
            Self::Encrypted(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => Pin::new(stream).poll_flush(cx),
            Self::Encrypted(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(stream) | Self::Tolerated { stream, .. } => {
                Pin::new(stream).poll_shutdown(cx)
            }
            Self::Encrypted(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}
