//! The leader over HTTP: where it is, and what only it can do: transfer the leadership and raise
//! the feature level.

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use indicatif::HumanBytes;
use otterkeeper_api::members::{self as api, NextLeader};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_node::members::Member;
use otterkeeper_node::node::{Admin, View};

use super::members;
use crate::api::cluster_report;
use crate::api::http::arrival::Arrival;
use crate::api::http::input::from_json;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node, running};
use crate::peer::Peers;

/// `GET /api/v1/leader` shows the leader.
pub(in crate::api::http) async fn show(
    State(site): State<SiteHandle>,
) -> Result<Json<api::Member>, Refusal> {
    site.get(|site| {
        running(site)?.with_view(|view| Ok(Json(members::in_json(&view, leader(&view)?))))
    })
    .await?
}

fn leader<'a>(view: &View<'a>) -> Result<&'a Member, Refusal> {
    let leader = view.leader().and_then(|id| view.configuration().member(id));
    leader.ok_or_else(|| Refusal::unavailable("no leader is known"))
}

/// `POST /api/v1/leader` with `{"id": 2}` transfers the leadership. The response comes when the
/// transfer has ended. Only the leader can do it, so other members name its address.
pub(in crate::api::http) async fn transfer(
    state: State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
    body: Bytes,
) -> Result<Response, Refusal> {
    let NextLeader { id } = from_json(&body)?;
    if let Some(elsewhere) = elsewhere(&state.0, &arrival, "leader").await? {
        if !headers.contains_key(header::ORIGIN) {
            return Ok(elsewhere);
        }
        // A browser does not let a page follow a redirect to another server, so this server asks
        // the leader itself.
        on_node(&state.0, async move |site, node| {
            let leader = node.with_view(|view| Ok(leader(&view)?.id))?;
            let done = cluster_report::transfer(&site.peers, leader, id).await;
            done.map_err(Refusal::conflict)
        })
        .await?;
        return Ok(StatusCode::NO_CONTENT.into_response());
    }
    let leads = state.get(move |site| {
        running(site)?
            .with_view(|view| Ok(id.is_some() && view.leader().map(NodeId::server_id) == id))
    });
    if !leads.await?? {
        let to = id.map(NodeId::of_server);
        request(&state.0, Admin::Transfer { to }).await?;
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `DELETE /api/v1/leader` cancels a leadership transfer.
pub(in crate::api::http) async fn cancel(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
) -> Result<Response, Refusal> {
    if let Some(elsewhere) = elsewhere(&site, &arrival, "leader").await? {
        return Ok(elsewhere);
    }
    request(&site, Admin::CancelTransfer).await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// `POST /api/v1/feature-level` raises the cluster's feature level to the newest that the leader
/// supports.
pub(in crate::api::http) async fn raise_level(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
) -> Result<Response, Refusal> {
    if let Some(elsewhere) = elsewhere(&site, &arrival, "feature-level").await? {
        return Ok(elsewhere);
    }
    on_node(&site, async move |site, node| {
        if let Some((id, share)) = node.with_view(|view| site.peers.outgrown_default_budget(view)) {
            return Err(Refusal::conflict(format!(
                "the new level enforces the default memory budget, and the tree exceeds the {} that \
                 member {id} allows: first give it more memory, or set --memory-bytes, to 0 for no \
                 limit",
                HumanBytes(share)
            )));
        }
        node.raise_level(FEATURE_LEVEL)
            .await
            .map_err(Refusal::conflict)
    })
    .await?;
    Ok(StatusCode::NO_CONTENT.into_response())
}

/// Redirects the client to the leader, unless this member is the leader.
async fn elsewhere(
    site: &SiteHandle,
    arrival: &Arrival,
    route: &'static str,
) -> Result<Option<Response>, Refusal> {
    let arrival = arrival.clone();
    site.get(move |site| {
        let elsewhere = running(site)?.with_view(|view| {
            let leader = leader(&view)?;
            Ok((leader.id != view.id()).then(|| (leader.id, leader.address.clone())))
        });
        Ok(elsewhere?.map(|leader| redirect(&site.peers, &arrival, leader, route)))
    })
    .await?
}

/// Redirects to a member at this address, or to its port for administrators if the request came on
/// this server's.
pub(super) fn redirect(
    peers: &Peers,
    arrival: &Arrival,
    (id, address): (NodeId, String),
    route: &str,
) -> Response {
    let mut admin = peers.admin_addresses().into_iter();
    let admin = admin.find(|(known, _)| arrival.is_for_administrators && *known == id);
    let address = admin.map_or(address, |(_, admin)| admin);
    let scheme = match arrival.proof.binding {
        None => "http",
        Some(_) => "https",
    };
    let location = [(
        header::LOCATION,
        format!("{scheme}://{address}/api/v1/{route}"),
    )];
    (StatusCode::TEMPORARY_REDIRECT, location).into_response()
}

/// Passes a request of an operator to the node.
async fn request(site: &SiteHandle, request: Admin) -> Result<(), Refusal> {
    on_node(site, async move |_, node| {
        node.admin(request).await.map_err(Refusal::conflict)
    })
    .await
}
