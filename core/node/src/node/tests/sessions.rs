//! Sessions on three members whose messages arrive at once, or are lost.
// See docs/design-rules.md#session-leases.

mod attaching;
mod elections;
mod expiry;
mod held_outputs;
mod lock_wait;
mod marks;
mod outages;
mod renewals;
mod reports;

use super::*;
use crate::config::LEASE_LEVEL;
use crate::raft::message::Message as RaftMessage;

const LEADER: usize = 0;
const FOLLOWER: usize = 1;
const OTHER: usize = 2;
const CONN: ConnId = ConnId(1);

const TIMEOUT_MS: u32 = 4_000;
const LEASE_MS: u64 = 2_000;
const LEASE: Span = Span::from_ms(LEASE_MS);
/// The timeout with its grace period.
const LIFETIME: Span = Span(4_000_000 * 4 / 3);

type Filter = fn(&PeerMessage) -> bool;

const NOTHING: Filter = |_| false;
const CONFIRMATIONS: Filter = |message| matches!(message, PeerMessage::Renewed { .. });
const RAFT: Filter = |message| matches!(message, PeerMessage::Raft(_));
const FORWARDS: Filter = |message| matches!(message, PeerMessage::Forward { .. });

struct Lossy {
    cluster: TestCluster,
    loses: Filter,
    /// The member whose writes never complete.
    stalled_disk: Option<usize>,
    /// The messages that are not Raft's, including the lost ones.
    sent: Vec<(Time, PeerMessage)>,
    /// The session of `CONN`.
    session: SessionId,
}

impl Lossy {
    /// With a client on the follower.
    fn new(change: impl FnMut(&mut NodeConfig)) -> Self {
        Self::with_client(TestCluster::new(3, change), FOLLOWER)
    }

    fn with_client(cluster: TestCluster, member: usize) -> Self {
        let mut net = Self {
            cluster,
            loses: NOTHING,
            stalled_disk: None,
            sent: Vec::new(),
            session: SessionId(0),
        };
        net.connect(member, CONN);
        net.pass(20);
        assert_eq!(net.take_outputs(), ["reply"]);
        let machine = &net.cluster.nodes[member].replica.machine;
        net.session = machine.sessions().next().unwrap().0;
        net
    }

    /// Asks for a new session, and does not wait for it.
    fn connect(&mut self, member: usize, conn: ConnId) {
        let address = String::new();
        self.tell(member, NodeInput::ClientOpened { conn, address });
        let connect = Request::Connect(new_session(TIMEOUT_MS));
        self.tell(member, NodeInput::client(conn, 0, connect));
    }

    fn tell(&mut self, member: usize, input: NodeInput) {
        self.cluster.tell(member, input);
        self.pass(0);
    }

    /// Sends a request of the client on the follower, and returns the time.
    fn send(&mut self, request: Request) -> Time {
        self.tell(FOLLOWER, NodeInput::client(CONN, 0, request));
        self.cluster.now
    }

    fn admin(&mut self, member: usize, request: Admin) {
        self.tell(member, NodeInput::admin(0, request));
    }

    fn pass(&mut self, ms: u64) {
        self.pass_until(self.cluster.now + Span::from_ms(ms));
    }

    /// A member has a step only when it has an input or has asked for one.
    fn pass_until(&mut self, end: Time) {
        for _ in 0..5_000 {
            let cluster = &mut self.cluster;
            let due = |member: usize| match cluster.inboxes[member].front() {
                Some(_) => cluster.now,
                None => cluster.nodes[member].deadline().max(cluster.now),
            };
            let (time, member) = (0..3).map(|member| (due(member), member)).min().unwrap();
            cluster.now = time.min(end);
            if time > end {
                return;
            }
            self.step(member);
        }
        panic!("a node keeps asking for steps");
    }

    fn step(&mut self, member: usize) {
        let mut out = Vec::new();
        self.cluster.handle(member, &mut out);
        for output in out {
            if let NodeOutput::Send { message, .. } = &output {
                if !RAFT(message) {
                    self.sent.push((self.cluster.now, message.clone()));
                }
                if (self.loses)(message) {
                    continue;
                }
            }
            if matches!(output, NodeOutput::Write { .. }) && self.stalled_disk == Some(member) {
                continue;
            }
            if let Some((to, input)) = self.cluster.carry_out(member, output) {
                self.cluster.tell(to, input);
            }
        }
    }

    /// What clients have got since the last call.
    fn take_outputs(&mut self) -> Vec<String> {
        let text = |(_, output)| match output {
            NodeOutput::Reply { reply, .. } => Some(match reply.result {
                Ok(Response::Pong) => "pong".into(),
                Ok(_) => "reply".into(),
                Err(error) => format!("{error:?}"),
            }),
            NodeOutput::Notify { event, .. } => Some(format!("event {}", event.path)),
            NodeOutput::Hangup { .. } => Some("hangup".into()),
            _ => None,
        };
        self.cluster.outputs.drain(..).filter_map(text).collect()
    }

    /// The reports since the last call: milliseconds after `start`, and the number of sessions.
    fn take_reports(&mut self, start: Time) -> Vec<(u64, usize)> {
        let report = |(time, message): (Time, _)| match message {
            PeerMessage::Renew { sessions, .. } => {
                Some((time.since(start).as_ms(), sessions.len()))
            }
            _ => None,
        };
        self.sent.drain(..).filter_map(report).collect()
    }

    /// Gives a member a report of the session, as if `from` had sent it.
    fn report(&mut self, from: usize, to: usize, number: u64) {
        let (from, sessions) = (NodeId(from as u64 + 1), vec![self.session]);
        let message = PeerMessage::Renew { number, sessions };
        self.tell(to, NodeInput::Peer { from, message });
    }

    /// The numbers of the reports confirmed since the last call, and whether the session was.
    fn take_confirmations(&mut self) -> Vec<(u64, bool)> {
        let confirmation = |(_, message)| match message {
            PeerMessage::Renewed {
                number, refused, ..
            } => Some((number, refused.is_empty())),
            _ => None,
        };
        let mut all = Vec::from_iter(self.sent.drain(..).filter_map(confirmation));
        all.sort_unstable();
        all
    }

    fn node(&self, member: usize) -> &Node {
        &self.cluster.nodes[member]
    }

    fn lease(&self) -> Time {
        self.node(FOLLOWER).view().session_lease(CONN).unwrap()
    }

    /// When the leader lets the session expire.
    fn deadline(&self) -> Time {
        let deadlines = &self.node(LEADER).replica.deadlines;
        deadlines.of(self.session).unwrap()
    }

    fn is_alive(&self) -> bool {
        let machine = &self.node(LEADER).replica.machine;
        machine.session(self.session).is_some()
    }
}
