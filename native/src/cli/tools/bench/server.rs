//! A server under test: its address, and how connections to it are secured.

use core::net::SocketAddr;
use std::io::{self, Read, Write};
use std::net::ToSocketAddrs;

use anyhow::Context;

#[cfg(feature = "tls")]
use super::tls::Tls;

pub(super) struct Server {
    /// `HOST:PORT`, as the user gave it.
    pub(super) name: String,
    pub(super) address: SocketAddr,
    /// The request that logs a new connection in, if any.
    pub(super) login: Vec<u8>,
    #[cfg(feature = "tls")]
    pub(super) tls: Option<std::sync::Arc<rustls::ClientConfig>>,
}

impl Server {
    /// A server without TLS or a login.
    pub(super) fn resolve(name: &str) -> anyhow::Result<Self> {
        let address = name
            .to_socket_addrs()
            .with_context(|| format!("{name} is not HOST:PORT"))?
            .next()
            .with_context(|| format!("{name} does not resolve to an address"))?;
        Ok(Self {
            name: name.to_owned(),
            address,
            login: Vec::new(),
            #[cfg(feature = "tls")]
            tls: None,
        })
    }

    pub(super) fn stream<S>(&self, socket: S) -> io::Result<Stream<S>> {
        Ok(Stream {
            socket,
            #[cfg(feature = "tls")]
            tls: {
                let (host, _port) = self.name.rsplit_once(':').unwrap_or_default();
                let host = host.trim_matches(['[', ']']);
                self.tls
                    .as_ref()
                    .map(|tls| Tls::new(tls, host).map(Box::new))
                    .transpose()?
            },
        })
    }
}

/// A connection with or without TLS.
pub(super) struct Stream<S> {
    pub(super) socket: S,
    #[cfg(feature = "tls")]
    tls: Option<Box<Tls>>,
}

impl<S> Stream<S> {
    pub(super) const fn is_plain(&self) -> bool {
        #[cfg(feature = "tls")]
        if self.tls.is_some() {
            return false;
        }
        true
    }
}

impl<S: Read + Write> Read for Stream<S> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.read(&mut self.socket, into);
        }
        self.socket.read(into)
    }
}

impl<S: Write> Write for Stream<S> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.write(&mut self.socket, bytes);
        }
        self.socket.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        #[cfg(feature = "tls")]
        if let Some(tls) = &mut self.tls {
            return tls.flush(&mut self.socket);
        }
        Ok(())
    }
}
