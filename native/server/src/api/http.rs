//! The HTTP port: health, metrics, status, the page, and WebSockets for members (`/peer`) and
//! clients (`/ws`).

mod admission;
mod arrival;
mod client_upgrade;
mod commands;
pub(crate) mod config_acl;
mod exchange;
mod guard;
mod input;
mod limits;
mod metered;
mod metrics;
mod monitoring;
mod origins;
mod page;
mod port;
mod refusal;
mod site;
mod v1;

use core::net::IpAddr;
use std::rc::Rc;
use std::sync::Arc;

use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, HeaderName, StatusCode, header};
use axum::middleware::from_fn_with_state;
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use axum::{Extension, Router};
use hyper_util::rt::TokioIo;
use tokio::net::TcpListener;
use tokio::task::spawn_local;
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::handshake::derive_accept_key;
use tokio_tungstenite::tungstenite::protocol::Role as Side;

use self::v1::{cluster, status};
use super::cluster_report::{Survey, answer_members};
use super::zookeeper::Monitor;
use crate::net::transport::Endpoint;
use crate::peer::{self, Channel, NONCE};
use crate::storage::identity::RandomId;

use self::arrival::Arrival;
#[doc(hidden)]
pub use self::guard::wrong_method;
#[doc(hidden)]
pub use self::input::from_json;
#[doc(hidden)]
pub use self::page::file as page_file;
use self::port::SILENCE_LIMIT;
#[doc(hidden)]
pub use self::refusal::Refusal;
pub use self::site::Site;
use self::site::SiteHandle;
#[doc(hidden)]
pub use self::v1::no_route;

/// The HTTP ports that a server may have in addition to its main one.
#[derive(Default)]
pub(crate) struct SidePorts {
    pub(crate) administration: Option<TcpListener>,
    pub(crate) commands: Option<TcpListener>,
    pub(crate) metrics: Option<TcpListener>,
    /// Set if the main port listens on all addresses for `/commands`: the one address at which it
    /// serves everything.
    pub(crate) main_address: Option<IpAddr>,
}

/// Serves HTTP until the future is dropped.
pub async fn serve(listener: TcpListener, site: Rc<Site>) {
    let shown = (site, Monitor::default());
    serve_behind(Endpoint::open(), listener, SidePorts::default(), shown).await;
}

/// Serves HTTP on an endpoint until the future is dropped.
pub(crate) async fn serve_behind(
    endpoint: Rc<Endpoint>,
    listener: TcpListener,
    side: SidePorts,
    (site, monitor): (Rc<Site>, Monitor),
) {
    let (handle, mut calls) = SiteHandle::new(Arc::clone(endpoint.security()));
    let (stage, survey_requests) = cluster::Stage::new();
    let commands = Router::new().route("/commands", get(commands::list)).route(
        "/commands/{command}",
        get(commands::run).post(commands::run),
    );
    let metrics = Router::new()
        .route("/metrics", get(metrics))
        .layer(Extension(stage.clone()));
    // Each route needs a row in `access_table.rs`, or the guard refuses it.
    let router = v1::router()
        .route("/healthz", get(async || "ok\n"))
        .route("/readyz", get(status::ready))
        .merge(metrics.clone())
        .route("/peer", get(member))
        .route("/ws", get(client_upgrade::accept))
        .merge(commands.clone())
        // The page requests this file to learn whether a server is serving it. A static copy of the
        // page has different contents here.
        .route("/place.txt", get(async || "server\n"))
        .route(
            "/",
            get(async |headers: HeaderMap| page::file("index.html", &headers)),
        )
        .route(
            "/{*path}",
            get(async |Path(path): Path<String>, headers: HeaderMap| page::file(&path, &headers)),
        )
        .layer(Extension(stage))
        .layer(from_fn_with_state(handle.clone(), guard::check))
        .with_state(handle.clone());
    let router = origins::restrict(router, &handle.security.allowed_origins);
    let [commands, metrics] =
        [commands, metrics].map(|router| monitoring::guarded(router, handle.clone()));
    let only_at = side.main_address.map(|address| (address, commands.clone()));
    let routes = port::Routes::from(router.clone()).only_at(only_at);
    let shared = (endpoint, limits::Limits::of(&site));
    let monitoring = monitoring::serve(
        [(side.commands, commands), (side.metrics, metrics)],
        &shared,
    );
    let run_calls = async {
        while let Some(call) = calls.recv().await {
            call(&site, &monitor);
        }
    };
    let administration = async {
        if let Some(listener) = side.administration {
            port::serve(
                listener,
                true,
                shared.clone(),
                router.clone(),
                SILENCE_LIMIT,
            )
            .await;
        }
    };
    let others = port::serve(listener, false, shared.clone(), routes, SILENCE_LIMIT);
    let summarize = status::for_members(&handle.security);
    let survey = Survey::new(site.peers.clone(), summarize).run(survey_requests);
    let answers = answer_members(site.peers.clone(), summarize);
    tokio::join!(
        run_calls,
        others,
        administration,
        monitoring,
        survey,
        answers
    );
}

async fn metrics(
    State(site): State<SiteHandle>,
    Extension(stage): Extension<cluster::Stage>,
) -> Response {
    // Only the leader surveys the cluster, or each scrape would ask every pair of members.
    let leads = site.get(|site| {
        site.peers
            .lifecycle()
            .with_view(|view| view.leader() == Some(view.id()))
    });
    let tolerance = match leads.await {
        Ok(Some(true)) => stage
            .cluster()
            .await
            .ok()
            .and_then(|cluster| cluster.failure_tolerance),
        _ => None,
    };
    let text = site.call(move |site, monitor| metrics::metrics_of(site, monitor, tolerance));
    match text.await {
        Ok(text) => ([(header::CONTENT_TYPE, "text/plain; version=0.0.4")], text).into_response(),
        Err(refusal) => refusal.into_response(),
    }
}

/// Accepts the connection of a peer. The WebSocket handshake is done here, so that both ends of a
/// connection use the same library.
async fn member(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    mut request: Request,
) -> Response {
    let headers = request.headers();
    if headers.contains_key(header::ORIGIN) {
        return (
            StatusCode::FORBIDDEN,
            "this WebSocket is for members of the cluster, not for browsers\n",
        )
            .into_response();
    }
    let says = |name, value: &str| {
        let found = headers
            .get(name)
            .and_then(|found: &header::HeaderValue| found.to_str().ok());
        found.is_some_and(|found| found.eq_ignore_ascii_case(value))
    };
    let key = headers.get(header::SEC_WEBSOCKET_KEY).cloned();
    let Some(key) = key.filter(|_| says(header::UPGRADE, "websocket")) else {
        return (
            StatusCode::UPGRADE_REQUIRED,
            "/peer is a WebSocket for members of the cluster\n",
        )
            .into_response();
    };
    let Ok(nonce) = RandomId::draw().map(|nonce| nonce.to_string()) else {
        return StatusCode::INTERNAL_SERVER_ERROR.into_response();
    };
    let channel = Channel::accepted(key.as_bytes(), &nonce, &arrival.proof);
    let upgrade = hyper::upgrade::on(&mut request);
    let ticket = arrival.accepted.ticket();
    site.run(move |site| {
        let peers = site.peers.clone();
        spawn_local(async move {
            let Ok(upgraded) = upgrade.await else { return };
            let stream = TokioIo::new(upgraded);
            let limits = Some(peer::frame_limits());
            let socket = WebSocketStream::from_raw_socket(stream, Side::Server, limits).await;
            peers.accept_on(channel, socket, || drop(ticket)).await;
        });
    })
    .await;
    let headers = [
        (header::UPGRADE, "websocket".to_owned()),
        (header::CONNECTION, "Upgrade".to_owned()),
        (
            header::SEC_WEBSOCKET_ACCEPT,
            derive_accept_key(key.as_bytes()),
        ),
        (HeaderName::from_static(NONCE), nonce),
    ];
    (StatusCode::SWITCHING_PROTOCOLS, headers).into_response()
}
