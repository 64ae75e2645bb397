//! The watches that a server must hold for one connection, and the events that it must send.

use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::model::Model;
use super::tree::{Change, is_below};
use super::user::User;
use crate::base::id::Index;
use crate::request::{Acl, EventKind, SetWatches, WatchEvent, WatchKind, WatchMode};
use crate::sim::HardPaths;

/// The position after a transaction, or after this many of its changes.
#[derive(Clone, Copy)]
pub(super) struct Position {
    pub(super) zxid: Index,
    pub(super) seen: Option<u32>,
}

impl Position {
    /// The last transaction that the client has seen in full.
    const fn completed(self) -> Index {
        match self.seen {
            Some(_) => Index(self.zxid.0.saturating_sub(1)),
            None => self.zxid,
        }
    }
}

/// Paths, each with the discriminant of a [`WatchKind`].
#[derive(Default)]
struct Table(BTreeSet<(u8, String)>);

impl Table {
    fn insert(&mut self, kind: WatchKind, path: &str) {
        self.0.insert((kind as u8, path.into()));
    }

    fn has(&self, kind: WatchKind, path: &str) -> bool {
        self.0.iter().any(|watch| is_meant(watch, kind, path))
    }

    /// Returns whether there was such a watch.
    fn remove(&mut self, kind: WatchKind, path: &str) -> bool {
        let before = self.0.len();
        self.0.retain(|watch| !is_meant(watch, kind, path));
        self.0.len() < before
    }

    fn has_persistent_watch_for(&self, change: &Change) -> bool {
        let covers = |(kind, path): &(u8, String)| {
            *kind == WatchKind::Recursive as u8
                && (change.path == *path || is_below(&change.path, path))
        };
        self.has(WatchKind::Persistent, &change.path)
            || change.kind != EventKind::NodeChildrenChanged && self.0.iter().any(covers)
    }
}

fn is_meant(watch: &(u8, String), kind: WatchKind, path: &str) -> bool {
    (kind == WatchKind::Any || watch.0 == kind as u8) && watch.1 == path
}

pub(super) const fn kind_of(mode: WatchMode) -> WatchKind {
    match mode {
        WatchMode::Persistent => WatchKind::Persistent,
        WatchMode::Recursive => WatchKind::Recursive,
    }
}

pub(super) struct Watches {
    user: User,
    /// Whether deletions are also reported to those who may list the parent.
    is_native: bool,
    /// Whether the connection has no session, so that a renewal does not wake it.
    is_poll: bool,
    table: Table,
    /// The state that the connection has reached.
    pub(super) zxid: Index,
    /// The events that must arrive before the next reply.
    pub(super) due: Vec<WatchEvent>,
}

impl Watches {
    pub(super) fn new(user: User, is_native: bool, is_poll: bool, zxid: Index) -> Self {
        Self {
            user,
            is_native,
            is_poll,
            table: Table::default(),
            zxid,
            due: Vec::new(),
        }
    }

    pub(super) fn add(&mut self, kind: WatchKind, path: &str) {
        self.table.insert(kind, path);
    }

    pub(super) fn has(&self, kind: WatchKind, path: &str) -> bool {
        self.table.has(kind, path)
    }

    pub(super) fn remove(&mut self, kind: WatchKind, path: &str) -> bool {
        self.table.remove(kind, path)
    }

    /// Fires the watches for all changes up to a zxid.
    pub(super) fn advance(&mut self, model: &Model, until: Index, hard_paths: &mut HardPaths) {
        for (zxid, _, change) in model.changes(self.zxid, until) {
            let (path, is_delete) = (&change.path, change.kind == EventKind::NodeDeleted);
            let is_of_children = change.kind == EventKind::NodeChildrenChanged;
            let data = !is_of_children && self.remove(WatchKind::Data, path);
            let child = (is_of_children || is_delete) && self.remove(WatchKind::Children, path);
            hard_paths.deletes_of_znodes_with_child_watches += u64::from(is_delete && child);
            let is_watched = data || child || self.table.has_persistent_watch_for(change);
            if is_watched && !(self.is_poll && change.is_renewal) {
                self.notify(zxid, change);
            }
        }
        self.zxid = until;
    }

    /// A one-shot watch of an earlier connection fires if it has missed a change, and is registered
    /// otherwise. The server knows that from the Stat; the model looks at the changes themselves.
    pub(super) fn restore_one_shot(
        &mut self,
        model: &Model,
        had: &SetWatches,
        since: Position,
        hard_paths: &mut HardPaths,
    ) {
        use EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};

        let now = self.zxid;
        let exists = |path: &str| model.at(now).tree.get(path).is_some();
        let missed = |path: &str, kind| {
            if !exists(path) {
                return Some(NodeDeleted);
            }
            // A znode that was created again has other data and other children.
            let mut changes = model.changes(since.completed(), now);
            let has_changed = changes.any(|(_, _, change)| {
                change.path == path && [kind, NodeCreated].contains(&change.kind)
            });
            has_changed.then_some(kind)
        };
        let data = had.data.iter();
        let data = data.map(|path| (WatchKind::Data, path, missed(path, NodeDataChanged)));
        let exist = had.exist.iter();
        let exist = exist.map(|path| (WatchKind::Data, path, exists(path).then_some(NodeCreated)));
        let child = had.child.iter();
        let child =
            child.map(|path| (WatchKind::Children, path, missed(path, NodeChildrenChanged)));
        for (kind, path, event) in data.chain(exist).chain(child) {
            if let Some(event) = event {
                hard_paths.one_shot_watches_fired_by_a_reconnect += 1;
                self.notify_without_zxid(event, path);
            } else {
                hard_paths.one_shot_watches_kept_across_a_reconnect += 1;
                self.add(kind, path);
            }
        }
    }

    /// Sends the events that these persistent watches have missed.
    pub(super) fn replay(
        &mut self,
        model: &Model,
        watches: &[(WatchKind, &str)],
        since: Position,
        hard_paths: &mut HardPaths,
    ) {
        let mut table = Table::default();
        for (kind, path) in watches {
            table.insert(*kind, path);
        }
        for (zxid, position, change) in model.changes(since.completed(), self.zxid) {
            if !table.has_persistent_watch_for(change) {
                continue;
            }
            if zxid == since.zxid && Some(position) <= since.seen {
                hard_paths.watches_resumed_inside_a_transaction += 1;
            } else {
                self.notify(zxid, change);
            }
        }
    }

    /// Sends what the Stat of a watched znode proves, for a server whose history is too short.
    pub(super) fn summarize(&mut self, model: &Model, watch: (WatchKind, &str), since: Position) {
        let (kind, path) = watch;
        let Some(znode) = model.at(self.zxid).tree.get(path) else {
            return;
        };
        let (stat, since) = (znode.stat, since.completed());
        if stat.czxid > since {
            self.notify_without_zxid(EventKind::NodeCreated, path);
        } else if stat.mzxid > since {
            self.notify_without_zxid(EventKind::NodeDataChanged, path);
        }
        if kind == WatchKind::Persistent && stat.pzxid > since.max(stat.czxid) {
            self.notify_without_zxid(EventKind::NodeChildrenChanged, path);
        }
    }

    fn notify(&mut self, zxid: Index, change: &Change) {
        let of_parent = change.parent_acl.iter().filter(|_| self.is_native);
        if of_parent
            .chain([&change.acl])
            .any(|acl| self.user.may(Acl::READ, acl))
        {
            let (kind, path) = (change.kind, change.path.clone());
            self.due.push(WatchEvent { kind, path, zxid });
        }
    }

    fn notify_without_zxid(&mut self, kind: EventKind, path: &str) {
        let (path, zxid) = (path.into(), Index(0));
        self.due.push(WatchEvent { kind, path, zxid });
    }
}
