use alloc::format;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::*;
use crate::base::id::{ConnId, LogId, NodeId, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::node::{Admin, Node, NodeInput, NodeOutput};
use crate::raft::message::{Payload, SnapshotMeta};
use crate::request::{Connect, CreateMode, Op, Request};

const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const CONN: ConnId = ConnId(1);

/// Three nodes on stores. The first one leads, and has a client.
struct Cluster {
    now: Time,
    nodes: Vec<Node>,
    stores: [MemoryStore; 3],
    inboxes: [Vec<NodeInput>; 3],
    /// The node that neither sends nor receives.
    isolated: Option<usize>,
    /// How many more writes and parts succeed. The node with the next one crashes instead.
    crash_in: Option<usize>,
}

impl Cluster {
    fn new() -> Self {
        let mut cluster = Self {
            now: Time(0),
            nodes: Vec::new(),
            stores: Default::default(),
            inboxes: Default::default(),
            isolated: None,
            crash_in: None,
        };
        cluster.nodes = (0..3).map(|at| cluster.boot(at)).collect();
        cluster.tell(0, NodeInput::FoundingLevel(FEATURE_LEVEL));
        cluster.admin(0, Admin::Campaign);
        let address = "test".into();
        cluster.tell(
            0,
            NodeInput::ClientOpened {
                conn: CONN,
                address,
            },
        );
        cluster.ask(Request::Connect(Connect {
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 40_000,
            last_zxid: Index(0),
            read_only: false,
            replaces: None,
        }));
        cluster
    }

    fn boot(&self, at: usize) -> Node {
        let mut config = NodeConfig::new(IDS[at], IDS.into()).for_server();
        config.keep_entries = 2;
        config.snapshot_part_bytes = 256;
        let mut entropy = [at as u8; 32];
        entropy[..8].copy_from_slice(&self.now.0.to_be_bytes());
        Node::new(config, self.stores[at].boot(), entropy, self.now).unwrap()
    }

    fn restart(&mut self, at: usize) {
        self.nodes[at] = self.boot(at);
        self.inboxes[at].clear();
    }

    fn tell(&mut self, at: usize, input: NodeInput) {
        self.inboxes[at].push(input);
        self.pass(30);
    }

    fn admin(&mut self, at: usize, wish: Admin) {
        self.tell(at, NodeInput::Admin { tag: 0, wish });
    }

    fn ask(&mut self, request: Request) {
        self.tell(0, NodeInput::client(CONN, 0, request));
    }

    fn create(&mut self, prefix: &str, count: usize) {
        for number in 0..count {
            let data = Some(vec![7; 200].into());
            let op = Op::create(format!("{prefix}{number}"), data, CreateMode::Persistent);
            self.ask(Request::Write(op));
        }
    }

    fn pass(&mut self, ms: u64) {
        for _ in 0..ms / 2 {
            self.now += Span::from_ms(2);
            (0..3).for_each(|at| self.step(at));
        }
    }

    fn step(&mut self, at: usize) {
        let mut outputs = Vec::new();
        self.nodes[at].handle(self.now, mem::take(&mut self.inboxes[at]), &mut outputs);
        for output in outputs {
            if let NodeOutput::Write { .. } | NodeOutput::Save { .. } = output
                && let Some(left) = self.crash_in
            {
                self.crash_in = left.checked_sub(1);
                if left == 0 {
                    return self.restart(at);
                }
            }
            match output {
                NodeOutput::Write { id, records } => {
                    self.stores[at].write(records).unwrap();
                    self.inboxes[at].push(NodeInput::Written(id));
                }
                NodeOutput::Save { id, part } => {
                    self.stores[at].save(part).unwrap();
                    self.inboxes[at].push(NodeInput::Saved(id));
                }
                NodeOutput::Send { to, message } => {
                    let from = IDS[at];
                    let to = to.0 as usize - 1;
                    if self.isolated.is_none_or(|it| it != at && it != to) {
                        self.inboxes[to].push(NodeInput::Peer { from, message });
                    }
                }
                NodeOutput::Halt(why) => panic!("{why}"),
                _ => {}
            }
        }
    }

    /// Checks that each store has its node's vote, snapshot and log, and that the nodes have all of
    /// these znodes after a restart.
    fn assert_survives(&mut self, prefix: &str, count: usize) {
        for at in 0..3 {
            let boot = self.stores[at].boot();
            let view = self.nodes[at].view();
            assert_eq!(boot.vote.term, view.term());
            assert_eq!(boot.vote.voted_for, view.voted_for());
            assert_eq!(boot.snapshot.map(|it| it.meta).as_ref(), view.snapshot());
            let indexes = view.first_index().0..=view.last().index.0;
            let log: Vec<_> = indexes.filter_map(|it| view.entry(Index(it))).collect();
            let stored = boot.log.iter();
            let stored = stored.filter(|it| it.id.index >= view.first_index());
            assert_eq!(Vec::from_iter(stored), log);
            self.restart(at);
        }
        self.pass(1_500);
        for number in 0..count {
            assert_eq!(self.holders(&format!("{prefix}{number}")), 3);
        }
    }

    fn holders(&self, path: &str) -> usize {
        let has = |node: &&Node| node.view().machine().tree().get(path).is_some();
        self.nodes.iter().filter(has).count()
    }

    /// A cluster in which the third node needs the leader's snapshot.
    fn with_straggler() -> Self {
        let mut cluster = Self::new();
        cluster.isolated = Some(2);
        cluster.create("/a", 8);
        // Otherwise the leader would keep its log for this peer.
        cluster.tell(0, NodeInput::PeerLost { peer: IDS[2] });
        cluster.admin(0, Admin::TakeSnapshot);
        cluster.pass(100);
        let needed = cluster.nodes[2].view().last().index.next();
        assert!(cluster.nodes[0].view().first_index() > needed);
        cluster.isolated = None;
        cluster
    }
}

#[test]
fn nodes_restart_from_their_logs() {
    let mut cluster = Cluster::new();
    cluster.create("/a", 3);
    let boot = cluster.stores[0].boot();
    assert_eq!(boot.vote.voted_for, Some(IDS[0]));
    assert!(boot.commit_hint > Index(0) && boot.snapshot.is_none());
    cluster.assert_survives("/a", 3);
}

#[test]
fn a_snapshot_replaces_the_start_of_the_log_and_older_snapshots() {
    let mut cluster = Cluster::new();
    for prefix in ["/a", "/b"] {
        cluster.create(prefix, 6);
        (0..3).for_each(|at| cluster.admin(at, Admin::TakeSnapshot));
    }
    cluster.pass(100);
    for (store, node) in cluster.stores.iter().zip(&cluster.nodes) {
        let boot = store.boot();
        assert!(boot.snapshot.unwrap().parts.len() > 2);
        assert_eq!(boot.log[0].id.index, node.view().first_index());
        assert!(boot.log.len() < 6);
        assert_eq!(store.files.finished.len(), 1);
    }
    cluster.assert_survives("/a", 6);
}

#[test]
fn a_new_leader_overwrites_the_end_of_the_log() {
    let mut cluster = Cluster::new();
    cluster.create("/a", 2);
    cluster.isolated = Some(0);
    cluster.create("/lost", 4);
    let length = cluster.stores[0].log.len();
    cluster.pass(1_500);
    cluster.isolated = None;
    cluster.pass(500);
    assert!(cluster.stores[0].log.len() < length);
    cluster.assert_survives("/a", 2);
    assert_eq!(cluster.holders("/lost0"), 0);
}

#[test]
fn a_transfer_of_a_snapshot_survives_a_crash_at_any_write_or_part() {
    for crash_in in 0..40 {
        let mut cluster = Cluster::with_straggler();
        cluster.crash_in = Some(crash_in);
        cluster.pass(1_500);
        let has_crashed = cluster.crash_in.take().is_none();
        assert!(cluster.stores[2].boot().snapshot.is_some());
        cluster.assert_survives("/a", 8);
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
    let mut store = MemoryStore::new();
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
    let mut store = MemoryStore::new();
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
