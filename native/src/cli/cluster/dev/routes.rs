//! The supervisor's port: the page, the controls below `/api/v1/dev`, and a relay to the nodes for
//! everything else.

use core::time::Duration;
use std::sync::Arc;

use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::{Method, StatusCode, header};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use axum::routing::{any, get, post};
use axum::{Json, Router};
use bytes::Bytes;
use otterkeeper_api::dev::{
    DemoRequest, ExpireRequest, HealRequest, NodeRequest, ROOT, SplitRequest, Status, WriteRequest,
};
use otterkeeper_server::api::framing;
use otterkeeper_server::api::http::{Refusal, from_json, no_route, page_file, wrong_method};
use otterkeeper_server::security::Secret;
use tokio::time::timeout;

use super::demo::Demo;
use super::guard::{check_host, check_origin};
use super::processes::Processes;
use super::relay::relay;
use super::state::{Cluster, Shared, update, wait_for};

/// How long a split without groups waits for an election.
const ELECTION_TIME: Duration = Duration::from_secs(3);

/// What the controls act on.
pub(super) struct Supervisor {
    pub(super) shared: Shared,
    pub(super) processes: Processes,
    pub(super) demo: Demo,
}

type Own = State<Arc<Supervisor>>;
type Reply = Result<Json<Status>, Refusal>;

impl Supervisor {
    fn reply(&self) -> Reply {
        Ok(Json(self.shared.borrow().status()))
    }

    /// The node that a request names.
    fn node(&self, body: &Bytes) -> Result<usize, Refusal> {
        let NodeRequest { node } = from_json(body)?;
        self.shared.borrow().check_id(node)
    }
}

pub(super) fn router(supervisor: Arc<Supervisor>, allowed_origins: &[String]) -> Router {
    let at = |name| format!("{ROOT}/{name}");
    let router = Router::new()
        .route(ROOT, get(async |own: Own| own.reply()))
        .route(&at("kill"), post(kill))
        .route(&at("restart"), post(restart))
        .route(&at("pause"), post(pause))
        .route(&at("resume"), post(resume))
        .route(&at("split"), post(split))
        .route(&at("heal"), post(heal))
        .route(&at("expire"), post(expire))
        .route(&at("demo"), post(count).delete(remove_demo))
        .route(&at("write"), post(write))
        // A member that connected here would bypass a split.
        .route("/peer", any(no_route))
        .method_not_allowed_fallback(wrong_method)
        .fallback(async |own: Own, request: Request| relay(&own.shared, request).await)
        .layer(from_fn_with_state(Arc::clone(&supervisor), admit))
        .with_state(supervisor);
    framing::restrict(router, allowed_origins)
}

/// Serves the page, to which any site may link. Everything else is only for the page itself and for
/// programs.
async fn admit(own: Own, request: Request, next: Next) -> Result<Response, Refusal> {
    check_host(request.headers())?;
    if let Some(file) = page(&request) {
        return Ok(file);
    }
    check_origin(request.headers())?;
    own.shared.borrow().refuse_if_stopping()?;
    Ok(next.run(request).await)
}

/// The file of the page that a request asks for, if any.
fn page(request: &Request) -> Option<Response> {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return None;
    }
    let file = match request.uri().path().trim_start_matches('/') {
        // Tells the page that there is a cluster behind this address, and that it may break it.
        "place.txt" => "dev\n".into_response(),
        "" => page_file("index.html", request.headers()),
        path => page_file(path, request.headers()),
    };
    (file.status() != StatusCode::NOT_FOUND).then_some(file)
}

async fn kill(own: Own, body: Bytes) -> Reply {
    own.processes.kill(own.node(&body)?).await;
    own.reply()
}

async fn restart(own: Own, body: Bytes) -> Reply {
    own.processes.restart(own.node(&body)?).await?;
    own.reply()
}

async fn pause(own: Own, body: Bytes) -> Reply {
    own.processes.pause(own.node(&body)?)?;
    own.reply()
}

async fn resume(own: Own, body: Bytes) -> Reply {
    own.processes.resume(own.node(&body)?)?;
    own.reply()
}

async fn split(own: Own, body: Bytes) -> Reply {
    let SplitRequest { groups } = from_json(&body)?;
    if own.shared.borrow().nodes.len() == 1 {
        return Err(Refusal::conflict("a cluster of one node cannot be split"));
    }
    let groups = match groups {
        Some(groups) => groups,
        None => {
            let minority = |cluster: &Cluster| Some(cluster.minority_with(cluster.leader()?));
            let minority = timeout(ELECTION_TIME, wait_for(&own.shared, minority)).await;
            let why = "there is no leader to cut off: specify the groups, or heal the cluster";
            vec![minority.map_err(|_| Refusal::conflict(why))?]
        }
    };
    update(&own.shared, |cluster| cluster.split(groups))?;
    own.reply()
}

async fn heal(own: Own, body: Bytes) -> Reply {
    let HealRequest {} = from_json(&body)?;
    own.processes.heal()?;
    own.reply()
}

async fn expire(own: Own, body: Bytes) -> Result<Response, Refusal> {
    let ExpireRequest { session } = from_json(&body)?;
    let request = Request::delete(format!("/api/v1/sessions/{}?now", session.0));
    let mut request = request.header(header::HOST, "localhost");
    // The nodes inherit this variable.
    if let Some(token) = std::env::var("OTTERKEEPER_ADMIN_TOKEN")
        .ok()
        .and_then(|token| Secret::read(&token).ok())
        && let Ok(token) = token.token()
    {
        request = request.header(header::AUTHORIZATION, format!("Bearer {token}"));
    }
    let request = request
        .body(Body::empty())
        .map_err(|error| Refusal::bad_request(error.to_string()))?;
    let response = relay(&own.shared, request).await?;
    match response.status() {
        StatusCode::NO_CONTENT => Ok(own.reply().into_response()),
        // To the command line, 404 means that this is not a supervisor.
        StatusCode::NOT_FOUND => Err(Refusal::conflict(format!(
            "there is no session {:#x}",
            session.0
        ))),
        _ => Ok(response),
    }
}

async fn count(own: Own, body: Bytes) -> Reply {
    let DemoRequest { counting } = from_json(&body)?;
    own.demo.set_counting(counting).await?;
    own.reply()
}

async fn write(own: Own, body: Bytes) -> Reply {
    let WriteRequest { client, value } = from_json(&body)?;
    own.demo.write(client, value).await?;
    own.reply()
}

async fn remove_demo(own: Own) -> Reply {
    own.demo.remove().await?;
    own.reply()
}
