//! The commands of this node's clients and operators that wait to be applied, and how they reach
//! the leader.
//!
//! Every change that is asked of this node becomes a command in one queue, in the order of arrival
//! over all connections. A leader proposes the commands itself; a follower forwards them in a
//! stream. They stay in the queue until they have been applied here, and only a window of them is
//! in flight at a time. They are sent again, in order and from the oldest on, whenever the leader
//! changes. If none is applied for a while, the follower asks the leader how much of the stream it
//! has accepted, and repeats the rest. The state machine runs each command once and in order, so a
//! command that is sent twice does no harm.
//!
//! A request to change the membership or to end a session is the exception: it was checked only
//! against the cluster's state at that time. Its command is *bound* to one leader, and is never
//! sent to another.
//!
//! A write without a session has a deadline, after which the leader ignores it.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::batch::{Batch, Load};
use crate::base::id::{ConnId, NodeId, Term};
use crate::base::time::Time;
use crate::config::{DEADLINE_LEVEL, Flaw, without_drift};
use crate::node::replica::Replica;
use crate::raft::message::Payload;
use crate::wire::message::PeerMessage;
use crate::wire::{self, Deadline};

#[derive(Clone)]
pub(super) struct Commands {
    /// Oldest first.
    queue: VecDeque<Pending>,
    /// Bytes of all commands in the queue.
    bytes: u64,
    /// How many commands, from the front, went to the present leader.
    sent: usize,
    /// Their share of the window.
    sent_bytes: u64,
    /// The term and the leader that the present stream belongs to.
    target: Option<(Term, NodeId)>,
    /// The ID of the current stream.
    stream: u64,
    /// How many commands the present stream has carried.
    carried: u64,
    /// When to ask the leader for a gap if none of its commands is applied.
    resend_at: Time,
    /// When a follower forwards the commands that it has not sent.
    batch: Batch,
    /// The bound commands that are not applied yet, each with its leader once there is one.
    bound: Vec<(CommandOrigin, Option<(Term, NodeId)>)>,
    /// The term and the round of the latest heartbeat, and when it arrived.
    heartbeat: (Term, u64, Time),
}

#[derive(Clone)]
struct Pending {
    origin: CommandOrigin,
    command: Bytes,
    /// From this time on, it must not enter a log.
    deadline: Time,
}

impl Pending {
    /// The command's share of the window. Only writes have one.
    fn weight(&self) -> u64 {
        match self.origin {
            CommandOrigin::Write { .. } => self.command.len() as u64,
            CommandOrigin::Attach { .. } | CommandOrigin::Admin { .. } => 0,
        }
    }
}

/// The request behind a command.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum CommandOrigin {
    Attach { ticket: u64, conn: ConnId },
    Write { conn: ConnId, number: u64 },
    Admin { ticket: u64 },
}

impl CommandOrigin {
    const fn conn(self) -> Option<ConnId> {
        match self {
            Self::Attach { conn, .. } | Self::Write { conn, .. } => Some(conn),
            Self::Admin { .. } => None,
        }
    }
}

impl Commands {
    /// An empty queue, whose first stream has this number.
    pub(super) const fn new(stream: u64) -> Self {
        Self {
            queue: VecDeque::new(),
            bytes: 0,
            sent: 0,
            sent_bytes: 0,
            target: None,
            stream,
            carried: 0,
            resend_at: Time::NEVER,
            batch: Batch::new(),
            bound: Vec::new(),
            heartbeat: (Term(0), 0, Time(0)),
        }
    }

    pub(super) fn len(&self) -> usize {
        self.queue.len()
    }

    /// Bytes of all commands in the queue.
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// When the stream is started again, or a batch leaves.
    pub(super) fn deadline(&self) -> Time {
        self.resend_at.min(self.batch.due())
    }

    pub(super) fn push(&mut self, origin: CommandOrigin, command: Bytes) {
        self.push_until(origin, command, Time::NEVER);
    }

    pub(super) fn push_until(&mut self, origin: CommandOrigin, command: Bytes, deadline: Time) {
        self.bytes += command.len() as u64;
        self.queue.push_back(Pending {
            origin,
            command,
            deadline,
        });
    }

    pub(super) fn note_heartbeat(&mut self, term: Term, round: u64, now: Time) {
        if (term, round) > (self.heartbeat.0, self.heartbeat.1) {
            self.heartbeat = (term, round, now);
        }
    }

    /// Binds a command to the current leader, or to the next one during an election.
    pub(super) fn bind(&mut self, origin: CommandOrigin, replica: &Replica) {
        self.bound.push((origin, leadership(replica)));
    }

    pub(super) fn is_bound(&self, origin: CommandOrigin) -> bool {
        self.bound.iter().any(|(bound, _)| *bound == origin)
    }

    /// Removes the next bound command whose leader is gone.
    pub(super) fn take_orphan(&mut self, replica: &Replica) -> Option<CommandOrigin> {
        let origin = self.bound.iter_mut().find_map(|(origin, leader)| {
            let current = leadership(replica);
            *leader = leader.or(current);
            (*leader != current).then_some(*origin)
        })?;
        self.settle(origin, replica);
        Some(origin)
    }

    /// Starts the stream to the leader again, from the oldest command.
    pub(super) fn restart_stream(&mut self) {
        self.restart_from(0);
    }

    /// Handles the leader's report that it has accepted only this many commands of a stream. A new
    /// stream resends the rest.
    pub(super) fn fill_gap(&mut self, stream: u64, taken: u64) {
        if stream == self.stream && taken < self.carried {
            let lost = usize::try_from(self.carried - taken).unwrap_or(usize::MAX);
            self.restart_from(self.sent.saturating_sub(lost));
        }
    }

    fn restart_from(&mut self, place: usize) {
        self.stream = self.stream.wrapping_add(1);
        self.carried = 0;
        self.sent = place;
        self.sent_bytes = self.queue.range(..place).map(Pending::weight).sum();
        self.batch = Batch::new();
        self.resend_at = Time::NEVER;
    }

    /// Drops the commands of a connection that is gone.
    pub(super) fn forget(&mut self, conn: ConnId) {
        self.bound.retain(|(bound, _)| bound.conn() != Some(conn));
        let sent = self.sent;
        let mut place = 0;
        let mut sent_left = sent;
        let (bytes, sent_bytes) = (&mut self.bytes, &mut self.sent_bytes);
        self.queue.retain(|pending| {
            let stays = pending.origin.conn() != Some(conn);
            if !stays {
                *bytes -= pending.command.len() as u64;
                if place < sent {
                    sent_left -= 1;
                    *sent_bytes -= pending.weight();
                }
            }
            place += 1;
            stays
        });
        self.sent = sent_left;
    }

    /// Removes a command that has been applied or given up. Commands are applied in the order of
    /// the queue, so the search usually ends at the front.
    pub(super) fn settle(&mut self, origin: CommandOrigin, replica: &Replica) {
        self.bound.retain(|(bound, _)| *bound != origin);
        let is_it = |pending: &Pending| pending.origin == origin;
        let Some(place) = self.queue.iter().position(is_it) else {
            return;
        };
        if let Some(settled) = self.queue.remove(place) {
            self.bytes -= settled.command.len() as u64;
            if place < self.sent {
                self.sent -= 1;
                self.sent_bytes -= settled.weight();
            }
        }
        let retry = replica.config.retry;
        self.resend_at = if self.sent == 0 {
            Time::NEVER
        } else {
            replica.now + retry
        };
    }

    /// Proposes or forwards the commands that the present leader has not received yet.
    pub(super) fn flush(&mut self, leader: Option<NodeId>, replica: &mut Replica) {
        let target = leadership(replica);
        if target != self.target {
            self.target = target;
            self.restart_stream();
        } else if self.resend_at <= replica.now {
            self.recover(leader, replica);
        }
        match leader {
            Some(leader) if leader == replica.config.id => self.propose(replica),
            Some(leader) => self.forward(leader, replica),
            None => {}
        }
    }

    /// No command was applied for a while: the leader is slow, or some were lost.
    fn recover(&mut self, leader: Option<NodeId>, replica: &mut Replica) {
        match leader {
            // Send an empty message after the others. The leader answers it if it has missed any of
            // them.
            Some(leader) => {
                self.send(leader, Vec::new(), replica);
                self.resend_at = replica.now + replica.config.retry;
            }
            None => self.restart_stream(),
        }
    }

    /// The next command to send, if the window has room for it.
    fn next(&self, window: u64) -> Option<&Pending> {
        let fits = |pending: &&Pending| {
            self.sent_bytes == 0 || self.sent_bytes + pending.weight() <= window
        };
        self.queue.get(self.sent).filter(fits)
    }

    fn propose(&mut self, replica: &mut Replica) {
        let window = window(replica);
        while let Some(pending) = self.next(window) {
            let payload = Payload::Command(pending.command.clone());
            if replica.raft.propose(replica.now, payload).is_err() {
                break;
            }
            self.sent_bytes += pending.weight();
            self.sent += 1;
        }
        // A proposed command stays in the log for as long as this node leads.
        self.resend_at = Time::NEVER;
    }

    fn forward(&mut self, leader: NodeId, replica: &mut Replica) {
        let load = Load {
            waiting: (self.queue.len() - self.sent) as u64,
            under_way: self.sent as u64,
        };
        let leaves = self
            .batch
            .leaves(load, replica.config.batch_wait, replica.now);
        let window = window(replica);
        // A deadline counts from one of this leader's heartbeats.
        let has_heartbeat = self.heartbeat.0 == replica.raft.term();
        let is_ready = |pending: &&Pending| has_heartbeat || pending.deadline == Time::NEVER;
        while leaves && self.next(window).filter(is_ready).is_some() {
            let mut commands = Vec::new();
            let mut bytes = 0;
            while let Some(pending) = self.next(window).filter(is_ready) {
                bytes += pending.command.len() as u64;
                if !commands.is_empty() && bytes > replica.config.append_bytes {
                    break;
                }
                commands.push(self.forwarded(pending, replica));
                self.sent_bytes += pending.weight();
                self.sent += 1;
            }
            self.send(leader, commands, replica);
        }
        if self.sent > 0 && self.resend_at == Time::NEVER {
            self.resend_at = replica.now + replica.config.retry;
        }
    }

    /// The leader sent its heartbeat before that arrived, so the deadline passes there first.
    fn forwarded(&self, pending: &Pending, replica: &Replica) -> Bytes {
        let has_deadline = pending.deadline != Time::NEVER
            && replica.machine.features() >= DEADLINE_LEVEL
            && !replica.config.has_planted_bug(Flaw::LateWritesRun);
        if !has_deadline {
            return pending.command.clone();
        }
        let (term, round, arrived) = self.heartbeat;
        let left = pending.deadline.since(arrived);
        let after = without_drift(left, replica.config.clock_drift_per_mille);
        wire::with_deadline(&pending.command, Deadline { term, round, after })
    }

    fn send(&mut self, leader: NodeId, commands: Vec<Bytes>, replica: &mut Replica) {
        let (stream, at) = (self.stream, self.carried);
        self.carried += commands.len() as u64;
        let message = PeerMessage::Forward {
            stream,
            at,
            commands,
        };
        replica.send(leader, message);
    }

    /// Hashes the state of the stream.
    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        into(self.stream);
        into(self.carried);
        into(self.sent as u64);
        into(self.queue.len() as u64);
    }
}

/// The current term and its leader, if that is known.
fn leadership(replica: &Replica) -> Option<(Term, NodeId)> {
    Some((replica.raft.term(), replica.raft.leader()?))
}

/// The bytes of writes that a member may have in flight. The windows of all members fit into what a
/// leader may have uncommitted, and each fits into the queue of a link.
fn window(replica: &Replica) -> u64 {
    let members = replica.raft.configuration().members().len().max(1) as u64;
    let share = replica.config.uncommitted_bytes / members;
    if !replica.config.has_planted_bug(Flaw::NoWriteWindow) {
        share.min(replica.config.inflight_bytes)
    } else {
        u64::MAX
    }
}
