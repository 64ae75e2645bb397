//! Tests one client port of a ZooKeeper server.

use core::net::SocketAddr;
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::{TcpStream, ToSocketAddrs};

/// How long a port may take to accept a connection, and then to answer.
pub(super) const PATIENCE: Duration = Duration::from_secs(1);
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
        match TcpStream::connect_timeout(socket, PATIENCE) {
            Ok(stream) => return State::Open(asks.then(|| conf(stream)).flatten()),
            Err(error) => all_refuse &= error.kind() == io::ErrorKind::ConnectionRefused,
        }
    }
    match all_refuse {
        true => State::Refused,
        false => State::Silent,
    }
}

/// `None` if the server does not allow the word, or is not serving.
fn conf(mut stream: TcpStream) -> Option<Conf> {
    stream.set_read_timeout(Some(PATIENCE)).ok()?;
    stream.write_all(b"conf").ok()?;
    let mut answer = Vec::new();
    stream.take(ANSWER_BYTES).read_to_end(&mut answer).ok()?;
    let answer = String::from_utf8_lossy(&answer);
    let value = |key: &str| answer.lines().find_map(|line| line.strip_prefix(key));
    Some(Conf {
        id: value("serverId=")?.parse().ok()?,
        // A port that the server does not have is -1.
        ports: ["clientPort=", "secureClientPort="].map(|key| value(key)?.parse().ok()),
    })
}
