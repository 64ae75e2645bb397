//! Methods of [`Clients`] for requests about watches, and for reads that may register one.

use alloc::boxed::Box;
use alloc::collections::BTreeSet;
use alloc::string::String;
use alloc::vec::Vec;

use super::Clients;
use super::events::Events;
use crate::base::id::{ConnId, Index, SessionId};
use crate::config::Flaw;
use crate::node::cause::{Failure, RefusalCause};
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::node::replica::reads::check_path;
use crate::request::{
    Acl, Error, EventKind, Identity, Read, ReadKind, Request, Response, SetWatches, WatchCursor,
    WatchEvent, WatchKind, WatchMode,
};
use crate::service::machine::cost_of_path;
use crate::service::watch::Watches;

/// The most watches of one request that are restored at once.
const SLICE: usize = 1_000;
/// The work of restoring a one-shot watch, besides its path. It reads the znode and two indexes,
/// which many clients' watches make too large for the CPU's caches.
const ONE_SHOT_COST: u64 = 3;

fn cursor(zxid: Index, seen: Option<u32>) -> WatchCursor {
    seen.map_or(zxid.into(), |seen| WatchCursor::new(zxid, seen))
}

/// The lists of a request, those of one-shot watches first.
const fn lists(had: &mut SetWatches) -> [&mut Vec<String>; 5] {
    [
        &mut had.data,
        &mut had.exist,
        &mut had.child,
        &mut had.persistent,
        &mut had.recursive,
    ]
}

const fn watch_kind(read: &Read) -> WatchKind {
    match read.kind {
        ReadKind::Children => WatchKind::Children,
        _ => WatchKind::Data,
    }
}

impl Clients {
    /// Answers a read, and registers its watch if it has one.
    pub(super) fn read_and_watch(
        &mut self,
        conn: ConnId,
        session: SessionId,
        read: &Read,
        ids: &[Identity],
        replica: &Replica,
    ) -> Result<Response, Failure> {
        if read.watch {
            self.check_watches(conn, watch_kind(read), &read.path, replica)?;
        }
        let result = replica.read(session, read, ids);
        let found =
            result.is_ok() || (read.kind == ReadKind::Exists && result == Err(Error::NoNode));
        if read.watch && found {
            self.watches.add(conn, read.kind, &read.path);
        }
        Ok(result?)
    }

    /// Registers the watch of a read without doing the read. Returns false if the read would be
    /// refused.
    pub(super) fn watch_unread(
        &mut self,
        conn: ConnId,
        read: &Read,
        ids: &[Identity],
        replica: &Replica,
    ) -> bool {
        if !read.watch {
            return true;
        }
        let has_room = self.check_watches(conn, watch_kind(read), &read.path, replica);
        let found = replica.machine.open_znode(&read.path, Acl::READ, ids);
        let is_taken = has_room.is_ok() && found.is_ok();
        if is_taken {
            self.watches.add(conn, read.kind, &read.path);
        }
        is_taken
    }

    /// Refuses a new watch beyond the connection's limit. One that is registered already stays, so
    /// it is not refused.
    fn check_watches(
        &self,
        conn: ConnId,
        kind: WatchKind,
        path: &str,
        replica: &Replica,
    ) -> Result<(), Failure> {
        let limit = replica.config.watches_per_connection as usize;
        let is_full = limit != 0 && limit <= self.watches.count_of(conn);
        if is_full && !self.watches.has(conn, kind, path) {
            return Err(RefusalCause::WatchLimit.into());
        }
        Ok(())
    }

    /// Refuses to restore any of these watches if all of them would exceed the connection's limit.
    fn check_restored_watches(
        &self,
        conn: ConnId,
        had: &SetWatches,
        replica: &Replica,
    ) -> Result<(), Failure> {
        let limit = replica.config.watches_per_connection as usize;
        let lists = [
            &had.data,
            &had.exist,
            &had.child,
            &had.persistent,
            &had.recursive,
        ];
        let most = self.watches.count_of(conn) + lists.map(Vec::len).iter().sum::<usize>();
        if limit == 0 || most <= limit {
            return Ok(());
        }
        let count_new = |kind, lists: &[&[String]]| {
            let paths = lists.iter().copied().flatten();
            let new = paths.filter(|path| !self.watches.has(conn, kind, path));
            new.collect::<BTreeSet<_>>().len()
        };
        let new = count_new(WatchKind::Data, &[&had.data, &had.exist])
            + count_new(WatchKind::Children, &[&had.child])
            + count_new(WatchKind::Persistent, &[&had.persistent])
            + count_new(WatchKind::Recursive, &[&had.recursive]);
        if self.watches.count_of(conn) + new > limit {
            return Err(RefusalCause::WatchLimit.into());
        }
        Ok(())
    }

    /// Restores one slice of a request's watches, if it has more than that. Returns whether it did.
    pub(super) fn restore_slice(
        &mut self,
        conn: ConnId,
        had: &mut SetWatches,
        seen: Option<u32>,
        replica: &mut Replica,
    ) -> bool {
        // A replay must see all persistent watches at once.
        let is_zookeeper = self
            .conns
            .get(&conn)
            .is_some_and(|client| client.is_zookeeper);
        let count = if is_zookeeper { 5 } else { 3 };
        let is_acceptable = |had: &SetWatches| {
            (seen.is_none() || had.zxid <= replica.zxid())
                && self.check_restored_watches(conn, had, replica).is_ok()
        };
        let Some(position) = lists(had)[..count].iter().position(|list| !list.is_empty()) else {
            return false;
        };
        if lists(had).map(|list| list.len()).iter().sum::<usize>() <= SLICE || !is_acceptable(had) {
            return false;
        }
        let mut slice = SetWatches {
            zxid: had.zxid,
            ..SetWatches::default()
        };
        let mut all = lists(had);
        let list = &mut all[position];
        lists(&mut slice)[position].extend(list.drain(..SLICE.min(list.len())));
        self.restore_watches(conn, slice, seen, replica);
        true
    }

    /// Returns whether no event of a persistent watch is missing.
    fn restore_watches(
        &mut self,
        conn: ConnId,
        mut had: SetWatches,
        seen: Option<u32>,
        replica: &mut Replica,
    ) -> bool {
        let since = cursor(had.zxid, seen);
        had.zxid = since.completed();
        replica.spent += lists(&mut had)
            .iter()
            .flat_map(|list| list.iter())
            .map(|path| cost_of_path(path))
            .sum::<u64>();
        replica.spent +=
            ONE_SHOT_COST * (had.data.len() + had.exist.len() + had.child.len()) as u64;
        self.restore_one_shot_watches(conn, &had, since, replica);
        self.restore_persistent_watches(conn, &had, since, replica)
    }

    /// Answers a request from the state and the watches of this node.
    pub(super) fn answer_local(
        &mut self,
        conn: ConnId,
        session: SessionId,
        request: Request,
        seen: Option<u32>,
        ids: &[Identity],
        replica: &mut Replica,
    ) -> Result<Response, Failure> {
        match request {
            Request::MultiRead(reads) => replica.multi_read(session, &reads, ids),
            Request::List(list) => Ok(replica.list(&list, ids)?),
            Request::Explain(subject) => Ok(replica.explain(&subject, ids)?),
            Request::AddWatch { path, mode, since } => {
                check_path(&path)?;
                let kind = match mode {
                    WatchMode::Persistent => WatchKind::Persistent,
                    WatchMode::Recursive => WatchKind::Recursive,
                };
                self.check_watches(conn, kind, &path, replica)?;
                if since.is_some_and(|zxid| replica.zxid() < zxid) {
                    return Err(Error::BadArguments.into());
                }
                let complete = since.is_none_or(|zxid| {
                    let mut added = Watches::new();
                    added.add_persistent(conn, mode, &path);
                    self.replay(conn, cursor(zxid, seen), added, replica)
                });
                self.watches.add_persistent(conn, mode, &path);
                Ok(Response::Watching { complete })
            }
            Request::SetWatches(had) => {
                // The changes that the client has seen would arrive again when they are applied.
                if seen.is_some() && had.zxid > replica.zxid() {
                    return Err(Error::BadArguments.into());
                }
                self.check_restored_watches(conn, &had, replica)?;
                if (had.persistent.len() + had.recursive.len()) as u64 > replica.config.write_cost()
                {
                    return Err(RefusalCause::TooMuchWork.into());
                }
                let complete = self.restore_watches(conn, had, seen, replica);
                Ok(Response::WatchesSet { complete })
            }
            Request::CheckWatches { path, kind } => {
                check_path(&path)?;
                let has = self.watches.has(conn, kind, &path);
                has.then_some(Response::WatchesFound)
                    .ok_or(Error::NoWatcher.into())
            }
            Request::RemoveWatches { path, kind } => {
                check_path(&path)?;
                let client = self.conns.get_mut(&conn);
                if let Some(restoring) = client.and_then(|client| client.restoring.as_mut()) {
                    restoring.remove(conn, kind, &path);
                }
                let had = self.watches.remove(conn, kind, &path);
                had.then_some(Response::WatchesRemoved)
                    .ok_or(Error::NoWatcher.into())
            }
            // All other requests are answered elsewhere.
            _ => Err(Error::Unimplemented.into()),
        }
    }

    /// Sends events for the changes after `since` that these watches would have reported. Returns
    /// false if the history does not reach so far back.
    fn replay(
        &mut self,
        conn: ConnId,
        since: WatchCursor,
        watches: Watches,
        replica: &mut Replica,
    ) -> bool {
        let ids = self.conns.get(&conn).map(|client| client.ids.clone());
        let missed = ids.and_then(|ids| Events::missed(conn, ids, watches, since, replica));
        missed
            .map(|events| self.queue_events(conn, events, replica))
            .is_some()
    }

    /// Registers the one-shot watches of an earlier connection again. A watch whose znode has
    /// changed since then fires instead.
    fn restore_one_shot_watches(
        &mut self,
        conn: ConnId,
        had: &SetWatches,
        since: WatchCursor,
        replica: &mut Replica,
    ) {
        use EventKind::{NodeChildrenChanged, NodeCreated, NodeDataChanged, NodeDeleted};

        let tree = replica.machine.tree();
        let stat = |path: &String| tree.get(path).map(|znode| znode.stat());
        let mut fire = |kind, path| replica.out.push(fired(conn, kind, path, since));
        for path in &had.data {
            match stat(path) {
                None => fire(NodeDeleted, path),
                Some(stat) if had.zxid < stat.mzxid => fire(NodeDataChanged, path),
                Some(_) => self.watches.add(conn, ReadKind::Data, path),
            }
        }
        for path in &had.exist {
            match stat(path) {
                Some(_) => fire(NodeCreated, path),
                None => self.watches.add(conn, ReadKind::Exists, path),
            }
        }
        for path in &had.child {
            match stat(path) {
                None => fire(NodeDeleted, path),
                Some(stat) if had.zxid < stat.pzxid => fire(NodeChildrenChanged, path),
                Some(_) => self.watches.add(conn, ReadKind::Children, path),
            }
        }
    }

    /// Registers the persistent watches of an earlier connection again, and sends the events that
    /// they missed, except to ZooKeeper's clients. If the history does not reach so far back, the
    /// client gets at least the events that the Stat proves, and the result is false.
    fn restore_persistent_watches(
        &mut self,
        conn: ConnId,
        had: &SetWatches,
        since: WatchCursor,
        replica: &mut Replica,
    ) -> bool {
        use WatchMode::{Persistent, Recursive};

        let persistent = had.persistent.iter().map(|path| (Persistent, path));
        let recursive = had.recursive.iter().map(|path| (Recursive, path));
        let Some(client) = self.conns.get_mut(&conn) else {
            return false;
        };
        if persistent.len() + recursive.len() == 0 && client.restoring.is_none()
            || replica.config.has_planted_bug(Flaw::PersistentWatchesLost)
        {
            return true;
        }
        for (mode, path) in persistent.clone().chain(recursive.clone()) {
            self.watches.add_persistent(conn, mode, path);
        }
        // A ZooKeeper client cannot say which events it has received.
        if client.is_zookeeper && !replica.config.has_planted_bug(Flaw::ReplaysFromClientZxid) {
            return false;
        }
        let earlier = client.restoring.take();
        let mut restored = earlier.map_or_else(Watches::new, |earlier| *earlier);
        for (mode, path) in persistent.clone().chain(recursive.clone()) {
            restored.add_persistent(conn, mode, path);
        }
        if had.zxid == SetWatches::CONTINUED {
            client.restoring = Some(Box::new(restored));
            return true;
        }
        if self.replay(conn, since, restored, replica) {
            return true;
        }
        for (mode, path) in persistent.chain(recursive) {
            let Some(znode) = replica.machine.tree().get(path) else {
                continue;
            };
            let stat = znode.stat();
            let mut fire = |kind| replica.out.push(fired(conn, kind, path, since));
            if had.zxid < stat.czxid {
                fire(EventKind::NodeCreated);
            } else if had.zxid < stat.mzxid {
                fire(EventKind::NodeDataChanged);
            }
            let children = had.zxid < stat.pzxid && stat.czxid < stat.pzxid;
            if mode == Persistent && children {
                fire(EventKind::NodeChildrenChanged);
            }
        }
        false
    }
}

/// An event for a change whose zxid is unknown. The client's position stays at `cursor`.
fn fired(conn: ConnId, kind: EventKind, path: &str, cursor: WatchCursor) -> NodeOutput {
    let event = WatchEvent {
        kind,
        path: path.into(),
        zxid: Index(0),
    };
    NodeOutput::Notify {
        conn,
        event,
        cursor,
    }
}

#[cfg(test)]
mod tests;
