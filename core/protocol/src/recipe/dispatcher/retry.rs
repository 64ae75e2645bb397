//! Moves the entries that were set aside back into their queue.
//!
//! Entries move in transactions, so none is lost or copied. The entries are listed
//! once, so a job that fails again meanwhile stays aside.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::copy;
use super::names::receipt;
use crate::base::id::SessionId;
use crate::client::{Event, Outcome};
use crate::recipe::ensure::{Ensure, Ensured};
use crate::recipe::requests::{
    Answer, answer, create, first_failure, is_too_large, join, next_batch_bytes,
};
use crate::recipe::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::request::reply_cache::most_reply_bytes;
use crate::request::{
    Condition, CreateMode, Error, Op, Read, ReadKind, ReplyCache, Request, Response, Stat,
};
use crate::service::path;

/// The operations that move one entry. A transaction first checks the marker, and then has these
/// for each of its entries.
const REQUIRE_ENTRY: usize = 0;
const CREATE_ENTRY: usize = 1;
const DELETE_ENTRY: usize = 2;
const CREATE_CLAIM: usize = 3;
const OPERATIONS: usize = 5;

/// Limits of one transaction: its entries, and its bytes.
const BATCH: usize = 200;
const BATCH_BYTES: usize = 512 << 10;

/// An event from a [`Retry`]. The last one is `Done` or `Failed`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum RetryEvent {
    /// An entry is back in its queue.
    Moved,
    /// An entry stays aside, because a consumer is working on it there.
    Claimed,
    /// No entry is left to move.
    Done,
    /// A request about this path has failed. After `OutcomeUnknown`, one more may have been moved.
    Failed(Error, String),
}

#[derive(Clone, Debug)]
enum State {
    Idle,
    Listing,
    Marking,
    Ensuring(Ensure, String),
    /// This many of the next entries are being read, or moved.
    Reading(usize),
    Moving(usize),
}

/// One pass over the set-aside entries of a queue. It leaves an ephemeral znode until the session
/// ends.
#[derive(Clone, Debug)]
pub struct Retry {
    entries: String,
    failed_entries: String,
    failed_claims: String,
    /// Shows that the queue of failed entries was not replaced, which would reuse their names.
    /// Consumers ignore it, because it is named like a receipt.
    marker: String,
    is_marked: bool,
    /// The entries that are left, the next one last.
    names: Vec<String>,
    /// The most entries in the next transaction.
    batch: usize,
    /// The bytes of the transaction in flight, and of the longest one that has succeeded.
    sent: usize,
    accepted: usize,
    state: State,
}

impl Retry {
    /// Creates an idle recipe for the queue at `path`. `unique` is a random ID.
    #[must_use]
    pub fn new(path: &str, unique: u128) -> Self {
        let failed_claims = join(path, "failed/taken");
        Self {
            entries: join(path, "entries"),
            failed_entries: join(path, "failed/entries"),
            marker: join(&failed_claims, &receipt("retry", &format!("{unique:032x}"))),
            failed_claims,
            is_marked: false,
            names: Vec::new(),
            batch: 16,
            sent: 0,
            accepted: 0,
            state: State::Idle,
        }
    }

    /// Starts the pass.
    pub fn start(&mut self, out: &mut Out<RetryEvent>) {
        let listing = Read::new(ReadKind::Children, &self.failed_entries);
        out.ask(Request::Latest(listing));
        self.state = State::Listing;
    }

    fn proceed(&mut self, out: &mut Out<RetryEvent>) {
        if self.names.is_empty() {
            out.emit(RetryEvent::Done);
        } else if self.is_marked {
            let count = self.batch.min(self.names.len());
            let reads = (0..count).map(|position| Read::new(ReadKind::Data, self.entry(position)));
            out.ask(Request::MultiRead(reads.collect()));
            self.state = State::Reading(count);
        } else {
            let marker = self.marker.clone();
            out.ask(create(marker, Bytes::new(), CreateMode::Ephemeral));
            self.state = State::Marking;
        }
    }

    fn skip(&mut self, position: usize, out: &mut Out<RetryEvent>) {
        self.names.remove(self.names.len() - 1 - position);
        self.proceed(out);
    }

    /// The path of the remaining entry at this position, where 0 is the next one.
    fn entry(&self, position: usize) -> String {
        join(
            &self.failed_entries,
            &self.names[self.names.len() - 1 - position],
        )
    }

    /// Moves the next entries, which have just been read.
    fn move_back(&mut self, results: &[Result<Response, Error>], out: &mut Out<RetryEvent>) {
        let mut ops = vec![Op::Check {
            path: self.marker.clone(),
            version: -1,
        }];
        let most = next_batch_bytes(self.accepted, BATCH_BYTES);
        let (mut count, mut bytes, mut reply_bytes) = (0, 0, 0);
        for result in results.iter().take(self.names.len()) {
            match result {
                Ok(Response::Data { data, stat }) => {
                    let moving = self.operations(count, data.clone(), stat);
                    bytes += moving
                        .iter()
                        .map(|op| op.path().len() + op.data_len() + 16)
                        .sum::<usize>();
                    // The ACL of the new entry names the old one.
                    bytes += moving[REQUIRE_ENTRY].path().len();
                    reply_bytes += most_reply_bytes(&moving);
                    if count > 0 && (bytes > most || reply_bytes > ReplyCache::SMALL.bytes) {
                        break;
                    }
                    ops.extend(moving);
                    (count, self.sent) = (count + 1, bytes);
                }
                Err(Error::NoNode) => drop(self.names.remove(self.names.len() - 1 - count)),
                _ if count > 0 => break,
                Err(error) => return out.emit(RetryEvent::Failed(*error, self.entry(0))),
                Ok(_) => return out.emit(RetryEvent::Failed(Error::Unimplemented, self.entry(0))),
            }
        }
        if count == 0 {
            return self.proceed(out);
        }
        out.ask(Request::Multi(ops));
        self.state = State::Moving(count);
    }

    fn operations(&self, position: usize, data: Option<Bytes>, stat: &Stat) -> [Op; OPERATIONS] {
        let entry = self.entry(position);
        let claim = join(&self.failed_claims, path::name(&entry));
        [
            Op::require(&entry, Condition::Mzxid(stat.mzxid)),
            copy(&entry, &self.entries, data),
            Op::delete(entry, stat.version),
            // No operation can assert that a znode is absent, so create it instead.
            Op::create(claim.clone(), None, CreateMode::Ephemeral),
            Op::delete(claim, -1),
        ]
    }

    fn moved(&mut self, count: usize, out: &mut Out<RetryEvent>) {
        out.events.extend(vec![RetryEvent::Moved; count]);
        self.names.truncate(self.names.len() - count);
        self.accepted = self.accepted.max(self.sent);
        self.batch = (3 * count).min(BATCH);
        self.proceed(out);
    }

    fn move_failed(&mut self, operation: usize, error: Error, out: &mut Out<RetryEvent>) {
        let Some(operation) = operation.checked_sub(1) else {
            return out.emit(RetryEvent::Failed(error, self.marker.clone()));
        };
        let position = operation / OPERATIONS;
        let path = match (operation % OPERATIONS, error) {
            (CREATE_ENTRY, Error::NoNode) => return self.ensure(self.entries.clone(), out),
            (REQUIRE_ENTRY | DELETE_ENTRY, Error::NoNode | Error::BadVersion) => {
                return self.proceed(out);
            }
            (CREATE_CLAIM, Error::NodeExists) => {
                out.emit(RetryEvent::Claimed);
                return self.skip(position, out);
            }
            // The entries before it can still be moved, as below a quota.
            _ if position > 0 => {
                self.batch = position;
                return self.proceed(out);
            }
            (CREATE_ENTRY, _) => &self.entries,
            (DELETE_ENTRY, Error::NotEmpty) => &self.entry(0),
            (REQUIRE_ENTRY | DELETE_ENTRY, _) => &self.failed_entries,
            _ => &self.failed_claims,
        };
        out.emit(RetryEvent::Failed(error, path.clone()));
    }

    fn ensure(&mut self, path: String, out: &mut Out<RetryEvent>) {
        self.state = State::Ensuring(Ensure::begin(&path, out), path);
    }
}

impl Recipe for Retry {
    type Event = RetryEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<RetryEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Retry {
    fn connected(&mut self, _session: SessionId, _out: &mut Out<RetryEvent>) {}

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<RetryEvent>) {
        let state = mem::replace(&mut self.state, State::Idle);
        let result = match (&state, answer(outcome)) {
            (_, Answer::Yes(response)) => Ok(response),
            (_, Answer::No(error)) => Err(error),
            (State::Moving(_), Answer::Unknown) => Err(Error::OutcomeUnknown),
            // The marker does not outlast the session.
            (_, Answer::Unknown | Answer::Not) => Err(Error::SessionExpired),
        };
        let failed = |error, path: &str| RetryEvent::Failed(error, path.into());
        match (state, result) {
            (State::Idle, _) => {}
            (State::Ensuring(ensure, path), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Ensuring(ensure, path),
                Ensured::Done => self.proceed(out),
                Ensured::Failed(error) => out.emit(failed(error, &path)),
                Ensured::Stopped => out.emit(failed(Error::SessionExpired, &path)),
            },
            (State::Listing, Ok(Response::Children { names, .. })) => {
                self.names.clone_from(names);
                self.names.sort_unstable_by(|a, b| b.cmp(a));
                self.proceed(out);
            }
            (State::Listing, Err(Error::NoNode)) => out.emit(RetryEvent::Done),
            (State::Listing, Err(error)) => out.emit(failed(error, &self.failed_entries)),
            (State::Marking, Ok(_)) => {
                self.is_marked = true;
                self.proceed(out);
            }
            (State::Marking, Err(Error::NoNode)) => self.ensure(self.failed_claims.clone(), out),
            (State::Marking, Err(error)) => out.emit(failed(error, &self.failed_claims)),
            (State::Reading(count) | State::Moving(count), Err(error))
                if count > 1 && is_too_large(error) =>
            {
                self.batch = count.div_ceil(4);
                self.proceed(out);
            }
            (State::Reading(_), Ok(Response::Multi(results))) => self.move_back(results, out),
            (State::Reading(_), Err(error)) => out.emit(failed(error, &self.entry(0))),
            (State::Moving(count), Ok(Response::Multi(results))) => match first_failure(results) {
                None => self.moved(count, out),
                Some((operation, error)) => self.move_failed(operation, error, out),
            },
            (State::Moving(_), Err(error)) => out.emit(failed(error, &self.entries)),
            (_, Ok(_)) => out.emit(failed(Error::Unimplemented, &self.failed_entries)),
        }
    }
}

#[cfg(test)]
mod tests;
