//! A non-blocking connection that carries frames, with or without TLS.

use core::error::Error;
use core::mem;
use core::net::SocketAddr;
use std::io::{self, ErrorKind, Read, Write};
use std::sync::Arc;

use mio::net::TcpStream;
use mio::{Interest, Token};
use rustls::client::Resumption;
use rustls::crypto::aws_lc_rs;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, ClientConnection, RootCertStore};

use crate::Context;

/// How much of a frame is kept: enough for a reply's header, or a session and its password.
const HEAD_BYTES: usize = 64;
/// On a limited link, a small buffer keeps the backlog at the server, as a real link does.
const LIMITED_BUFFER_BYTES: usize = 64 << 10;

/// Settings that trust this certificate, and make every handshake a full one with X25519, which
/// both servers support.
pub(crate) fn trusting(certificate: &str) -> Result<Arc<ClientConfig>, Box<dyn Error>> {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(certificate)?)?;
    let mut provider = aws_lc_rs::default_provider();
    provider.kx_groups = vec![aws_lc_rs::kx_group::X25519];
    let mut config = ClientConfig::builder_with_provider(provider.into())
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth();
    config.resumption = Resumption::disabled();
    Ok(config.into())
}

pub(crate) struct Connection {
    socket: TcpStream,
    tls: Option<Box<ClientConnection>>,
    unsent: Vec<u8>,
    frames: Frames,
}

impl Connection {
    pub(crate) fn open(context: &Context, server: SocketAddr, token: Token) -> io::Result<Self> {
        let mut socket = TcpStream::connect(server)?;
        socket.set_nodelay(true)?;
        if context.options.bytes_per_second.is_some() {
            rustix::net::sockopt::set_socket_recv_buffer_size(&socket, LIMITED_BUFFER_BYTES)?;
        }
        let interest = Interest::READABLE | Interest::WRITABLE;
        context.registry.register(&mut socket, token, interest)?;
        let secure = |config| ClientConnection::new(config, server.ip().into()).map(Box::new);
        let tls = context.options.tls.clone().map(secure).transpose();
        Ok(Self {
            socket,
            tls: tls.map_err(io::Error::other)?,
            unsent: Vec::new(),
            frames: Frames::default(),
        })
    }

    pub(crate) fn send(&mut self, bytes: &[u8]) -> io::Result<()> {
        match &mut self.tls {
            Some(tls) => tls.writer().write_all(bytes)?,
            None => self.unsent.extend(bytes),
        }
        self.flush()
    }

    fn flush(&mut self) -> io::Result<()> {
        while let Some(tls) = self.tls.as_mut().filter(|tls| tls.wants_write()) {
            tls.write_tls(&mut self.unsent)?;
        }
        while !self.unsent.is_empty()
            && let Some(length) = unless_blocked(self.socket.write(&self.unsent))?
        {
            self.unsent.drain(..length);
        }
        Ok(())
    }

    /// Reads once. Returns the number of bytes, and the heads of the frames that they complete.
    pub(crate) fn receive(&mut self, buffer: &mut [u8]) -> io::Result<(usize, Vec<Vec<u8>>)> {
        self.flush()?;
        let read = match &mut self.tls {
            Some(tls) => tls.read_tls(&mut self.socket),
            None => self.socket.read(buffer),
        };
        let mut heads = Vec::new();
        let length = match unless_blocked(read)? {
            None => return Ok((0, heads)),
            Some(0) => return Err(io::Error::other("the server closed the connection")),
            Some(length) => length,
        };
        if let Some(tls) = &mut self.tls {
            tls.process_new_packets().map_err(io::Error::other)?;
            while let Some(plain @ 1..) = unless_blocked(tls.reader().read(buffer))? {
                self.frames.push(&buffer[..plain], &mut heads);
            }
        } else {
            self.frames.push(&buffer[..length], &mut heads);
        }
        Ok((length, heads))
    }
}

fn unless_blocked(result: io::Result<usize>) -> io::Result<Option<usize>> {
    match result {
        Err(error) if error.kind() == ErrorKind::WouldBlock => Ok(None),
        result => result.map(Some),
    }
}

/// Splits a stream into frames, and keeps only their heads, so large replies cost no memory.
#[derive(Default)]
struct Frames {
    head: Vec<u8>,
    /// The missing bytes of the current frame; `None` while `head` collects its length.
    missing: Option<usize>,
}

impl Frames {
    fn push(&mut self, mut bytes: &[u8], heads: &mut Vec<Vec<u8>>) {
        while !bytes.is_empty() {
            let wanted = self.missing.unwrap_or_else(|| 4 - self.head.len());
            let (part, rest) = bytes.split_at(wanted.min(bytes.len()));
            bytes = rest;
            let room = HEAD_BYTES - self.head.len();
            self.head.extend(&part[..part.len().min(room)]);
            if let Some(missing) = &mut self.missing {
                *missing -= part.len();
            } else if let Ok(length) = self.head[..].try_into() {
                self.missing = Some(u32::from_be_bytes(length) as usize);
                self.head.clear();
            }
            if self.missing.take_if(|missing| *missing == 0).is_some() {
                heads.push(mem::take(&mut self.head));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_rig::wire::Jute;

    use super::*;

    #[test]
    fn frames_are_found_however_the_stream_is_split() {
        let stream = [vec![1; 3], vec![2; 500], vec![3; 4]].map(|body| Jute(body).framed());
        for size in [1, 3, 7, 1_000] {
            let (mut frames, mut heads) = (Frames::default(), Vec::new());
            for chunk in stream.concat().chunks(size) {
                frames.push(chunk, &mut heads);
            }
            assert_eq!(heads, [vec![1; 3], vec![2; HEAD_BYTES], vec![3; 4]]);
        }
    }
}
