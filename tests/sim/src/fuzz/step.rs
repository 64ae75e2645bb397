//! One member among faulty peers: arbitrary well-typed messages in any order, clients with any
//! requests, a disk that reports at any time, and crashes. The member must never panic, must keep
//! its own rules, and must send nothing that a crash could take back. It may halt with an error
//! message.

use std::collections::BTreeMap;

use otterkeeper_core::base::id::{ConnId, Index, NodeId, ReplicaId, SessionId, Term};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::NodeConfig;
use otterkeeper_core::members::Configuration;
use otterkeeper_core::node::{Admin, CloseReason, Node, NodeInput, NodeOutput};
use otterkeeper_core::raft::message::{Message as Raft, Payload, SnapshotMeta, Vote};
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::request::{Connect, Password, Request, Response};
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_core::wire::{self, client::decode_client};
use otterkeeper_node::service::command::Mirror;
use otterkeeper_node::service::machine::Machine;

use super::Draw;
use super::message::{identity, log_id, message, op, path, read, reconfig, reconfigure};
use super::model_disk::ModelDisk;

const ME: NodeId = NodeId(1);
/// Outputs that one call of `step` may give for a few inputs.
const OUTPUTS: usize = 2_000;
/// Steps in a row that a member may ask for at once: a snapshot is made in slices.
const SLICES: u32 = 200;

/// Feeds one member.
pub fn step(bytes: &[u8]) {
    let mut draw = Draw::new(bytes);
    let mut member = Subject::new(&mut draw);
    while !draw.is_empty() {
        member.event(&mut draw);
    }
}

struct Subject {
    config: NodeConfig,
    now: Time,
    node: Node,
    disk: ModelDisk,
    incarnation: u8,
    /// The vote after the step before, since the last boot.
    vote: Vote,
    commit: Index,
    applied: Index,
    /// The votes that were sent, across all boots.
    granted: BTreeMap<Term, NodeId>,
    conns: u64,
    session: (SessionId, Password),
    /// The last request for a part of a snapshot, and its target.
    pulled: Option<(NodeId, Raft)>,
}

impl Subject {
    fn new(draw: &mut Draw<'_>) -> Self {
        let count = [1, 2, 3, 3, 3, 5][usize::from(draw.below(6))];
        let mut config = NodeConfig::new(ME, (1..=count).map(NodeId).collect());
        config.notes = draw.is_one_in(2);
        config.withheld_bytes = 64;
        config.inflight_messages = 4;
        config.append_bytes = 300;
        config.waiting_reads = 8;
        config.compact_entries = u64::from(draw.below(20)) + 2;
        config.keep_entries = u64::from(draw.below(4));
        config.snapshot_part_bytes = 200;
        config.uncommitted_bytes = 4_000;
        config.connections = 4;
        config.requests_per_connection = 8;
        config.max_depth = 8;
        config.reconfig = draw.is_one_in(2);
        if draw.is_one_in(8) {
            config.members = Configuration::default();
        }
        let now = Time(1_000_000_000);
        let mut disk = ModelDisk::default();
        let node = Node::new(config.clone(), disk.crash(0), [0; 32], now);
        Self {
            node: node.expect("an empty disk"),
            config,
            now,
            disk,
            incarnation: 0,
            vote: Vote::default(),
            commit: Index(0),
            applied: Index(0),
            granted: BTreeMap::new(),
            conns: 0,
            session: (SessionId(0), [0; 16]),
            pulled: None,
        }
    }

    fn event(&mut self, draw: &mut Draw<'_>) {
        if self.node.view().is_halted() {
            self.reboot(draw);
        }
        let peer = if draw.is_one_in(16) {
            NodeId(draw.number())
        } else {
            NodeId(u64::from(draw.below(4)) + 2)
        };
        let input = match draw.below(24) {
            0 => {
                self.now = self.node.deadline().min(self.now + Span::from_ms(60_000));
                return self.step(None);
            }
            1 => {
                self.now += Span::from_ms(u64::from(draw.byte()) * 4);
                return self.step(None);
            }
            2..=4 => match self.disk.sync(draw.below(8).into()) {
                Some(id) => NodeInput::Written(id),
                None => return,
            },
            5 => match self.disk.keep(draw.below(8).into()) {
                Some(id) => NodeInput::Saved(id),
                None => return,
            },
            6 => return self.reboot(draw),
            7 => NodeInput::PeerLost { peer },
            8 => match wire::decode_peer_message(draw.some()) {
                Ok(message) => NodeInput::Peer {
                    from: peer,
                    message,
                },
                Err(_) => return,
            },
            9 | 10 => self.honest(peer, draw),
            11 => {
                self.conns += 1;
                NodeInput::ClientOpened {
                    conn: ConnId(self.conns),
                    address: String::new(),
                }
            }
            12..=14 => NodeInput::Client {
                conn: self.conn(draw),
                tag: draw.number(),
                request: match self.request(draw) {
                    Some(request) => request,
                    None => return,
                }
                .into(),
            },
            15 => match draw.below(6) {
                5 => NodeInput::ReadyReply {
                    conn: self.conn(draw),
                    tag: draw.number(),
                    reply: draw.some().to_vec().into(),
                    close: draw.is_one_in(2).then_some(CloseReason::Refused.into()),
                },
                4 => NodeInput::Identified {
                    question: draw.below(4).into(),
                    replica: draw.is_one_in(2).then_some(ReplicaId(7)),
                },
                3 => NodeInput::ClientIdentified {
                    conn: self.conn(draw),
                    identity: identity(draw),
                },
                0 => NodeInput::ClientGone {
                    conn: self.conn(draw),
                },
                1 => NodeInput::Touched {
                    conns: vec![self.conn(draw)],
                },
                _ => NodeInput::admin(1, admin(draw)),
            },
            _ => NodeInput::Peer {
                from: peer,
                message: message(draw, self.node.view()),
            },
        };
        self.step(Some(input));
    }

    /// A valid message that lets the member make progress: a vote, an ack, a leader's next entries
    /// or a snapshot.
    fn honest(&mut self, peer: NodeId, draw: &mut Draw<'_>) -> NodeInput {
        let view = self.node.view();
        let (term, last) = (view.term(), view.last());
        let raft = match draw.below(8) {
            0 => Raft::PreVoteReply {
                term: Term(term.0.saturating_add(1)),
                granted: true,
                round: u64::from(draw.below(4)),
            },
            1 => Raft::VoteReply {
                term,
                granted: true,
            },
            2 | 3 => Raft::Appended {
                term,
                matched: last.index,
            },
            4 => Raft::Heartbeat {
                term,
                commit: last.index,
                round: 1,
            },
            5 => {
                let meta = SnapshotMeta {
                    last: log_id(draw, view),
                    stamp: Time(5),
                    configuration: view.configuration().clone(),
                };
                Raft::SnapshotOffer { term, meta }
            }
            _ => match &self.pulled {
                Some((from, Raft::SnapshotPull { last, cursor, .. })) => {
                    let (bytes, next) = Machine::new().part(cursor, 40);
                    let message = Raft::SnapshotPart {
                        term,
                        last: *last,
                        cursor: cursor.clone(),
                        next,
                        bytes,
                    };
                    return NodeInput::Peer {
                        from: *from,
                        message: PeerMessage::Raft(message),
                    };
                }
                _ => Raft::Heartbeat {
                    term,
                    commit: view.commit(),
                    round: 1,
                },
            },
        };
        NodeInput::Peer {
            from: peer,
            message: PeerMessage::Raft(raft),
        }
    }

    fn conn(&self, draw: &mut Draw<'_>) -> ConnId {
        ConnId(self.conns.saturating_sub(draw.below(3).into()))
    }

    fn request(&self, draw: &mut Draw<'_>) -> Option<Request> {
        Some(match draw.below(15) {
            14 => Request::Reconfig(reconfig(draw)),
            12 => Request::WhoAmI,
            13 => Request::Auth {
                scheme: "digest".into(),
                proof: draw.some().to_vec().into(),
            },
            0 | 1 => Request::Connect(Connect {
                read_only: false,
                replaces: None,
                session: if draw.is_one_in(3) {
                    SessionId(draw.number())
                } else {
                    self.session.0
                },
                password: self.session.1,
                timeout_ms: draw.number() as u32,
                last_zxid: Index(draw.near(0)),
            }),
            2..=4 => Request::Write(op(draw)),
            5 => Request::Multi((0..draw.below(5)).map(|_| op(draw)).collect()),
            6 => Request::Read(read(draw)),
            7 => Request::Latest(read(draw)),
            8 => Request::Sync { path: path(draw) },
            9 => Request::Ping,
            10 => Request::Close,
            _ => decode_client(draw.some()).ok()?.request,
        })
    }

    /// Passes the input, and then steps for as long as the member wants another step at once, which
    /// must end.
    fn step(&mut self, input: Option<NodeInput>) {
        self.step_once(input);
        let mut slices = 0;
        while self.node.deadline() <= self.now {
            slices += 1;
            assert!(slices <= SLICES, "a deadline that has passed stays due");
            self.step_once(None);
        }
    }

    fn step_once(&mut self, input: Option<NodeInput>) {
        let mut out = Vec::new();
        self.node.handle(self.now, input, &mut out);
        assert!(out.len() <= OUTPUTS, "{} outputs at once", out.len());
        for output in out {
            match output {
                NodeOutput::Write { id, records } => self.disk.write(id, records),
                NodeOutput::Save { id, part } => self.disk.save(id, part),
                NodeOutput::Send { to, message } => self.check_sent(to, message),
                NodeOutput::Reply { reply, .. } => {
                    if let Ok(Response::Connected {
                        session, password, ..
                    }) = reply.result
                    {
                        self.session = (session, password);
                    }
                }
                _ => {}
            }
        }
        if !self.node.view().is_halted() {
            self.check();
        }
    }

    /// Checks that any crash at this moment keeps what the message states.
    fn check_sent(&mut self, to: NodeId, message: PeerMessage) {
        assert_ne!(to, ME, "it sends to itself");
        let durable = self.disk.synced().vote;
        match message {
            PeerMessage::Raft(Raft::VoteReply {
                term,
                granted: true,
            }) => {
                let first = *self.granted.entry(term).or_insert(to);
                assert_eq!(first, to, "two votes in {term}");
                assert!(
                    term < durable.term || durable.voted_for == Some(to) && durable.term == term,
                    "a vote that a crash takes back"
                );
            }
            PeerMessage::Raft(Raft::Vote { term, .. }) => {
                let first = *self.granted.entry(term).or_insert(ME);
                assert_eq!(first, ME, "two votes in {term}");
                assert!(
                    term < durable.term || durable.voted_for == Some(ME) && durable.term == term,
                    "a campaign that a crash takes back"
                );
            }
            PeerMessage::Raft(Raft::Appended { matched, .. }) => {
                assert!(
                    matched <= self.disk.last(),
                    "an ack of {matched} that a crash takes back"
                );
            }
            PeerMessage::Raft(pull @ Raft::SnapshotPull { .. }) => self.pulled = Some((to, pull)),
            _ => {}
        }
    }

    /// Checks the rules of a single member.
    fn check(&mut self) {
        let view = self.node.view();
        let vote = Vote {
            term: view.term(),
            voted_for: view.voted_for(),
        };
        assert!(self.vote.term <= vote.term, "the term fell");
        if self.vote.term == vote.term && self.vote.voted_for.is_some() {
            assert_eq!(self.vote.voted_for, vote.voted_for, "it votes again");
        }
        let (commit, applied, last) = (view.commit(), view.applied(), view.last());
        assert!(self.commit <= commit, "the commit index fell");
        assert!(self.applied <= applied, "the applied index fell");
        assert!(applied <= commit && commit <= last.index);
        assert!(view.durable() <= last.index);
        assert!(applied <= self.disk.last(), "it applied what a crash takes");
        assert!(last.term <= vote.term);
        assert!(view.withheld_bytes() <= self.config.withheld_bytes);
        assert!(view.connections().len() <= self.config.connections as usize);
        if view.role() == Role::Leader {
            assert_eq!(vote.voted_for, Some(ME), "it leads without its own vote");
        }
        for index in view.first_index().0..=last.index.0 {
            let entry = view.entry(Index(index)).expect("no gap in the log");
            assert_eq!(entry.id.index.0, index);
            if let Payload::Membership(_) = entry.payload {
                assert!(index <= view.configuration_index().0);
            }
        }
        (self.vote, self.commit, self.applied) = (vote, commit, applied);
    }

    /// The process ends and restarts on the content of its disk.
    fn reboot(&mut self, draw: &mut Draw<'_>) {
        let boot = self.disk.crash(draw.below(12).into());
        // This only varies the node's seed; the value itself has no meaning.
        self.incarnation = self.incarnation.wrapping_add(1);
        let config = self.config.clone();
        let node = Node::new(config, boot, [self.incarnation; 32], self.now);
        self.node = node.unwrap_or_else(|why| panic!("it refuses its own disk: {}", why.0));
        let view = self.node.view();
        self.vote = Vote {
            term: view.term(),
            voted_for: view.voted_for(),
        };
        (self.commit, self.applied) = (view.commit(), view.applied());
        self.conns += 1;
        self.pulled = None;
    }
}

fn admin(draw: &mut Draw<'_>) -> Admin {
    match draw.below(6) {
        0 => Admin::TakeSnapshot,
        1 => Admin::Campaign,
        2 => Admin::Transfer {
            to: draw.is_one_in(2).then(|| NodeId(draw.number())),
        },
        3 => Admin::CancelTransfer,
        4 => Admin::Mirror(Mirror {
            version: 0,
            changes: Vec::new(),
        }),
        _ => Admin::Reconfigure(reconfigure(draw)),
    }
}
