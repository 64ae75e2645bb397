//! The ports that stand in for ZooKeeper's AdminServer and its Prometheus provider. Each has only
//! its own routes, so that opening it exposes neither data nor administration.

use std::rc::Rc;
use std::sync::Arc;

use axum::middleware::from_fn_with_state;
use axum::{Extension, Router};
use futures_util::future::join_all;
use tokio::net::TcpListener;

use super::guard;
use super::limits::Limits;
use super::port::{self, SILENCE_LIMIT};
use super::site::SiteHandle;
use crate::net::transport::Endpoint;

/// Marks a request that came to one of these ports.
#[derive(Clone)]
pub(super) struct OwnPort;

/// Puts routes behind the access table. As in ZooKeeper, they need no TLS. `admin-only` still
/// applies.
pub(super) fn guarded(routes: Router<SiteHandle>, mut site: SiteHandle) -> Router {
    let security = Arc::make_mut(&mut site.security);
    (security.allows_plain_clients, security.local_clients_only) = (true, false);
    routes
        .route_layer(from_fn_with_state(site.clone(), guard::check))
        .layer(Extension(OwnPort))
        .with_state(site)
}

/// Serves each port's routes until the future is dropped.
pub(super) async fn serve(
    ports: [(Option<TcpListener>, Router); 2],
    shared: &(Rc<Endpoint>, Rc<Limits>),
) {
    let served = ports.into_iter().filter_map(|(listener, router)| {
        Some(port::serve(
            listener?,
            false,
            shared.clone(),
            router,
            SILENCE_LIMIT,
        ))
    });
    join_all(served).await;
}
