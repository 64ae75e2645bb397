//! `POST /api/v1/backup` returns the whole replicated state of one moment: a file for
//! `otterkeeper restore`.
//!
//! It holds everything, including what ACLs hide and the key of the session passwords. The request
//! changes nothing, but it is a POST for the same reason as that of an export.

use axum::extract::{Extension, State};
use axum::http::{HeaderMap, header};
use axum::response::{IntoResponse, Response};
use otterkeeper_node::node::Outage;
use serde::Deserialize;

use super::streaming_body::Slot;
use super::visit::Visit;
use crate::api::http::arrival::Arrival;
use crate::api::http::input::{Caller, Params, flag};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node};
use crate::driver::NodeHandle;
use crate::maintenance::backup::file::encode;
use crate::telemetry::damage::Damage;

/// The query of the request.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(in crate::api::http) struct BackupQuery {
    /// Whether to accept this server's state even if it may be stale because there is no leader.
    #[serde(default, deserialize_with = "flag")]
    old: bool,
}

pub(in crate::api::http) async fn backup(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    Params(BackupQuery { old }): Params<BackupQuery>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let slot = Slot::take()?;
    let mut caller = Caller::new(&site, &arrival, &headers)?;
    // The guard has admitted the caller, whose login the node may not accept.
    caller.make_administrator();
    let (meta, machine) = on_node(&site, async move |_, node| {
        catch_up(&node, caller, old).await?;
        Ok(node.with_view(|view| view.frozen()))
    })
    .await?;
    let body =
        slot.answer(move |out| encode(&meta, &machine).try_for_each(|piece| out.send(piece)));
    let kind = [(header::CONTENT_TYPE, "application/octet-stream")];
    Ok((kind, body).into_response())
}

/// Makes sure that this member's state is sound and, unless an `old` one will do, that it has every
/// write that was acknowledged before the call.
pub(super) async fn catch_up(node: &NodeHandle, caller: Caller, old: bool) -> Result<(), Refusal> {
    if node.with_view(|view| view.outage()) == Some(Outage::CorruptMemory) {
        let why = "its data does not match its digest: use another member";
        return Err(Refusal::unavailable(why));
    }
    // A member with a failing disk may serve no clients, but can have the last good copy.
    let is_failing = Damage::is_repairing() || Damage::Directory.is_open();
    if old || is_failing && node.with_view(|view| view.has_every_write()) {
        return Ok(());
    }
    Visit::open(node.clone(), caller).await?.sync().await
}
