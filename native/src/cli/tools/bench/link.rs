//! A blocking connection with a session, for tasks that need no speed: creating znodes, finding the roles of
//! servers, and measuring a failover.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, Read, Write};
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
    stream: Stream<TcpStream>,
    session: Session,
    /// Number of the next request.
    xid: i32,
    /// Number of the next expected reply.
    expected: i32,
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
            stream,
            session,
            xid,
            expected,
            input: Vec::new(),
            output: Vec::new(),
        };
        let body = link.frame()?;
        let Some(session) = Session::parse(&body)? else {
            return Err(io::Error::new(
                io::ErrorKind::NotFound,
                "the session has expired",
            ));
        };
        link.session = session;
        if !server.login.is_empty() {
            link.stream.write_all(&server.login)?;
            if wire::reply(&link.frame()?)? != (wire::AUTH_XID, 0) {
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
        self.stream.write_all(&self.output)?;
        self.output.clear();
        let (xid, error) = wire::reply(&self.frame()?)?;
        if xid != self.expected {
            return Err(io::Error::other(format!(
                "received reply {xid} instead of {}",
                self.expected
            )));
        }
        self.expected = self.expected.wrapping_add(1);
        Ok(error)
    }

    /// Closes the session. An error does not matter, because the session expires anyway.
    pub(super) fn close(mut self) {
        let _gone_anyway = self.call(&Template::close(), b"", 0);
    }

    fn frame(&mut self) -> io::Result<Vec<u8>> {
        self.stream.flush()?;
        loop {
            if let Some((body, length)) = wire::frame(&self.input)? {
                let body = body.to_vec();
                self.input.drain(..length);
                return Ok(body);
            }
            let mut chunk = [0; 4_096];
            let count = self.stream.read(&mut chunk)?;
            if count == 0 {
                return Err(io::ErrorKind::ConnectionAborted.into());
            }
            self.input.extend_from_slice(&chunk[..count]);
        }
    }
}
