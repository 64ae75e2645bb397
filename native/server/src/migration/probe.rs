//! Tests one client port of a ZooKeeper server.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

use crate::net::tls::QuorumConnector;
use crate::security::{Security, StoreFile};

/// How long a port may take to accept a connection, and then to answer.
pub(super) const TIMEOUT: Duration = Duration::from_secs(1);
/// The fields that matter are at the start of the answer.
const ANSWER_BYTES: u64 = 16 << 10;

pub(super) enum State {
    Open(Option<Conf>),
    /// Every address of the host refuses connections.
    Refused,
    /// No answer, which proves nothing: clients elsewhere may still get through.
    Silent,
}

/// A server's answer to the four-letter word `conf`.
pub(super) struct Conf {
    pub(super) id: u64,
    /// The plain and the secure client port.
    pub(super) ports: [Option<u16>; 2],
}

pub(super) fn resolve(address: &str) -> Vec<SocketAddr> {
    address.to_socket_addrs().into_iter().flatten().collect()
}

/// Connects to the addresses of one port. With `asks`, it also sends `conf`.
pub(super) fn probe(sockets: &[SocketAddr], asks: bool) -> State {
    let mut all_refuse = !sockets.is_empty();
    for socket in sockets {
        match TcpStream::connect_timeout(socket, TIMEOUT) {
            Ok(stream) => return State::Open(asks.then(|| conf(stream)).flatten()),
            Err(error) => all_refuse &= error.kind() == io::ErrorKind::ConnectionRefused,
        }
    }
    if all_refuse {
        State::Refused
    } else {
        State::Silent
    }
}

/// A running server's state, according to `srvr`.
#[derive(Clone, Copy)]
pub(crate) struct Served {
    pub(crate) zxid: u64,
    pub(crate) znodes: u64,
}

/// The client port of the server that a swap replaces.
pub(crate) struct ClientPort {
    /// It may be a wildcard.
    address: String,
    tls: Option<QuorumConnector>,
}

impl ClientPort {
    pub(super) fn plain(address: String) -> Self {
        Self { address, tls: None }
    }

    /// A port that answers nothing in plaintext is asked over TLS, with the server's own key store.
    pub(crate) fn new(address: &str, security: &Security) -> Self {
        let mut port = Self::plain(address.to_owned());
        let passwords = &security.passwords;
        let (path, password) = match &security.zk_key_store {
            Some(store) => (Some(store), &passwords.zk_key_store),
            None => (security.key.as_ref(), &passwords.key),
        };
        let is_text =
            |answer: String| answer.starts_with(|letter: char| letter.is_ascii_alphabetic());
        if let Some(path) = path
            && !port.answer("srvr").is_some_and(is_text)
        {
            let (path, password) = (path.clone(), password.clone());
            port.tls = QuorumConnector::unverified(&StoreFile { path, password }).ok();
        }
        port
    }

    pub(super) fn answer(&self, word: &str) -> Option<String> {
        let stream = resolve(&self.address).into_iter().find_map(|mut socket| {
            if socket.ip().is_unspecified() {
                socket.set_ip([127, 0, 0, 1].into());
            }
            TcpStream::connect_timeout(&socket, TIMEOUT).ok()
        })?;
        stream.set_read_timeout(Some(5 * TIMEOUT)).ok()?;
        match &self.tls {
            Some(tls) => ask(tls.connect(stream, "localhost").ok()?, word),
            None => ask(stream, word),
        }
    }

    pub(crate) fn served(&self) -> Option<Served> {
        let answer = self.answer("srvr")?;
        let value = |key: &str| answer.lines().find_map(|line| line.strip_prefix(key));
        Some(Served {
            zxid: u64::from_str_radix(value("Zxid: 0x")?, 16).ok()?,
            // ZooKeeper counts the root twice.
            znodes: value("Node count: ")?.parse::<u64>().ok()?.checked_sub(1)?,
        })
    }

    /// The server's role in its ensemble, such as `leader` or `standalone`.
    pub(crate) fn mode(&self) -> Option<String> {
        let answer = self.answer("srvr")?;
        let mode = answer.lines().find_map(|line| line.strip_prefix("Mode: "));
        mode.map(str::to_owned)
    }

    pub(crate) fn version(&self) -> Option<[u32; 3]> {
        // Unlike `srvr`, `envi` works without a quorum.
        let labels = [("srvr", "version: "), ("envi", "zookeeper.version=")];
        labels.into_iter().find_map(|(word, label)| {
            let answer = self.answer(word)?;
            let (_, text) = answer.split_once(label)?;
            let mut parts = text.split(|letter: char| !letter.is_ascii_digit());
            let mut next = || parts.next()?.parse().ok();
            Some([next()?, next()?, next()?])
        })
    }
}

fn ask(mut stream: impl Read + Write, word: &str) -> Option<String> {
    stream.write_all(word.as_bytes()).ok()?;
    let mut answer = Vec::new();
    stream.take(ANSWER_BYTES).read_to_end(&mut answer).ok()?;
    Some(String::from_utf8_lossy(&answer).into())
}

/// `None` if the server does not allow the word, or is not serving.
fn conf(stream: TcpStream) -> Option<Conf> {
    stream.set_read_timeout(Some(TIMEOUT)).ok()?;
    let answer = ask(stream, "conf")?;
    let value = |key: &str| answer.lines().find_map(|line| line.strip_prefix(key));
    Some(Conf {
        id: value("serverId=")?.parse().ok()?,
        // A port that the server does not have is -1.
        ports: ["clientPort=", "secureClientPort="].map(|key| value(key)?.parse().ok()),
    })
}
