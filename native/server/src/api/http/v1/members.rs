//! The members over HTTP: the list, and changes of it. This file checks a request against the
//! configuration and the members that this member knows; the leader decides about the change.

use core::time::Duration;
use std::collections::BTreeSet;
use std::rc::Rc;

use axum::Json;
use axum::extract::{Path, State};
use axum::http::StatusCode;
use bytes::Bytes;
use otterkeeper_api::Decimal;
use otterkeeper_api::members::{self as api, ForceQuery, Members, NewMember};
use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_node::lifecycle::{ChangeCheck, Lifecycle};
use otterkeeper_node::members::{Change, Configuration, Member, MemberRole};
use otterkeeper_node::node::{Admin, Reconfigure, View};
use otterkeeper_node::request::Error;
use tokio::time::{Instant, sleep};

use crate::api::cluster_report::member_role_name;
use crate::api::http::input::{Params, from_json};
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{Site, SiteHandle, running, while_caller_waits};
use crate::api::settled_members;
use crate::driver::NodeHandle;
use crate::membership;
use crate::os::address::host_port_of;

/// How long a change is retried if it conflicts with another entry that leaves the roles unchanged.
const RETRY_FOR: Duration = Duration::from_secs(10);
const RETRY_EVERY: Duration = Duration::from_millis(50);
/// A request stops waiting for a change after this many seconds without progress.
const NO_PROGRESS_S: u32 = 60;

/// `GET /api/v1/members` lists the members.
pub(in crate::api::http) async fn list(
    State(site): State<SiteHandle>,
) -> Result<Json<Members>, Refusal> {
    site.get(|site| {
        running(site)?.with_view(|view| {
            let members = view.configuration().members().iter();
            let members = members.map(|member| in_json(&view, member)).collect();
            let waiting = membership::applicants(&site.peers)
                .into_iter()
                .map(|applicant| api::Applicant {
                    id: applicant.member.id.server_id(),
                    replaces: view
                        .machine()
                        .members()
                        .wanted()
                        .member(applicant.member.id)
                        .is_some(),
                    learner: applicant.member.role == MemberRole::Learner,
                    address: applicant.member.address,
                });
            let waiting = waiting.collect();
            Ok(Json(Members {
                members,
                waiting,
                pending: pending(view),
            }))
        })
    })
    .await?
}

/// `GET /api/v1/members/4` shows a member.
pub(in crate::api::http) async fn show(
    State(site): State<SiteHandle>,
    Path(id): Path<u64>,
) -> Result<Json<api::Member>, Refusal> {
    let id = NodeId::of_server(id);
    site.get(move |site| {
        running(site)?.with_view(|view| match view.configuration().member(id) {
            Some(member) => Ok(Json(in_json(&view, member))),
            None => Err(Refusal::no_member(id)),
        })
    })
    .await?
}

/// The members that a change has yet to add, promote or remove.
pub(super) fn pending(view: View<'_>) -> Vec<api::PendingChange> {
    let members = view.machine().members();
    let (settled, wanted) = (members.settled(), members.wanted());
    let seat = |member: &Member| (member.replica, member.role);
    let mut ids = BTreeSet::from_iter(
        settled
            .members()
            .iter()
            .chain(wanted.members())
            .map(|member| member.id),
    );
    ids.retain(|id| settled.member(*id).map(seat) != wanted.member(*id).map(seat));
    // A learner that is still copying is no reason to worry, and its progress is shown instead.
    let mut unreachable = view.awaited_voters();
    unreachable.retain(|id| settled.voters().any(|voter| voter == *id));
    let describe = |id: NodeId| {
        let progress = wanted.member(id).and(view.copy_progress(id));
        api::PendingChange {
            id: id.server_id(),
            role: wanted
                .member(id)
                .map(|member| member_role_name(member.role)),
            copied_bytes: progress.map(|progress| progress.copied),
            total_bytes: progress.map(|progress| progress.total),
            matched: progress.map(|progress| Decimal(progress.matched.0)),
            unreachable: unreachable.iter().map(|id| id.server_id()).collect(),
        }
    };
    ids.into_iter().map(describe).collect()
}

/// A member, as the API shows it.
pub(in crate::api::http) fn in_json(view: &View<'_>, member: &Member) -> api::Member {
    api::Member {
        id: member.id.server_id(),
        role: member_role_name(member.role),
        leads: view.leader() == Some(member.id),
        address: member.address.to_string(),
        matched: None,
        stream: None,
    }
}

/// `PUT /api/v1/members/4` with `{"url": "ws://HOST:PORT"}` adds a voter, or with `"learner": true`
/// a learner. The response comes when the change is complete: a new voter must catch up with the
/// log first.
pub(in crate::api::http) async fn put(
    state: State<SiteHandle>,
    Path(id): Path<u64>,
    body: Bytes,
) -> Result<Json<api::Member>, Refusal> {
    let NewMember {
        url,
        learner,
        force,
    } = from_json(&body)?;
    let role = if learner {
        MemberRole::Learner
    } else {
        MemberRole::Voter
    };
    while_caller_waits(&state.0, async move |site, node| {
        let id = NodeId::of_server(id);
        let (member, share) = new_member(&site, &node, (id, &url), role).await?;
        set_member(&site, &node, member, share, force).await
    })
    .await?;
    show(state, Path(id)).await
}

/// `POST /api/v1/members/4/promote` turns a learner into a voter.
pub(in crate::api::http) async fn promote(
    state: State<SiteHandle>,
    Path(id): Path<u64>,
    Params(ForceQuery { force }): Params<ForceQuery>,
) -> Result<Json<api::Member>, Refusal> {
    while_caller_waits(&state.0, async move |site, node| {
        let member = node.with_view(|view| promoted(&view, NodeId::of_server(id)))?;
        let share = site.peers.memory_share_of(member.id);
        set_member(&site, &node, member, share, force).await
    })
    .await?;
    show(state, Path(id)).await
}

/// `POST /api/v1/members/3/replace` swaps in the empty server that waits under the ID of a member.
pub(in crate::api::http) async fn replace(
    state: State<SiteHandle>,
    Path(id): Path<u64>,
) -> Result<Json<api::Member>, Refusal> {
    while_caller_waits(&state.0, move |site, node| {
        replace_member(site, node, NodeId::of_server(id))
    })
    .await?;
    show(state, Path(id)).await
}

/// `POST /api/v1/members/4/cancel` cancels the rest of a member's pending change.
pub(in crate::api::http) async fn cancel(
    State(site): State<SiteHandle>,
    Path(id): Path<u64>,
) -> Result<StatusCode, Refusal> {
    let id = NodeId::of_server(id);
    while_caller_waits(&site, async move |site, node| {
        let request = check(&site, &node, |check| check.cancel(id)).map_err(Refusal::conflict)?;
        outcome(&node, id, request)
            .await
            .map_err(Refusal::of_change)
    })
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

fn check<R>(site: &Site, handle: &NodeHandle, ask: impl FnOnce(ChangeCheck<'_>) -> R) -> R {
    let is_connected = &|id| site.peers.is_connected(id);
    handle.with_view(|node| ask(ChangeCheck { node, is_connected }))
}

/// `DELETE /api/v1/members/4` removes a member. A leader that is removed leads until the change is
/// complete.
pub(in crate::api::http) async fn delete(
    State(site): State<SiteHandle>,
    Path(id): Path<u64>,
    Params(ForceQuery { force }): Params<ForceQuery>,
) -> Result<StatusCode, Refusal> {
    while_caller_waits(&site, move |site, node| {
        remove_member(site, node, NodeId::of_server(id), force)
    })
    .await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Adds a member, or gives one another role. `share` is its share of memory.
async fn set_member(
    site: &Site,
    node: &NodeHandle,
    member: Member,
    share: Option<u64>,
    force: bool,
) -> Result<(), Refusal> {
    let id = member.id;
    if member.role.votes() && !force {
        let is_awaited = site
            .peers
            .lifecycle()
            .look(|lifecycle, _| lifecycle.awaits(id));
        if !is_awaited {
            check(site, node, |check| check.new_voter(id, share)).map_err(Refusal::conflict)?;
        }
    }
    let (joining, leaving) = (vec![member], Vec::new());
    let request = Change::Incremental { joining, leaving };
    let changed = change(site, node, id, request, force).await;
    changed.map_err(Refusal::of_change)
}

async fn replace_member(site: Rc<Site>, node: NodeHandle, id: NodeId) -> Result<(), Refusal> {
    let old = node.with_view(|view| view.machine().members().wanted().member(id).cloned());
    let old = old.ok_or_else(|| Refusal::no_member(id))?;
    let new = membership::successor_of(&site.peers, &old).await;
    let new = new.map_err(Refusal::conflict)?;
    let (joining, leaving) = (vec![new], Vec::new());
    let request = Change::Incremental { joining, leaving };
    let changed = change(&site, &node, id, request, false).await;
    changed.map_err(Refusal::of_change)
}

async fn remove_member(
    site: Rc<Site>,
    node: NodeHandle,
    id: NodeId,
    force: bool,
) -> Result<(), Refusal> {
    node.with_view(|view| may_leave(&view, id))?;
    let (joining, leaving) = (Vec::new(), vec![id]);
    let request = Change::Incremental { joining, leaving };
    let changed = change(&site, &node, id, request, force).await;
    changed.map_err(Refusal::of_change)
}

/// Makes a change. It fails if another change, which the operator has not seen, comes first. It is
/// retried if that was only the cluster's initial entry or an address change.
async fn change(
    site: &Site,
    node: &NodeHandle,
    id: NodeId,
    change: Change,
    force: bool,
) -> Result<(), String> {
    let seen = node.with_view(|view| roles(&view));
    let until = Instant::now() + RETRY_FOR;
    loop {
        let version = node.with_view(|view| {
            let members = view.machine().members();
            let target = members.settled().changed(&change);
            // Only retiring a replica justifies overriding a client's `reconfig`.
            let replica = |of: &Configuration| of.member(id).map(|member| member.replica);
            let retires = replica(members.settled()).is_some_and(|old| {
                target
                    .as_ref()
                    .is_ok_and(|target| replica(target) != Some(old))
            });
            if view.machine().blocks_additions() && !retires {
                members.version()
            } else {
                view.machine().members_revision()
            }
        });
        if !force {
            check(site, node, |check| check.change(id, &change))?;
        }
        let request = Reconfigure {
            version: Some(version),
            change: change.clone(),
        };
        let Err(why) = outcome(node, id, request).await else {
            return Ok(());
        };
        let met_another = [Error::BadVersion, Error::ReconfigInProgress]
            .iter()
            .any(|error| why == error.to_string());
        // Trying again would undo a cancellation, or take the request to another leader.
        let is_final = is_outcome_unknown(&why) || !met_another;
        if is_final {
            return Err(why);
        }
        let (is_same, is_newer) = node.with_view(|view| {
            let members = view.machine().members();
            let is_newer = members.version() != version || members.pending().is_some();
            (roles(&view) == seen, is_newer)
        });
        if !is_same {
            return Err(format!(
                "{why}: the membership has changed in the meantime; see `otterkeeper cluster status`"
            ));
        }
        if !is_newer || until < Instant::now() {
            return Err(why);
        }
        sleep(RETRY_EVERY).await;
    }
}

/// Waits for a change of member `id` while it makes progress, which only a leader can see.
async fn outcome(node: &NodeHandle, id: NodeId, request: Reconfigure) -> Result<(), String> {
    let stalled = async {
        let (mut last, mut idle_s) = (None, 0);
        while idle_s < NO_PROGRESS_S {
            sleep(Duration::from_secs(1)).await;
            let mut all = node.with_view(pending).into_iter();
            let now = all
                .find(|change| change.id == id.server_id())
                .map(|change| (change.matched, change.copied_bytes));
            idle_s = if now.is_some() && now == last {
                idle_s + 1
            } else {
                0
            };
            last = now;
        }
    };
    tokio::select! {
        outcome = node.admin(Admin::Reconfigure(request)) => outcome,
        () = stalled => Err(api::still_pending(id.server_id())),
    }
}

/// The members and their roles, after the change that is in progress.
fn roles(view: &View<'_>) -> Vec<(NodeId, MemberRole)> {
    let members = view.machine().members();
    let settled = settled_members(*view);
    let target = members.pending().map_or(settled, |change| &change.target);
    let members = target.members().iter();
    members.map(|member| (member.id, member.role)).collect()
}

/// Contacts the server at `url` and describes it as a new member, with its share of memory.
async fn new_member(
    site: &Site,
    node: &NodeHandle,
    (id, url): (NodeId, &str),
    role: MemberRole,
) -> Result<(Member, Option<u64>), Refusal> {
    if !id.is_valid() {
        let why = format!("a member ID can be at most {}", NodeId::MAX_SERVER_ID);
        return Err(Refusal::bad_request(why));
    }
    let address = host_port_of(url)
        .ok_or_else(|| Refusal::bad_request(format!("{url} is not ws://HOST:PORT")))?;
    node.with_view(|view| {
        let members = view.configuration().members();
        if members.iter().any(|member| member.id == id) {
            return Err(Refusal::conflict(format!(
                "{id} is already a member: `otterkeeper cluster replace {id}` swaps in a new disk, and `cluster promote {id}` makes a learner a voter"
            )));
        }
        match members.iter().find(|member| member.address == address) {
            Some(other) => Err(Refusal::conflict(format!(
                "member {} already has the address {address}",
                other.id
            ))),
            None => Ok(()),
        }
    })?;
    let lifecycle = site.peers.lifecycle();
    lifecycle
        .look(Lifecycle::check_takes_peers)
        .map_err(Refusal::conflict)?;
    lifecycle
        .check_no_rival()
        .await
        .map_err(Refusal::conflict)?;
    let met = site.peers.meet_with_share(id, &address).await;
    let (met, share) = met.map_err(Refusal::conflict)?;
    let member = Member {
        id,
        replica: met.replica.number(),
        address,
        clients: met.clients,
        role,
    };
    Ok((member, share))
}

/// Describes member `id` as a voter.
fn promoted(view: &View<'_>, id: NodeId) -> Result<Member, Refusal> {
    match view.configuration().member(id) {
        None => Err(Refusal::new(
            StatusCode::NOT_FOUND,
            "NO_MEMBER",
            format!("{id} is not a member: give its address to add it"),
        )),
        Some(member) if member.role == MemberRole::Voter => {
            Err(Refusal::conflict(format!("member {id} is already a voter")))
        }
        // Empty fields keep their values.
        Some(_) => Ok(Member {
            id,
            replica: ReplicaId(0),
            address: String::new(),
            clients: String::new(),
            role: MemberRole::Voter,
        }),
    }
}

/// Checks that the cluster still has a voter without member `id`.
fn may_leave(view: &View<'_>, id: NodeId) -> Result<(), Refusal> {
    let configuration = view.configuration();
    if configuration.member(id).is_none() {
        return Err(Refusal::no_member(id));
    }
    if configuration.voters().any(|voter| voter != id) {
        Ok(())
    } else {
        Err(Refusal::conflict(format!(
            "member {id} is the only voter: add another one first"
        )))
    }
}
