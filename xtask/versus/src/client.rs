//! A blocking client of ZooKeeper's protocol for measurements: no retries, and no pings of its own.

use core::time::Duration;
use std::io::{BufReader, Write};
use std::net::TcpStream;

use anyhow::{Context, Result, bail};
use otterkeeper_rig::wire::op::AUTH;
pub(super) use otterkeeper_rig::wire::op::{
    CLOSE, CREATE, EXISTS, GET_DATA, MULTI, PING, SET_DATA,
};
use otterkeeper_rig::wire::{Jute, Reader, error_of, is_event, read_frame};

/// The most handshakes in flight.
pub(super) const ABREAST: usize = 200;
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
const TIMEOUT_MS: u32 = 40_000;

/// Flags of a create.
pub(super) const PERSISTENT: i32 = 0;
pub(super) const EPHEMERAL: i32 = 1;

/// The xid of pings. ZooKeeper answers every ping with it. A ping that was sent with another xid
/// stays in its count of open requests, and under load ZooKeeper stops reading from that
/// connection.
const PING_XID: i32 = -2;

/// A connection with a session of ZooKeeper's protocol.
pub(super) struct Client(TcpStream);

impl Client {
    /// Opens sessions at these servers in turn, a number of them at a time.
    pub(super) fn many(addresses: &[String], count: usize) -> Result<Vec<Self>> {
        let mut clients = Vec::with_capacity(count);
        while clients.len() < count {
            let from = clients.len();
            for at in from..count.min(from + ABREAST) {
                clients.push(Self::greet(&addresses[at % addresses.len()], TIMEOUT_MS)?);
            }
            for client in &mut clients[from..] {
                client.frame().context("cannot open a session")?;
            }
        }
        Ok(clients)
    }

    pub(super) fn open(address: &str) -> Result<Self> {
        Self::with_timeout(address, TIMEOUT_MS)
    }

    pub(super) fn with_timeout(address: &str, timeout_ms: u32) -> Result<Self> {
        let mut client = Self::greet(address, timeout_ms)?;
        client.frame().context("cannot open a session")?;
        Ok(client)
    }

    /// Connects, and asks for a session.
    fn greet(address: &str, timeout_ms: u32) -> Result<Self> {
        let mut stream = TcpStream::connect(address)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        stream.set_write_timeout(Some(TIMEOUT))?;
        stream.write_all(&Jute::hello(0, timeout_ms.cast_signed()).framed())?;
        Ok(Self(stream))
    }

    /// Logs in with `USER:PASSWORD`.
    pub(super) fn log_in(&mut self, user: &str) -> Result<()> {
        let login = Jute::default().int(0).text(b"digest").text(user.as_bytes());
        self.ask(AUTH, &login.0)
    }

    /// Sends a request many times without waiting, and then reads all replies.
    pub(super) fn pipeline(&mut self, op: i32, body: &[u8], count: usize) -> Result<()> {
        let framed = framed(op, body);
        (0..count).try_for_each(|_| self.0.write_all(&framed))?;
        (0..count).try_for_each(|_| self.answer())
    }

    /// Sends many different requests, a window at a time.
    pub(super) fn stream(
        &mut self,
        op: i32,
        mut bodies: impl Iterator<Item = Vec<u8>>,
    ) -> Result<()> {
        let mut replies = BufReader::with_capacity(1 << 20, &self.0);
        loop {
            let window: Vec<_> = bodies
                .by_ref()
                .take(2_000)
                .map(|body| framed(op, &body))
                .collect();
            if window.is_empty() {
                return Ok(());
            }
            (&self.0).write_all(&window.concat())?;
            for _ in window {
                let reply = read_frame(&mut replies)?;
                if error_of(&reply) != Some(0) {
                    bail!("the server refused a request: {reply:?}");
                }
            }
        }
    }

    /// Whether the server has this znode.
    pub(super) fn finds(&mut self, path: &str) -> Result<bool> {
        self.send(EXISTS, &read(path, false))?;
        Ok(error_of(&self.frame()?) == Some(0))
    }

    /// The number of a znode's children.
    pub(super) fn children(&mut self, path: &str) -> Result<usize> {
        /// The position of `numChildren` in the reply.
        const OFFSET: usize = 72;
        self.send(EXISTS, &read(path, false))?;
        let count = self
            .frame()?
            .get(OFFSET..)
            .and_then(|rest| Reader(rest).int());
        Ok(count
            .with_context(|| format!("cannot read {path}"))?
            .try_into()?)
    }

    pub(super) fn send(&mut self, op: i32, body: &[u8]) -> Result<()> {
        Ok(self.0.write_all(&framed(op, body))?)
    }

    pub(super) fn ask(&mut self, op: i32, body: &[u8]) -> Result<()> {
        self.send(op, body)?;
        self.answer()
    }

    /// Reads the next reply. The only error it may hold is that there is no such znode.
    pub(super) fn answer(&mut self) -> Result<()> {
        const NO_NODE: i32 = -101;
        loop {
            let frame = self.frame().context("no reply to a request")?;
            if is_event(&frame) {
                continue;
            }
            return match error_of(&frame) {
                Some(0 | NO_NODE) => Ok(()),
                other => bail!("unexpected reply from the server: {other:?}"),
            };
        }
    }

    pub(super) fn frame(&mut self) -> Result<Vec<u8>> {
        Ok(read_frame(&self.0)?)
    }
}

fn framed(op: i32, body: &[u8]) -> Vec<u8> {
    let xid = if op == PING { PING_XID } else { 1 };
    Jute::request(xid, op, body).framed()
}

/// The length of the path that a record begins with; 0 if the record is too short to have one.
pub(super) fn path_length(record: &[u8]) -> usize {
    let length = record.first_chunk().copied().unwrap_or_default();
    u32::from_be_bytes(length) as usize
}

pub(super) fn create(path: &str, data: &[u8], flags: i32) -> Vec<u8> {
    Jute::create(path, data, flags).0
}

/// Creates a persistent znode that only the logged-in user may access.
pub(super) fn create_private(path: &str, data: &[u8]) -> Vec<u8> {
    let head = Jute::default().text(path.as_bytes()).text(data);
    head.int(1)
        .int(31)
        .text(b"auth")
        .text(b"")
        .int(PERSISTENT)
        .0
}

/// A read that registers a watch.
pub(super) fn watched(path: &str) -> Vec<u8> {
    read(path, true)
}

pub(super) fn read(path: &str, watch: bool) -> Vec<u8> {
    Jute::default().text(path.as_bytes()).bool(watch).0
}

pub(super) fn set(path: &str, data: &[u8]) -> Vec<u8> {
    Jute::default().text(path.as_bytes()).text(data).int(-1).0
}

pub(super) fn multi(creates: &[Vec<u8>]) -> Vec<u8> {
    let header = |op, is_last| Jute::default().int(op).bool(is_last).int(-1).0;
    let parts = creates
        .iter()
        .flat_map(|create| [header(CREATE, false), create.clone()]);
    parts.chain([header(-1, true)]).flatten().collect()
}
