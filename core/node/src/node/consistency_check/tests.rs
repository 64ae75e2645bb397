//! Members whose state differs are found. The tests use whole nodes, links without delay and disks that report at once.

use alloc::string::String;
use alloc::vec;

use super::*;
use crate::base::id::{ConnId, SessionId};
use crate::base::time::{Span, Time};
use crate::config::NodeConfig;
use crate::node::{Boot, Node, NodeInput, NodeOutput};
use crate::request::{Acl, Connect, CreateMode, Op, Request};
use alloc::vec::Vec;

const CONN: ConnId = ConnId(1);

fn create() -> Request {
    Request::Write(Op::Create {
        path: "/n-".into(),
        data: None,
        acl: vec![Acl::open()],
        mode: CreateMode::PersistentSequential,
        stat: false,
    })
}

struct Cluster {
    nodes: Vec<Node>,
    now: Time,
    /// The nodes that halted, with the reason.
    halted: LiteMap<usize, Halt>,
}

impl Cluster {
    fn new(size: u64) -> Self {
        Self::of(size, false)
    }

    fn of(size: u64, spares_messages: bool) -> Self {
        let now = Time(1_767_225_600_000_000);
        let boot = |id| {
            let mut config = NodeConfig::new(NodeId(id), (1..=size).map(NodeId).collect());
            config.digest_every = 8;
            config.spares_messages = spares_messages;
            Node::new(config, Boot::default(), [id as u8; 32], now).unwrap()
        };
        let mut cluster = Self {
            nodes: (1..=size).map(boot).collect(),
            now,
            halted: LiteMap::new(),
        };
        cluster.run(Span::from_ms(2_000));
        let leader = cluster.leader();
        let address = String::new();
        cluster.step(
            leader,
            vec![NodeInput::ClientOpened {
                conn: CONN,
                address,
            }],
        );
        cluster.ask(Request::Connect(Connect {
            read_only: false,
            replaces: None,
            session: SessionId(0),
            password: [0; 16],
            timeout_ms: 40_000,
            last_zxid: Index(0),
        }));
        cluster
    }

    fn leader(&self) -> usize {
        self.nodes
            .iter()
            .position(|node| node.replica.raft.is_leader())
            .unwrap()
    }

    fn ask(&mut self, request: Request) {
        self.ask_all(vec![request]);
    }

    /// Sends requests to the leader at the same time.
    fn ask_all(&mut self, requests: Vec<Request>) {
        let leader = self.leader();
        let input = |request| NodeInput::client(CONN, 0, request);
        self.step(leader, requests.into_iter().map(input).collect());
        self.run(Span::from_ms(200));
    }

    fn write(&mut self, times: usize) {
        for _ in 0..times {
            if !self
                .nodes
                .iter()
                .any(|node| node.replica.raft.is_leader() && !node.replica.halted)
            {
                return;
            }
            self.ask(create());
        }
    }

    /// Lets this time pass.
    fn run(&mut self, span: Span) {
        let until = self.now + span;
        loop {
            let next = self.nodes.iter().map(Node::deadline).min();
            let next = next.unwrap_or(until).min(until).max(self.now);
            self.now = if next == self.now {
                next + Span(1)
            } else {
                next
            };
            for place in 0..self.nodes.len() {
                self.step(place, Vec::new());
            }
            if until <= self.now {
                return;
            }
        }
    }

    /// Steps a node, and delivers everything that follows from that.
    fn step(&mut self, place: usize, inputs: Vec<NodeInput>) {
        let mut queue = VecDeque::from([(place, inputs)]);
        while let Some((place, inputs)) = queue.pop_front() {
            let mut out = Vec::new();
            self.nodes[place].handle(self.now, inputs, &mut out);
            let from = NodeId(place as u64 + 1);
            for output in out {
                match output {
                    NodeOutput::Write { id, .. } => {
                        queue.push_back((place, vec![NodeInput::Written(id)]))
                    }
                    NodeOutput::Send { to, message } => {
                        let input = NodeInput::Peer { from, message };
                        queue.push_back((to.0 as usize - 1, vec![input]));
                    }
                    NodeOutput::Halt(why) => {
                        self.halted.insert(place, why);
                    }
                    _ => {}
                }
            }
        }
    }

    /// Changes the state of one node beside its log.
    fn corrupt(&mut self, place: usize) {
        let number = place as u64 + 7;
        let machine = &mut self.nodes[place].replica.machine;
        let origin = crate::service::command::Origin {
            node: NodeId(number),
            incarnation: 1,
            ticket: 1,
        };
        let open = crate::service::command::LogCommand::Open {
            replaces: None,
            origin,
            timeout_ms: 4_000,
        };
        machine.execute(Index(number + 1_000_000), Time(0), &open, &mut Vec::new());
    }
}

#[test]
fn replicas_that_agree_go_on() {
    let mut cluster = Cluster::new(3);
    cluster.write(20);
    assert!(cluster.halted.is_empty());
    let followers = cluster
        .nodes
        .iter()
        .filter(|node| 1 < node.consistency_check.own.len());
    assert_eq!(followers.count(), 3, "everybody has marked");
    assert!(
        cluster
            .nodes
            .iter()
            .all(|node| node.consistency_check.others.len() == 2)
    );
}

#[test]
fn a_server_under_load_compares_the_first_of_many_marks() {
    let marks = |spares_messages| {
        let mut cluster = Cluster::of(3, spares_messages);
        let before = cluster.nodes[0].consistency_check.own.len();
        cluster.ask_all(vec![create(); 80]);
        let marks = cluster.nodes.iter().map(|node| &node.consistency_check.own);
        assert!(
            marks
                .clone()
                .all(|own| *own == cluster.nodes[0].consistency_check.own)
        );
        let after = marks.map(VecDeque::len).max().unwrap();
        // They differ here, and the next load shows it.
        cluster.corrupt(1);
        cluster.ask_all(vec![create(); 80]);
        assert_eq!(cluster.halted.keys().collect::<Vec<_>>(), [&1]);
        after - before
    };
    assert_eq!(marks(false), 10);
    assert_eq!(marks(true), 1);
}

#[test]
fn trap_21_one_that_differs_halts_and_the_others_go_on() {
    for which in 0..3 {
        let mut cluster = Cluster::new(3);
        cluster.write(3);
        let victim = (cluster.leader() + which) % 3;
        cluster.corrupt(victim);
        cluster.write(20);
        let (place, why) = cluster.halted.first().unwrap();
        assert_eq!(
            (*place, cluster.halted.len()),
            (victim, 1),
            "the leader too, if it is it"
        );
        assert!(matches!(why, Halt::StateDiffers { .. }), "{why}");
    }
}

#[test]
fn without_a_majority_for_any_state_all_halt() {
    let mut cluster = Cluster::new(3);
    cluster.write(3);
    cluster.corrupt(0);
    cluster.corrupt(1);
    cluster.write(20);
    assert_eq!(cluster.halted.len(), 3);
    assert!(
        cluster
            .halted
            .values()
            .all(|why| matches!(why, Halt::NoMajorityAgrees { .. }))
    );

    let mut cluster = Cluster::new(2);
    cluster.corrupt(1);
    cluster.write(20);
    assert_eq!(
        cluster.halted.len(),
        2,
        "two that differ do not know who is right"
    );
}

#[test]
fn digests_of_servers_that_are_no_members_are_ignored() {
    let mut cluster = Cluster::new(3);
    for other in 7..20 {
        let index = Index(8);
        let message = PeerMessage::Digest {
            index,
            digest: other,
        };
        let from = NodeId(other);
        cluster.step(0, vec![NodeInput::Peer { from, message }]);
    }
    cluster.write(20);
    assert!(cluster.halted.is_empty());
    let known = &cluster.nodes[0].consistency_check.others;
    assert!(
        known.keys().all(|id| id.0 <= 3),
        "only digests of members are kept"
    );
}

#[test]
fn a_new_member_that_has_no_configuration_yet_goes_on() {
    let mut config = NodeConfig::new(NodeId(4), Vec::new());
    config.digest_every = 8;
    let now = Time(1_767_225_600_000_000);
    let mut node = Node::new(config, Boot::default(), [4; 32], now).unwrap();
    ConsistencyCheck::default().applied(Index(8), &mut node.replica);
    assert!(!node.replica.halted);
}
