//! Single HTTP requests to a node or to the supervisor, each on a connection of its own.

use core::time::Duration;

use anyhow::Context;
use axum::body::{Body, to_bytes};
use axum::http::request::Builder;
use axum::http::{Request, Response, StatusCode, header};
use bytes::Bytes;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use tokio::net::TcpStream;
use tokio::time::timeout;

/// Limit on the size of a reply that is read whole.
const REPLY_BYTES: usize = 1 << 20;

/// Sends a request as it is. The response may upgrade the connection.
pub(super) async fn send(
    stream: TcpStream,
    request: Request<Body>,
) -> anyhow::Result<Response<Incoming>> {
    stream.set_nodelay(true)?;
    let (mut sender, connection) = http1::handshake(TokioIo::new(stream)).await?;
    tokio::spawn(connection.with_upgrades());
    Ok(sender.send_request(request).await?)
}

/// Sends a request to HOST:PORT, and reads the whole reply within the time limit.
pub(super) async fn fetch(
    address: &str,
    request: Builder,
    body: Body,
    limit: Duration,
) -> anyhow::Result<(StatusCode, Bytes)> {
    let request = request.header(header::HOST, address).body(body)?;
    let exchange = async {
        let response = send(TcpStream::connect(address).await?, request).await?;
        let code = response.status();
        let body = to_bytes(Body::new(response.into_body()), REPLY_BYTES).await?;
        Ok((code, body))
    };
    timeout(limit, exchange).await.context("no reply in time")?
}
