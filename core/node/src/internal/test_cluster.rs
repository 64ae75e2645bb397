//! The cluster of all tests and benchmarks that need whole nodes, but not the simulator.
//!
//! By default it is the product as shipped: a server's settings at the newest feature level, and
//! messages that travel as bytes. Disks and links answer at once. To delay, drop or measure
//! something, call [`TestCluster::handle`] and [`TestCluster::carry_out`] instead of `step`.
//!
//! This is test code, so it panics when a node misbehaves.

use alloc::collections::VecDeque;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use crate::base::id::{ConnId, Index, LogId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, NodeConfig};
use crate::members::Configuration;
use crate::node::{Admin, Node, NodeInput, NodeOutput, Records, SavePart, SnapshotImage};
use crate::raft::message::{Message, Vote};
use crate::request::{Connect, Error, NodeRequest, Request, Response};
use crate::store::MemoryStore;
use crate::wire::{self, message::PeerMessage};

/// The time at which each cluster starts: 2026-01-01.
pub const START: Time = Time(1_767_225_600_000_000);
/// A wait fails after this many steps.
const MAX_STEPS: usize = 1_000_000;

/// Nodes on stores in memory. A `member` is an index into these lists, and its ID is one higher.
pub struct TestCluster {
    /// The nodes.
    pub nodes: Vec<Node>,
    /// What each node has written and saved.
    pub stores: Vec<MemoryStore>,
    /// The settings for each node's next start.
    pub configs: Vec<NodeConfig>,
    /// The inputs on their way to each node, sorted by their times of arrival.
    pub inboxes: Vec<VecDeque<(Time, NodeInput)>>,
    /// The clock of all nodes.
    pub now: Time,
    /// The outputs for clients and operators that the test has not taken yet, with their members.
    pub outputs: Vec<(usize, NodeOutput)>,
    /// The member that neither sends nor receives.
    pub isolated: Option<usize>,
    /// Whether a halt is added to `outputs`, instead of failing the test.
    pub may_halt: bool,
    starts: u64,
    /// The append that was last encoded in this step.
    last_append: Option<((Index, usize, Index), Bytes)>,
    /// A reused buffer, so that a step allocates only what the node itself does.
    spare: Vec<NodeOutput>,
}

impl TestCluster {
    /// A new cluster as shipped, apart from `change`. The first member leads.
    pub fn new(size: usize, change: impl FnMut(&mut NodeConfig)) -> Self {
        Self::on_stores(vec![MemoryStore::default(); size], change).with_leader()
    }

    /// Lets the first member win an election.
    #[must_use]
    pub fn with_leader(mut self) -> Self {
        self.tell(0, NodeInput::admin(0, Admin::Campaign));
        let is_ready =
            |node: &Node| node.view().machine().initialised() && node.view().leader().is_some();
        self.run_until(|cluster| cluster.nodes.iter().all(is_ready));
        self.settle();
        self.outputs.clear();
        self
    }

    /// Nodes that have loaded an empty tree at this feature level, and have not had a step yet.
    pub fn on_old_data(level: u32, size: usize, change: impl FnMut(&mut NodeConfig)) -> Self {
        let members = Configuration::of_voters((0..size).map(id_of));
        let last = LogId {
            term: Term(1),
            index: Index(1),
        };
        let image = SnapshotImage::of_empty_tree(members, level, 1_024, last, START);
        Self::on_stores(vec![store_with(image); size], change)
    }

    /// Nodes that have loaded these stores, and have not had a step yet.
    pub fn on_stores(stores: Vec<MemoryStore>, mut change: impl FnMut(&mut NodeConfig)) -> Self {
        let ids: Vec<_> = (0..stores.len()).map(id_of).collect();
        let config = |&id| {
            let mut config = NodeConfig::new(id, ids.clone()).for_server();
            change(&mut config);
            config
        };
        let mut cluster = Self {
            nodes: Vec::new(),
            stores,
            configs: ids.iter().map(config).collect(),
            inboxes: vec![VecDeque::new(); ids.len()],
            now: START,
            outputs: Vec::new(),
            isolated: None,
            may_halt: false,
            starts: 0,
            last_append: None,
            spare: Vec::new(),
        };
        cluster.nodes = (0..ids.len()).map(|member| cluster.start(member)).collect();
        cluster
    }

    fn start(&mut self, member: usize) -> Node {
        self.inboxes[member].clear();
        self.tell(member, NodeInput::FoundingLevel(FEATURE_LEVEL));
        self.starts += 1;
        let mut entropy = [7; 32];
        entropy[..8].copy_from_slice(&self.starts.to_be_bytes());
        let (config, boot) = (self.configs[member].clone(), self.stores[member].boot());
        Node::new(config, boot, entropy, self.now).expect("a node can start from its store")
    }

    /// Starts a member again from its store. The inputs on their way to it are lost.
    pub fn restart(&mut self, member: usize) {
        self.nodes[member] = self.start(member);
    }

    /// Gives a member an input for its next step.
    pub fn tell(&mut self, member: usize, input: NodeInput) {
        self.tell_at(member, self.now, input);
    }

    /// Gives a member an input for its first step from this time on.
    pub fn tell_at(&mut self, member: usize, time: Time, input: NodeInput) {
        let inbox = &mut self.inboxes[member];
        match inbox.back() {
            Some((last, _)) if *last > time => {
                let position = inbox.partition_point(|(other, _)| *other <= time);
                inbox.insert(position, (time, input));
            }
            _ => inbox.push_back((time, input)),
        }
    }

    /// Lets a node handle the inputs that have arrived, and carries out nothing.
    pub fn handle(&mut self, member: usize, out: &mut Vec<NodeOutput>) {
        self.last_append = None;
        let inbox = &mut self.inboxes[member];
        let arrived = inbox.partition_point(|(time, _)| *time <= self.now);
        let inputs = inbox.drain(..arrived).map(|(_, input)| input);
        self.nodes[member].handle(self.now, inputs, out);
    }

    /// Carries out an output. Returns the input that results from it, and the member that is to
    /// get it: a disk's report, or a message.
    pub fn carry_out(&mut self, member: usize, output: NodeOutput) -> Option<(usize, NodeInput)> {
        match output {
            NodeOutput::Write { id, records } => {
                self.stores[member].write(records).expect("a valid write");
                return Some((member, NodeInput::Written(id)));
            }
            NodeOutput::Save { id, part } => {
                self.stores[member].save(part).expect("a valid part");
                return Some((member, NodeInput::Saved(id)));
            }
            NodeOutput::Send { to, message } => {
                let bytes = self.encode(&message);
                let message = wire::decode_peer_message(&bytes).expect("it was just encoded");
                let (from, to) = (id_of(member), (to.0 as usize).wrapping_sub(1));
                let is_cut = self.isolated.is_some_and(|cut| cut == member || cut == to);
                if to < self.nodes.len() && !is_cut {
                    return Some((to, NodeInput::Peer { from, message }));
                }
            }
            NodeOutput::Note(_) => {}
            NodeOutput::Halt(why) if !self.may_halt => panic!("member {member} halts: {why}"),
            output => self.outputs.push((member, output)),
        }
        None
    }

    /// Like a server, this encodes an append for several followers only once.
    fn encode(&mut self, message: &PeerMessage) -> Bytes {
        let PeerMessage::Raft(Message::Append {
            prev,
            entries,
            commit,
            ..
        }) = message
        else {
            return wire::encode_peer_message(message);
        };
        let key = (prev.index, entries.len(), *commit);
        self.last_append.take_if(|(last, _)| *last != key);
        let encode = || (key, wire::encode_peer_message(message));
        self.last_append.get_or_insert_with(encode).1.clone()
    }

    /// One step of a member, whose reports and messages arrive at once.
    pub fn step(&mut self, member: usize) {
        let mut out = mem::take(&mut self.spare);
        self.handle(member, &mut out);
        for output in out.drain(..) {
            if let Some((to, input)) = self.carry_out(member, output) {
                self.tell(to, input);
            }
        }
        self.spare = out;
    }

    /// A millisecond passes, and then each member has one step.
    pub fn tick(&mut self) {
        self.now += Span::from_ms(1);
        (0..self.nodes.len()).for_each(|member| self.step(member));
    }

    /// Moves the clock to the next input or deadline, and steps that member. Returns false if
    /// nothing is due by `limit`.
    fn step_next(&mut self, limit: Time) -> bool {
        let due = |member: usize| match self.inboxes[member].front() {
            Some(&(time, _)) if time <= self.now => self.now,
            next => {
                let arrival = next.map_or(Time::NEVER, |(time, _)| *time);
                arrival.min(self.nodes[member].deadline()).max(self.now)
            }
        };
        let members = (0..self.nodes.len()).map(|member| (due(member), member));
        let next = members.filter(|(time, _)| *time != Time::NEVER).min();
        let Some((time, member)) = next.filter(|(time, _)| *time <= limit) else {
            return false;
        };
        self.now = time;
        self.step(member);
        true
    }

    /// Steps until only the passing of time can bring more work.
    pub fn settle(&mut self) {
        let has_settled = (0..MAX_STEPS).any(|_| !self.step_next(self.now));
        assert!(has_settled, "a node keeps asking for steps");
    }

    /// Lets milliseconds pass, with a step at each deadline on the way, and at the end.
    pub fn pass(&mut self, ms: u64) {
        let end = self.now + Span::from_ms(ms);
        while self.step_next(end) {
            self.settle();
        }
        self.now = end;
        (0..self.nodes.len()).for_each(|member| self.step(member));
        self.settle();
    }

    /// Steps one member after another, and lets time pass when none has work, until `is_done`.
    pub fn run_until(&mut self, mut is_done: impl FnMut(&mut Self) -> bool) {
        for _ in 0..MAX_STEPS {
            if is_done(self) {
                return;
            }
            assert!(self.step_next(Time::NEVER), "nothing more can happen");
        }
        panic!("the condition does not hold after {MAX_STEPS} steps");
    }

    /// Sends a request, and runs until its result comes. Other outputs stay in `outputs`.
    pub fn ask(
        &mut self,
        member: usize,
        conn: ConnId,
        request: impl Into<NodeRequest>,
    ) -> Result<Response, Error> {
        const TAG: u64 = u64::MAX;
        self.tell(member, NodeInput::client(conn, TAG, request));
        let mut result = None;
        self.run_until(|cluster| {
            cluster.outputs.retain(|(_, output)| match output {
                NodeOutput::Reply {
                    tag: TAG, reply, ..
                } => {
                    result = Some(reply.result.clone());
                    false
                }
                _ => true,
            });
            result.is_some()
        });
        self.settle();
        result.expect("the wait has ended")
    }

    /// Connects a client from this address, and opens a session of 40 s for it.
    pub fn connect(&mut self, member: usize, conn: ConnId, address: &str) {
        let address = address.into();
        self.tell(member, NodeInput::ClientOpened { conn, address });
        let result = self.ask(member, conn, Request::Connect(new_session(40_000)));
        assert!(
            matches!(result, Ok(Response::Connected { .. })),
            "{result:?}"
        );
    }

    /// Takes the outputs, which must all be successful replies, and counts them.
    pub fn take_successes(&mut self) -> usize {
        for (member, output) in &self.outputs {
            let is_ok = matches!(output, NodeOutput::Reply { reply, .. } if reply.result.is_ok());
            assert!(is_ok, "member {member}: {output:?}");
        }
        self.outputs.drain(..).count()
    }
}

const fn id_of(member: usize) -> NodeId {
    NodeId(member as u64 + 1)
}

/// A client's request for a new session.
#[must_use]
pub const fn new_session(timeout_ms: u32) -> Connect {
    Connect::new(timeout_ms)
}

/// A store that holds only this snapshot, like that of a member which has just installed it.
#[must_use]
pub fn store_with(SnapshotImage { meta, parts }: SnapshotImage) -> MemoryStore {
    let mut store = MemoryStore::default();
    let count = parts.len() as u32;
    for (number, bytes) in (0..).zip(parts) {
        let part = SavePart {
            meta: meta.clone(),
            number,
            bytes,
            last: number + 1 == count,
        };
        store.save(part).expect("the parts are in order");
    }
    let records = Records {
        vote: Some(Vote {
            term: meta.last.term,
            voted_for: None,
        }),
        keep_log_from: Some(meta.last.index.next()),
        commit_hint: Some(meta.last.index),
        snapshot: Some(meta),
        ..Records::default()
    };
    store.write(records).expect("the snapshot was just saved");
    store
}
