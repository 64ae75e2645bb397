use alloc::format;
use alloc::vec;
use alloc::vec::Vec;

use bytes::Bytes;

use super::*;
use crate::base::id::{ConnId, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::internal::test_cluster::TestCluster;
use crate::node::{Admin, Node, NodeInput, NodeOutput};
use crate::raft::message::{Payload, SnapshotMeta};
use crate::request::{CreateMode, Op, Request};

const CONN: ConnId = ConnId(1);

/// Three nodes. The first one leads, and has a client.
fn cluster() -> TestCluster {
    let mut cluster = TestCluster::new(3, |config| {
        (config.keep_entries, config.snapshot_part_bytes) = (2, 256);
    });
    cluster.connect(0, CONN, "test");
    cluster
}

fn take_snapshot(cluster: &mut TestCluster, member: usize) {
    let request = Admin::TakeSnapshot;
    cluster.tell(member, NodeInput::admin(0, request));
    cluster.pass(100);
}

fn create(cluster: &mut TestCluster, prefix: &str, count: usize) {
    for number in 0..count {
        let data = Some(vec![7; 200].into());
        let op = Op::create(format!("{prefix}{number}"), data, CreateMode::Persistent);
        cluster.tell(0, NodeInput::client(CONN, 0, Request::Write(op)));
        cluster.pass(30);
    }
}

/// Runs for 1.5 s, in which a node crashes instead of carrying out the write or part with this
/// number. Returns whether there were that many.
fn crashes_at(cluster: &mut TestCluster, number: usize) -> bool {
    let mut count = 0;
    for member in (0..3).cycle().take(3 * 750) {
        cluster.now += Span(667);
        let mut outputs = Vec::new();
        cluster.handle(member, &mut outputs);
        for output in outputs {
            if let NodeOutput::Write { .. } | NodeOutput::Save { .. } = output {
                count += 1;
                if count == number + 1 {
                    cluster.restart(member);
                    break;
                }
            }
            if let Some((to, input)) = cluster.carry_out(member, output) {
                cluster.tell(to, input);
            }
        }
    }
    count > number
}

/// Checks that each store has its node's vote, snapshot and log, and that the nodes have all of
/// these znodes after a restart.
fn assert_survives(cluster: &mut TestCluster, prefix: &str, count: usize) {
    for at in 0..3 {
        let boot = cluster.stores[at].boot();
        let view = cluster.nodes[at].view();
        assert_eq!(boot.vote.term, view.term());
        assert_eq!(boot.vote.voted_for, view.voted_for());
        assert_eq!(
            boot.snapshot.map(|snapshot| snapshot.meta).as_ref(),
            view.snapshot()
        );
        let indexes = view.first_index().0..=view.last().index.0;
        let log: Vec<_> = indexes
            .filter_map(|index| view.entry(Index(index)))
            .collect();
        let stored = boot.log.iter();
        let stored = stored.filter(|entry| entry.id.index >= view.first_index());
        assert_eq!(Vec::from_iter(stored), log);
        cluster.restart(at);
    }
    cluster.pass(1_500);
    for number in 0..count {
        assert_eq!(holders(cluster, &format!("{prefix}{number}")), 3);
    }
}

fn holders(cluster: &TestCluster, path: &str) -> usize {
    let has = |node: &&Node| node.view().machine().tree().get(path).is_some();
    cluster.nodes.iter().filter(has).count()
}

/// A cluster in which the third node needs the leader's snapshot.
fn with_straggler() -> TestCluster {
    let mut cluster = cluster();
    cluster.isolated = Some(2);
    create(&mut cluster, "/a", 8);
    // Otherwise the leader would keep its log for this peer.
    cluster.tell(0, NodeInput::PeerLost { peer: NodeId(3) });
    cluster.pass(30);
    take_snapshot(&mut cluster, 0);
    let needed = cluster.nodes[2].view().last().index.next();
    assert!(cluster.nodes[0].view().first_index() > needed);
    cluster.isolated = None;
    cluster
}

#[test]
fn nodes_restart_from_their_logs() {
    let mut cluster = cluster();
    create(&mut cluster, "/a", 3);
    let boot = cluster.stores[0].boot();
    assert_eq!(boot.vote.voted_for, Some(NodeId(1)));
    assert!(boot.commit_hint > Index(0) && boot.snapshot.is_none());
    assert_survives(&mut cluster, "/a", 3);
}

#[test]
fn a_snapshot_replaces_the_start_of_the_log_and_older_snapshots() {
    let mut cluster = cluster();
    for prefix in ["/a", "/b"] {
        create(&mut cluster, prefix, 6);
        (0..3).for_each(|at| take_snapshot(&mut cluster, at));
    }
    cluster.pass(100);
    for (store, node) in cluster.stores.iter().zip(&cluster.nodes) {
        let boot = store.boot();
        assert!(boot.snapshot.unwrap().parts.len() > 2);
        assert_eq!(boot.log[0].id.index, node.view().first_index());
        assert!(boot.log.len() < 6);
        assert_eq!(store.files.finished.len(), 1);
    }
    assert_survives(&mut cluster, "/a", 6);
}

#[test]
fn a_new_leader_overwrites_the_end_of_the_log() {
    let mut cluster = cluster();
    create(&mut cluster, "/a", 2);
    cluster.isolated = Some(0);
    create(&mut cluster, "/lost", 4);
    let length = cluster.stores[0].log.len();
    cluster.pass(1_500);
    cluster.isolated = None;
    cluster.pass(500);
    assert!(cluster.stores[0].log.len() < length);
    assert_survives(&mut cluster, "/a", 2);
    assert_eq!(holders(&cluster, "/lost0"), 0);
}

#[test]
fn a_transfer_of_a_snapshot_survives_a_crash_at_any_write_or_part() {
    for crash_in in 0..40 {
        let mut cluster = with_straggler();
        let has_crashed = crashes_at(&mut cluster, crash_in);
        assert!(cluster.stores[2].boot().snapshot.is_some());
        assert_survives(&mut cluster, "/a", 8);
        if !has_crashed {
            return assert!(crash_in > 3, "the snapshot has too few parts");
        }
    }
    panic!("the transfer never ends");
}

fn id(index: u64) -> LogId {
    LogId {
        term: Term(1),
        index: Index(index),
    }
}

fn append(indexes: &[u64]) -> Records {
    let entry = |&index| Entry {
        id: id(index),
        stamp: Time(0),
        payload: Payload::Noop,
    };
    Records {
        entries: indexes.iter().map(entry).collect(),
        ..Records::default()
    }
}

fn part(index: u64, number: u32, last: bool) -> SavePart {
    SavePart {
        meta: SnapshotMeta {
            last: id(index),
            stamp: Time(0),
            configuration: Default::default(),
        },
        number,
        bytes: Bytes::from(format!("{index}.{number}")),
        last,
    }
}

fn install(index: u64) -> Records {
    Records {
        snapshot: Some(part(index, 0, true).meta),
        keep_log_from: Some(Index(index + 1)),
        drop_log: true,
        ..Records::default()
    }
}

#[test]
fn a_received_snapshot_drops_a_longer_log_and_an_abandoned_snapshot() {
    let mut store = MemoryStore::default();
    store.write(append(&[1, 2, 3, 4])).unwrap();
    for part in [part(1, 0, false), part(2, 0, false), part(2, 1, true)] {
        store.save(part).unwrap();
    }
    assert_eq!(store.boot().snapshot, None);
    store.write(install(2)).unwrap();
    assert_eq!(store.boot().snapshot.unwrap().parts, ["2.0", "2.1"]);
    assert_eq!(store.boot().log, []);
    for index in [2, 4] {
        assert_eq!(store.write(append(&[index])), Err(StoreError::GapInLog));
    }
    store.write(append(&[3])).unwrap();
}

#[test]
fn outputs_out_of_order_are_refused_and_change_nothing() {
    let mut store = MemoryStore::default();
    store.write(append(&[1, 2])).unwrap();
    store.save(part(2, 0, false)).unwrap();
    let before = store.boot();
    let vote = Some(Vote {
        term: Term(9),
        voted_for: None,
    });
    for (records, error) in [
        (append(&[4]), StoreError::GapInLog),
        (append(&[2, 4]), StoreError::GapInLog),
        (install(2), StoreError::SnapshotNotSaved),
    ] {
        assert_eq!(store.write(Records { vote, ..records }), Err(error));
    }
    for part in [part(2, 2, true), part(3, 1, true)] {
        assert_eq!(store.save(part), Err(StoreError::PartOutOfOrder));
    }
    assert_eq!(store.boot(), before);
    store.save(part(2, 1, true)).unwrap();
    store.write(install(2)).unwrap();
}

#[test]
fn a_node_opens_only_a_formatted_store_and_only_at_a_date() {
    let open = |store: MemoryStore, now| {
        let config = NodeConfig::new(NodeId(1), [1, 2, 3].map(NodeId).into());
        Node::open(config, store.boot(), [7; 32], now).map(drop)
    };
    let date = Time(1_800_000_000_000_000);
    let mut written = MemoryStore::default();
    written.write(Records::format()).unwrap();
    assert_eq!(written.boot(), MemoryStore::format().boot());
    assert_eq!(open(written, date), Ok(()));

    let lost = open(MemoryStore::default(), date).unwrap_err();
    assert!(lost.0.contains("member 1 is blank"), "{lost}");
    let uptime = open(MemoryStore::format(), Time(86_400_000_000)).unwrap_err();
    assert!(uptime.0.contains("since 1970"), "{uptime}");
}
