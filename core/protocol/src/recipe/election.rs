//! Leader election, compatible with kazoo's `Election`.
//!
//! The leader is whoever holds the lock at the election's path. The lock's fencing token identifies
//! a term of leadership, and later terms have higher tokens.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

#[doc(hidden)]
pub use super::leader::LeaderWatcher;
use super::lock::{self, Kind, Lock};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::Index;
use crate::client::Event;
use crate::request::Error;

/// An event from an [`Election`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ElectionEvent {
    /// The candidate is the leader.
    Elected {
        /// The fencing token for this term of leadership. Include it in every write that the leader
        /// makes.
        token: Index,
    },
    /// The session may have expired, so another candidate may be the leader. Pause until `Resumed`
    /// or `Elected`.
    Suspended,
    /// The candidate is still the leader.
    Resumed,
    /// The session ended, or another client deleted the leader's znode.
    /// Call [`Election::stand`] to become a candidate again.
    Deposed,
    /// The candidate has withdrawn.
    Withdrawn,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

/// A candidate in an election.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Election {
    lock: Lock,
}

impl Election {
    /// Creates an idle candidate. `unique` is a random ID for its znode name, and `name` is a
    /// human-readable description of the candidate.
    #[must_use]
    pub fn new(path: &str, unique: u128, name: String) -> Self {
        let lock = Lock::new(path, Kind::Exclusive, unique, Bytes::from(name));
        Self { lock }
    }

    /// The path of the election.
    #[must_use]
    pub fn path(&self) -> &str {
        self.lock.path()
    }

    /// Returns the fencing token if this candidate is the leader.
    #[must_use]
    pub const fn token(&self) -> Option<Index> {
        self.lock.token()
    }

    /// Stands for election. Emits [`ElectionEvent::Elected`] when this candidate becomes the
    /// leader.
    pub fn stand(&mut self, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.acquire(out));
    }

    /// Resigns as leader, or withdraws from the election.
    pub fn withdraw(&mut self, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.release(out));
    }
}

impl Recipe for Election {
    type Event = ElectionEvent;

    fn status(&self) -> RecipeStatus {
        self.lock.status()
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        self.lock.watched_paths()
    }

    fn handle(&mut self, event: &Event, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.handle(event, out));
    }

    fn contender(&self) -> Option<(String, bool)> {
        self.lock.contender()
    }

    fn held_znode(&self) -> Option<String> {
        self.lock.held_znode()
    }

    fn held_znode_deleted(&mut self, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.held_znode_deleted(out));
    }
}

/// Runs a command of the lock and translates its events.
fn translated(out: &mut Out<ElectionEvent>, act: impl FnOnce(&mut Out<lock::LockEvent>)) {
    let mut inner = Out::default();
    act(&mut inner);
    out.requests.append(&mut inner.requests);
    let event = inner.events.into_iter().map(|event| match event {
        lock::LockEvent::Acquired { token } => ElectionEvent::Elected { token },
        lock::LockEvent::Suspended => ElectionEvent::Suspended,
        lock::LockEvent::Resumed => ElectionEvent::Resumed,
        lock::LockEvent::Lost => ElectionEvent::Deposed,
        lock::LockEvent::Released => ElectionEvent::Withdrawn,
        lock::LockEvent::Failed(error) => ElectionEvent::Failed(error),
    });
    out.events.extend(event);
}
