//! A program written against release 0.1.4. `api` names the public items that it added; the rest
//! uses some of them. It never changes.
//!
//! Without arguments it runs a simulated cluster; with `HOST:PORT` it is a client of that server.

#![allow(deprecated)]

mod api;

use std::time::Duration;

use otterkeeper_client::{Client, ClientError, ConnectOptions, CreateMode, LockOptions};
use otterkeeper_protocol::base::id::NodeId;
use otterkeeper_protocol::base::time::Span;
use otterkeeper_sim::sim::{Sim, SimAction, SimSettings};

async fn use_recipes(server: String) -> Result<(), ClientError> {
    let client = Client::connect(ConnectOptions::new([server])).await?;
    client.ensure_path("/raft/of/otters").await?;

    let options = || LockOptions::new("otter").temporary(true);
    let guard = client.lock_with("/raft/lock", options()).await?;
    assert!(guard.znode().starts_with("/raft/lock/"));
    assert!(client.try_lock("/raft/lock", options()).await?.is_none());
    let write = guard
        .transaction()
        .create("/raft/guarded", "kelp", CreateMode::Persistent);
    // The first result is that of the guard's check.
    assert_eq!(write.commit().await?.len(), 2);
    let leader = client.leader("/raft/lock").await?;
    assert_eq!(leader.expect("a holder").name, "otter");
    guard.release().await?;

    let name = client.enqueue("/raft/jobs", "urchin").await?;
    let entry = client.take("/raft/jobs", "otter").await?;
    assert_eq!(entry.name(), name);
    assert!(entry.set_aside().await?);
    let entry = client.take("/raft/jobs/failed", "otter").await?;
    assert_eq!(entry.value(), "urchin");
    assert!(entry.finish().await?);

    client.delete_tree("/raft").await?;
    assert!(client.get("/raft").await.is_err());
    assert!(client.shutdown(Duration::from_secs(10)).await);
    Ok(())
}

fn simulate() {
    let mut sim = Sim::launch(SimSettings::as_shipped(3), 14);
    sim.intervene(&SimAction::Unplug(NodeId(1)));
    sim.run_until(sim.now() + Span::from_ms(5_000), u64::MAX);
    assert!(sim.node(NodeId(1)).is_none());
    assert!(
        sim.node(NodeId(2))
            .is_some_and(|view| view.leader().is_some())
    );
    assert!(sim.counterexamples().is_empty());
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    match std::env::args().nth(1) {
        Some(server) => use_recipes(server).await.expect("every call succeeds"),
        None => simulate(),
    }
}
