//! How much work a step of a member with a million znodes may do: while a snapshot is sent, received and
//! installed over a state of the same size, and while snapshots are taken under writes, saved part by part,
//! and the log is compacted after them. Work is measured in bytes allocated and freed.

use std::collections::VecDeque;

use otterkeeper_core::base::id::{ConnId, Index, LogId, NodeId, SessionId, Term};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Admin, Boot, Node, NodeInput, NodeOutput, SnapshotImage};
use otterkeeper_core::raft::configuration::Configuration;
use otterkeeper_core::raft::message::{SnapshotMeta, Vote};
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::request::{Connect, Op, Request};
use otterkeeper_core::service::machine::Machine;
use otterkeeper_tests::counting::turnover;

use super::{DATA, MEMBERS, PART_BYTES, SERVICES, SLICE_BYTES, Service, ZNODES, path};

/// Writes of a client in each millisecond.
const WRITES: u64 = 4;
/// Snapshots that each member takes meanwhile.
const TAKEN: usize = 3;
/// Entries after which a snapshot is due: few, so that the next one begins soon after the last.
const COMPACT_ENTRIES: u64 = 4_000;
const KEEP_ENTRIES: u64 = 500;
/// After this many milliseconds without a reply a write counts as lost.
const PATIENCE_MS: u64 = 50;

#[test]
fn tree_size_stops_no_step() {
    let mut service = Service::new();
    service.create("/app".into());
    (0..SERVICES).for_each(|number| service.create(format!("/app/service-{number}")));
    (0..ZNODES).for_each(|znode| service.create(path(znode)));
    let parts = parts_of(&service.machine);
    let last = service.index.0;
    drop(service);

    // The second member is behind by a snapshot.
    let mut pair = Pair::new([last + 9, last], &parts);
    drop(parts);
    pair.until(|pair| pair.nodes[0].view().role() == Role::Leader && pair.leads());
    pair.until(|pair| last < pair.covered(1).0);
    let moved = core::mem::take(&mut pair.largest);
    pair.until(|pair| pair.nodes[1].view().commit() == pair.nodes[0].view().commit());
    (0..2_000).for_each(|_| pair.turn());
    let dropped = core::mem::take(&mut pair.largest);

    let taken = pair.take_snapshots_under_writes();
    println!(
        "* bytes of the largest steps with {ZNODES} znodes, of the leader and of the follower: {:?} and {:?} while a snapshot is \
         sent, received and installed over another; {:?} and {:?} while the old one goes; {:?} and {:?} while each \
         takes {TAKEN} snapshots under {WRITES} writes a step ({} writes, all answered, the last one within {} ms)",
        moved[0],
        moved[1],
        dropped[0],
        dropped[1],
        taken[0],
        taken[1],
        pair.answered,
        pair.slowest_ms,
    );
    for largest in moved.into_iter().chain(dropped).chain(taken) {
        assert!(largest < SLICE_BYTES, "{largest} bytes");
    }
}

fn parts_of(machine: &Machine) -> Vec<bytes::Bytes> {
    let (mut parts, mut cursor) = (Vec::new(), Some(bytes::Bytes::new()));
    while let Some(from) = cursor {
        let (part, next) = machine.part(&from, PART_BYTES);
        parts.push(part);
        cursor = next;
    }
    parts
}

const CONN: ConnId = ConnId(1);

/// Two members, perfect disks, and a network without delay.
struct Pair {
    nodes: [Node; 2],
    inputs: [Vec<NodeInput>; 2],
    now: Time,
    /// The largest step of each member.
    largest: [usize; 2],
    /// When each open request was sent, oldest first.
    asked: VecDeque<Time>,
    /// Successful requests, and the largest wait for a reply.
    answered: u64,
    slowest_ms: u64,
    /// Parts of snapshots that each member handed to its disk.
    saved: [u32; 2],
}

impl Pair {
    fn new(lasts: [u64; 2], parts: &[bytes::Bytes]) -> Self {
        let members = MEMBERS.to_vec();
        let now = Time(1_800_000_000_000_000);
        let node = |id: u64, last: u64| {
            let id_of_last = LogId {
                term: Term(1),
                index: Index(last),
            };
            let meta = SnapshotMeta {
                last: id_of_last,
                stamp: now,
                configuration: Configuration::of_voters(members.clone()),
            };
            let boot = Boot {
                vote: Vote {
                    term: Term(1),
                    voted_for: None,
                },
                commit_hint: Index(last),
                snapshot: Some(SnapshotImage {
                    meta,
                    parts: parts.to_vec(),
                }),
                log: Vec::new(),
            };
            let mut config = NodeConfig::new(NodeId(id), members.clone());
            config.compact_entries = COMPACT_ENTRIES;
            config.keep_entries = KEEP_ENTRIES;
            Node::new(config, boot, [id as u8; 32], now).expect("an image in order")
        };
        let mut pair = Self {
            nodes: [node(1, lasts[0]), node(2, lasts[1])],
            inputs: [Vec::new(), Vec::new()],
            now,
            largest: [0; 2],
            asked: VecDeque::new(),
            answered: 0,
            slowest_ms: 0,
            saved: [0; 2],
        };
        let (tag, wish) = (1, Admin::Campaign);
        pair.inputs[0].push(NodeInput::Admin { tag, wish });
        pair
    }

    fn leads(&self) -> bool {
        self.nodes[1].view().leader() == Some(NodeId(1))
    }

    /// The last index of a member's snapshot in force.
    fn covered(&self, at: usize) -> Index {
        let view = self.nodes[at].view();
        view.snapshot().map_or(Index(0), |meta| meta.last.index)
    }

    /// A client of the leader writes without a pause until each member has taken its snapshots. Returns the
    /// largest step of each member from the first write to the last snapshot.
    fn take_snapshots_under_writes(&mut self) -> [usize; 2] {
        self.attach();
        self.largest = [0; 2];
        self.saved = [0; 2];
        let mut rng = Rng::new(5);
        let mut taken = [0; 2];
        let mut covered = [self.covered(0), self.covered(1)];
        while taken.iter().any(|&taken| taken < TAKEN) {
            (0..WRITES).for_each(|_| self.write(&mut rng));
            self.turn();
            for at in 0..2 {
                let now = self.covered(at);
                if covered[at] < now {
                    (taken[at], covered[at]) = (taken[at] + 1, now);
                    let kept = self.nodes[at].view().first_index();
                    assert_eq!(now.0, kept.0 + KEEP_ENTRIES - 1, "the log was not cut");
                }
            }
            let oldest = self.asked.front().copied().unwrap_or(self.now);
            let waited = self.now.since(oldest).as_ms();
            assert!(
                waited <= PATIENCE_MS,
                "no answer while {taken:?} snapshots were taken"
            );
        }
        let largest = self.largest;
        self.until(|pair| pair.asked.is_empty());
        for at in 0..2 {
            let fewest = TAKEN as u64 * ZNODES as u64 * DATA.len() as u64 / PART_BYTES;
            assert!(fewest < u64::from(self.saved[at]), "{:?} parts", self.saved);
        }
        largest
    }

    /// A client opens a session at the leader.
    fn attach(&mut self) {
        let (conn, address) = (CONN, String::new());
        self.inputs[0].push(NodeInput::ClientOpened { conn, address });
        self.ask(Request::Connect(Connect {
            read_only: false,
            replaces: None,
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 40_000,
            last_zxid: Index(0),
        }));
        self.until(|pair| pair.asked.is_empty());
        self.answered = 0;
    }

    fn ask(&mut self, request: Request) {
        let (conn, tag) = (CONN, 0);
        self.asked.push_back(self.now);
        self.inputs[0].push(NodeInput::client(conn, tag, request));
    }

    fn write(&mut self, rng: &mut Rng) {
        self.ask(Request::Write(Op::SetData {
            path: path(rng.below(ZNODES as u64) as usize),
            data: Some(DATA[..].into()),
            version: -1,
        }));
    }

    fn until(&mut self, holds: impl Fn(&Self) -> bool) {
        for _ in 0..100_000 {
            if holds(self) {
                return;
            }
            self.turn();
        }
        panic!("it does not come to that");
    }

    /// A millisecond passes, and each member handles its inputs.
    fn turn(&mut self) {
        self.now += Span::from_ms(1);
        for at in 0..2 {
            let inputs = core::mem::take(&mut self.inputs[at]);
            let mut out = Vec::new();
            let ((), work) = turnover(|| self.nodes[at].handle(self.now, inputs, &mut out));
            self.largest[at] = self.largest[at].max(work);
            for output in out {
                match output {
                    NodeOutput::Write { id, .. } => self.inputs[at].push(NodeInput::Written(id)),
                    NodeOutput::Save { id, .. } => {
                        self.saved[at] += 1;
                        self.inputs[at].push(NodeInput::Saved(id));
                    }
                    NodeOutput::Send { message, .. } => {
                        let from = NodeId(at as u64 + 1);
                        self.inputs[1 - at].push(NodeInput::Peer { from, message });
                    }
                    NodeOutput::Reply { reply, .. } => {
                        assert!(reply.result.is_ok(), "{:?}", reply.result);
                        let asked = self.asked.pop_front().expect("a question");
                        self.answered += 1;
                        self.slowest_ms = self.slowest_ms.max(self.now.since(asked).as_ms());
                    }
                    NodeOutput::Hangup { reason, .. } => panic!("{reason:?}"),
                    NodeOutput::Halt(sentence) => panic!("{sentence}"),
                    _ => {}
                }
            }
        }
    }
}
