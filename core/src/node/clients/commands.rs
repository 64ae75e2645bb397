//! The commands of this node's clients and operators that wait to be applied, and their way to the leader.
//!
//! Every change that is asked of this node becomes a command in one queue, in the order of arrival over all
//! connections. A leader proposes the commands itself; a follower forwards them in a stream. They stay in the queue
//! until they have been applied here. They are sent again, in order and from the oldest on, whenever the leader changes
//! or none of them is applied for a while. The state machine runs each command once and in order, so a command that
//! travels twice does no harm.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use bytes::Bytes;

use crate::base::batch::{Batch, Load};
use crate::base::id::{ConnId, NodeId, Term};
use crate::base::time::{Span, Time};
use crate::node::replica::Replica;
use crate::raft::message::Payload;
use crate::wire::message::Message;

/// Longest pause between two attempts to have the same commands applied.
const RESEND_MAX: Span = Span::from_ms(4_000);

#[derive(Clone)]
pub(super) struct Commands {
    /// Oldest first.
    queue: VecDeque<Pending>,
    /// Bytes of all commands in the queue.
    bytes: u64,
    /// How many commands, from the front, went to the leader in the present stream.
    sent: usize,
    /// The term and the leader that the present stream belongs to.
    target: Option<(Term, NodeId)>,
    /// Number of the present stream.
    stream: u64,
    /// How many commands the present stream has carried.
    carried: u64,
    /// When to start the stream again if none of its commands is applied.
    resend_at: Time,
    /// How long to wait for that the next time.
    resend_after: Span,
    /// When a follower forwards the commands that it has not sent.
    batch: Batch,
}

#[derive(Clone)]
struct Pending {
    origin: CommandOrigin,
    command: Bytes,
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
    pub(super) const fn new(stream: u64, retry: Span) -> Self {
        Self {
            queue: VecDeque::new(),
            bytes: 0,
            sent: 0,
            target: None,
            stream,
            carried: 0,
            resend_at: Time::NEVER,
            resend_after: retry,
            batch: Batch::new(),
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
        self.bytes += command.len() as u64;
        self.queue.push_back(Pending { origin, command });
    }

    /// Starts the stream to the leader again, from the oldest command.
    pub(super) fn restart_stream(&mut self) {
        self.stream = self.stream.wrapping_add(1);
        self.carried = 0;
        self.sent = 0;
        self.batch = Batch::new();
        self.resend_at = Time::NEVER;
    }

    /// Drops the commands of a connection that is gone.
    pub(super) fn forget(&mut self, conn: ConnId) {
        let sent = self.sent;
        let mut place = 0;
        let mut sent_left = sent;
        let bytes = &mut self.bytes;
        self.queue.retain(|pending| {
            let stays = pending.origin.conn() != Some(conn);
            if !stays {
                *bytes -= pending.command.len() as u64;
                sent_left -= usize::from(place < sent);
            }
            place += 1;
            stays
        });
        self.sent = sent_left;
    }

    /// Removes a command that has been applied. Commands are applied in the order of the queue, so the search ends at
    /// the front unless earlier commands went with their connection.
    pub(super) fn settle(&mut self, origin: CommandOrigin, replica: &Replica) {
        let is_it = |pending: &Pending| pending.origin == origin;
        let Some(place) = self.queue.iter().position(is_it) else {
            return;
        };
        if let Some(settled) = self.queue.remove(place) {
            self.bytes -= settled.command.len() as u64;
        }
        if place < self.sent {
            self.sent -= 1;
        }
        let retry = replica.config.retry;
        self.resend_after = retry;
        self.resend_at = if self.sent == 0 {
            Time::NEVER
        } else {
            replica.now + retry
        };
    }

    /// Proposes or forwards the commands that the present leader has not got yet.
    pub(super) fn flush(&mut self, leader: Option<NodeId>, replica: &mut Replica) {
        let target = leader.map(|leader| (replica.raft.term(), leader));
        if target != self.target {
            self.target = target;
            self.restart_stream();
            self.resend_after = replica.config.retry;
        } else if self.resend_at <= replica.now {
            self.restart_stream();
            self.resend_after = self.resend_after.times(2).min(RESEND_MAX);
        }
        match leader {
            Some(leader) if leader == replica.config.id => self.propose(replica),
            Some(leader) => self.forward(leader, replica),
            None => {}
        }
    }

    fn propose(&mut self, replica: &mut Replica) {
        while let Some(pending) = self.queue.get(self.sent) {
            let payload = Payload::Command(pending.command.clone());
            if replica.raft.propose(replica.now, payload).is_err() {
                break;
            }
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
        while leaves && self.sent < self.queue.len() {
            let at = self.carried;
            let mut commands = Vec::new();
            let mut bytes = 0;
            while let Some(pending) = self.queue.get(self.sent) {
                bytes += pending.command.len() as u64;
                if !commands.is_empty() && bytes > replica.config.append_bytes {
                    break;
                }
                commands.push(pending.command.clone());
                self.sent += 1;
                self.carried += 1;
            }
            let message = Message::Forward {
                stream: self.stream,
                at,
                commands,
            };
            replica.send(leader, message);
        }
        if self.sent > 0 && self.resend_at == Time::NEVER {
            self.resend_at = replica.now + self.resend_after;
        }
    }

    /// Hashes the state of the stream.
    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        into(self.stream);
        into(self.carried);
        into(self.sent as u64);
        into(self.queue.len() as u64);
    }
}
