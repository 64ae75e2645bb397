//! What a write costs a cluster of three: batches of 200-byte writes to random znodes, from the request to the reply, with
//! every message between members encoded and decoded. Also a single ack, of nothing new and of a batch. Run it with
//! `cargo bench -p otterkeeper-core`. The items are writes, and a last table shows allocations.
//!
//! The work in [`fixed_rounds`] is the same in every run, so its instructions can be counted.

use core::alloc::{GlobalAlloc, Layout};
use core::cell::RefCell;
use core::mem;
use core::sync::atomic::AtomicUsize;
use core::sync::atomic::Ordering::Relaxed;
use std::alloc::System;

use divan::counter::ItemsCount;
use divan::{Bencher, black_box};

use bytes::Bytes;
use otterkeeper_core::base::id::{ConnId, Index, NodeId};
use otterkeeper_core::base::rng::Rng;
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Boot, Node, NodeInput, NodeOutput};
use otterkeeper_core::raft::message::Message as Raft;
use otterkeeper_core::request::{Acl, Connect, CreateMode, Op, Request};
use otterkeeper_core::wire;
use otterkeeper_core::wire::message::PeerMessage;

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

const MEMBERS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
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
        let mut cluster = Cluster::new();
        // The first rounds find buffers that are still small.
        (0..12).for_each(|_| cluster.write(size));
        let batches = (0..ROUNDS).map(|_| cluster.batch(size)).collect();
        let before = COUNT.load(Relaxed);
        fixed_rounds(&mut cluster, batches);
        let each = (COUNT.load(Relaxed) - before) as f64 / (3 * ROUNDS * size) as f64;
        println!("  batch of {size:3}: {each:.2}");
    }
}

/// Not inlined, so that a profiler can find it by name.
#[inline(never)]
fn fixed_rounds(cluster: &mut Cluster, batches: Vec<Vec<NodeInput>>) {
    for (round, batch) in batches.into_iter().enumerate() {
        cluster.ask(round % 3, batch);
    }
}

#[divan::bench(args = [1, 16, 256])]
fn batch(bencher: Bencher, size: u64) {
    let mut cluster = Cluster::new();
    bencher
        .counter(ItemsCount::new(size))
        .bench_local(|| cluster.write(black_box(size)));
}

/// An ack that says nothing new: what the protocol alone costs the leader.
#[divan::bench]
fn ack(bencher: Bencher) {
    let mut cluster = Cluster::new();
    let leader = cluster.leader();
    let view = cluster.members[leader].view();
    let (term, matched) = (view.term(), view.last().index);
    let from = MEMBERS[(leader + 1) % 3];
    bencher.bench_local(|| {
        let message = PeerMessage::Raft(Raft::Appended { term, matched });
        cluster.inputs[leader].push(black_box(NodeInput::Peer { from, message }));
        cluster.step(leader);
    });
}

/// The ack that completes a majority for a batch: the leader commits, applies and answers.
#[divan::bench(args = [1, 16, 256], sample_size = 1)]
fn ack_that_commits(bencher: Bencher, size: u64) {
    let cluster = RefCell::new(Cluster::new());
    let leader = cluster.borrow().leader();
    bencher
        .counter(ItemsCount::new(size))
        .with_inputs(|| {
            let cluster = &mut *cluster.borrow_mut();
            cluster.until(Cluster::is_idle);
            cluster.inputs[leader] = cluster.batch(size);
            cluster.awaited = size as usize;
            let last = Index(cluster.members[leader].view().last().index.0 + size);
            let completes = |input: &NodeInput| match input {
                NodeInput::Peer { message, .. } => {
                    matches!(message, PeerMessage::Raft(Raft::Appended { matched, .. }) if *matched == last)
                }
                _ => false,
            };
            cluster.until(|cluster| cluster.inputs[leader].iter().any(completes));
        })
        .bench_local_values(|()| {
            let cluster = &mut *cluster.borrow_mut();
            // A large batch is applied in a step of its own.
            while cluster.awaited != 0 {
                cluster.step(leader);
            }
        });
}

/// Three members with a server's settings, whose disks and network answer at once.
struct Cluster {
    members: [Node; 3],
    /// What each member gets in its next step.
    inputs: [Vec<NodeInput>; 3],
    out: Vec<NodeOutput>,
    now: Time,
    rng: Rng,
    /// The requests that have no reply yet.
    awaited: usize,
}

impl Cluster {
    fn new() -> Self {
        let now = Time(1_767_225_600_000_000);
        let boot = |id: NodeId| {
            let config = NodeConfig::new(id, MEMBERS.into()).for_server();
            Node::new(config, Boot::default(), [id.0 as u8; 32], now)
                .expect("an empty disk is fine")
        };
        let mut cluster = Self {
            members: MEMBERS.map(boot),
            inputs: Default::default(),
            out: Vec::new(),
            now,
            rng: Rng::new(7),
            awaited: 0,
        };
        let is_ready = |member: &Node| member.view().machine().initialised();
        cluster.until(|cluster| cluster.members.iter().all(is_ready));
        for member in 0..3 {
            (0..CLIENTS).for_each(|client| cluster.connect(member, client));
        }
        let create = |znode| Op::Create {
            path: path(znode),
            data: None,
            acl: vec![Acl::open()],
            mode: CreateMode::Persistent,
            stat: false,
        };
        let creates = (0..ZNODES).map(|znode| input(0, Request::Write(create(znode))));
        cluster.ask(0, creates.collect());
        cluster
    }

    fn connect(&mut self, member: usize, client: u64) {
        // The client's address travels with each of its writes.
        self.inputs[member].push(NodeInput::ClientOpened {
            conn: ConnId(client),
            address: format!("10.0.0.{}:5000", 1 + client % MACHINES),
        });
        let connect = Request::Connect(Connect {
            read_only: false,
            replaces: None,
            session: Default::default(),
            password: [0; 16],
            timeout_ms: 40_000,
            last_zxid: Index(0),
        });
        self.ask(member, vec![input(client, connect)]);
    }

    fn leader(&self) -> usize {
        let leader = self.members[0].view().leader().expect("it was elected");
        leader.0 as usize - 1
    }

    /// Writes of one member's clients. Those of one client arrive together, as they do from a socket.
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
        self.awaited += requests.len();
        self.inputs[member].extend(requests);
        self.until(Self::is_idle);
    }

    fn is_idle(&self) -> bool {
        self.awaited == 0 && self.inputs.iter().all(Vec::is_empty)
    }

    /// Steps the members that have something to do. If none has, time jumps to the next deadline.
    fn until(&mut self, is_done: impl Fn(&Self) -> bool) {
        while !is_done(self) {
            let due = |member: usize| match self.inputs[member][..] {
                [] => self.members[member].deadline().max(self.now),
                _ => self.now,
            };
            let (time, member) = (due(0), 0).min((due(1), 1)).min((due(2), 2));
            self.now = time;
            self.step(member);
        }
    }

    fn step(&mut self, member: usize) {
        self.now += Span(1);
        let inputs = mem::take(&mut self.inputs[member]);
        self.members[member].handle(self.now, inputs, &mut self.out);
        // Like a server, this encodes an append for both followers only once.
        let mut last_append = None;
        for output in self.out.drain(..) {
            match output {
                NodeOutput::Write { id, .. } => self.inputs[member].push(NodeInput::Written(id)),
                NodeOutput::Save { id, .. } => self.inputs[member].push(NodeInput::Saved(id)),
                NodeOutput::Send { to, message } => {
                    let bytes = match (append_key(&message), &mut last_append) {
                        (None, _) => wire::encode_peer_message(&message),
                        (Some(key), Some((last, bytes))) if key == *last => Bytes::clone(bytes),
                        (Some(key), last) => last
                            .insert((key, wire::encode_peer_message(&message)))
                            .1
                            .clone(),
                    };
                    let message = wire::decode_peer_message(&bytes).expect("it was just encoded");
                    let from = MEMBERS[member];
                    self.inputs[to.0 as usize - 1].push(NodeInput::Peer { from, message });
                }
                NodeOutput::Reply { reply, .. } => {
                    reply.result.expect("every request succeeds");
                    self.awaited -= 1;
                }
                NodeOutput::Halt(why) => panic!("{why}"),
                _ => {}
            }
        }
    }
}

/// What distinguishes the appends of one step; `None` for other messages.
fn append_key(message: &PeerMessage) -> Option<(Index, usize, Index)> {
    match message {
        PeerMessage::Raft(Raft::Append {
            prev,
            entries,
            commit,
            ..
        }) => Some((prev.index, entries.len(), *commit)),
        _ => None,
    }
}

fn path(znode: u64) -> String {
    format!("/bench-{znode:04}")
}

fn input(client: u64, request: Request) -> NodeInput {
    NodeInput::client(ConnId(client), 0, request)
}
