//! Leader election, laid out as kazoo's `Election`: the holder of the lock at the path is the leader. The lock's fencing
//! token numbers the leaderships, and a later leadership has a greater token.

use alloc::string::String;

use bytes::Bytes;

use super::lock::{self, Kind, Lock};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::base::id::Index;
use crate::client::Event;
use crate::request::Error;

/// An event of a candidate.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ElectionEvent {
    /// The candidate is the leader.
    Elected {
        /// The fencing token of this leadership. Send it along with each write that the leader makes.
        token: Index,
    },
    /// The session may have expired, and another candidate may lead. Stop until `Resumed` or `Elected`.
    Suspended,
    /// The candidate is still the leader.
    Resumed,
    /// The session ended, and the leadership with it. Stand again to become a candidate.
    Deposed,
    /// The candidate has withdrawn.
    Withdrawn,
    /// The server replied with an error. The recipe is idle again.
    Failed(Error),
}

impl ElectionEvent {
    /// The earlier name of [`ElectionEvent::Suspended`].
    #[deprecated(note = "renamed to `Suspended`")]
    #[allow(non_upper_case_globals)]
    pub const Paused: Self = Self::Suspended;
}

/// A candidate in an election.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Election {
    lock: Lock,
}

impl Election {
    /// A candidate that does not stand yet. `unique` is a random number that names its znode, and `name` describes the
    /// candidate to people.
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

    /// The fencing token of the present leadership.
    #[must_use]
    pub const fn token(&self) -> Option<Index> {
        self.lock.token()
    }

    /// Stands for election. [`ElectionEvent::Elected`] follows when it is this candidate's turn.
    pub fn stand(&mut self, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.acquire(out));
    }

    /// Stops being the leader or a candidate.
    pub fn withdraw(&mut self, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.release(out));
    }
}

impl Recipe for Election {
    type Told = ElectionEvent;

    fn standing(&self) -> RecipeStatus {
        self.lock.standing()
    }

    fn handle(&mut self, event: &Event, out: &mut Out<ElectionEvent>) {
        translated(out, |out| self.lock.handle(event, out));
    }
}

/// Runs a command of the lock and translates its events.
fn translated(out: &mut Out<ElectionEvent>, act: impl FnOnce(&mut Out<lock::LockEvent>)) {
    let mut inner = Out::default();
    act(&mut inner);
    out.requests.append(&mut inner.requests);
    let told = inner.told.into_iter().map(|told| match told {
        lock::LockEvent::Acquired { token } => ElectionEvent::Elected { token },
        lock::LockEvent::Suspended => ElectionEvent::Suspended,
        lock::LockEvent::Resumed => ElectionEvent::Resumed,
        lock::LockEvent::Lost => ElectionEvent::Deposed,
        lock::LockEvent::Released => ElectionEvent::Withdrawn,
        lock::LockEvent::Failed(error) => ElectionEvent::Failed(error),
    });
    out.told.extend(told);
}

/// The earlier name of [`ElectionEvent`].
#[deprecated(note = "renamed to `ElectionEvent`")]
pub type Told = ElectionEvent;
