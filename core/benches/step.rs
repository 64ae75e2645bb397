//! What a write costs a cluster of three: batches of 200-byte writes to random znodes, from the
//! request to the reply, with every message between members encoded and decoded. Also a single ack,
//! of nothing new and of a batch. Run it with `cargo bench --bench step`. The items are writes, and
//! a last table shows allocations.
//!
//! The work in [`fixed_rounds`] is the same in every run, so its instructions can be counted. A
//! hand-tuned shortcut for writes must save at least 3 % of them, and state its saving in its
//! module's comment. Without this tunable, Valgrind counts each byte of a large copy:
//!
//! ```text
//! GLIBC_TUNABLES=glibc.cpu.x86_rep_movsb_threshold=1000000000 \
//!   valgrind --tool=callgrind --toggle-collect='*fixed_rounds*' BINARY --test none
//! ```

use core::alloc::{GlobalAlloc, Layout};
use core::cell::RefCell;
use core::sync::atomic::AtomicUsize;
use core::sync::atomic::Ordering::Relaxed;
use std::alloc::System;
use std::collections::VecDeque;

use divan::counter::ItemsCount;
use divan::{Bencher, black_box};

use bytes::Bytes;
use otterkeeper_core::base::id::{ConnId, Index, NodeId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::Span;
use otterkeeper_core::node::NodeInput;
use otterkeeper_core::raft::message::Message as Raft;
use otterkeeper_core::request::{CreateMode, Op, Request};
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_node::internal::test_cluster::TestCluster;

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// Allocations and growths since the start.
static COUNT: AtomicUsize = AtomicUsize::new(0);

struct Counting;

// SAFETY: everything is the system's allocator's; the count is beside it.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        COUNT.fetch_add(1, Relaxed);
        // SAFETY: the caller keeps the contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, at: *mut u8, layout: Layout) {
        // SAFETY: the caller keeps the contract.
        unsafe { System.dealloc(at, layout) }
    }

    unsafe fn realloc(&self, at: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        COUNT.fetch_add(1, Relaxed);
        // SAFETY: the caller keeps the contract.
        unsafe { System.realloc(at, layout, size) }
    }
}

const LEADER: usize = 0;
const ZNODES: u64 = 1_000;
/// The clients of each member, and the machines that they run on.
const CLIENTS: u64 = 16;
const MACHINES: u64 = 8;
/// The batches of each size in `fixed_rounds`. The members take turns to receive them.
const ROUNDS: u64 = 90;

fn main() {
    divan::main();
    println!("allocations for each write and member");
    for size in [1, 16, 256] {
        let mut load = Load::new();
        // The first rounds find buffers that are still small.
        (0..12).for_each(|_| load.write(size));
        let batches = (0..ROUNDS).map(|_| load.batch(size)).collect();
        let before = COUNT.load(Relaxed);
        fixed_rounds(&mut load, batches);
        let each = (COUNT.load(Relaxed) - before) as f64 / (3 * ROUNDS * size) as f64;
        println!("  batch of {size:3}: {each:.2}");
    }
}

/// Not inlined, so that a profiler can find it by name.
#[inline(never)]
fn fixed_rounds(load: &mut Load, batches: Vec<Vec<NodeInput>>) {
    for (round, batch) in batches.into_iter().enumerate() {
        load.ask(round % 3, batch);
    }
}

#[divan::bench(args = [1, 16, 256])]
fn batch(bencher: Bencher, size: u64) {
    let mut load = Load::new();
    bencher
        .counter(ItemsCount::new(size))
        .bench_local(|| load.write(black_box(size)));
}

/// An ack that says nothing new: what the protocol alone costs the leader.
#[divan::bench]
fn ack(bencher: Bencher) {
    let mut cluster = Load::new().cluster;
    let view = cluster.nodes[LEADER].view();
    let (from, term, matched) = (NodeId(2), view.term(), view.last().index);
    bencher.bench_local(|| {
        let message = PeerMessage::Raft(Raft::Appended { term, matched });
        cluster.tell(LEADER, black_box(NodeInput::Peer { from, message }));
        cluster.now += Span(1);
        cluster.step(LEADER);
    });
}

/// The ack that completes a majority for a batch: the leader commits, applies and answers.
#[divan::bench(args = [1, 16, 256], sample_size = 1)]
fn ack_that_commits(bencher: Bencher, size: u64) {
    let load = RefCell::new(Load::new());
    bencher
        .counter(ItemsCount::new(size))
        .with_inputs(|| {
            let load = &mut *load.borrow_mut();
            load.cluster.settle();
            for input in load.batch(size) {
                load.cluster.tell(LEADER, input);
            }
            let last = Index(load.cluster.nodes[LEADER].view().last().index.0 + size);
            let completes = |(_, input): &(_, NodeInput)| match input {
                NodeInput::Peer { message, .. } => {
                    matches!(message, PeerMessage::Raft(Raft::Appended { matched, .. }) if *matched == last)
                }
                _ => false,
            };
            load.cluster.run_until(|cluster| cluster.inboxes[LEADER].iter().any(completes));
        })
        .bench_local_values(|()| {
            let cluster = &mut load.borrow_mut().cluster;
            // A large batch is applied in a step of its own.
            let mut awaited = size as usize;
            while awaited != 0 {
                cluster.now += Span(1);
                cluster.step(LEADER);
                awaited -= cluster.take_successes();
            }
        });
}

/// Three members as shipped, and their clients.
struct Load {
    cluster: TestCluster,
    rng: Rng,
}

impl Load {
    fn new() -> Self {
        let mut cluster = TestCluster::new(3, |_| {});
        for member in 0..3 {
            for client in 0..CLIENTS {
                // The client's address travels with each of its writes.
                let address = format!("10.0.0.{}:5000", 1 + client % MACHINES);
                cluster.connect(member, ConnId(client), &address);
            }
        }
        let rng = Rng::new(7);
        let mut load = Self { cluster, rng };
        let create = |znode| Op::create(path(znode), None, CreateMode::Persistent);
        let creates = (0..ZNODES).map(|znode| input(0, Request::Write(create(znode))));
        load.ask(0, creates.collect());
        load
    }

    /// Writes of one member's clients. Those of one client arrive together, as they do from a
    /// socket.
    fn batch(&mut self, size: u64) -> Vec<NodeInput> {
        let (first, data) = (self.rng.below(CLIENTS), Bytes::from(vec![7; 200]));
        let write = |at| {
            let op = Op::SetData {
                path: path(self.rng.below(ZNODES)),
                data: Some(data.clone()),
                version: -1,
            };
            input((first + at * CLIENTS / size) % CLIENTS, Request::Write(op))
        };
        (0..size).map(write).collect()
    }

    /// Runs a batch on a random member.
    fn write(&mut self, size: u64) {
        let (member, batch) = (self.rng.below(3) as usize, self.batch(size));
        self.ask(member, batch);
    }

    /// Runs until these requests to a member are answered.
    fn ask(&mut self, member: usize, requests: Vec<NodeInput>) {
        let mut awaited = requests.len();
        for request in requests {
            self.cluster.tell(member, request);
        }
        self.cluster.run_until(|cluster| {
            cluster.now += Span(1);
            awaited -= cluster.take_successes();
            awaited == 0 && cluster.inboxes.iter().all(VecDeque::is_empty)
        });
    }
}

fn path(znode: u64) -> String {
    format!("/bench-{znode:04}")
}

fn input(client: u64, request: Request) -> NodeInput {
    NodeInput::client(ConnId(client), 0, request)
}
