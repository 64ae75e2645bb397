//! A blocking client of a server's WebSocket, without a library's pings and retries.

use core::net::SocketAddr;
use core::ops::{Deref, DerefMut};
use core::time::Duration;
use std::io::{self, Read, Write};
use std::net::TcpStream;

use serde_json::{Value, json};
use socket2::{Domain, Type};
use tokio_tungstenite::tungstenite::{self, Message, WebSocket};

use super::WAIT_TIMEOUT;

/// A connection with a small receive buffer, which leaves a backlog at the server as a real link
/// does.
#[must_use]
pub fn narrow(address: &str) -> TcpStream {
    let connect = || {
        let socket = socket2::Socket::new(Domain::IPV4, Type::STREAM, None)?;
        socket.set_recv_buffer_size(32 << 10)?;
        socket.set_read_timeout(Some(Duration::from_secs(120)))?;
        socket.connect(&address.parse::<SocketAddr>().expect("IP:PORT").into())?;
        io::Result::Ok(socket.into())
    };
    connect().expect("the server listens")
}

/// A connection, which panics if the server stays silent. It dereferences to its raw frames.
pub struct Socket<S = TcpStream> {
    frames: WebSocket<S>,
    last_id: u64,
    /// What has arrived while [`ask`](Self::ask) waited for a reply.
    pub events: Vec<Value>,
}

impl Socket {
    #[must_use]
    pub fn open(server: &str) -> Self {
        Self::open_with(server, "")
    }

    /// `query` holds the connection's options, such as `?heartbeat`.
    #[must_use]
    pub fn open_with(server: &str, query: &str) -> Self {
        let stream = TcpStream::connect(server).expect("the server listens");
        let limited = stream.set_read_timeout(Some(WAIT_TIMEOUT));
        limited.expect("the connection is open");
        Self::over(stream, server, query)
    }

    /// A connection with a new session.
    #[must_use]
    pub fn session(server: &str, timeout_ms: u32) -> Self {
        Self::open(server).with_session(timeout_ms)
    }
}

impl<S: Read + Write> Socket<S> {
    /// Upgrades a connection to this server that is open already.
    pub fn over(stream: S, server: &str, query: &str) -> Self {
        Self::upgrade(stream, server, query).expect("the server accepts the upgrade")
    }

    /// Like [`over`](Self::over), for a server that may refuse.
    pub fn upgrade(stream: S, server: &str, query: &str) -> Result<Self, String> {
        let upgraded = tungstenite::client(format!("ws://{server}/ws{query}"), stream);
        Ok(Self {
            frames: upgraded.map_err(|error| error.to_string())?.0,
            last_id: 0,
            events: Vec::new(),
        })
    }

    #[must_use]
    pub fn with_session(mut self, timeout_ms: u32) -> Self {
        let reply = self.ask(json!({ "op": "connect", "timeout_ms": timeout_ms }));
        assert_eq!(reply["ok"]["type"], "connected", "{reply}");
        self
    }

    /// Sends a request under the next ID, and returns that ID.
    pub fn request(&mut self, mut request: Value) -> u64 {
        self.last_id += 1;
        request["id"] = self.last_id.into();
        let sent = self.frames.send(request.to_string().into());
        sent.expect("the connection is open");
        self.last_id
    }

    /// Sends a request and returns its reply, or the message with which the server hangs up.
    pub fn ask(&mut self, request: Value) -> Value {
        let id = self.request(request);
        loop {
            let message = self.next_json();
            if message["id"] == id || message.get("bye").is_some() {
                return message;
            }
            self.events.push(message);
        }
    }

    /// Sends a frame as it is, and returns the next one.
    pub fn exchange(&mut self, frame: impl Into<Message>) -> Message {
        let sent = self.frames.send(frame.into());
        sent.expect("the connection is open");
        self.next_frame()
    }

    /// The next frame other than a ping.
    pub fn next_frame(&mut self) -> Message {
        loop {
            let frame = self.frames.read().expect("the server sends a frame");
            if !frame.is_ping() {
                return frame;
            }
        }
    }

    pub fn next_json(&mut self) -> Value {
        serde_json::from_slice(&self.next_frame().into_data()).expect("the server sends JSON")
    }
}

impl<S> Deref for Socket<S> {
    type Target = WebSocket<S>;

    fn deref(&self) -> &WebSocket<S> {
        &self.frames
    }
}

impl<S> DerefMut for Socket<S> {
    fn deref_mut(&mut self) -> &mut WebSocket<S> {
        &mut self.frames
    }
}
