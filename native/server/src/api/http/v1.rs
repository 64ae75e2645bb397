//! The routes of `/api/v1`. `otterkeeper_api::openapi` describes them for people and for generators
//! of clients.

pub(super) mod backup;
pub(super) mod clients;
pub(super) mod cluster;
pub(super) mod doctor;
pub(super) mod export;
pub(super) mod figures;
pub(super) mod leader;
pub(super) mod members;
pub(super) mod new_cluster;
pub(super) mod recording;
pub(super) mod status;
pub(super) mod streaming_body;
pub(super) mod take_over;
pub(super) mod visit;
pub(super) mod znodes;

use std::sync::LazyLock;

use axum::Router;
use axum::extract::{DefaultBodyLimit, Request};
use axum::http::{StatusCode, header};
use axum::middleware::map_response;
use axum::response::IntoResponse;
use axum::routing::{MethodRouter, any, delete, get, post};

use super::refusal::Refusal;
use super::site::SiteHandle;

static DESCRIPTION: LazyLock<String> =
    LazyLock::new(|| format!("{:#}\n", otterkeeper_api::openapi::description()));

pub(super) fn router() -> Router<SiteHandle> {
    let router = Router::new()
        .route("/api", get(describe))
        .route("/api/", get(describe))
        .route("/api/v1/", get(describe))
        .route("/api/{*path}", any(no_route))
        .route("/api/v1/znodes", znodes_routes())
        .route(
            "/api/v1/znodes/",
            get(znodes::get).layer(map_response(znodes::add_headers)),
        );
    let documented = documented().into_iter();
    documented
        .fold(router, |router, (path, methods)| {
            router.route(path, methods)
        })
        // Admission has read the body, within the limit of its route.
        .layer(DefaultBodyLimit::disable())
}

/// The routes that the description has, by their paths there. Each needs a row in
/// `access_table.rs`.
fn documented() -> [(&'static str, MethodRouter<SiteHandle>); 27] {
    [
        ("/api/v1", get(describe)),
        ("/api/v1/openapi.json", get(describe)),
        ("/api/v1/status", get(status::show)),
        ("/api/v1/cluster", get(cluster::show)),
        ("/api/v1/doctor", get(doctor::show)),
        ("/api/v1/whoami", get(status::whoami)),
        ("/api/v1/figures", get(figures::show)),
        ("/api/v1/sessions", get(clients::sessions)),
        ("/api/v1/sessions/{id}", delete(clients::end_session)),
        ("/api/v1/watches", get(clients::watches)),
        ("/api/v1/top", get(clients::top)),
        ("/api/v1/members", get(members::list)),
        (
            "/api/v1/members/{id}",
            get(members::show).put(members::put).delete(members::delete),
        ),
        ("/api/v1/members/{id}/may-stop", get(cluster::may_stop)),
        ("/api/v1/members/{id}/disconnect", post(cluster::disconnect)),
        ("/api/v1/members/{id}/promote", post(members::promote)),
        ("/api/v1/members/{id}/replace", post(members::replace)),
        ("/api/v1/members/{id}/cancel", post(members::cancel)),
        (
            "/api/v1/leader",
            get(leader::show)
                .post(leader::transfer)
                .delete(leader::cancel),
        ),
        ("/api/v1/init", post(new_cluster::init)),
        ("/api/v1/lock-wait", delete(new_cluster::end_wait)),
        ("/api/v1/feature-level", post(leader::raise_level)),
        (
            "/api/v1/take-over",
            post(take_over::request).delete(take_over::withdraw),
        ),
        ("/api/v1/znodes/{*path}", znodes_routes()),
        ("/api/v1/export", post(export::export)),
        ("/api/v1/backup", post(backup::backup)),
        ("/api/v1/flight", get(recording::flight)),
    ]
}

fn znodes_routes() -> MethodRouter<SiteHandle> {
    let methods = get(znodes::get).put(znodes::put).delete(znodes::delete);
    methods.layer(map_response(znodes::add_headers))
}

async fn describe() -> impl IntoResponse {
    ([(header::CONTENT_TYPE, "application/json")], &**DESCRIPTION)
}

pub async fn no_route(request: Request) -> Refusal {
    let why = format!(
        "there is no route {}: GET /api/v1 lists the available routes",
        request.uri().path()
    );
    Refusal::new(StatusCode::NOT_FOUND, "NO_ROUTE", why)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::sync::Arc;

    use axum::Extension;
    use axum::body::Body;
    use axum::http::{Method, StatusCode};
    use hyper::service::Service;
    use hyper_util::service::TowerToHyperService;
    use serde_json::Value;

    use super::super::arrival::Arrival;
    use super::super::guard::wrong_method;
    use super::*;
    use crate::net::stream::Proof;
    use crate::security::access_table::Access;

    /// The operations of the description, as `GET /api/v1/status`.
    fn described() -> BTreeSet<(String, String)> {
        let description: Value = serde_json::from_str(&DESCRIPTION).unwrap();
        let paths = description["paths"].as_object().unwrap().iter();
        let operations = paths.flat_map(|(path, operations)| {
            let methods = operations.as_object().unwrap().keys();
            let methods = methods.filter(|key| *key != "parameters");
            methods.map(|method| (method.to_uppercase(), path.replace("{path}", "{*path}")))
        });
        operations.collect()
    }

    #[test]
    fn the_description_has_every_route_and_no_other() {
        let arrival = Arrival::local(Proof::default());
        // Each call to the node fails, because nothing runs the calls.
        let (site, _) = SiteHandle::new(Arc::default());
        let router = router()
            .method_not_allowed_fallback(wrong_method)
            .layer(Extension(arrival))
            .with_state(site);
        let service = TowerToHyperService::new(router);
        let runtime = tokio::runtime::LocalRuntime::new().unwrap();
        let mut served = BTreeSet::new();
        for (path, _) in documented() {
            for method in [Method::GET, Method::PUT, Method::POST, Method::DELETE] {
                let at = path.replace("{id}", "4").replace("{*path}", "app/x");
                let request = Request::builder()
                    .method(&method)
                    .uri(at)
                    .body(Body::empty());
                let reply = runtime.block_on(service.call(request.unwrap())).unwrap();
                assert_ne!(reply.status(), StatusCode::NOT_FOUND, "{method} {path}");
                if reply.status() != StatusCode::METHOD_NOT_ALLOWED {
                    let access = Access::of_route(method.as_str(), path, &[]);
                    assert!(access.is_some(), "access.rs lacks {method} {path}");
                    served.insert((method.to_string(), path.to_owned()));
                }
            }
        }
        assert_eq!(served, described());
    }
}
