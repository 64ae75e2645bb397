//! `/api/v1/cluster` shows the whole cluster: once as JSON, or as a stream to viewers that accept
//! server-sent events, as a browser's `EventSource` does.

use core::convert::Infallible;
use core::time::Duration;
use std::sync::Arc;

use axum::Json;
use axum::body::Body;
use axum::extract::{Extension, Path, State};
use axum::http::{HeaderMap, StatusCode, header};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use futures_util::stream::unfold;
use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::members::{DisconnectQuery, Disconnected, MOST_DISCONNECTS};
use otterkeeper_node::base::id::NodeId;
use tokio::sync::{Semaphore, mpsc, oneshot};
use tokio::time::sleep;

use super::members;
use crate::api::cluster_report::{self, SurveyRequest, Viewer};
use crate::api::http::arrival::Arrival;
use crate::api::http::input::Params;
use crate::api::http::refusal::Refusal;
use crate::api::http::site::{SiteHandle, on_node, stopping};
use crate::net::accept::turned_away;
use crate::net::socket::Socket;

/// The maximum number of concurrent viewers.
const VIEWERS: usize = 100;
/// How many unread states may be queued for a viewer.
const UNREAD: usize = 8;
/// A viewer that reads nothing for this time is dropped.
const UNREAD_LIMIT: Duration = Duration::from_secs(10);

/// The handle through which all requests reach the cluster survey.
#[derive(Clone)]
pub(in crate::api::http) struct Stage {
    requests: mpsc::Sender<SurveyRequest>,
    places: Arc<Semaphore>,
}

impl Stage {
    /// A stage, and the requests that it passes on.
    pub(in crate::api::http) fn new() -> (Self, mpsc::Receiver<SurveyRequest>) {
        let (requests, receiver) = mpsc::channel(VIEWERS);
        let places = Arc::new(Semaphore::new(VIEWERS));
        (Self { requests, places }, receiver)
    }

    async fn survey(&self) -> Result<Bytes, Refusal> {
        let (sender, state) = oneshot::channel();
        // Sending fails only while the process stops.
        let _ = self.requests.send(SurveyRequest::Once(sender)).await;
        state.await.map_err(|_| stopping())
    }

    pub(in crate::api::http) async fn cluster(&self) -> Result<Cluster, Refusal> {
        Ok(serde_json::from_slice(&self.survey().await?).unwrap_or_default())
    }
}

/// `GET /api/v1/cluster`.
pub(in crate::api::http) async fn show(
    Extension(stage): Extension<Stage>,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
) -> Result<Response, Refusal> {
    let accepted = headers.get_all(header::ACCEPT).iter();
    let mut accepted = accepted.filter_map(|value| value.to_str().ok());
    if accepted.any(|kinds| kinds.contains("text/event-stream")) {
        return follow(stage, &arrival).await;
    }
    let state = stage.survey().await?;
    Ok(([(header::CONTENT_TYPE, "application/json")], state).into_response())
}

/// `GET /api/v1/members/{id}/may-stop`.
pub(in crate::api::http) async fn may_stop(
    site: State<SiteHandle>,
    Extension(stage): Extension<Stage>,
    id: Path<u64>,
) -> Result<Response, Refusal> {
    let member = members::show(site, id).await?;
    sleep(Cluster::REUSED_FOR).await;
    let cluster = stage.cluster().await?;
    cluster.may_stop(member.id).map_err(Refusal::conflict)?;
    // A 204 has no body.
    let warning = cluster.stop_warning(member.id);
    let warning = warning.map(|text| [("otterkeeper-warning", text)]);
    Ok((StatusCode::NO_CONTENT, warning, ()).into_response())
}

/// `POST /api/v1/members/{id}/disconnect?count=100`.
pub(in crate::api::http) async fn disconnect(
    site: State<SiteHandle>,
    Extension(stage): Extension<Stage>,
    id: Path<u64>,
    Params(query): Params<DisconnectQuery>,
) -> Result<Json<Disconnected>, Refusal> {
    if query.count > MOST_DISCONNECTS {
        let why = format!("one request may disconnect at most {MOST_DISCONNECTS} clients");
        return Err(Refusal::bad_request(why));
    }
    let member = NodeId::of_server(members::show(site.clone(), id).await?.id);
    let cluster = stage.cluster().await?;
    cluster.may_rebalance().map_err(Refusal::conflict)?;
    let done = on_node(&site, async move |site, _| {
        let done = cluster_report::disconnect(&site.peers, member, query).await;
        done.map_err(Refusal::conflict)
    });
    done.await.map(Json)
}

/// Sends a state at once, and then two per second until the viewer disconnects.
async fn follow(stage: Stage, arrival: &Arrival) -> Result<Response, Refusal> {
    if !arrival.may_stay {
        turned_away(&arrival.address.to_string());
        let why = "this server has no file descriptors left for another viewer: raise LimitNOFILE";
        return Err(Refusal::unavailable(why));
    }
    let place = stage.places.try_acquire_owned().map_err(|_| {
        let why =
            format!("this server has reached its limit of {VIEWERS} viewers: try another server");
        Refusal::unavailable(why)
    })?;
    let (states, unread) = mpsc::channel(UNREAD);
    Socket(arrival.socket).close_if_unread(UNREAD_LIMIT);
    let hang_up = Arc::clone(&arrival.hang_up);
    let viewer = Viewer { states, hang_up };
    // As above.
    let _ = stage.requests.send(SurveyRequest::Follow(viewer)).await;
    let events = unfold((unread, place), async |(mut unread, place)| {
        let state: Bytes = unread.recv().await?;
        let event = [b"data: ", &*state, b"\n\n"].concat();
        Some((Ok::<_, Infallible>(event), (unread, place)))
    });
    let headers = [
        (header::CONTENT_TYPE, "text/event-stream"),
        (header::CACHE_CONTROL, "no-store"),
    ];
    Ok((headers, Body::from_stream(events)).into_response())
}
