//! What all recipes have in common: the trait that a client's driver sees, and the sorting of events behind it.

use alloc::vec::Vec;

use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{Request, WatchEvent};

/// The output of a recipe: the request to send, and the events for the program.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Out<T> {
    /// Requests to send. A recipe waits for the outcome of one request before it makes the next.
    pub requests: Vec<Request>,
    /// The recipe's events, in order.
    pub told: Vec<T>,
}

impl<T> Default for Out<T> {
    fn default() -> Self {
        Self {
            requests: Vec::new(),
            told: Vec::new(),
        }
    }
}

impl<T> Out<T> {
    pub(super) fn ask(&mut self, request: Request) {
        self.requests.push(request);
    }

    pub(super) fn tell(&mut self, event: T) {
        self.told.push(event);
    }
}

/// The status of a recipe, as far as its client knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecipeStatus {
    /// The recipe has nothing to do.
    Idle,
    /// The recipe waits for a reply.
    Busy,
    /// The recipe has registered a watch and waits for its turn, or for news.
    Waiting,
    /// The recipe holds a lock, a leadership, a queue entry or a place in a group.
    Holding {
        /// The fencing token, if the recipe has one.
        token: Option<Index>,
    },
}

/// A state machine on top of a client.
pub trait Recipe {
    /// The recipe's events.
    type Told;

    /// The status of the recipe.
    fn standing(&self) -> RecipeStatus;

    /// Handles an event of the client: the outcome of this recipe's own request, or any other event.
    fn handle(&mut self, event: &Event, out: &mut Out<Self::Told>);
}

/// The reactions of a recipe, one for each kind of event. All recipes sort events in the same way, with
/// [`Steps::dispatch`].
pub(super) trait Steps: Recipe {
    /// The session is attached. A recipe that was stopped continues.
    fn connected(&mut self, session: SessionId, out: &mut Out<Self::Told>);

    /// The recipe's request has an outcome.
    fn answered(&mut self, outcome: &Outcome, out: &mut Out<Self::Told>);

    /// A watch fired, perhaps one of another recipe.
    fn fired(&mut self, _event: &WatchEvent, _out: &mut Out<Self::Told>) {}

    /// A persistent watch at this path may have missed changes.
    fn overflowed(&mut self, _path: &str, _out: &mut Out<Self::Told>) {}

    /// The session may have expired.
    fn suspended(&mut self, _out: &mut Out<Self::Told>) {}

    /// The session exists after all.
    fn resumed(&mut self, _out: &mut Out<Self::Told>) {}

    /// The session expired, and its watches and ephemeral znodes with it.
    fn expired(&mut self, _out: &mut Out<Self::Told>) {}

    /// The session was closed.
    fn closed(&mut self, _out: &mut Out<Self::Told>) {}

    /// Calls the reaction to an event.
    fn dispatch(&mut self, event: &Event, out: &mut Out<Self::Told>) {
        match event {
            Event::Connected { session, .. } => self.connected(*session, out),
            Event::Done { outcome, .. } => self.answered(outcome, out),
            Event::Watch(event) => self.fired(event, out),
            Event::Missed { path } => self.overflowed(path, out),
            Event::Unsure { .. } => self.suspended(out),
            Event::Sure { .. } => self.resumed(out),
            Event::Expired { .. } => self.expired(out),
            Event::Closed { .. } => self.closed(out),
            Event::Connecting { .. } | Event::Disconnected { .. } => {}
        }
    }
}
