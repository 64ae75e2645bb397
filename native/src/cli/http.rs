//! Short HTTP requests of commands that need no session.

use core::time::Duration;
use std::io;

use axum::body::{Body, to_bytes};
use axum::http::request::Builder;
use axum::http::{Request, StatusCode, header};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::body::Incoming;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::timeout;

use super::access::Access;
use crate::client::dial;

/// Time limit for the reply of a member. A member that exceeds it counts as down.
const LIMIT: Duration = Duration::from_secs(2);
/// Limit on the size of an HTTP response in bytes.
const ANSWER_BYTES: u64 = 1 << 20;
/// More bytes than a refusal has.
const REFUSAL_BYTES: usize = 64 << 10;
pub(super) const NOT_OTTERKEEPER: &str = "this is not an Otterkeeper server";

/// Sends one HTTP request on a new connection. Returns status code and body of the response.
pub(super) async fn exchange(
    access: &Access,
    server: &str,
    method: &str,
    path: &str,
) -> Result<(u16, String), String> {
    exchange_within(LIMIT, access, server, (method, path), &[]).await
}

/// As `exchange`, with another time limit and the credentials of these users, each as `USER:PASSWORD`.
pub(super) async fn exchange_within(
    limit: Duration,
    access: &Access,
    server: &str,
    (method, path): (&str, &str),
    users: &[String],
) -> Result<(u16, String), String> {
    let line = |user: &String| format!("Authorization: Basic {}\r\n", BASE64.encode(user));
    let users: String = users.iter().map(line).collect();
    let tls = access.tls();
    let token = access.token()?;
    let token = token.map_or_else(String::new, |token| format!("Authorization: {token}\r\n"));
    let exchange = async {
        let mut stream = dial(server, tls.as_ref()).await?;
        let request = format!(
            "{method} {path} HTTP/1.1\r\nHost: {server}\r\nAccept: application/json\r\nContent-Length: 0\r\nConnection: close\r\n{users}{token}\r\n"
        );
        stream.write_all(request.as_bytes()).await?;
        stream.flush().await?;
        let mut answer = Vec::new();
        stream.take(ANSWER_BYTES).read_to_end(&mut answer).await?;
        Ok::<_, io::Error>(answer)
    };
    let answer = timeout(limit, exchange)
        .await
        .map_err(|_| "no reply in time".to_owned())?
        .map_err(|error| error.to_string())?;
    let text = String::from_utf8_lossy(&answer);
    let (head, body) = text.split_once("\r\n\r\n").ok_or(NOT_OTTERKEEPER)?;
    let first = head.lines().next().unwrap_or_default();
    let code = first.split(' ').nth(1).and_then(|code| code.parse().ok());
    Ok((code.ok_or(NOT_OTTERKEEPER)?, body.to_owned()))
}

/// Why a server gives no long answer.
pub(super) enum NoStream {
    /// There is no connection, or no answer that this program understands.
    Lost(String),
    /// The server says why.
    Refused { error: String, message: String },
}

/// The words of a server that refuses a request.
#[derive(Deserialize)]
struct Refusal {
    error: String,
    message: String,
}

/// Sends a POST whose answer may be long. Users are given as `USER:PASSWORD`.
pub(super) async fn stream(
    access: &Access,
    server: &str,
    path: &str,
    users: impl Iterator<Item = &str>,
) -> Result<Incoming, NoStream> {
    stream_of(access, server, Request::post(path), users).await
}

/// As `stream`, for any request.
pub(super) async fn stream_of(
    access: &Access,
    server: &str,
    request: Builder,
    users: impl Iterator<Item = &str>,
) -> Result<Incoming, NoStream> {
    let lost = |error: &dyn core::fmt::Display| NoStream::Lost(error.to_string());
    let stream = dial(server, access.tls().as_ref()).await;
    let stream = TokioIo::new(stream.map_err(|error| lost(&error))?);
    let connected = http1::handshake(stream).await;
    let (mut sender, connection) = connected.map_err(|error| lost(&error))?;
    tokio::spawn(connection);
    let mut request = request.header(header::HOST, server);
    for user in users {
        let proof = format!("Basic {}", BASE64.encode(user));
        request = request.header(header::AUTHORIZATION, proof);
    }
    if let Some(token) = access.token().map_err(NoStream::Lost)? {
        request = request.header(header::AUTHORIZATION, token);
    }
    let request = request.body(Body::empty()).map_err(|error| lost(&error))?;
    let response = sender.send_request(request).await;
    let response = response.map_err(|error| lost(&error))?;
    let code = response.status();
    if code.is_success() {
        return Ok(response.into_body());
    }
    let text = to_bytes(Body::new(response.into_body()), REFUSAL_BYTES).await;
    let text = text.unwrap_or_default();
    match serde_json::from_slice(&text) {
        Ok(Refusal { error, message }) => Err(NoStream::Refused { error, message }),
        Err(_) => Err(NoStream::Lost(plain_refusal(code, &text))),
    }
}

/// What an answer without JSON means. Only a route that is missing points to an older version.
fn plain_refusal(code: StatusCode, body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    match (code, text.lines().next()) {
        (StatusCode::NOT_FOUND | StatusCode::METHOD_NOT_ALLOWED, _) => {
            format!("it answers {code}: it may be of an older version, so use its own otterkeeper")
        }
        // A proxy may answer with a page.
        (_, Some(line)) if !line.is_empty() && !line.starts_with('<') => {
            format!("it answers: {line}")
        }
        _ => format!("it answers {code}"),
    }
}
