//! Moves the entries that were set aside back into their queue.
//!
//! Each move is one transaction, so it neither loses nor copies an entry. The entries are listed
//! once, so a job that fails again meanwhile stays aside.

use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::names::{receipt, split};
use crate::base::id::SessionId;
use crate::client::{Event, Outcome};
use crate::recipe::ensure::{Ensure, Ensured};
use crate::recipe::requests::{Answer, answer, create, first_failure, join, read};
use crate::recipe::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::request::{CreateMode, Error, Op, Read, ReadKind, Request, Response};
use crate::service::path;

/// The operations of a move.
const CHECK_MARKER: usize = 0;
const CREATE_ENTRY: usize = 1;
const DELETE_ENTRY: usize = 2;
const CREATE_CLAIM: usize = 3;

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

#[derive(Debug)]
enum State {
    Idle,
    Listing,
    Marking,
    Ensuring(Ensure, String),
    Reading,
    Moving,
}

/// One pass over the set-aside entries of a queue. It leaves an ephemeral znode until the session
/// ends.
#[derive(Debug)]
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
            out.ask(read(ReadKind::Data, self.current(), false));
            self.state = State::Reading;
        } else {
            let marker = self.marker.clone();
            out.ask(create(marker, Bytes::new(), CreateMode::Ephemeral));
            self.state = State::Marking;
        }
    }

    fn next_entry(&mut self, event: Option<RetryEvent>, out: &mut Out<RetryEvent>) {
        out.events.extend(event);
        self.names.pop();
        self.proceed(out);
    }

    /// The path of the entry whose turn it is.
    fn current(&self) -> String {
        let name = self.names.last().map_or("", String::as_str);
        join(&self.failed_entries, name)
    }

    fn move_back(&mut self, data: Option<Bytes>, version: i32, out: &mut Out<RetryEvent>) {
        let entry = self.current();
        let name = path::name(&entry);
        let (prefix, _) = split(name);
        let claim = join(&self.failed_claims, name);
        let mode = CreateMode::PersistentSequential;
        out.ask(Request::Multi(vec![
            Op::Check {
                path: self.marker.clone(),
                version: -1,
            },
            // The first creation decides which ACL is inherited.
            Op::create(join(&self.entries, prefix), data, mode),
            Op::delete(entry, version),
            // No operation checks that a znode is absent.
            Op::create(claim.clone(), None, CreateMode::Ephemeral),
            Op::delete(claim, -1),
        ]));
        self.state = State::Moving;
    }

    fn move_failed(&mut self, operation: usize, error: Error, out: &mut Out<RetryEvent>) {
        let path = match (operation, error) {
            (CREATE_ENTRY, Error::NoNode) => return self.ensure(self.entries.clone(), out),
            (DELETE_ENTRY, Error::NoNode) => return self.next_entry(None, out),
            (DELETE_ENTRY, Error::BadVersion) => return self.proceed(out),
            (CREATE_CLAIM, Error::NodeExists) => {
                return self.next_entry(Some(RetryEvent::Claimed), out);
            }
            (CHECK_MARKER, _) => &self.marker,
            (CREATE_ENTRY, _) => &self.entries,
            (DELETE_ENTRY, _) => &self.failed_entries,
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
            (State::Moving, Answer::Unknown) => Err(Error::OutcomeUnknown),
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
            (State::Reading, Ok(Response::Data { data, stat })) => {
                self.move_back(data.clone(), stat.version, out);
            }
            (State::Reading, Err(Error::NoNode)) => self.next_entry(None, out),
            (State::Reading, Err(error)) => out.emit(failed(error, &self.current())),
            (State::Moving, Ok(Response::Multi(results))) => match first_failure(results) {
                None => self.next_entry(Some(RetryEvent::Moved), out),
                Some((operation, error)) => self.move_failed(operation, error, out),
            },
            (State::Moving, Err(error)) => self.move_failed(CREATE_ENTRY, error, out),
            (_, Ok(_)) => out.emit(failed(Error::Unimplemented, &self.failed_entries)),
        }
    }
}

#[cfg(test)]
mod tests;
