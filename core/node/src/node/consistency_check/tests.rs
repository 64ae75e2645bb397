//! Members whose state differs are found.

use alloc::vec::Vec;

use super::*;
use crate::base::id::ConnId;
use crate::base::time::Time;
use crate::config::NodeConfig;
use crate::internal::test_cluster::{START, TestCluster};
use crate::node::{Boot, Node, NodeInput, NodeOutput};
use crate::request::{CreateMode, Op, Request};
use crate::service::command::{LogCommand, Origin};

const CONN: ConnId = ConnId(1);

/// The first member leads, and has a client.
fn cluster_with(size: usize, change: impl Fn(&mut NodeConfig)) -> TestCluster {
    let mut cluster = TestCluster::new(size, |config| {
        config.digest_every = 8;
        change(config);
    });
    cluster.may_halt = true;
    cluster.connect(0, CONN, "");
    cluster.pass(2_000);
    cluster
}

fn cluster_of(size: usize) -> TestCluster {
    cluster_with(size, |_| {})
}

/// Sends this many writes to the leader at the same time.
fn write_at_once(cluster: &mut TestCluster, count: usize) {
    let create = Op::create("/n-", None, CreateMode::PersistentSequential);
    for _ in 0..count {
        let request = Request::Write(create.clone());
        cluster.tell(0, NodeInput::client(CONN, 0, request));
    }
    cluster.pass(200);
}

fn write(cluster: &mut TestCluster, times: usize) {
    (0..times).for_each(|_| write_at_once(cluster, 1));
}

/// Changes the state of one node without a log entry.
fn corrupt(cluster: &mut TestCluster, member: usize) {
    let number = member as u64 + 7;
    let open = LogCommand::Open {
        replaces: None,
        origin: Origin {
            node: NodeId(number),
            incarnation: 1,
            ticket: 1,
        },
        timeout_ms: 4_000,
    };
    let machine = &mut cluster.nodes[member].replica.machine;
    machine.execute(Index(number + 1_000_000), Time(0), &open, &mut Vec::new());
}

/// The members that have halted, with the reasons.
fn halted(cluster: &TestCluster) -> LiteMap<usize, &Halt> {
    let outputs = cluster.outputs.iter();
    let halts = outputs.filter_map(|(member, output)| match output {
        NodeOutput::Halt(why) => Some((*member, why)),
        _ => None,
    });
    halts.collect()
}

#[test]
fn replicas_that_agree_go_on() {
    let mut cluster = cluster_of(3);
    write(&mut cluster, 20);
    assert!(halted(&cluster).is_empty());
    let followers = cluster
        .nodes
        .iter()
        .filter(|node| 1 < node.consistency_check.own.len());
    assert_eq!(followers.count(), 3, "everybody has marked");
    assert!(
        cluster
            .nodes
            .iter()
            .all(|node| node.consistency_check.others.len() == 2)
    );
}

#[test]
fn a_server_under_load_compares_the_first_of_many_marks() {
    let marks = |spares_messages| {
        let mut cluster = cluster_with(3, |config| config.spares_messages = spares_messages);
        let before = cluster.nodes[0].consistency_check.own.len();
        write_at_once(&mut cluster, 80);
        let marks = cluster.nodes.iter().map(|node| &node.consistency_check.own);
        assert!(
            marks
                .clone()
                .all(|own| *own == cluster.nodes[0].consistency_check.own)
        );
        let after = marks.map(VecDeque::len).max().unwrap();
        // They differ here, and the next load shows it.
        corrupt(&mut cluster, 1);
        write_at_once(&mut cluster, 80);
        assert_eq!(halted(&cluster).keys().collect::<Vec<_>>(), [&1]);
        after - before
    };
    assert_eq!(marks(false), 10);
    assert_eq!(marks(true), 1);
}

#[test]
fn trap_21_one_that_differs_halts_and_the_others_go_on() {
    for victim in 0..3 {
        let mut cluster = cluster_of(3);
        write(&mut cluster, 3);
        corrupt(&mut cluster, victim);
        write(&mut cluster, 20);
        let halts = halted(&cluster);
        let (place, why) = halts.first().unwrap();
        assert_eq!(
            (*place, halted(&cluster).len()),
            (victim, 1),
            "the leader too, if it is it"
        );
        assert!(matches!(why, Halt::StateDiffers { .. }), "{why}");
    }
}

#[test]
fn without_a_majority_for_any_state_all_halt() {
    let mut cluster = cluster_of(3);
    write(&mut cluster, 3);
    corrupt(&mut cluster, 0);
    corrupt(&mut cluster, 1);
    write(&mut cluster, 20);
    assert_eq!(halted(&cluster).len(), 3);
    assert!(
        halted(&cluster)
            .values()
            .all(|why| matches!(why, Halt::NoMajorityAgrees { .. }))
    );

    let mut cluster = cluster_of(2);
    corrupt(&mut cluster, 1);
    write(&mut cluster, 20);
    assert_eq!(
        halted(&cluster).len(),
        2,
        "two that differ do not know who is right"
    );
}

#[test]
fn digests_of_servers_that_are_no_members_are_ignored() {
    let mut cluster = cluster_of(3);
    for other in 7..20 {
        let index = Index(8);
        let message = PeerMessage::Digest {
            index,
            digest: other,
        };
        let from = NodeId(other);
        cluster.tell(0, NodeInput::Peer { from, message });
    }
    write(&mut cluster, 20);
    assert!(halted(&cluster).is_empty());
    let known = &cluster.nodes[0].consistency_check.others;
    assert!(
        known.keys().all(|id| id.0 <= 3),
        "only digests of members are kept"
    );
}

#[test]
fn a_new_member_that_has_no_configuration_yet_goes_on() {
    let mut config = NodeConfig::new(NodeId(4), Vec::new());
    config.digest_every = 8;
    let mut node = Node::new(config, Boot::default(), [4; 32], START).unwrap();
    ConsistencyCheck::default().applied(Index(8), &mut node.replica);
    assert!(!node.replica.halted);
}
