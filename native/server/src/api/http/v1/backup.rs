//! `POST /api/v1/backup` answers with the whole replicated state of one moment: a file for `otterkeeper restore`.
//!
//! It holds everything, also what access control lists hide and the secret behind session passwords. The request
//! changes nothing, but it is a POST for the same reason as that of an export.

use axum::extract::{Extension, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_node::request::Request;
use serde::Deserialize;

use super::request_session::Visit;
use super::streaming_body::Slot;
use crate::api::http::arrival::Arrival;
use crate::api::http::guard::Clearance;
use crate::api::http::input::{Caller, Params, flag};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node};
use crate::maintenance::backup::file::encode;
use crate::telemetry::damage::Damage;

/// The query of the request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::api::http) struct BackupQuery {
    /// Whether to take what this server has, even if that may be old because there is no leader.
    #[serde(default, deserialize_with = "flag")]
    old: bool,
}

pub(in crate::api::http) async fn backup(
    Extension(clearance): Extension<Clearance>,
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    Params(BackupQuery { old }): Params<BackupQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    if Damage::Memory.is_open() {
        let why = "its data does not match its digest: take the backup from another member";
        return Err(Refusal::unavailable(why));
    }
    let slot = Slot::take()?;
    let caller = Caller::new(&site, &arrival, &headers)?;
    let (meta, machine) = on_node(&site, async move |_, node| {
        // A session writes to the log, and on a failing disk that would end the last good copy.
        let spares_disk = Damage::is_repairing() && node.with_view(|view| view.has_every_write());
        if !old && !spares_disk {
            // After this, the server has everything that was acknowledged before the request.
            let mut visit = Visit::open(node.clone(), caller).await?;
            let path = "/".to_owned();
            visit.call(Request::Sync { path }).await?;
            visit.end().await;
        }
        let (meta, machine) = node.with_view(|view| view.frozen());
        clearance.covers(&machine)?;
        Ok((meta, machine))
    })
    .await?;
    let body =
        slot.answer(move |out| encode(&meta, &machine).try_for_each(|piece| out.send(piece)));
    let kind = [(header::CONTENT_TYPE, "application/octet-stream")];
    Ok((kind, body).into_response())
}
