// Three nodes on our own clock, network and disks. A write survives a power failure of all three.

use otterkeeper_core::base::id::{ConnId, Index, NodeId, SessionId};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::{FEATURE_LEVEL, NodeConfig};
use otterkeeper_core::node::{Boot, Node, NodeInput, NodeOutput, Records};
use otterkeeper_core::request::{Connect, CreateMode, Op, Read, ReadKind, Request, Response};

const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const CLIENT: ConnId = ConnId(1);

fn main() {
    let mut cluster = Cluster::start(Default::default(), Time(0));
    let create = Op::create("/otter", Some("kelp".into()), CreateMode::Persistent);
    cluster.ask(Request::Write(create));

    let mut cluster = Cluster::start(cluster.disks, cluster.now);
    let found = cluster.ask(Request::Latest(Read::new(ReadKind::Data, "/otter")));
    println!("after the restart: {found:?}");
    assert!(matches!(found, Response::Data { data: Some(data), .. } if data == "kelp"));
}

struct Cluster {
    now: Time,
    nodes: [Node; 3],
    disks: [Boot; 3],
    /// The network: what each node receives in its next step.
    inboxes: [Vec<NodeInput>; 3],
}

impl Cluster {
    /// Starts the nodes from these disks, and opens a session at the first one.
    fn start(disks: [Boot; 3], now: Time) -> Self {
        let nodes = [0, 1, 2].map(|at| {
            let config = NodeConfig::new(IDS[at], IDS.into()).for_server();
            // A real driver takes this from the operating system. It must differ at each start.
            let entropy = [(at + 3 * disks[at].log.len()) as u8; 32];
            Node::new(config, disks[at].clone(), entropy, now).expect("the disk is intact")
        });
        let inboxes = IDS.map(|_| vec![NodeInput::FoundingLevel(FEATURE_LEVEL)]);
        let mut cluster = Self {
            now,
            nodes,
            disks,
            inboxes,
        };
        while cluster.nodes[0].view().outage().is_some() {
            cluster.tick();
        }
        let (conn, address) = (CLIENT, "example".into());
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
        (0..5_000)
            .find_map(|_| self.tick())
            .expect("a reply in 5 s")
    }

    /// Lets a millisecond pass, and returns the reply to the client if there is one.
    fn tick(&mut self) -> Option<Response> {
        self.now += Span::from_ms(1);
        let mut response = None;
        for (at, from) in IDS.into_iter().enumerate() {
            let (inputs, mut outputs) = (core::mem::take(&mut self.inboxes[at]), Vec::new());
            self.nodes[at].handle(self.now, inputs, &mut outputs);
            for output in outputs {
                match output {
                    NodeOutput::Write { id, records } => {
                        store(&mut self.disks[at], records);
                        self.inboxes[at].push(NodeInput::Written(id));
                    }
                    NodeOutput::Send { to, message } => {
                        self.inboxes[to.0 as usize - 1].push(NodeInput::Peer { from, message });
                    }
                    // No fault is injected, so every request of this example succeeds.
                    NodeOutput::Reply { reply, .. } => response = Some(reply.result.unwrap()),
                    NodeOutput::Note(_) => {}
                    // A longer run also needs snapshots, watch events and hang-ups.
                    other => panic!("this example does not handle {other:?}"),
                }
            }
        }
        response
    }
}

fn store(disk: &mut Boot, records: Records) {
    disk.vote = records.vote.unwrap_or(disk.vote);
    // A new leader may overwrite the end of the log.
    if let Some(first) = records.entries.first() {
        disk.log.retain(|entry| entry.id.index < first.id.index);
    }
    disk.log.extend(records.entries);
}
