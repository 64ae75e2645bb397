//! A shared counter, compatible with kazoo's `Counter`.
//!
//! The value is stored in one znode as a decimal string; empty data counts as zero. Additions are
//! applied one at a time, each as a compare-and-set on the znode's `mzxid`.
//!
//! Clients that collide queue up below the counter's znode, as for a [`Lock`], so nobody starves.
//! Others wait behind a counter that is not driven, and behind a dead client until its session
//! ends. A client that may not create and delete children there only repeats its compare-and-set.
//!
//! For unique, increasing IDs, set a znode without a version and take the `mzxid` of the reply.
//! That is one write, and never waits.
//!
//! If the reply to an addition is lost, the recipe rereads the znode. If that is unchanged,
//! it retries the addition. Otherwise any client could have made the change, and the outcome is
//! unknown. If every increment matters, use sequential znodes instead.

use alloc::collections::VecDeque;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::ensure::{Ensure, Ensured};
use super::lock::{Lock, LockEvent};
use super::requests::{Answer, answer, delete, first_failure, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{Condition, Error, Op, ReadKind, Response, Stat};

/// An event from a [`Counter`], which emits one per addition, in order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CounterEvent {
    /// The addition was applied.
    Added {
        /// The counter's new value.
        value: i64,
    },
    /// The addition may or may not have been applied: the reply was lost, and the counter has
    /// changed since.
    Unknown,
    /// The sum exceeds 64 bits. Nothing was written.
    Overflow,
    /// The znode's data is not a number. Nothing was written.
    NoNumber,
    /// The server returned an error. Nothing was written.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Idle,
    Reading,
    Ensuring(Ensure),
    /// This value is being written, with a compare-and-set on this `mzxid`.
    Setting(i64, Index),
    /// The reply to that write was lost, and the znode is being read again.
    Checking(Index),
    /// A missing child is being deleted, to find out whether that is permitted.
    Probing,
    /// The lock is being acquired or released.
    Queueing,
    Stopped,
}

/// A counter shared by several clients.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Counter {
    path: String,
    additions: VecDeque<i64>,
    /// The lock only provides fairness. The compare-and-set keeps the sum correct.
    turn: Lock,
    /// Whether the current addition has asked for the lock.
    has_queued: bool,
    /// Whether the client may delete children, once known. If it may not, it could never release
    /// the lock.
    may_leave: Option<bool>,
    state: State,
}

impl Counter {
    /// Creates a handle to the counter at `path`.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            additions: VecDeque::new(),
            turn: Lock::turn(path, 0),
            has_queued: false,
            may_leave: None,
            state: State::Idle,
        }
    }

    /// Adds to the counter; add 0 to read it. Pending additions are buffered without limit, so the
    /// caller must apply backpressure.
    pub fn add(&mut self, number: i64, out: &mut Out<CounterEvent>) {
        self.additions.push_back(number);
        if self.state == State::Idle {
            self.read(out);
        }
    }

    fn read(&mut self, out: &mut Out<CounterEvent>) {
        self.state = State::Idle;
        if !self.additions.is_empty() {
            out.ask(read(ReadKind::Data, self.path.clone(), false));
            self.state = State::Reading;
        }
    }

    fn end(&mut self, event: CounterEvent, out: &mut Out<CounterEvent>) {
        self.additions.pop_front();
        self.has_queued = false;
        out.emit(event);
        if self.turn.is_idle() {
            self.read(out);
        } else {
            self.state = State::Queueing;
            self.drive_lock(Lock::release, out);
        }
    }

    /// Waits for a turn, unless this addition has had one.
    fn queue(&mut self, out: &mut Out<CounterEvent>) {
        let Some(may_leave) = self.may_leave else {
            out.ask(delete(join(&self.path, "__turn__")));
            self.state = State::Probing;
            return;
        };
        if mem::replace(&mut self.has_queued, true) || !may_leave {
            return self.read(out);
        }
        self.state = State::Queueing;
        self.drive_lock(Lock::acquire, out);
    }

    fn drive_lock(
        &mut self,
        act: impl FnOnce(&mut Lock, &mut Out<LockEvent>),
        out: &mut Out<CounterEvent>,
    ) {
        out.nested(|inner| act(&mut self.turn, inner));
        if self.state == State::Queueing && (self.turn.is_idle() || self.turn.token().is_some()) {
            self.read(out);
        }
    }

    fn set(&mut self, data: &Bytes, stat: &Stat, out: &mut Out<CounterEvent>) {
        let Some(before) = number(data) else {
            return self.end(CounterEvent::NoNumber, out);
        };
        let addition = self.additions.front().copied().unwrap_or(0);
        let Some(value) = before.checked_add(addition) else {
            return self.end(CounterEvent::Overflow, out);
        };
        if addition == 0 {
            return self.end(CounterEvent::Added { value }, out);
        }
        let set = Op::set_data(&self.path, Some(value.to_string().into()), stat.version);
        out.ask(set.only_if(Condition::Mzxid(stat.mzxid)));
        self.state = State::Setting(value, stat.mzxid);
    }
}

impl Recipe for Counter {
    type Event = CounterEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        self.turn.watched_paths()
    }

    fn contender(&self) -> Option<(String, bool)> {
        self.turn.contender()
    }

    fn identify(&mut self, unique: u128) {
        self.turn = Lock::turn(&self.path, unique);
    }

    fn handle(&mut self, event: &Event, out: &mut Out<CounterEvent>) {
        let is_outcome = matches!(event, Event::Done { .. });
        let is_queueing = self.state == State::Queueing;
        if is_queueing || !is_outcome {
            self.drive_lock(|lock, out| lock.handle(event, out), out);
        }
        if !is_queueing {
            self.dispatch(event, out);
        }
    }
}

impl Steps for Counter {
    fn connected(&mut self, _session: SessionId, out: &mut Out<CounterEvent>) {
        if self.state == State::Stopped {
            self.read(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<CounterEvent>) {
        let answer = match answer(outcome) {
            Answer::Yes(Response::Multi(results))
                if let Some((_, error)) = first_failure(results) =>
            {
                Answer::No(error)
            }
            answer => answer,
        };
        match (mem::replace(&mut self.state, State::Stopped), answer) {
            (State::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Ensuring(ensure),
                Ensured::Done => self.read(out),
                Ensured::Failed(error) => self.end(CounterEvent::Failed(error), out),
                Ensured::Stopped => {}
            },
            // An addition that was not sent is made in the next session. This one was sent and may
            // have been made.
            (State::Checking(_), Answer::Not) => self.end(CounterEvent::Unknown, out),
            (_, Answer::Not) => {}
            (State::Probing, answer) => {
                self.may_leave = match answer {
                    Answer::Yes(_) | Answer::No(Error::NoNode) => Some(true),
                    Answer::No(_) => Some(false),
                    Answer::Unknown | Answer::Not => None,
                };
                self.queue(out);
            }
            // Others are waiting for their turn.
            (State::Reading, Answer::Yes(Response::Data { stat, .. }))
                if stat.num_children > 0
                    && !self.has_queued
                    && self.additions.front() != Some(&0) =>
            {
                self.queue(out);
            }
            (State::Reading, Answer::Yes(Response::Data { data, stat })) => {
                self.set(data.as_ref().unwrap_or(&Bytes::new()), stat, out);
            }
            (State::Reading, Answer::No(Error::NoNode)) => {
                self.state = State::Ensuring(Ensure::begin(&self.path, out));
            }
            (State::Setting(value, _), Answer::Yes(_)) => {
                self.end(CounterEvent::Added { value }, out)
            }
            (State::Setting(..), Answer::No(Error::BadVersion)) => self.queue(out),
            (State::Setting(..), Answer::No(Error::NoNode)) | (State::Reading, Answer::Unknown) => {
                self.read(out)
            }
            (State::Setting(_, mzxid) | State::Checking(mzxid), Answer::Unknown) => {
                out.ask(read(ReadKind::Data, self.path.clone(), false));
                self.state = State::Checking(mzxid);
            }
            (State::Checking(mzxid), Answer::Yes(Response::Data { data, stat }))
                if stat.mzxid == mzxid =>
            {
                self.set(data.as_ref().unwrap_or(&Bytes::new()), stat, out);
            }
            (State::Checking(_), _) => self.end(CounterEvent::Unknown, out),
            (_, Answer::No(error)) => self.end(CounterEvent::Failed(error), out),
            // Ignore a reply that does not match the current state.
            (state, _) => self.state = state,
        }
    }
}

fn number(data: &Bytes) -> Option<i64> {
    if data.is_empty() {
        return Some(0);
    }
    core::str::from_utf8(data).ok()?.trim().parse().ok()
}
