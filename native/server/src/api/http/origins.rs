//! The headers with which browsers let pages of `allowed-origins` use the HTTP API, and frame ours.

use core::time::Duration;

use axum::Router;
use axum::http::{Method, header};
use tower_http::cors::{AllowOrigin, CorsLayer};

use crate::api::framing;

const PREFLIGHT_CACHE: Duration = Duration::from_secs(600);

pub(super) fn restrict(router: Router, origins: &[String]) -> Router {
    let router = framing::restrict(router, origins);
    if origins.is_empty() {
        return router;
    }
    let cors = CorsLayer::new()
        .allow_origin(AllowOrigin::list(
            origins.iter().flat_map(|origin| origin.parse()),
        ))
        .allow_methods([Method::GET, Method::PUT, Method::POST, Method::DELETE])
        .allow_headers([
            header::AUTHORIZATION,
            header::CONTENT_TYPE,
            header::IF_MATCH,
            header::IF_NONE_MATCH,
        ])
        .expose_headers([header::ETAG])
        .max_age(PREFLIGHT_CACHE);
    router.layer(cors)
}
