//! Service discovery.
//!
//! Each instance of a service is a [`Member`](super::group::Member) of the service's group, with its address as the
//! data. The layout matches kazoo's `Party`. A [`Directory`] tracks all instances and reports each change.
//!
//! A [`GroupWatcher`](super::group::GroupWatcher) rereads the whole list on every change, which costs n * n reads when
//! n members join in turn and n clients are watching. A directory instead sets one persistent recursive watch, and
//! reads only the member named in each event. It reads the whole list only at startup and when it may have missed
//! events.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use litemap::LiteMap;

use super::group::{GroupMember, MARK};
use super::requests::{Answer, answer, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::SessionId;
use crate::client::{Event, Outcome};
use crate::request::{
    Error, EventKind, List, Listed, ReadKind, Request, Response, WatchEvent, WatchMode,
};

/// Members in one page of the list.
const PAGE: u32 = 1_000;

/// An event from a [`Directory`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum DirectoryEvent {
    /// The initial set of servers, sorted by name. Emitted once, as the first event.
    All(Vec<GroupMember>),
    /// A server was registered.
    Came(GroupMember),
    /// A server changed its address.
    Changed(GroupMember),
    /// A server was deregistered, or its session expired.
    Went(GroupMember),
    /// The cluster replied with an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum State {
    Idle,
    /// The watch is being registered.
    Watching,
    /// A page of the list is being read. Holds the members of earlier pages.
    Listing(LiteMap<String, GroupMember>),
    /// The data of this member is being read.
    Reading(String),
    Waiting,
    Stopped,
}

/// Watches the servers of a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Directory {
    path: String,
    known: LiteMap<String, GroupMember>,
    /// Whether the program has got `All`.
    has_reported: bool,
    /// New and changed members whose data must be read.
    unread: BTreeSet<String>,
    /// Whether events may have been missed, so that the whole list must be read.
    is_stale: bool,
    state: State,
}

impl Directory {
    /// Creates a directory for the service at `path`, which does not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            known: LiteMap::new(),
            has_reported: false,
            unread: BTreeSet::new(),
            is_stale: false,
            state: State::Idle,
        }
    }

    /// The known servers, by name.
    pub fn present(&self) -> impl Iterator<Item = &GroupMember> {
        self.known.values()
    }

    /// Starts watching. Emits [`DirectoryEvent::All`].
    pub fn look(&mut self, out: &mut Out<DirectoryEvent>) {
        if self.state == State::Idle {
            self.watch(out);
        }
    }

    /// Registers the watch before the list is read, so that no change is missed.
    fn watch(&mut self, out: &mut Out<DirectoryEvent>) {
        out.ask(Request::AddWatch {
            path: self.path.clone(),
            mode: WatchMode::Recursive,
            since: None,
        });
        self.state = State::Watching;
    }

    fn list(&mut self, out: &mut Out<DirectoryEvent>) {
        self.is_stale = false;
        self.unread.clear();
        self.page(String::new(), out);
        self.state = State::Listing(LiteMap::new());
    }

    fn page(&self, after: String, out: &mut Out<DirectoryEvent>) {
        out.ask(Request::List(List {
            path: self.path.clone(),
            after,
            prefix: String::new(),
            limit: PAGE,
            data: true,
            latest: false,
        }));
    }

    /// Reads the next new or changed member, or waits if there is none.
    fn go_on(&mut self, out: &mut Out<DirectoryEvent>) {
        if self.is_stale {
            self.list(out);
        } else if let Some(name) = self.unread.pop_first() {
            out.ask(read(ReadKind::Data, join(&self.path, &name), false));
            self.state = State::Reading(name);
        } else {
            self.state = State::Waiting;
        }
    }

    fn listed(&mut self, found: LiteMap<String, GroupMember>, out: &mut Out<DirectoryEvent>) {
        if !mem::replace(&mut self.has_reported, true) {
            out.emit(DirectoryEvent::All(found.values().cloned().collect()));
            self.known = found;
        } else {
            let gone = self.known.keys().filter(|name| !found.contains_key(*name));
            for name in gone.cloned().collect::<Vec<_>>() {
                self.went(&name, out);
            }
            for member in found.into_iter().map(|(_, member)| member) {
                self.is_there(member, out);
            }
        }
        self.go_on(out);
    }

    fn is_there(&mut self, member: GroupMember, out: &mut Out<DirectoryEvent>) {
        match self.known.insert(member.name.clone(), member.clone()) {
            None => out.emit(DirectoryEvent::Came(member)),
            Some(before) if before != member => out.emit(DirectoryEvent::Changed(member)),
            Some(_) => {}
        }
    }

    fn went(&mut self, name: &str, out: &mut Out<DirectoryEvent>) {
        if let Some(member) = self.known.remove(name) {
            out.emit(DirectoryEvent::Went(member));
        }
    }
}

fn member(child: &Listed) -> GroupMember {
    GroupMember {
        name: child.name.clone(),
        data: child.data.clone().unwrap_or_default(),
        token: child.stat.czxid,
    }
}

impl Recipe for Directory {
    type Event = DirectoryEvent;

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

    fn handle(&mut self, event: &Event, out: &mut Out<DirectoryEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Directory {
    fn connected(&mut self, _session: SessionId, out: &mut Out<DirectoryEvent>) {
        if self.state == State::Stopped {
            self.watch(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<DirectoryEvent>) {
        match (
            mem::replace(&mut self.state, State::Stopped),
            answer(outcome),
        ) {
            (_, Answer::Not) => {}
            (State::Watching, Answer::Yes(_)) => self.list(out),
            (State::Watching, Answer::Unknown) => self.watch(out),
            (State::Listing(mut found), Answer::Yes(Response::Page { znodes, more, .. })) => {
                let members = znodes.iter().filter(|child| child.name.contains(MARK));
                found.extend(members.map(|child| (child.name.clone(), member(child))));
                match znodes.last().filter(|_| *more) {
                    Some(last) => {
                        self.page(last.name.clone(), out);
                        self.state = State::Listing(found);
                    }
                    None => self.listed(found, out),
                }
            }
            (State::Listing(_), Answer::No(Error::NoNode)) => self.listed(LiteMap::new(), out),
            (State::Listing(_), Answer::Unknown) => self.list(out),
            (State::Reading(name), Answer::Yes(Response::Data { data, stat })) => {
                let (data, token) = (data.clone().unwrap_or_default(), stat.czxid);
                self.is_there(GroupMember { name, data, token }, out);
                self.go_on(out);
            }
            (State::Reading(name), Answer::No(Error::NoNode)) => {
                self.went(&name, out);
                self.go_on(out);
            }
            (State::Reading(name), Answer::Unknown) => {
                self.unread.insert(name);
                self.go_on(out);
            }
            (_, Answer::No(error)) => {
                self.state = State::Idle;
                out.emit(DirectoryEvent::Failed(error));
            }
            // A reply that fits no open request changes nothing.
            (state, _) => self.state = state,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<DirectoryEvent>) {
        let below = event.path.strip_prefix(&*self.path);
        let Some(name) = below.and_then(|rest| rest.strip_prefix('/')) else {
            return;
        };
        if name.contains('/') || !name.contains(MARK) {
            return;
        }
        match event.kind {
            EventKind::NodeDeleted => {
                self.unread.remove(name);
                if let State::Listing(found) = &mut self.state {
                    found.remove(name);
                }
                // The server may repeat an event after a new connection, when the name exists again.
                if self
                    .known
                    .get(name)
                    .is_some_and(|member| member.token < event.zxid)
                {
                    self.went(name, out);
                }
            }
            _ => drop(self.unread.insert(name.into())),
        }
        if self.state == State::Waiting {
            self.go_on(out);
        }
    }

    fn overflowed(&mut self, path: &str, out: &mut Out<DirectoryEvent>) {
        if path == self.path {
            self.is_stale = true;
            if self.state == State::Waiting {
                self.go_on(out);
            }
        }
    }

    fn expired(&mut self, out: &mut Out<DirectoryEvent>) {
        // The watch is gone with the session.
        if self.state == State::Waiting {
            self.watch(out);
        }
    }
}
