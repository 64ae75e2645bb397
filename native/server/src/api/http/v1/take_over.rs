//! The take-over of a mirror over HTTP. Only the member that runs `otterkeeper mirror` can answer.

use axum::Json;
use axum::extract::State;
use otterkeeper_api::take_over::{TakeOver, TakeOverQuery};
use otterkeeper_node::lifecycle::{Input, TakeOverRequest};

use crate::api::http::input::Params;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node};
use crate::api::memory;
use crate::driver::budget;

/// `POST /api/v1/take-over` requests the take-over, and reports its progress.
pub(in crate::api::http) async fn request(
    State(site): State<SiteHandle>,
    Params(query): Params<TakeOverQuery>,
) -> Result<Json<TakeOver>, Refusal> {
    on_node(&site, async move |site, node| {
        let request = if query.zookeeper_lost {
            TakeOverRequest::Forced
        } else {
            TakeOverRequest::Requested
        };
        let consent = Input::AcceptLoginLoss(query.accept_login_loss);
        site.peers.lifecycle().tell_and_wait(consent).await;
        site.peers
            .lifecycle()
            .tell_and_wait(Input::TakeOverRequest(request))
            .await;
        let mut report = reply(site.peers.lifecycle().take_over())?;
        let memory = node.with_view(|view| memory::usage(site.peers.budget(), view));
        report.caveats.extend(budget::mirror_excess(&memory));
        Ok(report)
    })
    .await
}

/// `DELETE /api/v1/take-over` withdraws the request.
pub(in crate::api::http) async fn withdraw(
    State(site): State<SiteHandle>,
) -> Result<Json<TakeOver>, Refusal> {
    on_node(&site, async |site, node| {
        let request = Input::TakeOverRequest(TakeOverRequest::Withdrawn);
        site.peers.lifecycle().tell_and_wait(request).await;
        let report = site.peers.lifecycle().take_over();
        // A provisional cluster has never taken over.
        let outage = node.with_view(|view| view.outage());
        let outage = outage.filter(|_| site.peers.lifecycle().waits_for().is_none());
        match outage.filter(|_| report.as_ref().is_some_and(|report| report.done.is_none())) {
            Some(why) => Err(Refusal::conflict(format!(
                "this member cannot tell whether its cluster has taken over, because {why}: keep ZooKeeper's ports closed"
            ))),
            None => reply(report),
        }
    })
    .await
}

fn reply(report: Option<TakeOver>) -> Result<Json<TakeOver>, Refusal> {
    let why =
        "this server is not mirroring ZooKeeper: ask the member that runs `otterkeeper mirror`";
    report.map(Json).ok_or_else(|| Refusal::conflict(why))
}
