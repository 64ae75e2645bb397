//! One member of the explored cluster: a node, its disk and its own clock, and the events that can happen to
//! it.

use std::sync::Arc;

use otterkeeper_core::base::id::{Index, LogId, NodeId, ReplicaId, Term};
use otterkeeper_core::base::time::{Span, Time};
use otterkeeper_core::config::{Flaw, NodeConfig};
use otterkeeper_core::node::{Admin, Boot, Node, NodeInput, NodeOutput};
use otterkeeper_core::raft::configuration::{Change, Configuration, Member as Named, MemberRole};
use otterkeeper_core::raft::message::{Entry, Payload, Vote};
use otterkeeper_core::raft::note::Role;
use otterkeeper_core::service::command::{LogCommand, Reconfigure};
use otterkeeper_core::wire;
use otterkeeper_core::wire::message::PeerMessage;
use otterkeeper_tests::fuzz::model_disk::ModelDisk;

/// The time at which all clocks begin.
const START: Time = Time(1_000_000_000);
/// The timestamp of the first entry. It is far ahead of every clock, so that all entries carry the same one
/// and no state depends on when an entry was proposed.
const STAMP: Time = Time(1 << 50);
/// The sender of forwarded proposals. It is no member.
const CLIENT: NodeId = NodeId(9);

/// An event that can happen to a member.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(super) enum Choice {
    /// The message with this number arrives.
    Deliver(u32),
    /// The disk reports everything that was handed to it.
    Sync,
    /// Time passes up to just before the election timer fires, when a follower stops refusing votes for the
    /// sake of a silent leader.
    Quiet,
    /// The election timer fires.
    Timeout,
    /// The leader's heartbeat is due.
    Beat,
    /// A leader has heard from no quorum for the longest time allowed.
    Lapse,
    /// The command with this number is proposed.
    Propose(u8),
    /// An operator asks for another member.
    Reconfigure,
    /// The process ends and restarts; this many unsynced records survive.
    Crash(u8),
}

#[derive(Clone)]
pub(super) struct Member {
    node: Node,
    disk: ModelDisk,
    now: Time,
    config: Arc<NodeConfig>,
}

/// The part of a member's state that the checks look at.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Summary {
    pub(super) term: Term,
    /// The durable part of its votes.
    pub(super) vote: Vote,
    pub(super) leads: bool,
    pub(super) halted: bool,
    pub(super) loyal: bool,
    pub(super) unsynced: bool,
    pub(super) records: u8,
    /// Terms of the entries, from index 1.
    pub(super) log: Vec<Term>,
    pub(super) payloads: Vec<u64>,
    pub(super) commit: Index,
    pub(super) applied: (Index, u64),
}

impl Member {
    /// Member `id` on a disk that holds one entry.
    pub(super) fn new(id: NodeId, members: &Configuration, bug: Option<Flaw>) -> Self {
        let mut config = NodeConfig::new(id, Vec::new());
        config.replica = ReplicaId(id.0.into());
        if members.member(id).is_some() {
            config.members = members.clone();
        }
        config.stamp_ahead_limit = Span(u64::MAX);
        config.planted = bug;
        config.notes = false;
        let boot = Boot {
            vote: Vote {
                term: Term(1),
                voted_for: None,
            },
            log: vec![Entry {
                id: LogId {
                    term: Term(1),
                    index: Index(1),
                },
                stamp: STAMP,
                payload: Payload::Noop,
            }],
            ..Boot::default()
        };
        // A member that joins later begins with an empty disk.
        let boot = match members.member(id) {
            Some(_) => boot,
            None => Boot::default(),
        };
        let node = Node::new(config.clone(), boot.clone(), [1; 32], START);
        Self {
            node: node.expect("a sound disk"),
            disk: ModelDisk::holding(boot),
            now: START,
            config: Arc::new(config),
        }
    }

    /// A number for a member's state: states that differ in times alone share one.
    pub(super) fn shape(&self) -> (u64, u64) {
        let mut text = format!("{:?}", self.disk.synced());
        for records in self.disk.unsynced() {
            text += &format!("{records:?}");
        }
        (
            self.node.fingerprint(),
            otterkeeper_core::base::hash::of_bytes(text.as_bytes()),
        )
    }

    pub(super) fn summary(&self) -> Summary {
        let view = self.node.view();
        let entries: Vec<&Entry> = (1..=view.last().index.0)
            .filter_map(|index| view.entry(Index(index)))
            .collect();
        let payload = |entry: &&Entry| match &entry.payload {
            Payload::Noop => 0,
            Payload::Command(bytes) => otterkeeper_core::base::hash::of_bytes(bytes),
            Payload::Membership(configuration) => configuration.digest(),
        };
        let records = self.disk.unsynced().map(|records| {
            usize::from(records.vote.is_some())
                + records.entries.len()
                + usize::from(records.commit_hint.is_some())
        });
        let mut later = self.clone();
        later.quiet();
        Summary {
            term: view.term(),
            vote: self.disk.synced().vote,
            leads: view.role() == Role::Leader,
            halted: view.is_halted(),
            loyal: later.node.fingerprint() != self.node.fingerprint(),
            unsynced: self.disk.unsynced().next().is_some(),
            records: u8::try_from(records.sum::<usize>()).expect("few records"),
            log: entries.iter().map(|entry| entry.id.term).collect(),
            payloads: entries.iter().map(payload).collect(),
            commit: view.commit(),
            applied: view.tree_digest(),
        }
    }

    /// Performs the event and returns the messages that the member sends. `message` is the one that a
    /// delivery names.
    pub(super) fn act(
        &mut self,
        choice: &Choice,
        message: Option<(NodeId, PeerMessage)>,
    ) -> Vec<(NodeId, PeerMessage)> {
        let input = match choice {
            Choice::Deliver(_) => {
                let (from, message) = message.expect("a delivery has a message");
                Some(NodeInput::Peer { from, message })
            }
            Choice::Sync => self.disk.sync(usize::MAX).map(NodeInput::Written),
            Choice::Quiet => {
                self.quiet();
                return Vec::new();
            }
            Choice::Timeout | Choice::Beat => {
                self.now = self.now.max(self.deadline());
                None
            }
            Choice::Lapse => {
                self.now += self.config.election_max().times(3);
                None
            }
            Choice::Propose(number) => {
                // There is no such change, so applying this command has no effect.
                let change = Index(1_000 + u64::from(*number));
                let command = wire::encode_log_command(&LogCommand::Abandon { change });
                Some(NodeInput::Peer {
                    from: CLIENT,
                    message: PeerMessage::Forward {
                        stream: u64::from(*number) + 1,
                        at: 0,
                        commands: vec![command],
                    },
                })
            }
            Choice::Reconfigure => Some(NodeInput::Admin {
                tag: 1,
                wish: Admin::Reconfigure(Reconfigure {
                    version: None,
                    change: Change::Incremental {
                        joining: vec![named(NodeId(3))],
                        leaving: Vec::new(),
                    },
                }),
            }),
            Choice::Crash(records) => {
                let boot = self.disk.crash((*records).into());
                let config = (*self.config).clone();
                let node = Node::new(config, boot, [1; 32], self.now);
                self.node = node.expect("it boots on its own disk");
                return Vec::new();
            }
        };
        self.step(input)
    }

    /// When the member's timer fires; an arbitrary time without a timer.
    fn deadline(&self) -> Time {
        let far = self.now + self.config.election_max().times(2);
        self.node.deadline().min(far)
    }

    fn quiet(&mut self) {
        let before = self.deadline() - Span(1);
        self.now = self.now.max(before);
        let said = self.step(None);
        debug_assert!(said.is_empty());
    }

    fn step(&mut self, input: Option<NodeInput>) -> Vec<(NodeId, PeerMessage)> {
        let mut out = Vec::new();
        self.node.handle(self.now, input, &mut out);
        let mut said = Vec::new();
        for output in out {
            match output {
                NodeOutput::Write { id, records } => self.disk.write(id, records),
                NodeOutput::Send { to, message } => said.push((to, message)),
                NodeOutput::Save { .. } => panic!("no snapshot in so short a life"),
                _ => {}
            }
        }
        said
    }
}

/// The member as configurations describe it.
pub(super) fn named(id: NodeId) -> Named {
    Named {
        id,
        replica: ReplicaId(id.0.into()),
        address: String::new(),
        clients: String::new(),
        standing: MemberRole::Voter,
    }
}
