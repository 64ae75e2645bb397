//! `POST /api/v1/export?path=/app` returns a subtree as of one moment: the lines of a file that
//! `otterkeeper import` reads.
//!
//! A clone of the replicated state shares its memory and never changes, so a thread of its own
//! writes the lines while the node keeps running. The request changes nothing, but it is a POST: a
//! browser then names the page that sent it, and pages of other sites are refused.

use axum::extract::{Extension, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_api::znodes::ExportQuery;
use otterkeeper_node::request::Error;
use tokio::task::spawn_blocking;

use super::backup::catch_up;
use super::streaming_body::Slot;
use crate::api::http::arrival::Arrival;
use crate::api::http::input::{Caller, Params, check_path};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node, running};
use crate::storage::export_format::writer::Frozen;

pub(in crate::api::http) async fn export(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    Params(ExportQuery { path, old }): Params<ExportQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    check_path(&path)?;
    let slot = Slot::take_for_export()?;
    let caller = Caller::new(&site, &arrival, &headers)?;
    let reader = caller.clone();
    on_node(&site, async move |_, node| {
        // A mirror has no sessions, and is only as fresh as its feed.
        let is_mirror = node.with_view(|view| view.machine().is_mirror());
        catch_up(&node, reader, old || is_mirror).await
    })
    .await?;
    let frozen = freeze(site, caller, path).await?;
    let checked = spawn_blocking(move || frozen.check().map(|()| frozen)).await;
    let frozen = checked
        .map_err(|_| Refusal::of(Error::SystemError, "the export"))?
        .map_err(|(error, path)| Refusal::of(error, &path))?;
    let body = slot.answer(move |out| frozen.write(|part| out.send(part)));
    let kind = [(header::CONTENT_TYPE, "application/x-ndjson")];
    Ok((kind, body).into_response())
}

/// Takes a copy-on-write view of the current state, if this client may read it.
async fn freeze(site: SiteHandle, caller: Caller, root: String) -> Result<Frozen, Refusal> {
    let frozen = site.get(move |site| {
        running(site)?.with_view(|view| {
            let ids = caller.identities(view);
            Ok(Frozen {
                machine: view.machine().clone(),
                zxid: view.applied(),
                ids: ids.map_err(|error| Refusal::of(error, &root))?,
                root,
            })
        })
    });
    frozen.await?
}
