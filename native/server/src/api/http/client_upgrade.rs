//! `GET /ws`, which turns a connection into a client's WebSocket.

use std::sync::Arc;

use axum::Extension;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyper_util::rt::TokioIo;
use tokio::task::spawn_local;
use tokio_tungstenite::tungstenite::handshake::server::create_response_with_body;

use super::arrival::Arrival;
use super::site::{SiteHandle, running};
use crate::api::websocket::{self, Accepted, Options};
use crate::net::accept::turned_away;
use crate::net::socket::Socket;

pub(super) async fn accept(
    State(site): State<SiteHandle>,
    Extension(arrival): Extension<Arrival>,
    mut request: Request,
) -> Response {
    let Ok(response) = create_response_with_body(&request, Body::empty) else {
        let why = "/ws is a WebSocket for clients, such as ws://127.0.0.1:8080/ws; GET /api/v1 describes the HTTP API\n";
        let wanted = [(header::UPGRADE, "websocket")];
        return (StatusCode::UPGRADE_REQUIRED, wanted, why).into_response();
    };
    let address = arrival.address.to_string();
    if !arrival.may_stay {
        turned_away(&address);
        let why =
            "this server has no file descriptors left for another client: raise LimitNOFILE\n";
        return (StatusCode::SERVICE_UNAVAILABLE, why).into_response();
    }
    let security = Arc::clone(&site.security);
    let takes_token = arrival.takes_token(&security);
    let options = Options::new(request.uri().query().unwrap_or_default(), takes_token);
    let upgrade = hyper::upgrade::on(&mut request);
    let ticket = arrival.accepted.ticket();
    let started = site.get(move |site| {
        let node = running(site)?.clone();
        spawn_local(async move {
            let Ok(upgraded) = upgrade.await else { return };
            let accepted = Accepted {
                stream: Box::new(TokioIo::new(upgraded)),
                tcp: Socket(arrival.socket),
                is_encrypted: arrival.proof.binding.is_some(),
                address,
                ids: security.identities(arrival.proof.subject.as_deref()),
                options,
                ticket,
            };
            websocket::run(accepted, node, security).await;
        });
        Ok(())
    });
    match started.await.flatten() {
        Ok(()) => response,
        Err(refusal) => (refusal.code, format!("{}\n", refusal.message)).into_response(),
    }
}
