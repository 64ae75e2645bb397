//! The watches of the connections of one node. Watches are local to the node and not replicated.
//!
//! As in ZooKeeper there are tables for data watches and for child watches; two more tables hold
//! persistent watches. Each watch is stored in two maps: by path, for changes, and by connection,
//! for closed connections.

use alloc::sync::Arc;
use alloc::vec::Vec;
use core::{iter, str};

use crate::base::id::{ConnId, Index};
use crate::base::map::{Item, Key, Map};
use crate::request::{Acl, EventKind, ReadKind, WatchEvent, WatchKind, WatchMode};
use crate::service::command::Change;
use crate::service::path;

pub(crate) mod history;

/// The watches of one node. A clone shares everything.
#[derive(Clone)]
pub struct Watches {
    by_path: Map<Entry>,
    by_conn: Map<Entry>,
    /// The number of recursive watches. If it is 0, a change need not check the ancestors of its
    /// path.
    recursive: usize,
}

/// The table of a watch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Table {
    /// One-shot watches for a znode itself.
    Data = 0,
    /// One-shot watches for the list of a znode's children.
    Child = 1,
    /// Persistent watches, which fire for the znode and for the list of its children.
    Persistent = 2,
    /// Persistent recursive watches, which fire for the znode and for all znodes below it.
    Recursive = 3,
}

impl Table {
    const ALL: [Self; 4] = [Self::Data, Self::Child, Self::Persistent, Self::Recursive];

    pub(crate) const fn is_one_shot(self) -> bool {
        matches!(self, Self::Data | Self::Child)
    }

    const fn kind(self) -> WatchKind {
        match self {
            Self::Data => WatchKind::Data,
            Self::Child => WatchKind::Children,
            Self::Persistent => WatchKind::Persistent,
            Self::Recursive => WatchKind::Recursive,
        }
    }
}

/// A watch, as a key of one of the two maps.
///
/// In `by_path` the number is the table, and the bytes are the path, a NUL and the eight bytes of
/// the connection. In `by_conn` the number is the connection, and the bytes are the path, a NUL and
/// the byte of the table.
#[derive(Clone)]
struct Entry {
    first: u64,
    rest: Arc<[u8]>,
}

impl Default for Watches {
    fn default() -> Self {
        Self::new()
    }
}

impl Watches {
    /// No watches.
    #[must_use]
    pub fn new() -> Self {
        Self {
            by_path: Map::new(),
            by_conn: Map::new(),
            recursive: 0,
        }
    }

    /// Registers the one-shot watch of a read of this kind. Registering it twice has no further
    /// effect.
    pub fn add(&mut self, conn: ConnId, kind: ReadKind, path: &str) {
        match kind {
            ReadKind::Exists | ReadKind::Data => self.put(conn, Table::Data, path),
            ReadKind::Children => self.put(conn, Table::Child, path),
            ReadKind::Acl | ReadKind::Descendants | ReadKind::Ephemerals => {}
        }
    }

    /// Registers a persistent watch.
    pub fn add_persistent(&mut self, conn: ConnId, mode: WatchMode, path: &str) {
        match mode {
            WatchMode::Persistent => self.put(conn, Table::Persistent, path),
            WatchMode::Recursive => self.put(conn, Table::Recursive, path),
        }
    }

    /// Whether a connection has a watch of this kind on exactly this path.
    #[must_use]
    pub fn has(&self, conn: ConnId, kind: WatchKind, path: &str) -> bool {
        let has = |table| self.by_conn.get(Entry::by_conn(conn, path, table).key());
        tables(kind).any(|table| has(table).is_some())
    }

    /// The tables and paths whose watches a change fires, if they have any.
    pub(crate) fn fired_by<'a>(
        &self,
        change: &'a Change,
    ) -> impl Iterator<Item = (Table, &'a str)> {
        let path = &*change.path;
        let tables: &[Table] = match change.kind {
            EventKind::NodeCreated | EventKind::NodeDataChanged => {
                &[Table::Data, Table::Persistent]
            }
            EventKind::NodeChildrenChanged => &[Table::Child, Table::Persistent],
            EventKind::NodeDeleted => &[Table::Data, Table::Child, Table::Persistent],
        };
        let above = self.ancestors(change).map(|path| (Table::Recursive, path));
        let all = tables.iter().map(move |table| (*table, path)).chain(above);
        all.filter(|(table, path)| self.watchers(*table, path).next().is_some())
    }

    /// The cost of looking up the watches of a change.
    pub(crate) fn cost_of(&self, change: &Change) -> u64 {
        1 + (self.ancestors(change).count() / 8 + change.path.len() / 1_024) as u64
    }

    /// The paths on which a recursive watch would fire for a change.
    fn ancestors<'a>(&self, change: &'a Change) -> impl Iterator<Item = &'a str> + use<'a> {
        let is_heard = self.recursive != 0 && change.kind != EventKind::NodeChildrenChanged;
        let parent = |path: &&'a str| (*path != "/").then(|| path::parent(path));
        iter::successors(is_heard.then_some(&*change.path), parent)
    }

    /// Up to `most` connections with a watch of this table on this path. This removes their
    /// one-shot watches.
    pub(crate) fn take_watchers(&mut self, table: Table, path: &str, most: usize) -> Vec<ConnId> {
        let conns = Vec::from_iter(self.watchers(table, path).take(most));
        if table.is_one_shot() {
            for &conn in &conns {
                self.take_one(conn, table, path);
            }
        }
        conns
    }

    /// Removes the watches of this kind on exactly this path, and returns whether there were any.
    pub fn remove(&mut self, conn: ConnId, kind: WatchKind, path: &str) -> bool {
        let mut any = false;
        for table in tables(kind) {
            any |= self.take_one(conn, table, path);
        }
        any
    }

    /// Removes all watches of a connection.
    pub fn forget(&mut self, conn: ConnId) {
        self.forget_some(conn, usize::MAX);
    }

    /// Removes up to `limit` watches of a connection, and returns how many it removed.
    pub(crate) fn forget_some(&mut self, conn: ConnId, limit: usize) -> usize {
        let entries: Vec<Entry> = self.entries_of(conn).take(limit).cloned().collect();
        for (path, table) in entries.iter().filter_map(Entry::path_and_table) {
            self.take_one(conn, table, path);
        }
        entries.len()
    }

    /// Fires the watches for `change`: removes the one-shot watches, and emits one event for each
    /// connection, ordered by connection. Connections with a data watch on a deleted znode come
    /// before those with only a child watch.
    pub fn fire(&mut self, change: &Change, zxid: Index, out: &mut impl FnMut(ConnId, WatchEvent)) {
        if self.is_empty() {
            return;
        }
        let mut conns = Vec::new();
        let mut of_children = Vec::new();
        for (table, path) in Vec::from_iter(self.fired_by(change)) {
            let is_later = table == Table::Child && change.kind == EventKind::NodeDeleted;
            let list = if is_later {
                &mut of_children
            } else {
                &mut conns
            };
            list.append(&mut self.take_watchers(table, path, usize::MAX));
        }
        conns.sort_unstable();
        conns.dedup();
        of_children.retain(|conn| conns.binary_search(conn).is_err());
        for conn in conns.into_iter().chain(of_children) {
            out(conn, change.event(zxid));
        }
    }

    /// The number of watches.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.by_path.len()
    }

    /// The number of watches of a connection.
    #[must_use]
    pub fn count_of(&self, conn: ConnId) -> usize {
        let rank = |first| self.by_conn.rank(Key::least(first));
        rank(conn.0 + 1) - rank(conn.0)
    }

    /// Whether there are no watches.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The watches of a connection: the path and the kind of each.
    pub fn of(&self, conn: ConnId) -> impl Iterator<Item = (&str, WatchKind)> {
        self.entries_of(conn)
            .filter_map(Entry::path_and_table)
            .map(|(path, table)| (path, table.kind()))
    }

    /// The entries of a connection in `by_conn`.
    fn entries_of(&self, conn: ConnId) -> impl Iterator<Item = &Entry> {
        let from_there = self.by_conn.range(Key::least(conn.0));
        from_there.take_while(move |entry| entry.first == conn.0)
    }

    fn put(&mut self, conn: ConnId, table: Table, path: &str) {
        // No znode can have such a path, and a NUL ends the path in `by_path`.
        if path.contains('\0') {
            return;
        }
        let old = self.by_path.insert(Entry::by_path(table, path, conn));
        self.by_conn.insert(Entry::by_conn(conn, path, table));
        self.recursive += usize::from(table == Table::Recursive && old.is_none());
    }

    fn take_one(&mut self, conn: ConnId, table: Table, path: &str) -> bool {
        let old = self.by_path.remove(Entry::by_path(table, path, conn).key());
        self.by_conn.remove(Entry::by_conn(conn, path, table).key());
        self.recursive -= usize::from(table == Table::Recursive && old.is_some());
        old.is_some()
    }

    /// The connections with a watch of this table on this path, in ascending order.
    fn watchers(&self, table: Table, path: &str) -> impl Iterator<Item = ConnId> {
        let (first, rest) = (table as u64, path.as_bytes());
        // The NUL after a path sorts before any longer path.
        self.by_path
            .range(Key { first, rest })
            .map_while(move |entry| {
                let conn = entry
                    .rest
                    .strip_prefix(rest)?
                    .strip_prefix(&[0])?
                    .try_into()
                    .ok()?;
                (entry.first == first).then(|| ConnId(u64::from_be_bytes(conn)))
            })
    }
}

/// The kind of client that a watch belongs to.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Audience {
    ZooKeeper,
    /// A session on our own protocol.
    Native,
    /// An HTTP request that waits for a change.
    Poll,
}

impl Change {
    /// Whether a client is notified. As in ZooKeeper, it must be allowed to read the znode. Our own
    /// protocols also report a deletion to those who may list the parent, or a cache would keep a
    /// znode that was protected first. A long poll is not woken by a renewal.
    pub(crate) fn is_visible(
        &self,
        audience: Audience,
        mut may_read: impl FnMut(&Arc<[Acl]>) -> bool,
    ) -> bool {
        if self.is_renewal && audience == Audience::Poll {
            return false;
        }
        self.acl.as_ref().is_none_or(&mut may_read)
            || self.kind == EventKind::NodeDeleted
                && audience != Audience::ZooKeeper
                && self.parent_acl.as_ref().is_none_or(may_read)
    }

    /// The event of this change in the entry at `zxid`.
    pub(crate) fn event(&self, zxid: Index) -> WatchEvent {
        let (kind, path) = (self.kind, self.path.clone());
        WatchEvent { kind, path, zxid }
    }
}

fn tables(kind: WatchKind) -> impl Iterator<Item = Table> {
    let is_meant = move |table: &Table| kind == WatchKind::Any || kind == table.kind();
    Table::ALL.into_iter().filter(is_meant)
}

impl Entry {
    fn by_path(table: Table, path: &str, conn: ConnId) -> Self {
        let rest = [path.as_bytes(), &[0], &conn.0.to_be_bytes()].concat();
        Self {
            first: table as u64,
            rest: rest.into(),
        }
    }

    fn by_conn(conn: ConnId, path: &str, table: Table) -> Self {
        Self {
            first: conn.0,
            rest: [path.as_bytes(), &[0, table as u8]].concat().into(),
        }
    }

    /// For an entry of `by_conn`: the path and the table.
    fn path_and_table(&self) -> Option<(&str, Table)> {
        let (path, &[_, table]) = self.rest.split_last_chunk::<2>()?;
        let table = Table::ALL.into_iter().find(|one| *one as u8 == table)?;
        Some((str::from_utf8(path).ok()?, table))
    }
}

impl Item for Entry {
    fn key(&self) -> Key<'_> {
        Key {
            first: self.first,
            rest: &self.rest,
        }
    }
}

#[cfg(test)]
mod tests {
    use alloc::format;

    use super::*;

    /// Registers watches such as `1 child /a`, fires changes, and compares the events in their
    /// order.
    fn check(watches: &[(u64, ReadKind, &str)], changes: &[(EventKind, &str)], expected: &[&str]) {
        let mut all = Watches::new();
        for &(conn, kind, path) in watches {
            all.add(ConnId(conn), kind, path);
        }
        let mut heard = Vec::new();
        for &(kind, path) in changes {
            let change = Change {
                kind,
                path: path.into(),
                acl: None,
                parent_acl: None,
                is_renewal: false,
            };
            all.fire(&change, Index(7), &mut |conn, event| {
                assert_eq!(event.zxid, Index(7));
                heard.push(format!("{conn} {:?} {}", event.kind, event.path));
            });
        }
        assert_eq!(heard, expected);
        assert_eq!(all.by_conn.len(), all.by_path.len());
    }

    use EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};
    use ReadKind::{Children, Data, Exists};

    #[test]
    fn fire_once_and_by_table() {
        let create_a = [(NodeCreated, "/a"), (NodeChildrenChanged, "/")];
        check(&[(1, Exists, "/a")], &create_a, &["1 NodeCreated /a"]);
        check(
            &[(1, Children, "/")],
            &create_a,
            &["1 NodeChildrenChanged /"],
        );
        check(
            &[(2, Exists, "/a"), (1, Children, "/"), (1, Exists, "/a")],
            &create_a,
            &[
                "1 NodeCreated /a",
                "2 NodeCreated /a",
                "1 NodeChildrenChanged /",
            ],
        );
        let set_twice = [(NodeDataChanged, "/a"), (NodeDataChanged, "/a")];
        check(
            &[(1, Data, "/a"), (1, Exists, "/a")],
            &set_twice,
            &["1 NodeDataChanged /a"],
        );
        check(&[(1, Children, "/a")], &set_twice, &[]);
        check(&[(1, Data, "/a")], &[(NodeChildrenChanged, "/a")], &[]);
        check(
            &[(1, Data, "/a"), (1, Data, "/a/b"), (1, Data, "/aa")],
            &[(NodeDataChanged, "/")],
            &[],
        );
    }

    #[test]
    fn a_delete_notifies_each_connection_once() {
        let delete = [
            (NodeDeleted, "/a"),
            (NodeChildrenChanged, "/"),
            (NodeDeleted, "/a"),
        ];
        check(
            &[
                (1, Children, "/a"),
                (3, Children, "/a"),
                (2, Data, "/a"),
                (3, Data, "/a"),
            ],
            &delete,
            &["2 NodeDeleted /a", "3 NodeDeleted /a", "1 NodeDeleted /a"],
        );
        check(&[(1, Children, "/")], &delete, &["1 NodeChildrenChanged /"]);
    }

    #[test]
    fn recursive_watches_are_counted() {
        let mut all = Watches::new();
        for at in 0..1_000 {
            all.add(
                ConnId(at % 7),
                Data,
                &format!("/services/web/instance-{at:07}"),
            );
            all.add_persistent(
                ConnId(at % 7),
                WatchMode::Recursive,
                &format!("/services/{at}"),
            );
        }
        assert_eq!((all.len(), all.recursive), (2_000, 1_000));
        for conn in 0..7 {
            all.forget(ConnId(conn));
        }
        assert_eq!((all.len(), all.recursive), (0, 0));
    }

    #[test]
    fn a_connection_is_forgotten_completely() {
        let mut all = Watches::new();
        for conn in 1..=3 {
            for path in ["/", "/a", "/a/b"] {
                all.add(ConnId(conn), Data, path);
                all.add(ConnId(conn), Children, path);
            }
        }
        assert_eq!(all.len(), 18);
        let clone = all.clone();
        all.forget(ConnId(2));
        all.forget(ConnId(9));
        assert_eq!((all.len(), all.of(ConnId(2)).count()), (12, 0));
        let left: Vec<_> = all.of(ConnId(1)).collect();
        let tables = |path| [(path, WatchKind::Data), (path, WatchKind::Children)];
        assert_eq!(left, [tables("/"), tables("/a"), tables("/a/b")].concat());
        all.forget(ConnId(1));
        all.forget(ConnId(3));
        assert!(all.is_empty() && all.by_conn.is_empty());
        assert_eq!(clone.len(), 18);
    }
}
