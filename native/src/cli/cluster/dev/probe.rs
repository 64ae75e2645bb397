//! Asks each node directly for its role and its demo value, in the background, so that no request
//! waits for a node.

use core::net::SocketAddr;
use core::time::Duration;

use axum::body::Body;
use axum::http::Request;
use bytes::Bytes;
use otterkeeper_api::dev::Role;
use otterkeeper_api::names;
use otterkeeper_api::status::Status;
use otterkeeper_client::dial;
use otterkeeper_server::net::http_client::fetch;
use tokio::time::sleep;

use super::state::{Cluster, Shared, update, wait_for};

const POLL: Duration = Duration::from_millis(200);
const READY_POLL: Duration = Duration::from_millis(50);
const REPLY_TIME: Duration = Duration::from_secs(1);

/// The part of `/api/v1/status` that the supervisor passes on.
struct Report {
    role: Role,
    term: u64,
    leader: Option<usize>,
}

/// Keeps the status of a node up to date.
pub(super) async fn poll(shared: Shared, id: usize) {
    let address = shared.borrow().node(id).address();
    let process = |cluster: &Cluster| {
        let node = cluster.node(id);
        node.status.pid.filter(|_| node.is_running())
    };
    let demo_path = |cluster: &Cluster| Some(cluster.demo.as_ref()?.path.clone());
    loop {
        let pid = wait_for(&shared, process).await;
        let path = demo_path(&shared.borrow());
        let (report, value) = tokio::join!(report(address), value(address, path.as_deref()));
        update(&shared, |cluster| {
            // The node may have been paused or killed, or the demo removed, since it replied.
            if process(cluster) != Some(pid) {
                return;
            }
            let value = value.filter(|_| demo_path(cluster) == path);
            let node = &mut cluster.node_mut(id).status;
            node.value = value.or(node.value.take());
            (node.role, node.term, node.leader) = match report {
                Some(report) => (Some(report.role), report.term, report.leader),
                None => (None, node.term, None),
            };
        });
        sleep(POLL).await;
    }
}

/// Waits until all running nodes serve clients.
pub(super) async fn ready(shared: &Shared) {
    let ids = shared.borrow().ids();
    for id in ids {
        let address = shared.borrow().node(id).address();
        // The caller reports a node that has exited by itself.
        let is_expected =
            || shared.borrow().node(id).is_running() || shared.borrow().node(id).has_exited();
        while is_expected() && get(address, "/readyz").await.is_none() {
            sleep(READY_POLL).await;
        }
    }
}

async fn report(address: SocketAddr) -> Option<Report> {
    let status = get(address, "/api/v1/status").await?;
    let Status {
        role, term, leader, ..
    } = serde_json::from_slice(&status).ok()?;
    let role = match role {
        names::Role::Leader => Role::Leader,
        names::Role::Follower => Role::Follower,
        names::Role::Candidate | names::Role::PreCandidate => Role::Candidate,
        names::Role::Unknown => return None,
    };
    let leader = leader.map(|id| id as usize);
    Some(Report { role, term, leader })
}

/// The node's own copy of a znode. A node without a leader refuses the read.
async fn value(address: SocketAddr, path: Option<&str>) -> Option<String> {
    let data = get(address, &format!("/api/v1/znodes{}?raw", path?)).await?;
    Some(String::from_utf8_lossy(&data).into_owned())
}

/// The body of a successful reply.
async fn get(address: SocketAddr, path: &str) -> Option<Bytes> {
    let (address, request) = (address.to_string(), Request::get(path));
    let connect = dial(&address, None);
    let reply = fetch(connect, &address, request, Body::empty(), REPLY_TIME).await;
    let (code, body) = reply.ok()?;
    code.is_success().then_some(body)
}
