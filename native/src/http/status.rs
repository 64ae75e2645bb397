//! The state of this server as JSON: `/api/v1/status`, and `/api/status` in its older shape.

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use otterkeeper_core::config::FEATURE_LEVEL;
use otterkeeper_core::node::View;
use otterkeeper_core::service::tree::Tree;
use serde_json::{Value, json};

use super::members;
use super::port::Arrival;
use super::refusal::Refusal;
use super::site::{Site, SiteHandle, is_removed, running};
use crate::driver::NodeHandle;
use crate::gather::{role_name, standing_name, state_without_node, stream_name};

/// Limit on the subtrees that the status names.
const SUBTREES_LISTED: usize = 100;

/// `GET /readyz` says whether clients can use this server.
pub(super) async fn ready(State(site): State<SiteHandle>) -> Response {
    let leader = site.get(|site| {
        let hub = running(site)?;
        let state = match outage(hub) {
            Some(why) => Err(why),
            None => Ok(hub.with_view(|view| view.leader().unwrap_or_default())),
        };
        state.map_err(Refusal::unavailable)
    });
    match leader.await.and_then(|leader| leader) {
        Ok(leader) => format!("ready, member {leader} leads\n").into_response(),
        Err(refusal) => {
            let sentence = format!("not ready: {}\n", refusal.message);
            (StatusCode::SERVICE_UNAVAILABLE, sentence).into_response()
        }
    }
}

/// Why this member is not ready for clients; `None` if it is.
fn outage(hub: &NodeHandle) -> Option<String> {
    if crate::wal::waits_for_room() {
        return Some("the disk is full".to_owned());
    }
    hub.with_view(|view| view.outage())
        .map(|why| why.to_string())
}

/// `GET /api/v1/status`.
pub(super) async fn show(State(site): State<SiteHandle>) -> Result<Json<Value>, Refusal> {
    site.get(|site| match site.hub.get() {
        Some(hub) => Json(of_member(site, hub)),
        None => Json(json!({
            "state": state_without_node(&site.peers),
            "version": env!("CARGO_PKG_VERSION"),
            "waits_for": site.peers.waits_for(),
            "peers_reached": site.peers.reached(),
        })),
    })
    .await
}

/// Indexes and zxids are texts, because JavaScript's numbers are too short for them.
fn of_member(site: &Site, hub: &NodeHandle) -> Value {
    hub.with_view(|view| {
        let tree = view.machine().tree();
        let members = view.configuration().members().iter();
        let members = members.map(|member| {
            let mut member_json = members::in_json(&view, member);
            let peers = view.peers();
            if let Some(peer) = peers.iter().find(|peer| peer.id == member.id) {
                member_json["matched"] = peer.matched.0.to_string().into();
                member_json["stream"] = stream_name(peer.state).into();
            }
            member_json
        });
        json!({
            "state": if is_removed(view) { "removed" } else { "running" },
            "version": env!("CARGO_PKG_VERSION"),
            "feature_level": view.machine().features(),
            "newest_feature_level": FEATURE_LEVEL,
            "outage": outage(hub),
            "cluster": site.peers.cluster(),
            "id": view.id().0,
            "role": role_name(view.role()),
            "term": view.term().0,
            "leader": view.leader().map(|leader| leader.0),
            "members": members.collect::<Vec<_>>(),
            "change_pending": view.machine().members().pending().is_some(),
            "peers_reached": site.peers.reached(),
            "committed": view.commit().0.to_string(),
            "applied": view.applied().0.to_string(),
            "durable": view.durable().0.to_string(),
            "znodes": tree.count(),
            "data_bytes": tree.data_bytes(),
            "sessions": view.machine().sessions().count(),
            "connections": hub.connections(),
            "watches": view.watches().len(),
            "quotas_exceeded": quotas_exceeded(tree),
            "disk_nearly_full": site.peers.lacks_room().0,
            "only_deletes": site.peers.lacks_room().1,
        })
    })
}

/// Subtrees that hold more than their quota.
fn quotas_exceeded(tree: &Tree) -> Vec<&str> {
    let over = tree
        .quotas()
        .filter(|(_, limits, used)| limits.is_exceeded(*used));
    over.take(SUBTREES_LISTED).map(|(path, ..)| path).collect()
}

/// `GET /api/status`. The command line finds the other members by it, at the kind of port where it asks.
pub(super) async fn show_older(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
) -> Result<Json<Value>, Refusal> {
    site.get(move |site| Json(in_older_shape(site, arrival.is_for_administrators)))
        .await
}

fn in_older_shape(site: &Site, is_for_administrators: bool) -> Value {
    let addresses = match is_for_administrators {
        true => site.peers.admin_addresses(),
        false => site.peers.addresses(),
    };
    let members = addresses
        .into_iter()
        .map(|(id, http)| json!({ "id": id.0, "http": http }));
    let members: Vec<Value> = members.collect();
    let Some(hub) = site.hub.get() else {
        return json!({
            "state": state_without_node(&site.peers),
            "waits_for": site.peers.waits_for(),
            "peers_reached": site.peers.reached(),
            "other_members": members,
        });
    };
    hub.with_view(|view| older_shape_of_member(site, hub, view, members))
}

fn older_shape_of_member(
    site: &Site,
    hub: &NodeHandle,
    view: View<'_>,
    others: Vec<Value>,
) -> Value {
    let tree = view.machine().tree();
    let peers = view.peers().into_iter().map(|peer| {
        json!({
            "id": peer.id.0,
            "stream": stream_name(peer.state),
            "matched": peer.matched.0.to_string(),
            "next": peer.next.0.to_string(),
            "inflight": peer.inflight,
            "inflight_bytes": peer.inflight_bytes,
            "caught_up": peer.caught_up,
        })
    });
    let configuration = view.configuration();
    let listed = configuration.members().iter().map(|member| {
        json!({ "id": member.id.0, "address": member.address, "standing": standing_name(member.standing) })
    });
    json!({
        "state": if is_removed(view) { "removed" } else { "running" },
        "version": env!("CARGO_PKG_VERSION"),
        "feature_level": view.machine().features(),
        "newest_feature_level": FEATURE_LEVEL,
        "outage": outage(hub),
        "id": view.id().0,
        "cluster": site.peers.cluster(),
        "role": role_name(view.role()),
        "term": view.term().0.to_string(),
        "leader": view.leader().map(|leader| leader.0),
        "voters": view.voters().iter().map(|voter| voter.0).collect::<Vec<_>>(),
        "members": listed.collect::<Vec<_>>(),
        "configuration": view.configuration_index().0.to_string(),
        "change_pending": view.machine().members().pending().is_some(),
        "lease_reads": view.config().lease_reads,
        "commit": view.commit().0.to_string(),
        "applied": view.applied().0.to_string(),
        "durable": view.durable().0.to_string(),
        "first_index": view.first_index().0.to_string(),
        "last_index": view.last().index.0.to_string(),
        "znodes": tree.count(),
        "data_bytes": tree.data_bytes(),
        "quotas_exceeded": quotas_exceeded(tree),
        "disk_nearly_full": site.peers.lacks_room().0,
        "only_deletes": site.peers.lacks_room().1,
        "sessions": view.machine().sessions().count(),
        "watches": view.watches().len(),
        "connections": hub.connections(),
        "peers_reached": site.peers.reached(),
        "other_members": others,
        "peers": peers.collect::<Vec<_>>(),
        "digest": format!("{:016x}", view.tree_digest().1),
    })
}
