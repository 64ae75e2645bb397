//! How much work a step of a member with a million znodes may do: while a snapshot is sent,
//! received and installed over a state of the same size, and while snapshots are taken under
//! writes, saved part by part, and the log is compacted after them. Work is measured in bytes
//! allocated and freed.

use std::collections::VecDeque;

use bytes::Bytes;
use otterkeeper_core::base::id::{ConnId, Index, LogId, NodeId, Term};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::members::Configuration;
use otterkeeper_core::node::{Admin, NodeInput, NodeOutput, SnapshotImage};
use otterkeeper_core::raft::message::{Payload, SnapshotMeta};
use otterkeeper_core::request::{Op, Request};
use otterkeeper_node::internal::test_cluster::{START, TestCluster, store_with};
use otterkeeper_node::service::machine::Machine;
use otterkeeper_sim_tests::counting::turnover;

use super::{DATA, MEMBERS, PART_BYTES, SERVICES, SLICE_BYTES, Service, ZNODES, path};

/// Writes of a client in each millisecond.
const WRITES: u64 = 64;
/// After this many milliseconds without a reply a write counts as lost.
const TIMEOUT_MS: u64 = 50;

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
    pair.until(|pair| pair.cluster.nodes[1].view().leader() == Some(NodeId(1)));
    pair.until(|pair| last < pair.covered(1).0);
    let moved = core::mem::take(&mut pair.largest);
    let commit = |pair: &Pair, at: usize| pair.cluster.nodes[at].view().commit();
    pair.until(|pair| commit(pair, 1) == commit(pair, 0));
    (0..2_000).for_each(|_| pair.turn());
    let dropped = core::mem::take(&mut pair.largest);

    let taken = pair.take_snapshots_under_writes();
    println!(
        "* bytes of the largest steps with {ZNODES} znodes, of the leader and of the follower: {:?} and {:?} while a snapshot is \
         sent, received and installed over another; {:?} and {:?} while the old one goes; {:?} and {:?} while each \
         takes a snapshot under {WRITES} writes a step ({} writes, all answered, the last one within {} ms)",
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

fn parts_of(machine: &Machine) -> Vec<Bytes> {
    let (mut parts, mut cursor) = (Vec::new(), Some(Bytes::new()));
    while let Some(from) = cursor {
        let (part, next) = machine.part(&from, PART_BYTES);
        parts.push(part);
        cursor = next;
    }
    parts
}

const CONN: ConnId = ConnId(1);

/// Two members whose steps are measured.
struct Pair {
    cluster: TestCluster,
    /// The largest step of each member.
    largest: [usize; 2],
    /// When each open request was sent, oldest first.
    asked: VecDeque<Time>,
    /// Successful requests, and the highest latency.
    answered: u64,
    slowest_ms: u64,
    /// Parts of snapshots that each member handed to its disk.
    saved: [u32; 2],
}

impl Pair {
    fn new(lasts: [u64; 2], parts: &[Bytes]) -> Self {
        let store = |last| {
            let meta = SnapshotMeta {
                last: LogId {
                    term: Term(1),
                    index: Index(last),
                },
                stamp: START,
                configuration: Configuration::of_voters(MEMBERS.to_vec()),
            };
            let parts = parts.to_vec();
            store_with(SnapshotImage { meta, parts })
        };
        let mut cluster = TestCluster::on_stores(lasts.map(store).into(), |_| {});
        let (tag, request) = (1, Admin::Campaign);
        cluster.tell(0, NodeInput::admin(tag, request));
        Self {
            cluster,
            largest: [0; 2],
            asked: VecDeque::new(),
            answered: 0,
            slowest_ms: 0,
            saved: [0; 2],
        }
    }

    /// The last index of a member's snapshot in force.
    fn covered(&self, at: usize) -> Index {
        let view = self.cluster.nodes[at].view();
        view.snapshot().map_or(Index(0), |meta| meta.last.index)
    }

    /// A client of the leader writes without a pause until a snapshot has become due on each
    /// member, and its log is cut and freed. Returns each member's largest step meanwhile.
    fn take_snapshots_under_writes(&mut self) -> [usize; 2] {
        self.cluster.connect(0, CONN, "");
        self.largest = [0; 2];
        self.saved = [0; 2];
        let mut rng = Rng::new(5);
        let before = [self.covered(0), self.covered(1)];
        while (0..2).any(|at| self.covered(at) == before[at]) {
            assert!(self.answered < ZNODES as u64, "no snapshot is due");
            (0..WRITES).for_each(|_| self.write(&mut rng));
            self.turn();
            let now = self.cluster.now;
            let waited = now.since(*self.asked.front().unwrap_or(&now)).as_ms();
            assert!(waited <= TIMEOUT_MS, "no answer after {waited} ms");
        }
        self.until(|pair| pair.asked.is_empty());
        (0..2_000).for_each(|_| self.turn());
        for at in 0..2 {
            let view = self.cluster.nodes[at].view();
            assert!(view.paces_snapshots(), "the tree does not count as large");
            let keep = self.cluster.configs[at].keep_entries;
            let kept = self.covered(at).0 + 1 - view.first_index().0;
            assert_eq!(kept, keep, "the log was not cut");
            let fewest = ZNODES as u64 * DATA.len() as u64 / PART_BYTES;
            assert!(fewest < u64::from(self.saved[at]), "{:?} parts", self.saved);
        }
        self.largest
    }

    fn write(&mut self, rng: &mut Rng) {
        let set = Request::Write(Op::SetData {
            path: path(rng.below(ZNODES as u64) as usize),
            data: Some(DATA[..].into()),
            version: -1,
        });
        self.asked.push_back(self.cluster.now);
        self.cluster.tell(0, NodeInput::client(CONN, 0, set));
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
        self.cluster.now += Span::from_ms(1);
        for at in 0..2 {
            let mut out = Vec::new();
            let ((), work) = turnover(|| self.cluster.handle(at, &mut out));
            self.largest[at] = self.largest[at].max(work);
            for mut output in out {
                self.saved[at] += u32::from(matches!(output, NodeOutput::Save { .. }));
                unshare(&mut output);
                if let Some((to, input)) = self.cluster.carry_out(at, output) {
                    self.cluster.tell(to, input);
                }
            }
        }
        let outputs = &mut self.cluster.outputs;
        outputs.retain(|(_, output)| !matches!(output, NodeOutput::Done { .. }));
        for asked in self.asked.drain(..self.cluster.take_successes()) {
            self.answered += 1;
            self.slowest_ms = self.slowest_ms.max(self.cluster.now.since(asked).as_ms());
        }
    }
}

/// Gives the store its own copy of each command, as a disk has. Otherwise the store might free the
/// node's log, outside the steps that are measured.
fn unshare(output: &mut NodeOutput) {
    if let NodeOutput::Write { records, .. } = output {
        for entry in &mut records.entries {
            if let Payload::Command(command) = &mut entry.payload {
                *command = Bytes::copy_from_slice(command);
            }
        }
    }
}
