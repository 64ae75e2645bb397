//! A persistent watch with events of its own, whatever else the client watches.

use alloc::string::String;
use alloc::vec::Vec;

use super::requests::{Answer, add_watch, answer};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{Error, EventKind, WatchEvent, WatchMode, covering_paths};

/// An event from a [`Subscription`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SubscriptionEvent {
    /// The watch is set. Emitted once, as the first event.
    Ready,
    /// A znode has changed.
    Changed(WatchEvent),
    /// Changes may have been missed.
    Overflow,
    /// The server has refused to set the watch. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Idle,
    Adding,
    /// The session is ending, and the watch is added in the next one.
    Stopped,
    Watching,
}

/// Reports each change to a znode, or to a subtree.
#[derive(Debug)]
pub struct Subscription {
    path: String,
    mode: WatchMode,
    state: State,
}

impl Subscription {
    /// Creates an idle subscription.
    #[must_use]
    pub fn new(path: &str, mode: WatchMode) -> Self {
        Self {
            path: path.into(),
            mode,
            state: State::Idle,
        }
    }

    /// Sets the watch. Emits [`SubscriptionEvent::Ready`].
    pub fn start(&mut self, out: &mut Out<SubscriptionEvent>) {
        out.ask(add_watch(&self.path, self.mode));
        self.state = State::Adding;
    }
}

impl Recipe for Subscription {
    type Event = SubscriptionEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            State::Watching => RecipeStatus::Waiting,
            State::Adding | State::Stopped => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<SubscriptionEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Subscription {
    fn connected(&mut self, _session: SessionId, out: &mut Out<SubscriptionEvent>) {
        if self.state == State::Stopped {
            self.start(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<SubscriptionEvent>) {
        match answer(outcome) {
            Answer::Yes(_) => {
                self.state = State::Watching;
                out.emit(SubscriptionEvent::Ready);
            }
            Answer::No(error) => {
                self.state = State::Idle;
                out.emit(SubscriptionEvent::Failed(error));
            }
            Answer::Unknown => self.start(out),
            Answer::Not => self.state = State::Stopped,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<SubscriptionEvent>) {
        let is_covered = match self.mode {
            WatchMode::Persistent => event.path == self.path,
            WatchMode::Recursive => {
                event.kind != EventKind::NodeChildrenChanged
                    && covering_paths(&event.path).any(|path| path == self.path)
            }
        };
        // Before an overflow, the server infers some events from Stats, which may have been
        // reported already.
        if is_covered && self.state == State::Watching && event.zxid != Index(0) {
            out.emit(SubscriptionEvent::Changed(event.clone()));
        }
    }

    fn overflowed(&mut self, path: &str, out: &mut Out<SubscriptionEvent>) {
        if path == self.path && self.state == State::Watching {
            out.emit(SubscriptionEvent::Overflow);
        }
    }
}
