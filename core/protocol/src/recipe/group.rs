//! Group membership, compatible with kazoo's `Party`.
//!
//! Each member has an ephemeral znode under the group's path, whose name consists of 32 hexadecimal digits and
//! `__party__`, and whose data describes the member. A [`Member`] joins the group, and rejoins if its session ends. A
//! [`GroupWatcher`] watches the member list and reads the data of new members.
//!
//! A member rejoins under a new name, so applications that key data by name cannot confuse the two incarnations, and a
//! znode left over from the previous session causes no conflict.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;
use litemap::LiteMap;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, delete, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{CreateMode, Error, ReadKind, Response, WatchEvent};

/// The end of every member's name.
pub(super) const MARK: &str = "__party__";

/// An event from a [`Member`].
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum MemberEvent {
    /// The member is in the group.
    Joined {
        /// The zxid at which the member joined. Later members get higher tokens.
        token: Index,
    },
    /// The session may have expired, so the member may no longer be in the group.
    Suspended,
    /// The member is still in the group.
    Resumed,
    /// The session ended, or another client deleted the member's znode. The member rejoins.
    Lost,
    /// The member has left the group.
    Left,
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Joining {
    Idle,
    Creating,
    Ensuring(Ensure),
    /// The znode exists although the reply to its creation was lost: its owner is being read.
    Examining,
    Joined,
    Leaving,
    Stopped,
}

/// One member of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Member {
    path: String,
    data: Bytes,
    unique: u128,
    session: SessionId,
    wanted: bool,
    state: Joining,
}

impl Member {
    /// Creates a member that has not joined yet. `unique` is a random ID for its znode name, and `data` is visible to
    /// the other members.
    #[must_use]
    pub fn new(path: &str, unique: u128, data: Bytes) -> Self {
        Self {
            path: path.into(),
            data,
            unique,
            session: SessionId(0),
            wanted: false,
            state: Joining::Idle,
        }
    }

    /// The path of the member's znode.
    #[must_use]
    pub fn own_path(&self) -> String {
        join(&self.path, &format!("{:032x}{MARK}", self.unique))
    }

    /// Joins the group. Emits [`MemberEvent::Joined`].
    pub fn join(&mut self, out: &mut Out<MemberEvent>) {
        self.wanted = true;
        if self.state == Joining::Idle {
            self.create(out);
        }
    }

    /// Leaves the group. Emits [`MemberEvent::Left`].
    pub fn leave(&mut self, out: &mut Out<MemberEvent>) {
        self.wanted = false;
        // In any other state the member leaves after the next reply.
        if self.state == Joining::Joined {
            self.delete(out);
        }
    }

    fn create(&mut self, out: &mut Out<MemberEvent>) {
        out.ask(create(
            self.own_path(),
            self.data.clone(),
            CreateMode::Ephemeral,
        ));
        self.state = Joining::Creating;
    }

    fn delete(&mut self, out: &mut Out<MemberEvent>) {
        out.ask(delete(self.own_path()));
        self.state = Joining::Leaving;
    }

    /// Joins under a name that was never used.
    fn anew(&mut self, out: &mut Out<MemberEvent>) {
        if self.wanted {
            self.unique = self.unique.wrapping_add(1);
            self.create(out);
        } else {
            self.end(MemberEvent::Left, out);
        }
    }

    fn joined(&mut self, token: Index, out: &mut Out<MemberEvent>) {
        if self.wanted {
            self.state = Joining::Joined;
            out.emit(MemberEvent::Joined { token });
        } else {
            self.delete(out);
        }
    }

    fn end(&mut self, event: MemberEvent, out: &mut Out<MemberEvent>) {
        self.wanted = false;
        self.state = Joining::Idle;
        out.emit(event);
    }
}

impl Recipe for Member {
    type Event = MemberEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Joining::Idle => RecipeStatus::Idle,
            Joining::Joined => RecipeStatus::Holding { token: None },
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<MemberEvent>) {
        self.dispatch(event, out);
    }

    fn held_znode(&self) -> Option<String> {
        (self.state == Joining::Joined).then(|| self.own_path())
    }

    fn held_znode_deleted(&mut self, out: &mut Out<MemberEvent>) {
        out.emit(MemberEvent::Lost);
        self.anew(out);
    }
}

impl Steps for Member {
    fn connected(&mut self, session: SessionId, out: &mut Out<MemberEvent>) {
        self.session = session;
        if self.state == Joining::Stopped {
            // If the znode exists already, its owner is read next.
            self.create(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<MemberEvent>) {
        match (
            mem::replace(&mut self.state, Joining::Stopped),
            answer(outcome),
        ) {
            (Joining::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = Joining::Ensuring(ensure),
                Ensured::Done => self.create(out),
                Ensured::Failed(error) => self.end(MemberEvent::Failed(error), out),
                Ensured::Stopped => {}
            },
            (_, Answer::Not) => {}
            (Joining::Creating, Answer::Yes(Response::Created { stat, .. })) => {
                self.joined(stat.map_or(Index(0), |stat| stat.czxid), out);
            }
            (Joining::Creating, Answer::No(Error::NoNode)) => {
                self.state = Joining::Ensuring(Ensure::begin(&self.path, out));
            }
            (Joining::Creating, Answer::No(Error::NodeExists))
            | (Joining::Examining, Answer::Unknown) => {
                out.ask(read(ReadKind::Exists, self.own_path(), false));
                self.state = Joining::Examining;
            }
            (Joining::Creating, Answer::Unknown) => self.create(out),
            (Joining::Examining, Answer::Yes(Response::Stat(stat))) => {
                if stat.ephemeral_owner == self.session {
                    self.joined(stat.czxid, out);
                } else {
                    self.anew(out);
                }
            }
            (Joining::Examining, Answer::No(Error::NoNode)) => self.anew(out),
            (Joining::Leaving, Answer::Yes(_) | Answer::No(Error::NoNode)) => {
                out.emit(MemberEvent::Left);
                self.state = Joining::Idle;
                if self.wanted {
                    self.anew(out);
                }
            }
            (Joining::Leaving, Answer::Unknown) => self.delete(out),
            (_, Answer::No(error)) => self.end(MemberEvent::Failed(error), out),
            // A reply that fits no open request changes nothing.
            (state, _) => self.state = state,
        }
    }

    fn suspended(&mut self, out: &mut Out<MemberEvent>) {
        if self.state == Joining::Joined {
            out.emit(MemberEvent::Suspended);
        }
    }

    fn resumed(&mut self, out: &mut Out<MemberEvent>) {
        if self.state == Joining::Joined {
            out.emit(MemberEvent::Resumed);
        }
    }

    fn expired(&mut self, out: &mut Out<MemberEvent>) {
        if self.state == Joining::Joined {
            out.emit(MemberEvent::Lost);
        }
        if self.state != Joining::Idle {
            self.anew(out);
        }
    }

    fn closed(&mut self, out: &mut Out<MemberEvent>) {
        if self.state == Joining::Joined {
            self.end(MemberEvent::Left, out);
        }
    }
}

/// A member as other clients see it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMember {
    /// The name of the member's znode.
    pub name: String,
    /// The member's description, or the address of a service.
    pub data: Bytes,
    /// The zxid at which the member joined.
    pub token: Index,
}

/// An event from a [`GroupWatcher`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupEvent {
    /// The full member list, sorted by name. Emitted initially and whenever members join or leave.
    /// A member that joins and leaves again before its data is read is left out.
    Present(Vec<GroupMember>),
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Calling {
    Idle,
    Listing,
    /// The data of new members is being read, the last of these names first.
    Reading(Vec<String>),
    /// The group does not exist, and a watch for its creation is being registered.
    Looking,
    Waiting,
    Stopped,
}

/// Watches the members of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupWatcher {
    path: String,
    known: LiteMap<String, GroupMember>,
    /// The members in the last event.
    reported: Option<Vec<GroupMember>>,
    is_stale: bool,
    state: Calling,
}

impl GroupWatcher {
    /// Creates a watcher for the group at `path`, which does not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            path: path.into(),
            known: LiteMap::new(),
            reported: None,
            is_stale: false,
            state: Calling::Idle,
        }
    }

    /// Returns the members as of the last event.
    pub fn present(&self) -> impl Iterator<Item = &GroupMember> {
        self.reported.iter().flatten()
    }

    /// Starts watching. Emits [`GroupEvent::Present`].
    pub fn call(&mut self, out: &mut Out<GroupEvent>) {
        if self.state == Calling::Idle {
            self.list(out);
        }
    }

    fn list(&mut self, out: &mut Out<GroupEvent>) {
        self.is_stale = false;
        out.ask(read(ReadKind::Children, self.path.clone(), true));
        self.state = Calling::Listing;
    }

    fn look(&mut self, out: &mut Out<GroupEvent>) {
        self.is_stale = false;
        out.ask(read(ReadKind::Exists, self.path.clone(), true));
        self.state = Calling::Looking;
    }

    /// Reads the data of these new members. When all are read, tells the program.
    fn read_on(&mut self, names: Vec<String>, out: &mut Out<GroupEvent>) {
        match names.last() {
            Some(name) => {
                out.ask(read(ReadKind::Data, join(&self.path, name), false));
                self.state = Calling::Reading(names);
            }
            None => self.say(out),
        }
    }

    /// Reports the members even if they have changed again, because a busy group never settles.
    fn say(&mut self, out: &mut Out<GroupEvent>) {
        self.state = Calling::Waiting;
        let present: Vec<GroupMember> = self.known.values().cloned().collect();
        if self.reported.as_ref() != Some(&present) {
            self.reported = Some(present.clone());
            out.emit(GroupEvent::Present(present));
        }
        if self.is_stale {
            self.list(out);
        }
    }
}

impl Recipe for GroupWatcher {
    type Event = GroupEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Calling::Idle => RecipeStatus::Idle,
            Calling::Waiting => RecipeStatus::Waiting,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<GroupEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for GroupWatcher {
    fn connected(&mut self, _session: SessionId, out: &mut Out<GroupEvent>) {
        if self.state == Calling::Stopped {
            self.list(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<GroupEvent>) {
        match (
            mem::replace(&mut self.state, Calling::Stopped),
            answer(outcome),
        ) {
            (_, Answer::Not) => {}
            (Calling::Listing, Answer::Yes(Response::Children { names, .. })) => {
                let mut known = mem::take(&mut self.known);
                let mut fresh = Vec::new();
                for name in names.iter().filter(|name| name.contains(MARK)) {
                    match known.remove(name) {
                        Some(member) => drop(self.known.insert(name.clone(), member)),
                        None => fresh.push(name.clone()),
                    }
                }
                self.read_on(fresh, out);
            }
            (Calling::Listing, Answer::No(Error::NoNode)) => {
                self.known.clear();
                self.look(out);
            }
            (Calling::Reading(mut names), Answer::Yes(Response::Data { data, stat })) => {
                if let Some(name) = names.pop() {
                    let (data, token) = (data.clone().unwrap_or_default(), stat.czxid);
                    let member = GroupMember {
                        name: name.clone(),
                        data,
                        token,
                    };
                    self.known.insert(name, member);
                }
                self.read_on(names, out);
            }
            // The member has left since.
            (Calling::Reading(mut names), Answer::No(Error::NoNode)) => {
                names.pop();
                self.read_on(names, out);
            }
            (Calling::Reading(names), Answer::Unknown) => self.read_on(names, out),
            (Calling::Looking, Answer::No(Error::NoNode)) => self.say(out),
            (Calling::Looking, Answer::Yes(_)) | (Calling::Listing, Answer::Unknown) => {
                self.list(out);
            }
            (Calling::Looking, Answer::Unknown) => self.look(out),
            (_, Answer::No(error)) => {
                self.state = Calling::Idle;
                out.emit(GroupEvent::Failed(error));
            }
            // A reply that fits no open request changes nothing.
            (state, _) => self.state = state,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<GroupEvent>) {
        if event.path == self.path {
            self.is_stale = true;
            if self.state == Calling::Waiting {
                self.list(out);
            }
        }
    }

    fn expired(&mut self, out: &mut Out<GroupEvent>) {
        // The watch is gone with the session.
        if self.state == Calling::Waiting {
            self.list(out);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::request::{EventKind, Reply, Stat};

    fn reply(watcher: &mut GroupWatcher, result: Result<Response, Error>) -> Out<GroupEvent> {
        let (mut out, zxid) = (Out::default(), Index(0));
        watcher.answered(&Outcome::Answered(Reply { zxid, result }), &mut out);
        out
    }

    #[test]
    fn members_are_reported_although_they_change_during_every_read() {
        let mut watcher = GroupWatcher::new("/g");
        watcher.call(&mut Out::default());
        let change = WatchEvent {
            kind: EventKind::NodeChildrenChanged,
            path: "/g".into(),
            zxid: Index(0),
        };
        for round in 0..3 {
            let (stays, leaves) = (format!("a{round}{MARK}"), format!("b{round}{MARK}"));
            let (names, stat) = ([stays.clone(), leaves].into(), Stat::default());
            reply(&mut watcher, Ok(Response::Children { names, stat }));
            watcher.fired(&change, &mut Out::default());
            reply(&mut watcher, Err(Error::NoNode));
            let out = reply(&mut watcher, Ok(Response::Data { data: None, stat }));
            let member = GroupMember {
                name: stays,
                data: Bytes::new(),
                token: stat.czxid,
            };
            assert_eq!(out.events, [GroupEvent::Present([member].into())]);
            assert_eq!(out.requests, [read(ReadKind::Children, "/g".into(), true)]);
        }
    }
}
