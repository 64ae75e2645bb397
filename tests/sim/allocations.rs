//! How often a cluster of three members asks for memory for one write. Time differs from machine to
//! machine, but this count does not, and it was a quarter of a server's work.

use bytes::Bytes;
use otterkeeper_core::base::id::ConnId;
use otterkeeper_core::node::NodeInput;
use otterkeeper_core::request::{CreateMode, Op, Request};
use otterkeeper_node::internal::test_cluster::TestCluster;
use otterkeeper_sim_tests::counting::allocations;

/// Clients of each member, and requests that each has in flight.
const CLIENTS: u64 = 20;
const WINDOW: usize = 16;
const ZNODES: usize = 100;
const WRITES: usize = 3 * CLIENTS as usize * WINDOW;

fn clients() -> impl Iterator<Item = (usize, ConnId)> {
    (0..3).flat_map(|member| (0..CLIENTS).map(move |client| (member, ConnId(client))))
}

/// Fills the window of each client, and counts the allocations until all writes are answered.
fn allocations_for_writes(cluster: &mut TestCluster) -> u64 {
    for (member, conn) in clients() {
        for znode in 0..WINDOW {
            let set = Request::Write(Op::SetData {
                path: path(znode),
                data: Some(Bytes::from_static(&[b'x'; 100])),
                version: -1,
            });
            cluster.tell(member, NodeInput::client(conn, 0, set));
        }
    }
    let before = allocations();
    let mut replies = 0;
    let is_answered = (0..1_000).any(|_| {
        cluster.tick();
        replies += cluster.take_successes();
        replies == WRITES
    });
    assert!(is_answered, "{replies} replies");
    allocations() - before
}

fn path(znode: usize) -> String {
    format!("/znode-{znode:03}")
}

#[test]
fn a_write_costs_each_member_few_allocations() {
    let mut cluster = TestCluster::new(3, |_| {});
    for (member, conn) in clients() {
        cluster.connect(member, conn, "127.0.0.1:5000");
    }
    for znode in 0..ZNODES {
        let create = Request::Write(Op::create(path(znode), None, CreateMode::Persistent));
        cluster.ask(0, ConnId(0), create).expect("the path is new");
    }
    // Once, so that buffers have grown.
    allocations_for_writes(&mut cluster);
    let each = allocations_for_writes(&mut cluster) as f64 / (3 * WRITES) as f64;
    println!("{each:.2} allocations for each write and member");
    // One more for each write, even on the leader alone, would add a third.
    assert!(each < 0.5, "{each} allocations for each write and member");
}
