//! Finds out who leads an [election](super::election), without standing in it.

use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use super::contender::contenders;
use super::group::GroupMember;
use super::requests::{Answer, answer, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::SessionId;
use crate::client::{Event, Outcome};
use crate::request::{Error, EventKind, Read, ReadKind, Request, Response, WatchEvent};
use crate::service::path;

/// The leader's znode, if there is a leader.
pub type LeaderEvent = Result<Option<GroupMember>, Error>;

#[derive(Clone, PartialEq, Debug)]
enum State {
    Idle,
    Listing,
    /// The election's path is missing, and is being watched.
    Probing,
    Reading(String),
    Waiting,
    Stopped,
}

/// Reports the leader of an election, once or after each change.
#[derive(Clone, Debug)]
pub struct LeaderWatcher {
    path: String,
    follows: bool,
    reported: Option<Option<GroupMember>>,
    is_stale: bool,
    state: State,
}

impl LeaderWatcher {
    /// Creates an idle watcher. Unless it `follows` changes, it sets no watch.
    #[must_use]
    pub fn new(path: &str, follows: bool) -> Self {
        Self {
            path: path.into(),
            follows,
            reported: None,
            is_stale: false,
            state: State::Idle,
        }
    }

    /// Looks for the leader.
    pub fn start(&mut self, out: &mut Out<LeaderEvent>) {
        self.is_stale = false;
        out.ask(self.read(ReadKind::Children));
        self.state = State::Listing;
    }

    fn read(&self, kind: ReadKind) -> Request {
        let (path, watch) = (self.path.clone(), self.follows);
        Request::Latest(Read { kind, path, watch })
    }

    fn report(&mut self, leader: Option<GroupMember>, out: &mut Out<LeaderEvent>) {
        if self.reported.as_ref() != Some(&leader) {
            self.reported = Some(leader.clone());
            out.emit(Ok(leader));
        }
        if self.follows && self.is_stale {
            self.start(out);
        } else if self.follows {
            self.state = State::Waiting;
        }
    }

    fn changed(&mut self, out: &mut Out<LeaderEvent>) {
        self.is_stale = true;
        if self.state == State::Waiting {
            self.start(out);
        }
    }
}

impl Recipe for LeaderWatcher {
    type Event = LeaderEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            State::Waiting => RecipeStatus::Waiting,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<LeaderEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for LeaderWatcher {
    fn connected(&mut self, _session: SessionId, out: &mut Out<LeaderEvent>) {
        if self.state == State::Stopped {
            self.start(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<LeaderEvent>) {
        match (mem::replace(&mut self.state, State::Idle), answer(outcome)) {
            (_, Answer::Not) => self.state = State::Stopped,
            (State::Listing, Answer::Yes(Response::Children { names, .. })) => {
                let Some(&name) = contenders(names).first() else {
                    return self.report(None, out);
                };
                out.ask(read(ReadKind::Data, join(&self.path, name), self.follows));
                self.state = State::Reading(name.clone());
            }
            (State::Listing, Answer::No(Error::NoNode)) => {
                out.ask(self.read(ReadKind::Exists));
                self.state = State::Probing;
            }
            (State::Probing, Answer::No(Error::NoNode)) => self.report(None, out),
            (State::Reading(name), Answer::Yes(Response::Data { data, stat })) => {
                let (data, token) = (data.clone().unwrap_or_default(), stat.czxid.0);
                self.report(Some(GroupMember { name, data, token }), out);
            }
            (_, Answer::Yes(_) | Answer::Unknown | Answer::No(Error::NoNode)) => self.start(out),
            (_, Answer::No(error)) => out.emit(Err(error)),
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<LeaderEvent>) {
        let is_new_data = event.kind == EventKind::NodeDataChanged;
        if event.path == self.path || is_new_data && path::parent(&event.path) == self.path {
            self.changed(out);
        }
    }

    fn expired(&mut self, out: &mut Out<LeaderEvent>) {
        self.changed(out);
    }
}
