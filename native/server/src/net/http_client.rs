//! The HTTP client of the server and the command line: one request on a connection of its own.

use core::error::Error;
use core::time::Duration;
use core::{fmt, iter};
use std::io;

use axum::body::{Body, to_bytes};
use axum::http::request::Builder;
use axum::http::{Request, Response, StatusCode, header};
use bytes::Bytes;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::time::timeout;

/// Limit on the size of a reply that is read whole.
const REPLY_BYTES: usize = 1 << 20;
/// The message for a reply that no Otterkeeper server would send.
pub const NOT_OTTERKEEPER: &str = "this is not the HTTP port of an Otterkeeper server";

/// Why [`fetch`] has no reply.
#[derive(Debug)]
pub enum FetchError {
    /// The request cannot be written as HTTP.
    Invalid(axum::http::Error),
    /// Connecting failed, or the connection broke.
    Connection(io::Error),
    /// The reply is not HTTP, ends early, or is too long.
    Unreadable,
    /// The time limit has passed.
    TimedOut,
}

impl FetchError {
    /// Hyper's own messages are vague, so this keeps the I/O error that caused one.
    fn caused_by(error: &(dyn Error + 'static)) -> Self {
        let mut causes = iter::successors(Some(error), |&error| error.source());
        match causes.find_map(|cause| cause.downcast_ref::<io::Error>()) {
            Some(cause) => Self::Connection(io::Error::new(cause.kind(), cause.to_string())),
            None => Self::Unreadable,
        }
    }
}

impl fmt::Display for FetchError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invalid(error) => write!(f, "{error}"),
            Self::Connection(error) => write!(f, "{error}"),
            Self::Unreadable => f.write_str(NOT_OTTERKEEPER),
            Self::TimedOut => f.write_str("timed out waiting for a reply"),
        }
    }
}

impl Error for FetchError {}

/// Sends a request unchanged. The response may upgrade the connection.
pub async fn send(
    stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static,
    request: Request<Body>,
) -> hyper::Result<Response<Incoming>> {
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection.with_upgrades());
    sender.send_request(request).await
}

/// Connects to the server at `address` (HOST:PORT), sends a request, and reads the whole reply, all
/// within `limit`.
pub async fn fetch<S: AsyncRead + AsyncWrite + Unpin + Send + 'static>(
    connect: impl Future<Output = io::Result<S>>,
    address: &str,
    request: Builder,
    body: Body,
    limit: Duration,
) -> Result<(StatusCode, Bytes), FetchError> {
    let request = request.header(header::HOST, address).body(body);
    let request = request.map_err(FetchError::Invalid)?;
    let exchange = async {
        let stream = connect.await.map_err(FetchError::Connection)?;
        let response = send(stream, request).await;
        let response = response.map_err(|error| FetchError::caused_by(&error))?;
        let code = response.status();
        let body = to_bytes(Body::new(response.into_body()), REPLY_BYTES).await;
        Ok((code, body.map_err(|error| FetchError::caused_by(&error))?))
    };
    let reply = timeout(limit, exchange).await;
    reply.unwrap_or(Err(FetchError::TimedOut))
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt, AsyncWriteExt, duplex};

    use super::*;

    /// Fetches from a server that sends `reply` and closes the connection.
    async fn fetch_reply(reply: &'static str) -> Result<(StatusCode, Bytes), FetchError> {
        let (near, mut far) = duplex(1_024);
        tokio::spawn(async move {
            assert!(0 < far.read(&mut [0; 1_024]).await.unwrap());
            far.write_all(reply.as_bytes()).await.unwrap();
        });
        let (request, limit) = (Request::get("/"), Duration::from_secs(60));
        fetch(async { Ok(near) }, "a:1", request, Body::empty(), limit).await
    }

    #[tokio::test]
    async fn a_reply_in_chunks_is_joined() {
        let reply =
            "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\n\r\n";
        let fetched = fetch_reply(reply).await.unwrap();
        assert_eq!(fetched, (StatusCode::OK, Bytes::from("ab")));
    }

    #[tokio::test]
    async fn another_protocol_is_unreadable() {
        for reply in ["", "imok\n"] {
            let fetched = fetch_reply(reply).await;
            assert!(matches!(fetched, Err(FetchError::Unreadable)), "{reply}");
        }
    }
}
