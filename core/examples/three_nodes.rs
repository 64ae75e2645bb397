// Three nodes on our own clock, network and disks. Writes survive a power failure of all three.

use core::mem::take;

use otterkeeper_core::base::id::{ConnId, Index, NodeId, SessionId};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::{FEATURE_LEVEL, NodeConfig};
use otterkeeper_core::node::{Admin, Node, NodeInput, NodeOutput};
use otterkeeper_core::request::{Connect, CreateMode, Op, Read, ReadKind, Request, Response};
use otterkeeper_core::store::MemoryStore;

const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const CLIENT: ConnId = ConnId(1);

fn main() {
    let mut cluster = Cluster::start(Default::default(), Time(0));
    let create = Op::create("/otter", Some("kelp".into()), CreateMode::Persistent);
    cluster.ask(Request::Write(create));

    // The first write goes into a snapshot. The second stays in the log, and fires a watch.
    let wish = Admin::TakeSnapshot;
    cluster.inboxes[0].push(NodeInput::Admin { tag: 0, wish });
    cluster.run_until(|it| it.nodes[0].view().snapshot().is_some());
    let mut read = Read::new(ReadKind::Data, "/otter");
    read.watch = true;
    cluster.ask(Request::Read(read.clone()));
    let set = Op::set_data("/otter", Some("urchin".into()), -1);
    cluster.ask(Request::Write(set));

    // Only the stores survive.
    let mut cluster = Cluster::start(cluster.stores, cluster.now);
    let found = cluster.ask(Request::Latest(read));
    println!("after the restart: {found:?}");
    assert!(matches!(found, Response::Data { data: Some(data), .. } if data == "urchin"));
    cluster.ask(Request::Close);
}

struct Cluster {
    now: Time,
    nodes: [Node; 3],
    stores: [MemoryStore; 3],
    /// What each node receives in its next step.
    inboxes: [Vec<NodeInput>; 3],
    response: Option<Response>,
}

impl Cluster {
    /// Starts the nodes from these stores, and opens a session at the first one.
    fn start(stores: [MemoryStore; 3], now: Time) -> Self {
        let nodes = [0, 1, 2].map(|at| {
            let config = NodeConfig::new(IDS[at], IDS.into()).for_server();
            // A real driver takes this from the operating system. It must differ at each start.
            let mut entropy = [at as u8; 32];
            entropy[..8].copy_from_slice(&now.0.to_be_bytes());
            Node::new(config, stores[at].boot(), entropy, now).expect("the store is intact")
        });
        let mut cluster = Self {
            now,
            nodes,
            stores,
            // All three run this version, so a new cluster may use all of its features. It would
            // otherwise start at level 1, without the session leases that keep locks exclusive.
            inboxes: IDS.map(|_| vec![NodeInput::FoundingLevel(FEATURE_LEVEL)]),
            response: None,
        };
        cluster.run_until(|it| it.nodes[0].view().outage().is_none());
        let address = "example".into();
        let conn = CLIENT;
        cluster.inboxes[0].push(NodeInput::ClientOpened { conn, address });
        cluster.ask(Request::Connect(Connect {
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 10_000,
            last_zxid: Index(0),
            read_only: false,
            replaces: None,
        }));
        cluster
    }

    fn ask(&mut self, request: Request) -> Response {
        self.inboxes[0].push(NodeInput::client(CLIENT, 0, request));
        self.run_until(|it| it.response.is_some());
        self.response.take().expect("the loop waited for it")
    }

    /// Runs each node when it has inputs or its deadline is due.
    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) {
        let limit = self.now + Span::from_ms(5_000);
        while !is_done(self) {
            if self.inboxes.iter().all(Vec::is_empty) {
                // A real driver sleeps until then, or until an input arrives.
                let deadlines = self.nodes.iter().map(Node::deadline);
                self.now = self.now.max(deadlines.min().expect("there are nodes"));
            }
            assert!(self.now < limit, "no progress in 5 s");
            for at in 0..3 {
                let inputs = take(&mut self.inboxes[at]);
                if !inputs.is_empty() || self.nodes[at].deadline() <= self.now {
                    let mut outputs = Vec::new();
                    self.nodes[at].handle(self.now, inputs, &mut outputs);
                    outputs.into_iter().for_each(|it| self.carry_out(at, it));
                }
            }
        }
    }

    fn carry_out(&mut self, at: usize, output: NodeOutput) {
        match output {
            NodeOutput::Write { id, records } => {
                self.stores[at].write(records).expect("writes are in order");
                self.inboxes[at].push(NodeInput::Written(id));
            }
            NodeOutput::Save { id, part } => {
                self.stores[at].save(part).expect("parts are in order");
                self.inboxes[at].push(NodeInput::Saved(id));
            }
            NodeOutput::Send { to, message } => {
                let from = IDS[at];
                if let Some(to) = IDS.iter().position(|id| *id == to) {
                    self.inboxes[to].push(NodeInput::Peer { from, message });
                }
            }
            // No fault is injected, so every request of this example succeeds.
            NodeOutput::Reply { reply, .. } => self.response = Some(reply.result.unwrap()),
            // These two come only after `NodeInput::DeferRepliesFrom` and `NodeInput::ReadyReply`.
            NodeOutput::DeferredReply { conn, .. } => {
                let deferred = self.nodes[at].take_deferred(conn);
                self.response = deferred.map(|it| it.reply().result.unwrap());
            }
            NodeOutput::ReadyReply { reply, .. } => println!("our own reply: {reply:?}"),
            NodeOutput::Notify { event, .. } => println!("watch: {:?} {}", event.kind, event.path),
            NodeOutput::Hangup { conn, reason } => println!("connection {conn} ends: {reason:?}"),
            NodeOutput::Done { result, .. } => println!("operator's request: {result:?}"),
            // A client wants to add a member, but this network has no other server.
            NodeOutput::Identify { question, .. } => {
                let replica = None;
                self.inboxes[at].push(NodeInput::Identified { question, replica });
            }
            NodeOutput::Note(_) => {}
            NodeOutput::Halt(why) => panic!("node {} stops: {why}", IDS[at]),
            // The enum is non-exhaustive, and an unknown task must not be dropped.
            other => panic!("an output of a later version: {other:?}"),
        }
    }
}
