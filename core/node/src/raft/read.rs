//! Linearizable reads by read index (Raft dissertation, section 6.4). A node asks the leader which
//! index its state must reach before it may answer. The leader names its commit index, once a
//! heartbeat round that began after the request has confirmed that it still leads.
//!
//! All reads of one step share a request, and all requests that wait at the leader share a round.

pub(super) mod lease;

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::message::Message;
use super::note::Note;
use super::{Effect, Raft, State};
use crate::base::id::{Index, NodeId, Term};
use crate::base::rng::Rng;
use crate::base::time::Time;
use crate::config::Flaw;

/// The read index requests of this node, to one leader after another. Their numbers start at a
/// random value after each restart, so that a late answer to a request from before a restart
/// answers nothing (compare etcd-io/etcd#20418).
#[derive(Clone)]
pub(super) struct ReadIndexRequests {
    /// The last request. Its answer holds for all requests before it.
    asked: u64,
    /// The last request that was answered.
    answered: u64,
    /// Whether a read of this step needs a new request.
    wanted: bool,
    /// The leader to which the last request went, and its term.
    sent_to: Option<(Term, NodeId)>,
    /// When the last request was sent.
    sent_at: Time,
}

/// A read index request that waits at the leader.
#[derive(Clone)]
pub(super) struct WaitingRead {
    from: NodeId,
    number: u64,
    /// The heartbeat round that must be confirmed.
    round: u64,
    /// The answer. Every write that was acknowledged before the request is at or below this index.
    index: Index,
}

impl ReadIndexRequests {
    pub(super) fn new(seed: u64) -> Self {
        // 48 bits, so that counting up from here never reaches `MAX_COUNTER`.
        let begin = Rng::new(!seed).next_u64() >> 16;
        Self {
            asked: begin,
            answered: begin,
            wanted: false,
            sent_to: None,
            sent_at: Time(0),
        }
    }

    fn is_open(&self) -> bool {
        self.answered < self.asked
    }

    pub(super) fn digest(&self, into: &mut impl FnMut(u64)) {
        into(self.asked);
        into(self.answered);
        into(u64::from(self.wanted));
    }
}

impl Raft {
    /// Requests a read index from the leader at the end of this step. The answer is
    /// `Effect::Confirmed` with the returned number or a higher one. Without a leader, the request
    /// waits for one.
    pub fn begin_read(&mut self, now: Time) -> u64 {
        self.now = self.now.max(now);
        self.read_index_requests.wanted = true;
        self.read_index_requests.asked + 1
    }

    /// Sends a new read index request, or repeats the last one: after `NodeConfig::retry`, and to
    /// each new leader.
    pub(super) fn send_read_index(&mut self, out: &mut Vec<Effect>) {
        let fresh = core::mem::take(&mut self.read_index_requests.wanted);
        self.read_index_requests.asked += u64::from(fresh);
        if !self.read_index_requests.is_open() {
            return;
        }
        let leader = self.leader().map(|leader| (self.vote.term, leader));
        let again = leader != self.read_index_requests.sent_to || self.read_index_due() <= self.now;
        if !fresh && !again {
            return;
        }
        self.read_index_requests.sent_to = leader;
        self.read_index_requests.sent_at = self.now;
        let number = self.read_index_requests.asked;
        match leader {
            None => {}
            Some((_, leader)) if leader == self.config.id => self.on_read_index(leader, number),
            Some((term, to)) => {
                let message = Message::ReadIndex { term, number };
                self.send_when_durable(to, message, self.disk.term(), out);
            }
        }
    }

    /// When the last request must be repeated.
    pub(super) fn read_index_due(&self) -> Time {
        match self.read_index_requests.sent_to {
            Some(_) if self.read_index_requests.is_open() => {
                self.read_index_requests.sent_at + self.config.retry
            }
            _ => Time::NEVER,
        }
    }

    /// Handles a read index request, which waits for a heartbeat round.
    pub(super) fn on_read_index(&mut self, from: NodeId, number: u64) {
        // During a lease no round is needed. If the lease ends first, the next heartbeat confirms
        // the request. A follower's request also shows that it was in this term after its reads
        // began, as its answer to a heartbeat would. With the leader, that may be a quorum already.
        let is_either = |id| id == from || id == self.config.id;
        let is_confirmed = self.config.spares_messages && self.quorum().reached(is_either);
        let round = match self.lease() {
            _ if is_confirmed && from != self.config.id => 0,
            None => self.begin_round(self.now),
            Some(_) => self.round + 1,
        };
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        // A new leader does not know yet which earlier entries are committed, but all of them
        // precede its no-op entry (paper, section 8).
        let mut index = self.commit.max(leadership.noop_index());
        if self.config.has_planted_bug(Flaw::ReadBeforeOwnTerm) {
            index = self.commit;
        }
        let waiting = &mut leadership.waiting_reads;
        let is_same = |read: &WaitingRead| read.from == from && read.number == number;
        if self.config.waiting_reads as usize <= waiting.len() || waiting.iter().any(is_same) {
            return; // The sender repeats the request.
        }
        waiting.push_back(WaitingRead {
            from,
            number,
            round,
            index,
        });
        self.await_commit(from, index);
    }

    /// Answers the read index requests whose round is confirmed and whose index is committed.
    pub(super) fn answer_reads(&mut self, out: &mut Vec<Effect>) {
        let (term, commit) = (self.vote.term, self.commit);
        if !matches!(&self.state, State::Leader(leadership) if !leadership.waiting_reads.is_empty())
        {
            return;
        }
        // A deposed leader would return stale data. Only a lease, or a round that a quorum has
        // answered, rules that out (paper, section 8).
        let confirmed =
            if self.lease().is_some() || self.config.has_planted_bug(Flaw::ReadUnconfirmed) {
                u64::MAX
            } else {
                self.confirmed_round()
            };
        let State::Leader(leadership) = &mut self.state else {
            return;
        };
        let mut ready = VecDeque::new();
        let is_ready = |read: &mut WaitingRead| read.round <= confirmed && read.index <= commit;
        while let Some(read) = leadership.waiting_reads.pop_front_if(is_ready) {
            ready.push_back(read);
        }
        for WaitingRead {
            from: to,
            number,
            index,
            ..
        } in ready
        {
            if to == self.config.id {
                self.on_read_index_reply(number, index, out);
            } else {
                let message = Message::ReadIndexReply {
                    term,
                    number,
                    index,
                };
                out.push(Effect::Send { to, message });
            }
        }
    }

    /// Handles the leader's answer. An answer that a later one has overtaken is ignored.
    pub(super) fn on_read_index_reply(&mut self, number: u64, index: Index, out: &mut Vec<Effect>) {
        let ReadIndexRequests {
            asked, answered, ..
        } = &mut self.read_index_requests;
        if number <= *answered || *asked < number {
            return;
        }
        *answered = number;
        self.usual_note(|| Note::ReadConfirmed { number, index }, out);
        out.push(Effect::Confirmed { number, index });
    }
}
