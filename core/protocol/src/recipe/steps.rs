//! What all recipes share: the trait that a client's driver calls, and the dispatch of events to
//! handlers.

use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{Request, WatchEvent};

/// The output of a recipe: requests to send, and events for the application.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Out<T> {
    /// Requests to send. Each public recipe has at most one request in flight.
    pub requests: Vec<Request>,
    /// The recipe's events, in order.
    pub events: Vec<T>,
}

impl<T> Default for Out<T> {
    fn default() -> Self {
        Self {
            requests: Vec::new(),
            events: Vec::new(),
        }
    }
}

impl<T> Out<T> {
    pub(crate) fn ask(&mut self, request: Request) {
        self.requests.push(request);
    }

    pub(crate) fn emit(&mut self, event: T) {
        self.events.push(event);
    }

    /// Calls a recipe that is part of this one. Passes on its requests, and returns its events.
    pub(crate) fn nested<U>(&mut self, act: impl FnOnce(&mut Out<U>)) -> Vec<U> {
        let mut inner = Out::default();
        act(&mut inner);
        self.requests.append(&mut inner.requests);
        inner.events
    }
}

/// The status of a recipe, as far as its client knows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecipeStatus {
    /// The recipe has nothing to do.
    Idle,
    /// The recipe is waiting for a reply.
    Busy,
    /// The recipe has set a watch and is waiting for its turn or for a change.
    Waiting,
    /// The recipe holds a lock, leadership, a queue entry or a group membership.
    Holding {
        /// The fencing token, if the recipe has one.
        token: Option<Index>,
    },
}

/// A state machine on top of a client.
pub trait Recipe {
    /// The type of event that the recipe emits.
    type Event;

    /// Returns the recipe's status.
    fn status(&self) -> RecipeStatus;

    /// Handles a client event: the outcome of this recipe's own request, or any other event.
    fn handle(&mut self, event: &Event, out: &mut Out<Self::Event>);

    /// Gives a new recipe a random ID. A driver must call this if it may run several recipes for
    /// the same path in one session.
    fn identify(&mut self, _unique: u128) {}

    /// The recipe needs the watch events of only these znodes and those below them. With `None`, it
    /// gets all events. With no paths, it gets those of the znode that it has watched last.
    fn watched_paths(&self) -> Option<Vec<String>> {
        None
    }

    /// While the recipe lists the contenders of a lock: its own znode, and whether it waits.
    #[doc(hidden)]
    fn contender(&self) -> Option<(String, bool)> {
        None
    }

    /// The path of the znode that represents what the recipe holds. Its driver watches that znode.
    fn held_znode(&self) -> Option<String> {
        None
    }

    /// Handles the deletion of [`Recipe::held_znode`] by another client.
    fn held_znode_deleted(&mut self, _out: &mut Out<Self::Event>) {}
}

/// A recipe's handlers, one for each kind of event. [`Steps::dispatch`] routes events to them.
pub(crate) trait Steps: Recipe {
    /// The client has connected. A recipe that was paused resumes.
    fn connected(&mut self, session: SessionId, out: &mut Out<Self::Event>);

    /// The recipe's request has completed.
    fn answered(&mut self, outcome: &Outcome, out: &mut Out<Self::Event>);

    /// A watch fired. It may belong to another recipe.
    fn fired(&mut self, _event: &WatchEvent, _out: &mut Out<Self::Event>) {}

    /// A persistent watch at this path may have missed changes.
    fn overflowed(&mut self, _path: &str, _out: &mut Out<Self::Event>) {}

    /// The session may have expired.
    fn suspended(&mut self, _out: &mut Out<Self::Event>) {}

    /// The session turned out to be still alive.
    fn resumed(&mut self, _out: &mut Out<Self::Event>) {}

    /// The session expired, and its one-shot watches and ephemeral znodes are gone.
    fn expired(&mut self, _out: &mut Out<Self::Event>) {}

    /// The session was closed.
    fn closed(&mut self, _out: &mut Out<Self::Event>) {}

    /// Calls the handler for an event.
    fn dispatch(&mut self, event: &Event, out: &mut Out<Self::Event>) {
        match event {
            Event::Connected { session, .. } => self.connected(*session, out),
            Event::Done { outcome, .. } => self.answered(outcome, out),
            Event::Watch(event) => self.fired(event, out),
            Event::Missed { path } => self.overflowed(path, out),
            Event::Suspended { .. } => self.suspended(out),
            Event::Resumed { .. } => self.resumed(out),
            Event::Expired { .. } => self.expired(out),
            Event::Closed { .. } => self.closed(out),
            Event::Connecting { .. } | Event::Disconnected { .. } => {}
        }
    }
}
