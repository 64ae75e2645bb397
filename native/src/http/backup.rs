//! `POST /api/v1/backup` answers with the whole replicated state of one moment: a file for `otterkeeper restore`.
//!
//! It holds everything, also what access control lists hide and the secret behind session passwords. The request
//! changes nothing, but it is a POST for the same reason as that of an export.

use axum::extract::{Extension, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_core::request::Request;
use serde::Deserialize;

use super::guard::Clearance;
use super::input::{Caller, Params, flag};
use super::outflow::Slot;
use super::port::Arrival;
use super::refusal::Refusal;
use super::site::{SiteHandle, on_node};
use super::visit::Visit;
use crate::backup::file::encode;

/// The query of the request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BackupQuery {
    /// Whether to take what this server has, even if that may be old because there is no leader.
    #[serde(default, deserialize_with = "flag")]
    old: bool,
}

pub(super) async fn backup(
    Extension(clearance): Extension<Clearance>,
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    Params(BackupQuery { old }): Params<BackupQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let slot = Slot::take()?;
    let caller = Caller::new(&site, &arrival, &headers)?;
    let (meta, machine) = on_node(&site, &headers, move |_, hub| {
        Box::pin(async move {
            if !old {
                // After this, the server has everything that was acknowledged before the request.
                let mut visit = Visit::open(hub.clone(), caller).await?;
                let path = "/".to_owned();
                visit.call(Request::Sync { path }).await?;
                visit.end().await;
            }
            let (meta, machine) = hub.with_view(|view| view.frozen());
            clearance.covers(&machine)?;
            Ok((meta, machine))
        })
    })
    .await?;
    let body =
        slot.answer(move |out| encode(&meta, &machine).try_for_each(|piece| out.send(piece)));
    let kind = [(header::CONTENT_TYPE, "application/octet-stream")];
    Ok((kind, body).into_response())
}
