// Three nodes on our own network and disks. A write survives a power failure of all three.

use core::error::Error;
use core::mem::take;
use core::time::Duration;
use std::time::{Instant, UNIX_EPOCH};

use otterkeeper_core::base::id::{ConnId, NodeId};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::node::{Node, NodeInput, NodeOutput};
use otterkeeper_core::request::{Connect, CreateMode, Op, Read, ReadKind, Request, Response};
use otterkeeper_core::store::MemoryStore;
use otterkeeper_core::wire::{decode_peer_message, encode_peer_message};

type Result<T> = core::result::Result<T, Box<dyn Error>>;

const IDS: [NodeId; 3] = [NodeId(1), NodeId(2), NodeId(3)];
const CLIENT: ConnId = ConnId(1);

fn main() -> Result<()> {
    // Format a disk only once, for a new member. A node refuses a blank one, which may be lost.
    let mut cluster = Cluster::start(IDS.map(|_| MemoryStore::format()))?;
    let create = Op::create("/otter", Some("kelp".into()), CreateMode::Persistent);
    cluster.ask(Request::Write(create))?;

    // Only the stores survive.
    let mut cluster = Cluster::start(cluster.stores)?;
    let found = cluster.ask(Request::Latest(Read::new(ReadKind::Data, "/otter")))?;
    println!("after the restart: {found:?}");
    assert!(matches!(found, Response::Data { data: Some(data), .. } if data == "kelp"));
    Ok(())
}

struct Cluster {
    /// Unix time that never goes back.
    now: Box<dyn Fn() -> Time>,
    nodes: Vec<Node>,
    stores: [MemoryStore; 3],
    /// What each node receives in its next step.
    inboxes: [Vec<NodeInput>; 3],
    response: Option<Response>,
}

impl Cluster {
    /// Starts the nodes from these stores, and opens a session at the first one.
    fn start(stores: [MemoryStore; 3]) -> Result<Self> {
        let (date, started) = (UNIX_EPOCH.elapsed()?, Instant::now());
        let now = Box::new(move || Time((date + started.elapsed()).as_micros() as u64));
        let mut nodes = Vec::new();
        for (id, store) in IDS.into_iter().zip(&stores) {
            let config = NodeConfig::new(id, IDS.into()).for_server();
            let mut entropy = [0; 32];
            getrandom::fill(&mut entropy)?;
            nodes.push(Node::open(config, store.boot(), entropy, now())?);
        }
        let mut cluster = Self {
            now,
            nodes,
            stores,
            inboxes: Default::default(),
            response: None,
        };
        cluster.run_until(|cluster| cluster.nodes[0].view().outage().is_none())?;
        let (conn, address) = (CLIENT, "example".into());
        cluster.inboxes[0].push(NodeInput::ClientOpened { conn, address });
        // The session ends after 10 s without a request. `client::Client` would send pings.
        cluster.ask(Request::Connect(Connect::new(10_000)))?;
        Ok(cluster)
    }

    fn ask(&mut self, request: Request) -> Result<Response> {
        self.inboxes[0].push(NodeInput::client(CLIENT, 0, request));
        self.run_until(|cluster| cluster.response.is_some())?;
        Ok(self.response.take().expect("the loop waited for it"))
    }

    fn run_until(&mut self, is_done: impl Fn(&Self) -> bool) -> Result<()> {
        while !is_done(self) {
            if self.inboxes.iter().all(Vec::is_empty) {
                let deadline = self.nodes.iter().map(Node::deadline).min();
                let pause = deadline.expect("there are nodes").since((self.now)());
                std::thread::sleep(Duration::from_micros(pause.0));
            }
            for at in 0..IDS.len() {
                let (inputs, mut outputs) = (take(&mut self.inboxes[at]), Vec::new());
                self.nodes[at].handle((self.now)(), inputs, &mut outputs);
                for output in outputs {
                    self.carry_out(at, output)?;
                }
            }
        }
        Ok(())
    }

    fn carry_out(&mut self, at: usize, output: NodeOutput) -> Result<()> {
        match output {
            NodeOutput::Write { id, records } => {
                self.stores[at].write(records)?;
                self.inboxes[at].push(NodeInput::Written(id));
            }
            NodeOutput::Save { id, part } => {
                self.stores[at].save(part)?;
                self.inboxes[at].push(NodeInput::Saved(id));
            }
            NodeOutput::Send { to, message } => {
                let bytes = encode_peer_message(&message);
                let (from, message) = (IDS[at], decode_peer_message(&bytes)?);
                let to = IDS.iter().position(|id| *id == to).ok_or("no such node")?;
                self.inboxes[to].push(NodeInput::Peer { from, message });
            }
            NodeOutput::Reply { reply, .. } => self.response = Some(reply.result?),
            NodeOutput::Notify { event, .. } => println!("watch: {event:?}"),
            NodeOutput::Hangup { reason, .. } => {
                return Err(format!("disconnected: {reason:?}").into());
            }
            NodeOutput::Halt(why) => return Err(why.to_string().into()),
            NodeOutput::Note(_) => {}
            // The others answer inputs and options that this driver does not use.
            other => return Err(format!("unexpected output: {other:?}").into()),
        }
        Ok(())
    }
}
