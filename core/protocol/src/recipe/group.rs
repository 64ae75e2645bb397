//! Group membership, compatible with kazoo's `Party`.
//!
//! Each member has an ephemeral znode under the group's path, whose name consists of 32 hexadecimal
//! digits and `__party__`, and whose data describes the member. A [`Member`] joins the group, and
//! rejoins if its session ends. A [`GroupWatcher`] reports the members after each change.
//!
//! A member rejoins under a new name, so applications that key data by name cannot confuse the two
//! incarnations, and a znode left over from the previous session causes no conflict.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, answer, create, delete, join, read};
pub use super::service::GroupMember;
use super::service::{Directory, DirectoryEvent, MARK};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{CreateMode, Error, ReadKind, Request, Response};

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
    /// There was no room for the znode, and the member waits before it tries again.
    Pausing,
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
    /// Whether it was a member before. The application then relies on its membership, so it must
    /// keep retrying.
    is_rejoining: bool,
    state: Joining,
}

impl Member {
    /// Creates a member that has not joined yet. `unique` is a random ID for its znode name, and
    /// `data` is visible to the other members.
    #[must_use]
    pub fn new(path: &str, unique: u128, data: Bytes) -> Self {
        Self {
            path: path.into(),
            data,
            unique,
            session: SessionId(0),
            wanted: false,
            is_rejoining: false,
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

    /// Joins in place of an earlier member. Like one that has lost its znode, it keeps trying while
    /// a quota or a full disk leaves no room.
    pub fn rejoin(&mut self, out: &mut Out<MemberEvent>) {
        self.is_rejoining = true;
        self.join(out);
    }

    /// Leaves the group. Emits [`MemberEvent::Left`].
    pub fn leave(&mut self, out: &mut Out<MemberEvent>) {
        (self.wanted, self.is_rejoining) = (false, false);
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
            (self.state, self.is_rejoining) = (Joining::Joined, true);
            out.emit(MemberEvent::Joined { token });
        } else {
            self.delete(out);
        }
    }

    fn refused(&mut self, error: Error, out: &mut Out<MemberEvent>) {
        match error {
            Error::QuotaExceeded if self.is_rejoining => {
                // The client delays a recipe's ping.
                out.ask(Request::Ping);
                self.state = Joining::Pausing;
            }
            Error::QuotaExceeded if !self.wanted => self.end(MemberEvent::Left, out),
            error => self.end(MemberEvent::Failed(error), out),
        }
    }

    fn end(&mut self, event: MemberEvent, out: &mut Out<MemberEvent>) {
        (self.wanted, self.is_rejoining) = (false, false);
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
        Some(Vec::new())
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
                Ensured::Failed(error) => self.refused(error, out),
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
            (Joining::Creating, Answer::No(error)) => self.refused(error, out),
            (Joining::Pausing, _) => self.anew(out),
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
            // Ignore a reply that does not match the current state.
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

/// An event from a [`GroupWatcher`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum GroupEvent {
    /// The full member list, sorted by name. Emitted initially, and whenever members join, leave or
    /// change their data. One that leaves again before its data is read is left out.
    Present(Vec<GroupMember>),
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

/// Watches the members of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupWatcher {
    directory: Directory,
}

impl GroupWatcher {
    /// Creates a watcher for the group at `path`, which does not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        let directory = Directory::new(path);
        Self { directory }
    }

    /// Returns the known members.
    pub fn present(&self) -> impl Iterator<Item = GroupMember> {
        self.directory.present()
    }

    /// Starts watching. Emits [`GroupEvent::Present`].
    pub fn call(&mut self, out: &mut Out<GroupEvent>) {
        out.nested(|inner| self.directory.look(inner));
    }
}

impl Recipe for GroupWatcher {
    type Event = GroupEvent;

    fn status(&self) -> RecipeStatus {
        self.directory.status()
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        self.directory.watched_paths()
    }

    fn handle(&mut self, event: &Event, out: &mut Out<GroupEvent>) {
        match out
            .nested(|inner| self.directory.handle(event, inner))
            .pop()
        {
            Some(DirectoryEvent::Failed(error)) => out.emit(GroupEvent::Failed(error)),
            Some(_) => out.emit(GroupEvent::Present(self.present().collect())),
            None => {}
        }
    }
}
