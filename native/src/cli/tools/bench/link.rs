//! A blocking connection with a session, for everything but the pipelined loads.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, BufReader, Read, Write};
use std::net::TcpStream;

use super::server::{Server, Stream};
use super::wire::{self, Session, Template};

/// Session timeout in milliseconds.
pub(super) const SESSION_MS: u32 = 30_000;

/// Asks a server with the four-letter word `srvr` whether it is a follower.
pub(super) fn is_follower(server: SocketAddr) -> io::Result<bool> {
    let wait = Duration::from_secs(2);
    let mut stream = TcpStream::connect_timeout(&server, wait)?;
    stream.set_read_timeout(Some(wait))?;
    stream.write_all(b"srvr")?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    let mode = text.lines().find_map(|line| line.strip_prefix("Mode: "));
    Ok(mode == Some("follower"))
}

pub(super) struct Link {
    stream: BufReader<Stream<TcpStream>>,
    session: Session,
    /// Number of the next request.
    xid: i32,
    /// Number of the next expected reply.
    expected: i32,
    /// The events that have arrived and were not awaited yet.
    events: u32,
    /// The last frame.
    input: Vec<u8>,
    output: Vec<u8>,
}

impl Link {
    /// Opens a session, or resumes `session`. `silence` limits the wait for each reply.
    pub(super) fn open(server: &Server, session: Session, silence: Duration) -> io::Result<Self> {
        let socket = TcpStream::connect_timeout(&server.address, silence)?;
        socket.set_nodelay(true)?;
        socket.set_read_timeout(Some(silence))?;
        let mut stream = server.stream(socket)?;
        stream.write_all(&wire::connect(&session, SESSION_MS))?;
        let (xid, expected) = (1, 1);
        let mut link = Self {
            stream: BufReader::with_capacity(64 << 10, stream),
            session,
            xid,
            expected,
            events: 0,
            input: Vec::new(),
            output: Vec::new(),
        };
        let Some(session) = Session::parse(link.frame()?)? else {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                "the session has expired",
            ));
        };
        link.session = session;
        if !server.login.is_empty() {
            link.stream.get_mut().write_all(&server.login)?;
            if wire::reply(link.frame()?)? != (wire::AUTH_XID, 0) {
                return Err(io::Error::other("the server rejected --auth"));
            }
        }
        Ok(link)
    }

    pub(super) fn session(&self) -> Session {
        self.session
    }

    /// Sends a request and returns the error code of its reply, or 0.
    pub(super) fn call(&mut self, request: &Template, path: &[u8], count: u64) -> io::Result<i32> {
        self.queue(request, path, count);
        self.answer()
    }

    /// Queues a request, which the next `answer` sends.
    pub(super) fn queue(&mut self, request: &Template, path: &[u8], count: u64) {
        request.put(self.xid, path, count, &mut self.output);
        self.xid = self.xid.wrapping_add(1);
    }

    /// Sends all queued requests and waits for one reply.
    pub(super) fn answer(&mut self) -> io::Result<i32> {
        self.stream.get_mut().write_all(&self.output)?;
        self.output.clear();
        let (xid, error) = loop {
            match wire::reply(self.frame()?)? {
                (wire::EVENT_XID, _) => self.events += 1,
                reply => break reply,
            }
        };
        if xid != self.expected {
            return Err(io::Error::other(format!(
                "received reply {xid} instead of {}",
                self.expected
            )));
        }
        self.expected = self.expected.wrapping_add(1);
        Ok(error)
    }

    /// The reply that `answer` has just received.
    pub(super) fn reply(&self) -> &[u8] {
        &self.input
    }

    /// Waits for a watch's event, unless one has come already. No request may be outstanding.
    pub(super) fn await_event(&mut self) -> io::Result<()> {
        if self.events > 0 {
            self.events -= 1;
        } else if wire::reply(self.frame()?)?.0 != wire::EVENT_XID {
            return Err(io::Error::other("received a reply instead of an event"));
        }
        Ok(())
    }

    /// Closes the session. An error does not matter, because the session expires anyway.
    pub(super) fn close(mut self) {
        let _gone_anyway = self.call(&Template::close(), b"", 0);
    }

    fn frame(&mut self) -> io::Result<&[u8]> {
        let closed = |error: io::Error| match error.kind() {
            io::ErrorKind::UnexpectedEof => io::ErrorKind::ConnectionAborted.into(),
            _ => error,
        };
        self.stream.get_mut().flush()?;
        let mut prefix = [0; 4];
        self.stream.read_exact(&mut prefix).map_err(closed)?;
        self.input.resize(wire::frame_length(prefix)?, 0);
        self.stream.read_exact(&mut self.input).map_err(closed)?;
        Ok(&self.input)
    }
}
