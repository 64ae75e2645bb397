//! The state of this server as JSON: `/api/v1/status`, and how it sees a request: `/api/v1/whoami`.

use core::time::Duration;

use axum::Json;
use axum::extract::{Extension, State};
use axum::http::{HeaderMap, StatusCode};
use axum::response::{IntoResponse, Response};
use otterkeeper_api::Decimal;
use otterkeeper_api::login::Login;
use otterkeeper_api::members::Member;
use otterkeeper_api::names::State as ServerState;
use otterkeeper_api::status::{Address, Mirror, Status, StatusReply, Subtree, WaitingStatus};
use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_node::lifecycle::Phase;
use otterkeeper_node::node::View;
use otterkeeper_node::service::tree::Tree;
use tokio::task::spawn_blocking;

use super::members;
use crate::api::cluster_report::{lifecycle, role_name, state_without_node, stream_name};
use crate::api::http::arrival::Arrival;
use crate::api::http::config_acl;
use crate::api::http::guard::{is_administrator, may_see_paths, permit};
use crate::api::http::input::has_token;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{Site, SiteHandle, check_loaded, running, stopping};
use crate::api::memory;
use crate::api::warnings::explain_outage;
use crate::api::{largest_subtrees, warnings};
use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::security::access_table::Access;
use crate::security::{Part, Security};

/// Limit on the subtrees that the status names.
const SUBTREES_LISTED: usize = 100;

/// What the sender of a request may see.
#[derive(Default)]
struct Viewer {
    is_admin: bool,
    /// Whether the paths with quotas, which count as metrics, are hidden from it.
    lacks_metrics: bool,
    largest_subtrees: Vec<Subtree>,
}

impl Viewer {
    async fn of(
        site: &SiteHandle,
        arrival: &Arrival,
        headers: &HeaderMap,
    ) -> Result<Self, Refusal> {
        let memory = site
            .get(|site| {
                site.peers
                    .lifecycle()
                    .with_view(|view| memory::usage(site.peers.budget(), view))
            })
            .await?;
        let mut largest_subtrees = Vec::new();
        if memory.is_some_and(|memory| memory.is_nearly_full())
            && may_see_paths(site, arrival, headers).await
            && let Some(tree) = site
                .get(|site| {
                    site.peers
                        .lifecycle()
                        .with_view(|view| view.machine().tree().clone())
                })
                .await?
        {
            let search = spawn_blocking(move || largest_subtrees::find(&tree));
            largest_subtrees = search.await.map_err(|_| stopping())?;
        }
        Ok(Self {
            is_admin: is_administrator(site, arrival, headers)
                .await
                .unwrap_or(false),
            lacks_metrics: permit(Access::Metrics, site, arrival, headers)
                .await
                .is_err(),
            largest_subtrees,
        })
    }
}

/// The leader, if clients can use this server.
pub(in crate::api::http) fn readiness(site: &Site) -> Result<NodeId, Refusal> {
    let status = site.peers.lifecycle().status();
    let why = match running(site).map(|node| (node, outage(node))) {
        Ok((_, None)) if site.peers.is_warming_up().get() => {
            "it has just started, and does not reach all running voters yet".into()
        }
        Ok((node, None)) => return Ok(node.with_view(|view| view.leader().unwrap_or_default())),
        Ok((_, Some(why))) if status.phase == Phase::Member => {
            return Err(Refusal::unavailable(why));
        }
        Ok((_, Some(why))) => site.peers.lifecycle().waits_for().unwrap_or(why),
        Err(refusal) => refusal.message,
    };
    Err(Refusal::unavailable(format!(
        "{why} (state: {})",
        status.phase.name()
    )))
}

/// `GET /readyz`.
pub(in crate::api::http) async fn ready(State(site): State<SiteHandle>) -> Response {
    let leader = site.get(readiness);
    match leader.await.flatten() {
        Ok(leader) => format!("ready, member {leader} leads\n").into_response(),
        Err(refusal) => {
            let message = format!("not ready: {}\n", refusal.message);
            (StatusCode::SERVICE_UNAVAILABLE, message).into_response()
        }
    }
}

/// Why this member is not ready for clients; `None` if it is.
fn outage(node: &NodeHandle) -> Option<String> {
    if crate::storage::wal::waits_for_room() {
        return Some("the disk is full".to_owned());
    }
    let now = node.now();
    node.with_view(|view| Some(explain_outage(view.outage()?, view, now)))
        .or_else(crate::telemetry::certificate_expiry::outage)
}

/// `GET /api/v1/status`.
pub(in crate::api::http) async fn show(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
) -> Result<Json<StatusReply>, Refusal> {
    seen_by(&site, &arrival, &headers).await.map(Json)
}

/// `GET /api/v1/whoami`.
pub(in crate::api::http) async fn whoami(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
) -> Json<Login> {
    let permitted = permit(Access::Administration, &site, &arrival, &headers).await;
    Json(Login {
        token: has_token(&site.security, &headers),
        administrator: permitted.is_ok(),
    })
}

/// The status, with as much as the sender of a request may see.
pub(super) async fn seen_by(
    site: &SiteHandle,
    arrival: &Arrival,
    headers: &HeaderMap,
) -> Result<StatusReply, Refusal> {
    loaded(site).await?;
    let viewer = Viewer::of(site, arrival, headers).await?;
    let is_for_administrators = arrival.is_for_administrators;
    site.get(move |site| {
        let other_members = other_members(site, is_for_administrators);
        match site.node.get() {
            Some(node) => StatusReply::Member(Box::new(Status {
                other_members,
                ..node.with_view(|view| of_member(&site.peers, node, view, viewer))
            })),
            None => StatusReply::Waiting(WaitingStatus {
                state: state_without_node(&site.peers),
                lifecycle: Some(lifecycle(&site.peers)),
                version: env!("CARGO_PKG_VERSION").to_owned(),
                waits_for: site.peers.lifecycle().waits_for(),
                peers_reached: site.peers.reached(),
                other_members,
                warnings: warnings::current(&site.peers),
            }),
        }
    })
    .await
}

/// Gives a member a second to finish loading. Without its node it would report `forming`, which
/// `recover` takes as proof that the member has no data.
async fn loaded(site: &SiteHandle) -> Result<(), Refusal> {
    for _ in 0..100 {
        if site.get(check_loaded).await?.is_ok() {
            return Ok(());
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    site.get(check_loaded).await?
}

/// The other servers, at the kind of port that the request came to.
fn other_members(site: &Site, is_for_administrators: bool) -> Vec<Address> {
    let mut addresses = if is_for_administrators {
        site.peers.admin_addresses()
    } else {
        site.peers.addresses()
    };
    // A removed member may still be in the peer list.
    if let Some(node) = site.node.get() {
        node.with_view(|view| {
            addresses.retain(|(id, _)| {
                !view.machine().members().was_removed(*id)
                    || view.configuration().member(*id).is_some()
            });
        });
    }
    let address = |(id, http): (NodeId, String)| Address {
        id: id.server_id(),
        http,
    };
    addresses.into_iter().map(address).collect()
}

/// The members, with their progress if this one leads.
fn members_of(view: View<'_>) -> Vec<Member> {
    let peers = view.peers();
    let members = view.configuration().members().iter().map(|member| {
        let mut shown = members::in_json(&view, member);
        if let Some(peer) = peers.iter().find(|peer| peer.id == member.id) {
            shown.matched = Some(Decimal(peer.matched.0));
            shown.stream = Some(stream_name(peer.state));
        }
        shown
    });
    members.collect()
}

/// The status in this member's report, which the others pass on.
pub(in crate::api::http) fn for_members(security: &Security) -> fn(&Peers, &NodeHandle) -> Status {
    if security.closed.contains(&Part::Metrics) {
        |peers, node| for_anyone(peers, node, true)
    } else {
        |peers, node| for_anyone(peers, node, false)
    }
}

fn for_anyone(peers: &Peers, node: &NodeHandle, lacks_metrics: bool) -> Status {
    let viewer = Viewer {
        lacks_metrics,
        ..Viewer::default()
    };
    let mut status = node.with_view(|view| of_member(peers, node, view, viewer));
    if node.is_leaving() {
        status.outage = Some(stopping().message);
    }
    status
}

fn of_member(peers: &Peers, node: &NodeHandle, view: View<'_>, viewer: Viewer) -> Status {
    let machine = view.machine();
    let mut memory = memory::usage(peers.budget(), view);
    memory.largest_subtrees = viewer.largest_subtrees;
    Status {
        state: if peers.lifecycle().is_removed() {
            ServerState::Removed
        } else {
            ServerState::Running
        },
        lifecycle: Some(lifecycle(peers)),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        waits_for: None,
        feature_level: Some(machine.features()),
        newest_feature_level: Some(FEATURE_LEVEL),
        outage: outage(node),
        cluster: peers.lifecycle().cluster(),
        id: Some(view.id().server_id()),
        role: role_name(view.role()),
        term: view.term().0,
        leader: view.leader().map(NodeId::server_id),
        leader_priority: Some(view.leader_priority()),
        members: members_of(view),
        configuration: Some(Decimal(view.configuration_index().0)),
        other_members: Vec::new(),
        change_pending: machine.members().pending().is_some(),
        pending: members::pending(view),
        peers_reached: peers.reached(),
        last_index: Some(Decimal(view.last().index.0)),
        committed: Decimal(view.commit().0),
        applied: Decimal(view.applied().0),
        durable: Decimal(view.durable().0),
        digest: Some(format!("{:016x}", view.tree_digest().1)),
        znodes: machine.tree().count(),
        data_bytes: machine.tree().data_bytes(),
        sessions: machine.session_count(),
        connections: node.connections(),
        watches: view.watches().len(),
        quotas_exceeded: quotas_exceeded(machine.tree(), viewer.lacks_metrics),
        config_writers: config_acl::writers(machine, viewer.is_admin),
        requires_login: Some(!view.settings().enforce_auth.is_empty()),
        disk_nearly_full: view.verdicts().is_disk_nearly_full,
        only_deletes: view.verdicts().only_deletes,
        memory: Some(memory),
        supersedes: peers.lifecycle().look(|lifecycle, _| {
            lifecycle
                .supersedes()
                .iter()
                .map(ToString::to_string)
                .collect()
        }),
        mirror: machine.is_mirror().then(|| Mirror {
            feeding: peers.lifecycle().is_feeding(),
        }),
        warnings: warnings::current(peers),
    }
}

/// Subtrees that have reached their quota.
fn quotas_exceeded(tree: &Tree, hides_paths: bool) -> Vec<String> {
    let over = tree
        .quotas()
        .filter(|(_, limits, used)| limits.is_exceeded(*used));
    over.take(SUBTREES_LISTED)
        .map(|(path, ..)| if hides_paths { "(hidden)" } else { path }.to_owned())
        .collect()
}
