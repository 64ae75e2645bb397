//! How often a cluster of three members asks for memory for one write. Time differs from machine to machine, but this
//! count does not, and it was a quarter of a server's work.

use bytes::Bytes;
use otterkeeper_core::base::id::{ConnId, Index, NodeId, SessionId};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Boot, Node, NodeInput, NodeOutput};
use otterkeeper_core::raft::message::Vote;
use otterkeeper_core::request::{Acl, Connect, CreateMode, Op, Request, Response};
use otterkeeper_core::wire;
use otterkeeper_tests::counting::allocations;

/// Clients of each member, and requests that each has under way.
const CLIENTS: u64 = 20;
const WINDOW: usize = 16;
const ZNODES: usize = 100;

/// Three members whose messages and writes arrive in the next round.
struct Cluster {
    members: Vec<Node>,
    now: Time,
    inputs: Vec<Vec<NodeInput>>,
    replies: usize,
}

impl Cluster {
    fn start() -> Self {
        let ids = [1, 2, 3].map(NodeId);
        let now = Time(1_000_000_000_000);
        let boot = |id: NodeId| {
            let boot = Boot {
                vote: Vote::default(),
                commit_hint: Index(0),
                snapshot: None,
                log: vec![],
            };
            let config = NodeConfig::new(id, ids.to_vec());
            Node::new(config, boot, [id.0 as u8; 32], now).expect("an empty disk")
        };
        let mut cluster = Self {
            members: ids.into_iter().map(boot).collect(),
            now,
            inputs: ids.map(|_| Vec::new()).into(),
            replies: 0,
        };
        while !cluster.members.iter().all(|member| {
            let view = member.view();
            view.leader().is_some() && view.machine().initialised()
        }) {
            cluster.round();
        }
        cluster
    }

    /// A millisecond of each member.
    fn round(&mut self) {
        self.now += Span::from_ms(1);
        for (at, from) in [1, 2, 3].map(NodeId).into_iter().enumerate() {
            let mut outputs = Vec::new();
            let inputs = core::mem::take(&mut self.inputs[at]);
            self.members[at].handle(self.now, inputs, &mut outputs);
            for output in outputs {
                match output {
                    NodeOutput::Write { id, .. } => self.inputs[at].push(NodeInput::Written(id)),
                    NodeOutput::Send { to, message } => {
                        let bytes = wire::encode_peer_message(&message);
                        let message =
                            wire::decode_peer_message(&bytes).expect("it was just encoded");
                        let to = &mut self.inputs[to.0 as usize - 1];
                        to.push(NodeInput::Peer { from, message });
                    }
                    NodeOutput::Reply { reply, .. } => {
                        assert!(reply.result.is_ok_and(|reply| reply != Response::Expired));
                        self.replies += 1;
                    }
                    _ => {}
                }
            }
        }
    }

    /// Sends these requests of a client to a member.
    fn send(&mut self, member: usize, client: u64, requests: impl IntoIterator<Item = Request>) {
        let conn = ConnId(client);
        let input = |request| NodeInput::client(conn, 0, request);
        self.inputs[member].extend(requests.into_iter().map(input));
    }

    fn until(&mut self, replies: usize) {
        while self.replies < replies {
            self.round();
        }
        self.replies = 0;
    }
}

fn path(znode: usize) -> String {
    format!("/znode-{znode:03}")
}

#[test]
fn a_write_costs_each_member_few_allocations() {
    let mut cluster = Cluster::start();
    for (member, client) in (0..3).flat_map(|member| (0..CLIENTS).map(move |id| (member, id))) {
        cluster.inputs[member].push(NodeInput::ClientOpened {
            conn: ConnId(client),
            address: "127.0.0.1:5000".into(),
        });
        let connect = Request::Connect(Connect {
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 30_000,
            last_zxid: Index(0),
            read_only: false,
            replaces: None,
        });
        cluster.send(member, client, [connect]);
    }
    cluster.until(3 * CLIENTS as usize);
    let create = |znode| {
        Request::Write(Op::Create {
            path: path(znode),
            data: None,
            acl: vec![Acl::open()],
            mode: CreateMode::Persistent,
            stat: false,
        })
    };
    cluster.send(0, 0, (0..ZNODES).map(create));
    cluster.until(ZNODES);

    let writes = 3 * CLIENTS as usize * WINDOW;
    let data = Bytes::from_static(&[b'x'; 100]);
    let write = |cluster: &mut Cluster| {
        for (member, client) in (0..3).flat_map(|member| (0..CLIENTS).map(move |id| (member, id))) {
            let set = |znode| {
                Request::Write(Op::SetData {
                    path: path(znode),
                    data: Some(data.clone()),
                    version: -1,
                })
            };
            cluster.send(member, client, (0..WINDOW).map(set));
        }
    };
    // Once, so that buffers have grown.
    write(&mut cluster);
    cluster.until(writes);
    write(&mut cluster);
    let before = allocations();
    cluster.until(writes);
    let each = (allocations() - before) as f64 / (3 * writes) as f64;
    println!("{each:.2} allocations for each write and member");
    assert!(each < 1.0, "{each} allocations for each write and member");
}
