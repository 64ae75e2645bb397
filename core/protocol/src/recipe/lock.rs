//! Exclusive and shared locks, compatible with kazoo's `Lock`, `ReadLock` and `WriteLock`.
//!
//! Each contender creates an ephemeral sequential znode under the lock's path. Its name consists of
//! 32 hexadecimal digits, `__lock__` or `__rlock__`, and the sequence number. The contender with
//! the lowest number holds the lock, and each of the others watches the nearest predecessor that
//! blocks it. The contenders of one client share their list and their watches.
//!
//! A lock with a [limit](Lock::limit) is a semaphore. Its contenders have `__limit` and that number
//! before `__lock__`, so other libraries see ordinary contenders. One holds the lock while fewer
//! precede it than the smallest limit among itself and them.
//!
//! A distributed lock alone does not guarantee mutual exclusion: the holder may be paused, lose its
//! session without noticing, and then write while another client holds the lock. Each holder
//! therefore gets a *fencing token*, the zxid that created its znode. Later holders get higher
//! tokens, so a resource can protect itself by rejecting any token lower than the highest it has
//! seen (see [`Fence`](super::fence::Fence)).

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::contender::{LIMIT, READER, TURN, WRITER};
#[doc(hidden)]
pub use super::contender::{contenders, holds};
use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, delete, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{CreateMode, Error, ReadKind, Response};

/// The highest limit. A contender that waits watches as many znodes as its limit.
pub const MOST_HOLDERS: u32 = 1_000;

/// The kind of lock, which determines which earlier contenders it waits for.
///
/// kazoo's plain `Lock` does not wait for earlier readers, so kazoo clients that share a path with
/// a `ReadLock` should use `WriteLock`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Kind {
    /// Waits for all earlier locks (kazoo's `Lock` and `WriteLock`).
    Exclusive,
    /// The same as `Exclusive`.
    Write,
    /// Waits for earlier `Exclusive` and `Write` locks, and shares the lock with `Read` locks
    /// (kazoo's `ReadLock`).
    Read,
}

impl Kind {
    /// The part of the znode's name between the random digits and the sequence number.
    const fn mark(self) -> &'static str {
        match self {
            Self::Exclusive | Self::Write => WRITER,
            Self::Read => READER,
        }
    }
}

/// An event from a [`Lock`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LockEvent {
    /// The client holds the lock.
    Acquired {
        /// The fencing token.
        token: Index,
    },
    /// The session may have expired, so another client may hold the lock. Pause until `Resumed`, or
    /// write only to resources that check the fencing token.
    Suspended,
    /// The client still holds the lock.
    Resumed,
    /// The session ended, or another client deleted the holder's znode.
    /// Call [`Lock::acquire`] to contend again.
    Lost,
    /// The lock was released, or the client has stopped waiting for it.
    Released,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

/// The contender's own znode.
#[derive(Clone, PartialEq, Eq, Debug)]
struct OwnZnode {
    name: String,
    token: Index,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Idle,
    /// The znode is being created.
    Creating,
    /// The lock's path is being created.
    Ensuring(Ensure),
    /// The reply to the creation was lost, and the contenders are being listed to find the znode.
    Searching,
    /// These znodes have the contender's name, and the owner of the first is being read.
    Examining(Vec<String>),
    /// The contenders are being listed. Has whether this one then wanted to wait.
    Listing(OwnZnode, bool),
    /// The router watches the contenders that block this one.
    Waiting(OwnZnode),
    Held(OwnZnode),
    Deleting(String),
    /// The session is ending. The recipe continues in the next one.
    Stopped,
}

/// One contender for one lock.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Lock {
    path: String,
    kind: Kind,
    data: Bytes,
    unique: u128,
    limit: u32,
    is_turn: bool,
    session: SessionId,
    wanted: bool,
    /// Whether the contender queues up behind others.
    waits: bool,
    /// How the path is created if it is missing.
    path_mode: CreateMode,
    state: State,
}

impl Lock {
    /// Creates an idle contender. `unique` is a random ID for its znode name, and `data` is a
    /// human-readable description of the contender.
    #[must_use]
    pub fn new(path: &str, kind: Kind, unique: u128, data: Bytes) -> Self {
        Self {
            path: path.into(),
            kind,
            data,
            unique,
            limit: 1,
            is_turn: false,
            session: SessionId(0),
            wanted: false,
            waits: true,
            path_mode: CreateMode::Persistent,
            state: State::Idle,
        }
    }

    /// Creates an idle contender for a turn at the counter at `path`.
    pub(super) fn turn(path: &str, unique: u128) -> Self {
        Self {
            is_turn: true,
            ..Self::new(path, Kind::Exclusive, unique, Bytes::new())
        }
    }

    const fn mark(&self) -> &'static str {
        if self.is_turn { TURN } else { self.kind.mark() }
    }

    /// Sets whether a missing path is created as a container, which the servers delete once the
    /// lock is unused. kazoo's locks cannot share such a path, because they expect it to stay.
    #[must_use]
    pub const fn temporary(mut self, is_temporary: bool) -> Self {
        self.path_mode = if is_temporary {
            CreateMode::Container
        } else {
            CreateMode::Persistent
        };
        self
    }

    /// Sets how many contenders may hold the lock at once, from 1 to [`MOST_HOLDERS`]. They acquire
    /// it in order of arrival. Only with a limit of 1 can a resource fence by the highest token.
    #[must_use]
    pub const fn limit(mut self, holders: u32) -> Self {
        self.limit = holders;
        self
    }

    /// Why [`Lock::acquire`] fails with `BadArguments`, if the options are the cause.
    #[must_use]
    pub const fn refusal(&self) -> Option<&'static str> {
        match (self.limit, self.kind) {
            (1, _) | (2..=MOST_HOLDERS, Kind::Exclusive | Kind::Write) => None,
            (2..=MOST_HOLDERS, Kind::Read) => Some("a shared lock cannot have a limit"),
            _ => Some("the limit of a lock must be from 1 to 1,000"),
        }
    }

    /// The znode's name without the sequence number.
    fn prefix(&self) -> String {
        let (unique, mark) = (self.unique, self.mark());
        match self.limit {
            1 => format!("{unique:032x}{mark}"),
            limit => format!("{unique:032x}{LIMIT}{limit}{mark}"),
        }
    }

    /// The path of the lock.
    #[must_use]
    pub fn path(&self) -> &str {
        &self.path
    }

    /// Returns whether the lock is neither held nor awaited, with no request in flight.
    #[must_use]
    pub fn is_idle(&self) -> bool {
        self.state == State::Idle
    }

    /// The fencing token while the client holds the lock.
    #[must_use]
    pub const fn token(&self) -> Option<Index> {
        match &self.state {
            State::Held(place) => Some(place.token),
            _ => None,
        }
    }

    /// Starts acquiring the lock. Emits [`LockEvent::Acquired`] on success.
    pub fn acquire(&mut self, out: &mut Out<LockEvent>) {
        if self.refusal().is_some() {
            return out.emit(LockEvent::Failed(Error::BadArguments));
        }
        (self.wanted, self.waits) = (true, true);
        if self.state == State::Idle {
            self.create(out);
        }
    }

    /// Like [`Lock::acquire`], but emits [`LockEvent::Released`] if another contender comes first.
    /// This also applies to an attempt that is in progress.
    pub fn try_acquire(&mut self, out: &mut Out<LockEvent>) {
        self.acquire(out);
        self.waits = false;
        if matches!(self.state, State::Waiting(..)) {
            self.release(out);
        }
    }

    /// Releases the lock, or cancels the attempt to acquire it. Emits [`LockEvent::Released`]
    /// unless the recipe is idle.
    pub fn release(&mut self, out: &mut Out<LockEvent>) {
        self.wanted = false;
        match mem::replace(&mut self.state, State::Idle) {
            State::Held(place) | State::Waiting(place) => self.delete(place.name, out),
            State::Idle => {}
            // The znode is deleted after the next reply.
            other => self.state = other,
        }
    }

    fn create(&mut self, out: &mut Out<LockEvent>) {
        self.state = State::Creating;
        let path = join(&self.path, &self.prefix());
        out.ask(create(
            path,
            self.data.clone(),
            CreateMode::EphemeralSequential,
        ));
    }

    fn delete(&mut self, name: String, out: &mut Out<LockEvent>) {
        out.ask(delete(join(&self.path, &name)));
        self.state = State::Deleting(name);
    }

    fn search(&mut self, out: &mut Out<LockEvent>) {
        self.state = State::Searching;
        out.ask(read(ReadKind::Children, self.path.clone(), false));
    }

    /// Reads the owner of the first of these znodes, which have the contender's name.
    fn examine(&mut self, names: Vec<String>, out: &mut Out<LockEvent>) {
        match names.first() {
            Some(name) => {
                out.ask(read(ReadKind::Exists, join(&self.path, name), false));
                self.state = State::Examining(names);
            }
            None => self.without_place(out),
        }
    }

    /// Continues when the contender certainly has no znode.
    fn without_place(&mut self, out: &mut Out<LockEvent>) {
        if self.wanted {
            self.create(out);
        } else {
            self.end(LockEvent::Released, out);
        }
    }

    /// Continues when the contender's znode exists.
    fn list(&mut self, place: OwnZnode, out: &mut Out<LockEvent>) {
        if self.wanted {
            out.ask(read(ReadKind::Children, self.path.clone(), false));
            self.state = State::Listing(place, self.waits);
        } else {
            self.delete(place.name, out);
        }
    }

    fn end(&mut self, event: LockEvent, out: &mut Out<LockEvent>) {
        self.wanted = false;
        self.state = State::Idle;
        out.emit(event);
    }

    fn listed(&mut self, place: OwnZnode, names: &[String], out: &mut Out<LockEvent>) {
        if !self.wanted {
            self.delete(place.name, out);
        } else if !names.contains(&place.name) {
            // Another client has deleted the znode.
            self.create(out);
        } else if holds(names, &place.name) {
            out.emit(LockEvent::Acquired { token: place.token });
            self.state = State::Held(place);
        } else {
            // Only a driver without a router passes on the server's own list.
            self.end(LockEvent::Failed(Error::Unimplemented), out);
        }
    }

    fn blocked(&mut self, place: OwnZnode, has_waited: bool, out: &mut Out<LockEvent>) {
        self.wanted &= self.waits;
        if self.wanted && has_waited {
            self.state = State::Waiting(place);
        } else {
            self.list(place, out);
        }
    }
}

impl Recipe for Lock {
    type Event = LockEvent;

    fn status(&self) -> RecipeStatus {
        match &self.state {
            State::Idle => RecipeStatus::Idle,
            State::Waiting(..) => RecipeStatus::Waiting,
            State::Held(place) => RecipeStatus::Holding {
                token: Some(place.token),
            },
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<LockEvent>) {
        self.dispatch(event, out);
    }

    fn contender(&self) -> Option<(String, bool)> {
        match &self.state {
            State::Listing(place, waits) => Some((join(&self.path, &place.name), *waits)),
            _ => None,
        }
    }

    fn held_znode(&self) -> Option<String> {
        match &self.state {
            State::Held(place) => Some(join(&self.path, &place.name)),
            _ => None,
        }
    }

    fn held_znode_deleted(&mut self, out: &mut Out<LockEvent>) {
        self.end(LockEvent::Lost, out);
    }
}

impl Steps for Lock {
    fn connected(&mut self, session: SessionId, out: &mut Out<LockEvent>) {
        self.session = session;
        if self.state == State::Stopped {
            self.search(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<LockEvent>) {
        let answer = answer(outcome);
        if matches!(answer, Answer::Not) {
            self.state = State::Stopped;
            return;
        }
        match (mem::replace(&mut self.state, State::Stopped), answer) {
            (State::Creating, Answer::Yes(Response::Created { path, stat })) => {
                let token = stat.map_or(Index(0), |stat| stat.czxid);
                let name = path.rsplit('/').next().unwrap_or_default().into();
                self.list(OwnZnode { name, token }, out);
            }
            (State::Creating, Answer::No(Error::NoNode)) => {
                self.state = State::Ensuring(Ensure::begin_as(&self.path, self.path_mode, out));
            }
            (State::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = State::Ensuring(ensure),
                // A container is deleted only after it has had a child.
                Ensured::Done if self.path_mode == CreateMode::Container => self.create(out),
                Ensured::Done => self.without_place(out),
                Ensured::Failed(error) => self.end(LockEvent::Failed(error), out),
                Ensured::Stopped => {}
            },
            (State::Searching, Answer::Yes(Response::Children { names, .. })) => {
                let prefix = self.prefix();
                let ours = |name: &&String| name.starts_with(&prefix);
                let ours = names.iter().filter(ours).cloned().collect();
                self.examine(ours, out);
            }
            (State::Searching | State::Listing(..), Answer::No(Error::NoNode)) => {
                self.without_place(out);
            }
            (State::Examining(mut names), Answer::Yes(Response::Stat(stat))) => {
                let name = names.swap_remove(0);
                if stat.ephemeral_owner == self.session {
                    let token = stat.czxid;
                    self.list(OwnZnode { name, token }, out);
                } else {
                    self.examine(names, out);
                }
            }
            (State::Examining(mut names), Answer::No(Error::NoNode)) => {
                names.swap_remove(0);
                self.examine(names, out);
            }
            (State::Listing(place, _), Answer::Yes(Response::Children { names, .. })) => {
                self.listed(place, names, out);
            }
            (State::Listing(place, waits), Answer::Yes(Response::Watching { .. })) => {
                self.blocked(place, waits, out);
            }
            (State::Listing(place, _), Answer::Unknown) => self.list(place, out),
            (State::Deleting(_), Answer::Yes(_) | Answer::No(Error::NoNode)) => {
                self.without_place(out);
            }
            (State::Deleting(name), Answer::Unknown) => self.delete(name, out),
            (State::Creating | State::Searching | State::Examining(_), Answer::Unknown) => {
                self.search(out);
            }
            (_, Answer::No(error)) => self.end(LockEvent::Failed(error), out),
            // Ignore a reply that does not match the current state.
            (state, _) => self.state = state,
        }
    }

    fn overflowed(&mut self, path: &str, out: &mut Out<LockEvent>) {
        if let State::Waiting(place) = &self.state
            && path == join(&self.path, &place.name)
        {
            self.list(place.clone(), out);
        }
    }

    fn suspended(&mut self, out: &mut Out<LockEvent>) {
        if self.token().is_some() {
            out.emit(LockEvent::Suspended);
        }
    }

    fn resumed(&mut self, out: &mut Out<LockEvent>) {
        if self.token().is_some() {
            out.emit(LockEvent::Resumed);
        }
    }

    fn expired(&mut self, out: &mut Out<LockEvent>) {
        match self.state {
            State::Idle => {}
            State::Held(_) => self.end(LockEvent::Lost, out),
            _ => self.without_place(out),
        }
    }

    fn closed(&mut self, out: &mut Out<LockEvent>) {
        if self.token().is_some() {
            self.end(LockEvent::Lost, out);
        }
    }
}

#[cfg(test)]
mod tests;
