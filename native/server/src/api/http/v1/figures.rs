//! `/api/v1/figures`: a member's metrics of the last hour, for charts.

use axum::Json;
use axum::extract::State;
use otterkeeper_api::figures::{Figures, FiguresQuery};
use otterkeeper_node::base::id::NodeId;
use tokio::sync::oneshot;
use tokio::task::spawn_local;

use crate::api::cluster_report;
use crate::api::http::input::Params;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, stopping};

/// `GET /api/v1/figures?member=2`.
pub(in crate::api::http) async fn show(
    State(site): State<SiteHandle>,
    Params(FiguresQuery { member }): Params<FiguresQuery>,
) -> Result<Json<Figures>, Refusal> {
    let (sender, answer) = oneshot::channel();
    site.run(move |site| {
        let peers = site.peers.clone();
        let own = peers.own_id();
        let of = member.map_or(own, NodeId::of_server);
        let is_member = peers
            .lifecycle()
            .with_view(|view| view.configuration().member(of).is_some());
        if of != own && is_member != Some(true) {
            return drop(sender.send(Err(Refusal::no_member(of))));
        }
        spawn_local(async move {
            let metric_history = cluster_report::metric_history(&peers, of).await;
            // The HTTP client may have gone.
            let _ = sender.send(metric_history.map_err(Refusal::unavailable));
        });
    })
    .await;
    answer.await.map_err(|_| stopping())?.map(Json)
}
