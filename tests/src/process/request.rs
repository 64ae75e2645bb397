//! The tests' HTTP client. It sends exactly the headers that a test names, and follows no redirect.

use std::io::{self, BufRead, BufReader, ErrorKind, Read, Write};
use std::net::TcpStream;

use otterkeeper_client::{Tls, dial};
use otterkeeper_server::security::local_token;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::WAIT_TIMEOUT;

/// One request, on a connection of its own.
#[must_use]
pub struct Request {
    address: String,
    line: String,
    version: &'static str,
    headers: Vec<String>,
    body: Vec<u8>,
}

/// What a server answers.
#[derive(Debug)]
pub struct Reply {
    /// The status code.
    pub code: u16,
    /// The status line and the headers.
    pub head: String,
    /// The body, as text.
    pub body: String,
}

impl Request {
    /// A request such as `GET /metrics`. It uses HTTP/1.0, whose replies are never chunked.
    pub fn new(address: &str, line: &str) -> Self {
        Self {
            address: address.to_owned(),
            line: line.to_owned(),
            version: "1.0",
            headers: Vec::new(),
            body: Vec::new(),
        }
    }

    /// Uses HTTP/1.1. A chunked reply is not decoded.
    pub fn http_1_1(mut self) -> Self {
        self.version = "1.1";
        self
    }

    /// Adds lines such as `Accept: text/plain`. `Host` and `Connection` replace their defaults.
    pub fn headers(mut self, lines: impl IntoIterator<Item = impl AsRef<str>>) -> Self {
        let lines = lines.into_iter().map(|line| line.as_ref().to_owned());
        self.headers.extend(lines);
        self
    }

    /// Adds the local token wherever the command line would send it.
    pub fn with_local_token(self) -> Self {
        let path = self.line.split(' ').nth(1).unwrap_or_default();
        let server = self.address.parse().ok();
        let token = server.and_then(|server| local_token::authorization(server, path));
        self.headers(token.map(|token| format!("Authorization: {token}")))
    }

    /// Sets the body.
    pub fn body(mut self, body: impl Into<Vec<u8>>) -> Self {
        self.body = body.into();
        self
    }

    /// The request line and the headers, as they are sent.
    #[must_use]
    pub fn head(&self) -> String {
        let mut head = format!("{} HTTP/{}\r\n", self.line, self.version);
        for (name, default) in [("Host:", &*self.address), ("Connection:", "close")] {
            if !self.headers.iter().any(|line| line.starts_with(name)) {
                head += &format!("{name} {default}\r\n");
            }
        }
        head.extend(self.headers.iter().flat_map(|line| [line.as_str(), "\r\n"]));
        head + &format!("Content-Length: {}\r\n\r\n", self.body.len())
    }

    /// Sends the request and reads the reply's head. The body is left in the connection, for
    /// replies that do not end.
    pub fn open(&self) -> io::Result<(Reply, BufReader<TcpStream>)> {
        let mut stream = TcpStream::connect(&self.address)?;
        stream.set_read_timeout(Some(WAIT_TIMEOUT))?;
        stream.write_all(self.head().as_bytes())?;
        // A server that refuses the head need not read the body.
        let _ = stream.write_all(&self.body);
        let (mut stream, mut head) = (BufReader::new(stream), String::new());
        while !head.ends_with("\r\n\r\n") && 0 < stream.read_line(&mut head)? {}
        Ok((Reply::parse(&head)?, stream))
    }

    /// Sends the request and reads the whole reply.
    pub fn send(&self) -> io::Result<Reply> {
        let (reply, mut stream) = self.open()?;
        let mut body = Vec::new();
        if let Err(error) = stream.read_to_end(&mut body) {
            // A server that has not read the body ends the connection with a reset.
            if self.body.is_empty() || error.kind() != ErrorKind::ConnectionReset {
                return Err(error);
            }
        }
        let body = String::from_utf8_lossy(&body).into_owned();
        Ok(Reply { body, ..reply })
    }

    /// Like [`send`](Self::send), but asynchronous, and with TLS if there is any.
    pub async fn send_with(&self, tls: Option<&Tls>) -> io::Result<Reply> {
        let mut stream = dial(&self.address, tls).await?;
        let request = [self.head().as_bytes(), &self.body].concat();
        stream.write_all(&request).await?;
        stream.flush().await?;
        let mut reply = Vec::new();
        // A server may end the connection without TLS's `close_notify`.
        let _ = timeout(WAIT_TIMEOUT, stream.read_to_end(&mut reply)).await?;
        Reply::parse(&String::from_utf8_lossy(&reply))
    }
}

impl Reply {
    fn parse(text: &str) -> io::Result<Self> {
        let reply = text.split_once("\r\n\r\n").and_then(|(head, body)| {
            Some(Self {
                code: head.split(' ').nth(1)?.parse().ok()?,
                head: head.to_owned(),
                body: body.to_owned(),
            })
        });
        reply.ok_or_else(|| io::Error::other(format!("not an HTTP reply: {text:?}")))
    }

    /// The body, which must be JSON.
    #[must_use]
    #[track_caller]
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|_| panic!("no JSON: {}", self.body))
    }
}
