//! A session that the mirror holds on a client port of ZooKeeper, to learn whether existing
//! connections survive the fence. ZooKeeper would close a connection without a session by itself.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::thread;
use std::time::Instant;

use otterkeeper_node::lifecycle::Held;

use super::jute_stream::Input;
use super::probe::TIMEOUT;
use crate::net::jute::{Decode, Write as _};

const TIMEOUT_MS: i32 = 10_000;
const PING_EVERY: Duration = Duration::from_millis(500);
/// The pause after a port has accepted a connection but given no session, which ZooKeeper logs.
const RETRY_AFTER: Duration = Duration::from_secs(3);
/// The length, xid and operation of a ping.
const PING: [i32; 3] = [8, -2, 11];
/// A reply to it has a length, an xid, a zxid and an error code.
const PONG_BYTES: usize = 20;
/// ZooKeeper's error code for a request without the login that it demands.
const LOGIN_REQUIRED: i32 = -124;

/// Keeps a session open until it is dropped.
pub(super) struct Holder(Arc<Mutex<Port>>);

struct Port {
    socket: SocketAddr,
    connection: Option<Connection>,
    /// The last session, unless the port has since accepted a connection without giving one.
    session: Option<u64>,
    /// Whether ZooKeeper has closed the last session because it had not logged in.
    needs_login: bool,
    retry_at: Instant,
}

struct Connection {
    stream: TcpStream,
    timeout: Duration,
    heard_at: Instant,
    needs_login: bool,
}

fn lock(port: &Mutex<Port>) -> MutexGuard<'_, Port> {
    port.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Holder {
    /// Returns after the first attempt.
    pub(super) fn start(socket: SocketAddr) -> Self {
        let mut port = Port {
            socket,
            connection: None,
            session: None,
            needs_login: false,
            retry_at: Instant::now(),
        };
        port.connect();
        let port = Arc::new(Mutex::new(port));
        let shared = Arc::downgrade(&port);
        thread::spawn(move || {
            loop {
                thread::sleep(PING_EVERY);
                let Some(port) = shared.upgrade() else { return };
                let mut port = lock(&port);
                if port.test() != Held::Alive && Instant::now() >= port.retry_at {
                    port.connect();
                }
            }
        });
        Self(port)
    }

    pub(super) fn test(&self) -> Held {
        lock(&self.0).test()
    }

    pub(super) fn needs_login(&self) -> bool {
        lock(&self.0).needs_login
    }

    pub(super) fn session(&self) -> Option<u64> {
        lock(&self.0).session
    }
}

impl Port {
    fn connect(&mut self) {
        if let Ok(stream) = TcpStream::connect_timeout(&self.socket, TIMEOUT) {
            (self.connection, self.session) = Connection::open(stream).ok().unzip();
            if self.session.is_none() {
                self.retry_at = Instant::now() + RETRY_AFTER;
            }
        }
    }

    fn test(&mut self) -> Held {
        if let Some(connection) = &mut self.connection {
            let is_alive = connection.is_alive();
            self.needs_login = connection.needs_login || self.needs_login && !is_alive;
            if self.needs_login {
                self.retry_at = Instant::now() + RETRY_AFTER;
            }
            self.connection.take_if(|_| !is_alive);
        }
        match (&self.connection, self.session) {
            (Some(_), _) => Held::Alive,
            // ZooKeeper itself has cut it, which proves nothing about the firewall.
            (None, _) if self.needs_login => Held::Never,
            (None, Some(_)) => Held::Cut,
            (None, None) => Held::Never,
        }
    }
}

impl Connection {
    fn open(mut stream: TcpStream) -> io::Result<(Self, u64)> {
        stream.set_read_timeout(Some(TIMEOUT))?;
        let mut request = Vec::new();
        request.frame(|out| {
            // The protocol's version, the last zxid, the timeout, and no session or password.
            out.int(0);
            out.long(0);
            out.int(TIMEOUT_MS);
            out.long(0);
            out.buffer(Some(&[0; 16]));
            out.bool(false);
        });
        stream.write_all(&request)?;
        let mut reply = [0; 41];
        stream.read_exact(&mut reply)?;
        let mut input = Input::new(&reply[..]);
        let (37, 0, timeout_ms @ 1..) = (input.int()?, input.int()?, input.int()?) else {
            return Err(ErrorKind::InvalidData.into());
        };
        let timeout = Duration::from_millis(timeout_ms.unsigned_abs().into());
        Ok((
            Self {
                stream,
                timeout,
                heard_at: Instant::now(),
                needs_login: false,
            },
            input.number()?,
        ))
    }

    /// A firewall resets a connection only when a packet hits it, so this sends one.
    fn is_alive(&mut self) -> bool {
        let sent = self
            .stream
            .write_all(PING.map(i32::to_be_bytes).as_flattened());
        let mut replies = [0; 50 * PONG_BYTES];
        match sent
            .and_then(|()| self.stream.read(&mut replies))
            .map_err(|error| error.kind())
        {
            Ok(1..) => {
                self.heard_at = Instant::now();
                self.needs_login = replies[..PONG_BYTES].ends_with(&LOGIN_REQUIRED.to_be_bytes());
                !self.needs_login
            }
            // ZooKeeper may only be pausing.
            Err(ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted) => {
                self.heard_at.elapsed() < self.timeout
            }
            Ok(0) | Err(_) => false,
        }
    }
}
