//! A priority queue, compatible with kazoo's `LockingQueue`.
//!
//! Entries are sequential znodes under `entries`, named after their priority. A consumer claims an
//! entry by creating an ephemeral znode of the same name under `taken`, and deletes both when it is
//! done. If its session ends first, the claim disappears and another consumer takes the entry.
//! Delivery is therefore at least once. The zxid of the claim is a fencing token.
//!
//! A put whose outcome is unknown is reported, and never sent again: the layout has no room for an
//! ID by which the producer could find its entry. A claim's data does identify its consumer.
//!
//! To take entries, use a client's `take`.

use alloc::collections::VecDeque;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, first_failure, join};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{CreateMode, Error, Op, Request, Response};
use crate::service::path;

/// The most values in one transaction.
const BATCH: usize = 256;
/// The limit on the bytes of a producer's first transaction, and of any.
const FIRST_BATCH_BYTES: usize = 16 << 10;
const BATCH_BYTES: usize = 512 << 10;
/// The approximate bytes that an entry's create needs in addition to its parent's path and its
/// value.
const ENTRY_BYTES: usize = 64;

/// The lowest priority. The highest is 0, and kazoo's default is 100.
pub const LAST_PRIORITY: u16 = 999;

/// An event from a [`Producer`], which emits one per value, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ProducerEvent {
    /// The value is in the queue.
    Stored {
        /// The name of the entry.
        name: String,
    },
    /// The value was not stored, unless the error is [`Error::OutcomeUnknown`]: then it may be.
    Failed(Error),
}

/// Puts values into a queue, in order.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Producer {
    entries: String,
    /// The values that are not stored yet, with their priorities.
    values: VecDeque<(u16, Bytes)>,
    /// The most bytes in a transaction. With 0, each value gets a request of its own.
    batch_bytes: usize,
    /// How many more values are sent alone, because their batch was refused as a whole.
    singles: usize,
    state: Putting,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Putting {
    Idle,
    /// A batch of values is being stored. Has their count and their approximate size.
    Creating {
        count: usize,
        bytes: usize,
    },
    Ensuring(Ensure),
    Stopped,
}

impl Producer {
    /// A producer for the queue at this path.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            entries: join(path, "entries"),
            values: VecDeque::new(),
            batch_bytes: 0,
            singles: 0,
            state: Putting::Idle,
        }
    }

    /// Returns the number of values that have not been stored yet.
    #[must_use]
    pub fn waiting(&self) -> usize {
        self.values.len()
    }

    /// Enqueues a value after existing entries of the same priority. Entries with lower priority
    /// numbers are taken first. Pending values are buffered without limit, so the caller must apply
    /// backpressure.
    pub fn put(&mut self, priority: u16, value: Bytes, out: &mut Out<ProducerEvent>) {
        self.values.push_back((priority.min(LAST_PRIORITY), value));
        if self.state == Putting::Idle {
            self.send(out);
        }
    }

    /// Enqueues values in transactions. Pipelined requests would lose their order if a server
    /// throttled one of them.
    pub fn put_all(
        &mut self,
        values: impl Iterator<Item = (u16, Bytes)>,
        out: &mut Out<ProducerEvent>,
    ) {
        self.values
            .extend(values.map(|(priority, value)| (priority.min(LAST_PRIORITY), value)));
        self.batch_bytes = self.batch_bytes.max(FIRST_BATCH_BYTES);
        if self.state == Putting::Idle {
            self.send(out);
        }
    }

    fn send(&mut self, out: &mut Out<ProducerEvent>) {
        let (mut ops, mut bytes) = (Vec::new(), 0);
        for (priority, value) in self.values.iter().take(BATCH) {
            let more = self.entries.len() + value.len() + ENTRY_BYTES;
            if !ops.is_empty() && (self.singles > 0 || bytes + more > self.batch_bytes) {
                break;
            }
            bytes += more;
            let path = join(&self.entries, &format!("entry-{priority:03}-"));
            ops.push(Op::create(
                path,
                Some(value.clone()),
                CreateMode::PersistentSequential,
            ));
        }
        let count = ops.len();
        self.state = Putting::Creating { count, bytes };
        match &ops[..] {
            [] => self.state = Putting::Idle,
            [
                Op::Create {
                    path,
                    data: Some(data),
                    mode,
                    ..
                },
            ] => out.ask(create(path.clone(), data.clone(), *mode)),
            _ => out.ask(Request::Multi(ops)),
        }
    }

    /// Ends the work on the first value.
    fn end(&mut self, event: ProducerEvent, out: &mut Out<ProducerEvent>) {
        self.values.pop_front();
        self.singles = self.singles.saturating_sub(1);
        out.emit(event);
    }

    fn stored(
        &mut self,
        results: &[Result<Response, Error>],
        bytes: usize,
        out: &mut Out<ProducerEvent>,
    ) {
        for result in results {
            let event = match result {
                Ok(Response::Created { path, .. }) => ProducerEvent::Stored {
                    name: path::name(path).into(),
                },
                _ => ProducerEvent::Failed(Error::OutcomeUnknown),
            };
            self.end(event, out);
        }
        // A server may disconnect on a request of four times its limit, instead of refusing it.
        if self.batch_bytes > 0 {
            self.batch_bytes = self.batch_bytes.max(3 * bytes).min(BATCH_BYTES);
        }
    }

    fn created(
        &mut self,
        count: usize,
        bytes: usize,
        answer: Answer<'_>,
        out: &mut Out<ProducerEvent>,
    ) {
        let error = match answer {
            Answer::Yes(Response::Multi(results)) => match first_failure(results) {
                Some((_, error)) => error,
                None => {
                    self.stored(results, bytes, out);
                    return self.send(out);
                }
            },
            Answer::Yes(response) => {
                self.stored(&[Ok(response.clone())], bytes, out);
                return self.send(out);
            }
            Answer::No(error) => error,
            Answer::Unknown => Error::OutcomeUnknown,
            Answer::Not => return,
        };
        match error {
            Error::NoNode => {
                self.state = Putting::Ensuring(Ensure::begin(&self.entries, out));
                return;
            }
            _ if count > 1 && error != Error::OutcomeUnknown => self.singles = count,
            _ => (0..count).for_each(|_| self.end(ProducerEvent::Failed(error), out)),
        }
        self.send(out);
    }
}

impl Recipe for Producer {
    type Event = ProducerEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Putting::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<ProducerEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Producer {
    fn connected(&mut self, _session: SessionId, out: &mut Out<ProducerEvent>) {
        if self.state == Putting::Stopped {
            self.send(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<ProducerEvent>) {
        match mem::replace(&mut self.state, Putting::Stopped) {
            Putting::Ensuring(ensure) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = Putting::Ensuring(ensure),
                Ensured::Done => self.send(out),
                Ensured::Failed(error) => {
                    self.end(ProducerEvent::Failed(error), out);
                    self.send(out);
                }
                Ensured::Stopped => {}
            },
            Putting::Creating { count, bytes } => self.created(count, bytes, answer(outcome), out),
            // Ignore a reply that does not match the current state.
            state => self.state = state,
        }
    }
}

/// An event from a consumer of a queue.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConsumerEvent {
    /// The consumer has claimed an entry.
    Taken {
        /// The name of the entry.
        name: String,
        /// The value that was put.
        value: Bytes,
        /// The fencing token of the claim.
        token: Index,
    },
    /// The session may have expired, and another consumer may take the entry.
    Suspended,
    /// The consumer still has its claim.
    Resumed,
    /// The claim was lost, because the session ended or another client deleted the entry. If it was
    /// being finished, that may have succeeded.
    Lost,
    /// The entry is finished and deleted.
    Finished,
    /// The entry was given back, or the consumer has stopped waiting for one.
    GivenBack,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[cfg(test)]
mod tests;
