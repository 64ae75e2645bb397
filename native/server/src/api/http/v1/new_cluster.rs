//! The two steps by which an operator lets a new cluster serve: founding an empty one, and ending
//! the wait of a restored one.

use axum::extract::{Extension, State};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use otterkeeper_node::internal::LOCK_WAIT_SESSION;
use otterkeeper_node::lifecycle::InitRefusal;
use tokio::sync::oneshot;
use tokio::task::spawn_local;

use super::leader::redirect;
use crate::api::http::arrival::Arrival;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, stopping, while_caller_waits};

/// `POST /api/v1/init`.
pub(in crate::api::http) async fn init(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
) -> Result<Response, Refusal> {
    let (sender, response) = oneshot::channel();
    site.run(move |site| {
        let peers = site.peers.clone();
        spawn_local(async move {
            let lifecycle = peers.lifecycle();
            lifecycle.stored().await;
            let outcome = lifecycle.update(|lifecycle, now, _| lifecycle.init(now));
            lifecycle.stored().await;
            let _ = sender.send(match outcome {
                Ok(()) => Ok(StatusCode::NO_CONTENT.into_response()),
                Err(InitRefusal::AskFirst(id)) => {
                    let address = lifecycle.look(|own, _| own.settings().listed[&id].clone());
                    Ok(redirect(&peers, &arrival, (id, address), "init"))
                }
                Err(InitRefusal::NotYet(why)) => Err(Refusal::unavailable(why)),
                Err(InitRefusal::Forbidden(why)) => Err(Refusal::conflict(why)),
                Err(InitRefusal::Exists) => Err(Refusal::conflict("the cluster exists already")),
            });
        });
    })
    .await;
    response.await.map_err(|_| stopping())?
}

/// `DELETE /api/v1/lock-wait`.
pub(in crate::api::http) async fn end_wait(
    State(site): State<SiteHandle>,
) -> Result<StatusCode, Refusal> {
    while_caller_waits(&site, async |site, node| {
        if let Some(why) = site.peers.lifecycle().waits_for() {
            return Err(Refusal::conflict(why));
        }
        if node.with_view(|view| view.machine().session(LOCK_WAIT_SESSION).is_none()) {
            return Err(Refusal::conflict(
                "the cluster is not waiting for old locks",
            ));
        }
        let ended = node.end_session(LOCK_WAIT_SESSION, true).await;
        ended.map_err(Refusal::of_change)?;
        Ok(StatusCode::NO_CONTENT)
    })
    .await
}
