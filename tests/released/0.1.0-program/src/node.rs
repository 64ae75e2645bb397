//! A node that a program drives by itself: what goes in, what comes out, and the record of it.

use std::collections::BTreeMap;

use otterkeeper_core::command::Reconfigure;
use otterkeeper_core::config::Config;
use otterkeeper_core::configuration::Change;
use otterkeeper_core::id::{ConnId, Index, NodeId, Term};
use otterkeeper_core::message::Message;
use otterkeeper_core::node::{Admin, Boot, Input, Node, Output, ReadNow};
use otterkeeper_core::raft::message::Message as RaftMessage;
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::request::{CreateMode, Error, Identity, ReadKind, Request, Response};
use otterkeeper_core::time::{Span, Time};
use otterkeeper_core::trace::{Step, Trace, replay};
use otterkeeper_core::wire::trace::{decode_trace, encode_trace};

use crate::requests;

/// 2026-01-01 00:00 UTC.
const START: Time = Time(1_767_225_600_000_000);

/// A cluster of one member with its disk, which is as fast as can be.
pub struct Driven {
    pub node: Node,
    pub now: Time,
    pub trace: Trace,
}

impl Driven {
    pub fn new() -> Self {
        let config = Config { session_min: Span::from_ms(1_000), ..Config::new(NodeId(1), vec![NodeId(1)]) };
        let (boot, entropy) = (Boot::default(), [7; 32]);
        let step = Step::Boot {
            config: Box::new(config.clone()),
            planted: None,
            boot: boot.clone(),
            entropy,
            now: START,
        };
        let node = Node::boot(config, boot, entropy, START).expect("an empty disk is in order");
        let mut driven = Self { node, now: START, trace: Trace { steps: vec![step] } };
        while driven.node.view().role() != Role::Leader || !driven.node.view().machine().initialised() {
            driven.now = driven.node.deadline();
            driven.step(Vec::new());
        }
        driven
    }

    /// Everything that comes of these inputs, beside what the disk is told.
    pub fn step(&mut self, mut inputs: Vec<Input>) -> Vec<Output> {
        let mut said = Vec::new();
        loop {
            let (mut out, mut done) = (Vec::new(), Vec::new());
            self.node.step(self.now, inputs.clone(), &mut out);
            let digest = Some(self.node.digest());
            self.trace.steps.push(Step::Call { node: NodeId(1), now: self.now, inputs, digest });
            for output in out {
                match output {
                    Output::Write { id, .. } => done.push(Input::Written(id)),
                    Output::Save { id, .. } => done.push(Input::Saved(id)),
                    Output::Halt(why) => panic!("{why}"),
                    other => said.push(other),
                }
            }
            if done.is_empty() {
                return said;
            }
            inputs = done;
        }
    }

    /// What a connection is answered, by the number of the request.
    fn ask(&mut self, conn: ConnId, requests: Vec<Request>) -> BTreeMap<u64, Result<Response, Error>> {
        let ask = |(tag, request)| Input::Client { conn, tag, request };
        let said = self.step((0..).zip(requests).map(ask).collect());
        let answer = |output| match output {
            Output::Reply { tag, reply, .. } => Some((tag, reply.result)),
            _ => None,
        };
        said.into_iter().filter_map(answer).collect()
    }
}

/// A node that was told all that a node can be told.
pub fn told_everything() -> Driven {
    let mut driven = Driven::new();
    let (conn, other) = (ConnId(1), ConnId(2));
    for conn in [conn, other] {
        driven.step(vec![Input::ClientOpened { conn, address: "127.0.0.1:5000".into() }]);
        let answers = driven.ask(conn, vec![requests::connect()]);
        assert!(matches!(answers[&0], Ok(Response::Connected { timeout_ms: 10_000, .. })), "{answers:?}");
    }
    let identity = Identity { scheme: "sasl".into(), id: "bob".into() };
    driven.step(vec![Input::ClientIdentified { conn, identity }]);
    let read = Request::Read(requests::read(ReadKind::Children, "/", false));
    assert!(matches!(driven.node.read(other, &read), ReadNow::Now(_)));
    driven.step(vec![Input::Touched { conns: vec![other] }]);
    let requests = requests::all();
    let count = requests.len();
    let answers = driven.ask(conn, requests);
    assert_eq!(answers.len(), count, "each request has an answer: {answers:?}");
    assert_eq!(answers.values().last(), Some(&Ok(Response::Closed)));
    driven.step(vec![Input::ClientGone { conn: other }]);

    // What comes from a stranger and from an operator.
    let message = Message::Raft(RaftMessage::HeartbeatReply { term: Term(1), round: 1, promised: false });
    let from = NodeId(9);
    driven.step(vec![Input::Peer { from, message }, Input::PeerLost { peer: from }]);
    let change = Change::Incremental { joining: Vec::new(), leaving: vec![from] };
    let wishes = [
        Admin::TakeSnapshot,
        Admin::Campaign,
        Admin::Transfer { to: Some(from) },
        Admin::CancelTransfer,
        Admin::Reconfigure(Reconfigure { version: Some(Index(1)), change }),
    ];
    let count = wishes.len();
    let wish = |(tag, wish)| Input::Admin { tag, wish };
    let said = driven.step((0..).zip(wishes).map(wish).collect());
    let done = said.iter().filter(|output| matches!(output, Output::Done { .. }));
    assert_eq!(done.count(), count, "{said:?}");
    driven
}

pub fn run() {
    let driven = told_everything();
    let view = driven.node.view();
    assert_eq!((view.id(), view.leader()), (NodeId(1), Some(NodeId(1))));
    assert!(view.snapshot().is_some() && view.commit() == view.applied());
    let tree = view.machine().tree();
    let znode = tree.get("/a").expect("it was made");
    assert_eq!((znode.mode(), znode.stat().version, znode.data()), (CreateMode::Persistent, 1, None));
    assert!(tree.get("/n").is_none() && tree.get("/o/o").is_some());

    // It can be played again, also from a file.
    let read = decode_trace(&encode_trace(&driven.trace)).expect("it was just written");
    assert_eq!(read, driven.trace);
    let replayed = replay(&read, Some(NodeId(1))).expect("it goes as it went");
    assert_eq!(replayed.nodes[&NodeId(1)], driven.node.digest());
}
