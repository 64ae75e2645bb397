//! Short HTTP requests of commands that need no session.

use core::future::{poll_fn, ready};
use core::pin::Pin;
use core::time::Duration;

use axum::body::{Body, HttpBody, to_bytes};
use axum::http::request::Builder;
use axum::http::{Request, StatusCode, header};
use base64::Engine;
use base64::engine::general_purpose::STANDARD as BASE64;
use bytes::Bytes;
use hyper::body::Incoming;
use otterkeeper_client::dial;
use otterkeeper_server::net::http_client::{FetchError, fetch, send};
use otterkeeper_server::security::local_token;
use serde::Deserialize;
use tokio::net::TcpStream;
use tokio::time::{Instant, timeout};

use super::protection::Access;

/// Time limit for the reply of a member. A member that exceeds it counts as down.
const LIMIT: Duration = Duration::from_secs(2);
/// An upper bound on the size of a refusal.
const REFUSAL_BYTES: usize = 64 << 10;

/// Sends one HTTP request on a new connection. Returns status code and body of the response.
pub(crate) async fn exchange(
    access: &Access,
    server: &str,
    method: &str,
    path: &str,
) -> Result<(u16, String), String> {
    exchange_within(LIMIT, access, server, (method, path), &[]).await
}

/// As `exchange`, with another time limit and the credentials of these users, each as
/// `USER:PASSWORD`.
pub(crate) async fn exchange_within(
    limit: Duration,
    access: &Access,
    server: &str,
    line: (&str, &str),
    users: &[String],
) -> Result<(u16, String), String> {
    request(limit, access, server, line, users, "")
        .await
        .map_err(|no_reply| no_reply.why)
}

/// As `exchange`, with another time limit and a JSON body, which may be empty.
pub(crate) async fn send_json(
    limit: Duration,
    access: &Access,
    server: &str,
    line: (&str, &str),
    body: &str,
) -> Result<(u16, String), NoReply> {
    request(limit, access, server, line, &[], body).await
}

pub(crate) struct NoReply {
    pub(crate) why: String,
    /// Whether the request asks for a change, and may have reached the server.
    pub(crate) may_have_changed: bool,
}

async fn request(
    limit: Duration,
    access: &Access,
    server: &str,
    (method, path): (&str, &str),
    users: &[String],
    body: &str,
) -> Result<(u16, String), NoReply> {
    let unsent = |why| NoReply {
        why,
        may_have_changed: false,
    };
    let mut request = Request::builder()
        .method(method)
        .uri(path)
        .header(header::ACCEPT, "application/json")
        .header(header::CONTENT_LENGTH, body.len())
        .header(header::CONNECTION, "close");
    if !body.is_empty() {
        request = request.header(header::CONTENT_TYPE, "application/json");
    }
    if let Some(cluster) = &access.cluster {
        request = request.header(otterkeeper_api::CLUSTER_HEADER, cluster);
    }
    let token = access.token().map_err(unsent)?;
    otterkeeper_client::resolve(server)
        .await
        .map_err(|error| unsent(error.to_string()))?;
    let started = Instant::now();
    let stream = timeout(limit, dial(server, access.tls().as_ref())).await;
    let stream = stream.map_err(|_| FetchError::TimedOut);
    let stream = stream.and_then(|stream| stream.map_err(FetchError::Connection));
    let stream = stream.map_err(|error| unsent(error.to_string()))?;
    let request = authorize(
        request,
        token,
        users.iter().map(String::as_str),
        stream.get_ref(),
    );
    let (body, left) = (
        Body::from(body.to_owned()),
        limit.saturating_sub(started.elapsed()),
    );
    let reply = fetch(ready(Ok(stream)), server, request, body, left).await;
    let (code, body) = reply.map_err(|error| NoReply {
        why: error.to_string(),
        may_have_changed: method != "GET",
    })?;
    Ok((code.as_u16(), String::from_utf8_lossy(&body).into_owned()))
}

/// Adds the credentials of these users, and the administrator's token. Without one, that is the
/// local token, if the server at the other end of `socket` accepts it.
fn authorize<'a>(
    request: Builder,
    token: Option<String>,
    users: impl Iterator<Item = &'a str>,
    socket: &TcpStream,
) -> Builder {
    let local = || local_token::authorization(socket.peer_addr().ok()?, request.uri_ref()?.path());
    let token = token.or_else(local);
    let users = users.map(|user| format!("Basic {}", BASE64.encode(user)));
    let add = |request: Builder, proof: String| request.header(header::AUTHORIZATION, proof);
    users.chain(token).fold(request, add)
}

/// Why a streamed response could not be started.
pub(crate) enum NoStream {
    /// There is no connection, or no answer that this program understands.
    Lost(String),
    /// The server refused the request, with this explanation.
    Refused { error: String, message: String },
}

/// The body of a server's refusal.
#[derive(Deserialize)]
struct Refusal {
    error: String,
    message: String,
}

/// Sends a request whose answer may be long. Users are given as `USER:PASSWORD`.
pub(crate) async fn stream(
    access: &Access,
    server: &str,
    request: Builder,
    users: impl Iterator<Item = &str>,
) -> Result<Incoming, NoStream> {
    let lost = |error: &dyn core::fmt::Display| NoStream::Lost(error.to_string());
    let stream = dial(server, access.tls().as_ref()).await;
    let stream = stream.map_err(|error| lost(&error))?;
    let request = request.header(header::HOST, server);
    let token = access.token().map_err(NoStream::Lost)?;
    let request = authorize(request, token, users, stream.get_ref());
    let request = request.body(Body::empty()).map_err(|error| lost(&error))?;
    let response = send(stream, request).await;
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

/// The next bytes of a long answer, or `None` at its end.
pub(crate) async fn next_part(body: &mut Incoming) -> Option<hyper::Result<Bytes>> {
    let frame = poll_fn(|cx| Pin::new(&mut *body).poll_frame(cx)).await?;
    // Trailers have no data.
    Some(frame.map(|frame| frame.into_data().unwrap_or_default()))
}

/// Describes a response that has no JSON body.
fn plain_refusal(code: StatusCode, body: &[u8]) -> String {
    let text = String::from_utf8_lossy(body);
    match text.lines().next() {
        // A proxy may reply with an HTML page.
        Some(line) if !line.is_empty() && !line.starts_with('<') => {
            format!("it responded: {line}")
        }
        _ => format!("it responded with {code}"),
    }
}
