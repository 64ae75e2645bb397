//! A cluster of one real node, whose clock is stopped and whose state is cheap to copy.

use otterkeeper_core::base::id::{ConnId, SessionId};
use otterkeeper_core::base::time::Time;
use otterkeeper_core::client::{Event, Outcome};
use otterkeeper_core::node::{Node, NodeInput, NodeOutput};
use otterkeeper_core::request::{Request, WatchKind};
use otterkeeper_core::service::path;
use otterkeeper_node::internal::test_cluster::TestCluster;

use super::tree::{Tree, Znode};

/// The limit on a request and on a page of children. It is low, so that small trees exceed it.
pub(super) const REQUEST_BYTES: usize = 1_024;

#[derive(Clone)]
pub(super) struct Server {
    node: Box<Node>,
    now: Time,
    /// The connection of each client, and a spare one for a client whose session has expired.
    conns: Vec<ConnId>,
}

impl Server {
    /// Starts with a session for each client.
    pub(super) fn new(clients: usize) -> Self {
        let mut cluster = TestCluster::new(1, |config| config.request_bytes = REQUEST_BYTES as u32);
        let conns = Vec::from_iter((0..=clients as u64).map(|client| ConnId(client + 1)));
        for conn in &conns {
            cluster.connect(0, *conn, "127.0.0.1:1");
        }
        Self {
            node: Box::new(cluster.nodes.remove(0)),
            now: cluster.now,
            conns,
        }
    }

    pub(super) fn session(&self, client: usize) -> SessionId {
        let client = self.node.view().client(self.conns[client]);
        client.expect("every client is connected").0
    }

    /// Gives a client the spare session.
    pub(super) fn replace_session(&mut self, client: usize) {
        self.conns.swap_remove(client);
    }

    /// Executes a request. Returns its outcome and the watch events in order, with their clients.
    pub(super) fn execute(
        &mut self,
        client: usize,
        id: u64,
        request: Request,
    ) -> Vec<(usize, Event)> {
        let mut inputs = vec![NodeInput::client(self.conns[client], id, request)];
        let (mut outputs, mut events) = (Vec::new(), Vec::new());
        while !inputs.is_empty() || self.node.deadline() <= self.now {
            self.node.handle(self.now, inputs.drain(..), &mut outputs);
            for output in outputs.drain(..) {
                match output {
                    NodeOutput::Write { id, .. } => inputs.push(NodeInput::Written(id)),
                    NodeOutput::Reply { reply, .. } => {
                        let outcome = Outcome::Answered(reply);
                        events.push((client, Event::Done { id, outcome }));
                    }
                    NodeOutput::Notify { conn, event, .. } => {
                        let client = self.conns.iter().position(|other| *other == conn);
                        events.push((client.unwrap(), Event::Watch(event)));
                    }
                    NodeOutput::Note(_) | NodeOutput::Hangup { .. } => {}
                    other => panic!("the node has an unexpected output: {other:?}"),
                }
            }
        }
        let is_outcome = |(_, event): &(_, Event)| matches!(event, Event::Done { .. });
        assert!(events.iter().any(is_outcome), "the node has not replied");
        events
    }

    pub(super) fn tree(&self) -> Tree {
        let znodes = self.node.view().machine().tree().iter();
        let znodes = znodes.filter_map(|znode| {
            let path = znode.to_path();
            if path == "/" || path::is_system(&path) {
                return None;
            }
            let data = String::from_utf8_lossy(znode.data().unwrap_or_default()).into();
            let stat = znode.stat();
            Some((path.clone(), Znode { path, data, stat }))
        });
        Tree(znodes.collect())
    }

    pub(super) fn watches(&self, client: usize) -> Vec<(&str, WatchKind)> {
        self.node.view().watches().of(self.conns[client]).collect()
    }
}
