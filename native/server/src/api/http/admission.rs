//! Admits a request by its head, after the guard has checked its access. Only then is its body
//! read.

use core::future::poll_fn;

use axum::body::{Body, HttpBody};
use axum::extract::Request;
use axum::http::{HeaderMap, StatusCode};
use futures_util::StreamExt;
use otterkeeper_node::request::Error;

use super::arrival::Arrival;
use super::exchange;
use super::input::Caller;
use super::refusal::Refusal;
use super::site::{SiteHandle, running};
use crate::security::access_table::Access;
use crate::telemetry::incidents::{Incident, note};

/// Limit on the JSON of an administrative request. A real one has less than 200 bytes.
const JSON_BYTES: usize = 64 << 10;

/// Returns the request with its whole body, or without one if its route takes none. An exempt
/// request is outside the client limits.
pub(super) async fn admit(
    (access, is_exempt): (Access, bool),
    site: &SiteHandle,
    arrival: &Arrival,
    request: Request,
) -> Result<Request, Refusal> {
    let (head, body) = request.into_parts();
    exchange::admit(access, is_exempt)?;
    let body = match access {
        _ if body.is_end_stream() => body,
        Access::Write => receive_data(site, arrival, &head.headers, body).await?,
        Access::Administration => receive(body, JSON_BYTES).await?.ok_or_else(|| {
            let why = format!("the body is longer than {JSON_BYTES} bytes");
            Refusal::new(StatusCode::PAYLOAD_TOO_LARGE, "BAD_REQUEST", why)
        })?,
        _ => Body::empty(),
    };
    Ok(Request::from_parts(head, body))
}

/// Reads the data of a znode, if the node would accept the sender's credentials.
async fn receive_data(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
    body: Body,
) -> Result<Body, Refusal> {
    let caller = Caller::new(site, arrival, headers)?;
    let limit = site.get(move |site| {
        let ids = running(site)?.with_view(|view| caller.identities(view));
        ids.map_err(|error| Refusal::of(error, "the Authorization header"))?;
        Ok(site.request_bytes as usize)
    });
    let limit = limit.await.flatten()?;
    receive(body, limit).await?.ok_or_else(|| {
        let why =
            format!("the body is longer than {limit} bytes, the most that --request-bytes permits");
        note(Incident::LongWrite, || {
            format!("refused a write from {}: {why}", arrival.address)
        });
        Refusal::new(
            StatusCode::PAYLOAD_TOO_LARGE,
            Error::MarshallingError.name(),
            why,
        )
    })
}

/// Reads a body to its end; `None` if it is longer than `limit`.
async fn receive(body: Body, limit: usize) -> Result<Option<Body>, Refusal> {
    let length = match body.size_hint().exact() {
        Some(length) if length > limit as u64 => return Ok(None),
        Some(length) => length as usize,
        None => limit,
    };
    let (mut pieces, mut bytes) = (body.into_data_stream(), Vec::new());
    loop {
        let next =
            poll_fn(|cx| exchange::poll_body(bytes.len(), length, || pieces.poll_next_unpin(cx)));
        let Some(piece) = next.await? else {
            bytes.shrink_to_fit();
            return Ok(Some(bytes.into()));
        };
        let piece = piece
            .map_err(|error| Refusal::bad_request(format!("the body cannot be read: {error}")))?;
        let needed = bytes.len() + piece.len();
        if needed > length {
            return Ok(None);
        }
        // Memory grows with what has arrived, and never beyond the announced length.
        if needed > bytes.capacity() {
            bytes.reserve_exact(length.min(2 * needed) - bytes.len());
        }
        bytes.extend_from_slice(&piece);
    }
}
