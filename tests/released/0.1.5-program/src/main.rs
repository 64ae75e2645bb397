//! A program written against release 0.1.5. `api` names the public items that it added; the rest
//! uses some of them. It never changes.
//!
//! Without arguments it drives a node and a simulated cluster; with `HOST:PORT` it is a client of
//! that server.

#![allow(deprecated)]

mod api;

use std::cell::RefCell;
use std::fmt::Display;
use std::sync::Mutex;
use std::time::Duration;

use otterkeeper_client::{Client, ClientError, ConnectOptions, Job, WorkOptions};
use otterkeeper_core::base::id::NodeId;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Admin, Damage, DiskSpace, Node, NodeInput, NodeOutput};
use otterkeeper_core::sim::{Sim, SimAction, SimSettings};
use otterkeeper_core::store::MemoryStore;

static FAILURES: Mutex<Vec<String>> = Mutex::new(Vec::new());

fn note_failure(job: &Job, error: &dyn Display) {
    let value = String::from_utf8_lossy(&job.value);
    FAILURES.lock().unwrap().push(format!("{value}: {error}"));
}

async fn work_off_a_queue(server: String) -> Result<(), ClientError> {
    let connect = || Client::connect(ConnectOptions::new([server.clone()]));
    let (client, worker) = (connect().await?, connect().await?);
    for value in ["kelp", "urchin", "stone"] {
        client.enqueue("/meals", value).await?;
    }

    let eaten = RefCell::new(Vec::new());
    let handler = async |job: Job| {
        assert!(job.token > 0 && !job.name.is_empty());
        if job.value == "stone" {
            return Err("too hard");
        }
        eaten.borrow_mut().push(job.value);
        Ok(())
    };
    let options = WorkOptions::new("otter").concurrency(1);
    let work = worker.work("/meals", handler, options.on_error(note_failure));
    let stop = async {
        let entry = client.take("/meals/failed", "keeper").await?;
        assert_eq!(entry.value(), "stone");
        assert!(entry.finish().await?);
        assert!(worker.clone().shutdown(Duration::from_secs(10)).await);
        Ok(())
    };
    tokio::try_join!(work, stop)?;
    assert_eq!(*eaten.borrow(), ["kelp", "urchin"]);
    assert_eq!(*FAILURES.lock().unwrap(), ["stone: too hard"]);
    client.delete_tree("/meals").await?;
    Ok(())
}

/// Runs a node without peers on this store, until it has reached a state.
fn drive(
    (node, store, now): (&mut Node, &mut MemoryStore, &mut Time),
    mut inputs: Vec<NodeInput>,
    is_done: impl Fn(&Node) -> bool,
) {
    for _ in 0..1_000 {
        if inputs.is_empty() {
            if is_done(node) {
                return;
            }
            *now = node.deadline().max(*now);
        }
        let mut outputs = Vec::new();
        node.handle(*now, std::mem::take(&mut inputs), &mut outputs);
        for output in outputs {
            match output {
                NodeOutput::Write { id, records } => {
                    store.write(records).expect("writes are in order");
                    inputs.push(NodeInput::Written(id));
                }
                NodeOutput::Save { id, part } => {
                    store.save(part).expect("parts are in order");
                    inputs.push(NodeInput::Saved(id));
                }
                _ => {}
            }
        }
    }
    panic!("the node makes no progress");
}

fn restart_from_a_store() {
    let (mut store, mut now) = (MemoryStore::new(), Time(0));
    let config = || NodeConfig::new(NodeId(1), vec![NodeId(1)]).for_server();
    let is_serving = |node: &Node| node.view().outage().is_none();
    let mut node = Node::new(config(), store.boot(), [1; 32], now).expect("it is empty");
    let mut space = DiskSpace::default();
    space.free = 1 << 30;
    let facts = vec![
        NodeInput::DiskSpace(space),
        NodeInput::MemoryShare(Some(1 << 26)),
        NodeInput::Damage(Damage::default()),
        NodeInput::PeerReports(Vec::new()),
    ];
    drive((&mut node, &mut store, &mut now), facts, is_serving);
    let wish = Admin::TakeSnapshot;
    let snapshot = vec![NodeInput::Admin { tag: 0, wish }];
    let has_snapshot = |node: &Node| node.view().snapshot().is_some();
    drive((&mut node, &mut store, &mut now), snapshot, has_snapshot);

    let applied = node.view().applied();
    assert!(store.boot().snapshot.is_some());
    let mut node = Node::new(config(), store.boot(), [2; 32], now).expect("it is intact");
    drive((&mut node, &mut store, &mut now), Vec::new(), is_serving);
    assert!(node.view().applied() > applied);
}

fn simulate() {
    let mut sim = Sim::launch(SimSettings::as_shipped(3), 15);
    sim.intervene(&SimAction::CallerLeaves(NodeId(1)));
    sim.run_until(sim.now() + Span::from_ms(5_000), u64::MAX);
    let view = sim.node(NodeId(1)).expect("it runs");
    assert!(view.leader().is_some());
    assert!(sim.counterexamples().is_empty());
}

#[tokio::main(flavor = "current_thread")]
async fn main() {
    if let Some(server) = std::env::args().nth(1) {
        return work_off_a_queue(server).await.expect("every call succeeds");
    }
    restart_from_a_store();
    simulate();
}
