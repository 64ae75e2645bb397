//! Service discovery.
//!
//! Each instance of a service is a [`Member`](super::group::Member) of the service's group, with
//! its address as the data. The layout matches kazoo's `Party`. A [`Directory`] tracks all
//! instances and reports each change.
//!
//! A directory is a [`Cache`] of the members' znodes, so a change costs only that member's bytes.

use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use super::cache::{Cache, CacheEvent, TreeChange, Znode};
use super::steps::{Out, Recipe, RecipeStatus};
use crate::client::Event;
use crate::request::Error;
use crate::service::path;

/// The end of every member's name.
pub(super) const MARK: &str = "__party__";

/// A member as other clients see it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct GroupMember {
    /// The name of the member's znode.
    pub name: String,
    /// The member's description, or the address of a service.
    pub data: Bytes,
    /// The zxid at which the member joined.
    pub token: u64,
}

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

/// Watches the servers of a service.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Directory {
    cache: Cache,
}

impl Directory {
    /// Creates a directory for the service at `path`, which does not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        let cache = Cache::of_children(path, MARK);
        Self { cache }
    }

    /// The known servers, sorted by name.
    pub fn present(&self) -> impl Iterator<Item = GroupMember> {
        let members = self.cache.below(self.cache.root());
        members.map(|(path, znode)| member(path, znode))
    }

    /// The addresses of the known servers.
    pub fn addresses(&self) -> impl Iterator<Item = &Bytes> {
        let members = self.cache.below(self.cache.root());
        members.map(|(_, znode)| &znode.data)
    }

    /// Starts watching. Emits [`DirectoryEvent::All`].
    pub fn look(&mut self, out: &mut Out<DirectoryEvent>) {
        self.drive(Cache::follow, out);
    }

    /// Reads the servers once, without a watch. Emits [`DirectoryEvent::All`].
    pub fn load(&mut self, out: &mut Out<DirectoryEvent>) {
        self.drive(Cache::load, out);
    }

    fn drive(
        &mut self,
        act: impl FnOnce(&mut Cache, &mut Out<CacheEvent>),
        out: &mut Out<DirectoryEvent>,
    ) {
        let events = out.nested(|inner| act(&mut self.cache, inner));
        let events = events.into_iter().filter_map(|event| self.translate(event));
        out.events.extend(events);
    }

    fn translate(&self, event: CacheEvent) -> Option<DirectoryEvent> {
        let member =
            |path: String, znode| (path != self.cache.root()).then(|| member(&path, &znode));
        match event {
            CacheEvent::Loaded => Some(DirectoryEvent::All(self.present().collect())),
            CacheEvent::Change(TreeChange::Added(path, znode)) => {
                member(path, znode).map(DirectoryEvent::Came)
            }
            CacheEvent::Change(TreeChange::Changed(path, znode)) => {
                member(path, znode).map(DirectoryEvent::Changed)
            }
            CacheEvent::Change(TreeChange::Removed(path, znode)) => {
                member(path, znode).map(DirectoryEvent::Went)
            }
            CacheEvent::Failed(error) => Some(DirectoryEvent::Failed(error)),
        }
    }
}

fn member(path: &str, znode: &Znode) -> GroupMember {
    GroupMember {
        name: path::name(path).into(),
        data: znode.data.clone(),
        token: znode.stat.czxid.0,
    }
}

impl Recipe for Directory {
    type Event = DirectoryEvent;

    fn status(&self) -> RecipeStatus {
        self.cache.status()
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        self.cache.watched_paths()
    }

    fn handle(&mut self, event: &Event, out: &mut Out<DirectoryEvent>) {
        self.drive(|cache, out| cache.handle(event, out), out);
    }
}
