//! The one-shot watches of a session, each with what its read returned. That lets the client
//! register them again on a new connection, and detect the changes that they have missed.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use crate::base::id::Index;
use crate::request::{
    Error, EventKind, Read, ReadKind, Reply, Request, Response, WatchEvent, WatchKind,
};

/// The key of a one-shot watch. A znode has at most one of each kind on one connection.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct Key {
    path: String,
    children: bool,
}

impl Key {
    /// The read that restores this watch.
    pub(super) fn read(&self) -> Request {
        let kind = if self.children {
            ReadKind::Children
        } else {
            ReadKind::Exists
        };
        Request::Read(Read {
            kind,
            path: self.path.clone(),
            watch: true,
        })
    }
}

/// The watches of one session.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Watches {
    /// The one-shot watches. Each has the zxid of the data or of the children that its read
    /// returned, or `None` if the znode did not exist.
    registered: BTreeMap<Key, Option<Index>>,
    /// One-shot watches that this connection's server refused to restore, and that await a retry.
    refused: Vec<Key>,
    /// Whether this connection's server has refused any, so that a change may have had no event.
    has_gaps: bool,
}

impl Watches {
    pub(super) fn removed(&mut self, path: &str, kind: WatchKind) {
        for (one, children) in [(WatchKind::Data, false), (WatchKind::Children, true)] {
            if kind == WatchKind::Any || kind == one {
                let path = path.into();
                self.registered.remove(&Key { path, children });
            }
        }
    }

    /// Whether the event's znode has a watch.
    pub(super) fn hears(&self, event: &WatchEvent) -> bool {
        let has_watch = |children| {
            let path = event.path.clone();
            self.registered.contains_key(&Key { path, children })
        };
        !self.registered.is_empty() && (has_watch(false) || has_watch(true))
    }

    /// The paths of the one-shot watches, each with whether it watches the children.
    pub(super) fn paths(&self) -> impl Iterator<Item = (&str, bool)> {
        self.registered.keys().map(|key| (&*key.path, key.children))
    }

    /// A read that registers a one-shot watch was answered. Returns the event that an earlier watch
    /// of the same znode has missed, if that one was not restored.
    pub(super) fn registered(&mut self, read: &Read, reply: &Reply) -> Option<WatchEvent> {
        let shown = shown(&reply.result)?;
        let key = Key {
            path: read.path.clone(),
            children: read.kind == ReadKind::Children,
        };
        let missed = if self.has_gaps {
            self.rearmed(key.clone(), reply)
        } else {
            None
        };
        if shown.is_some() || read.kind == ReadKind::Exists {
            self.registered.insert(key, shown);
        }
        missed
    }

    /// An event has arrived. Returns whether a watch reports it.
    pub(super) fn fired(&mut self, event: &WatchEvent) -> bool {
        // Each lookup copies the path, which a client with only persistent watches can skip.
        if self.registered.is_empty() {
            return false;
        }
        let mut take = |children: bool| {
            let path = event.path.clone();
            self.registered.remove(&Key { path, children }).is_some()
        };
        match event.kind {
            EventKind::NodeCreated | EventKind::NodeDataChanged => take(false),
            EventKind::NodeChildrenChanged => take(true),
            EventKind::NodeDeleted => {
                let children = take(true);
                take(false) || children
            }
        }
    }

    /// The one-shot watches to restore on a new connection.
    pub(super) fn rearm_all(&mut self) -> Vec<Key> {
        self.refused.clear();
        self.has_gaps = false;
        self.registered.keys().cloned().collect()
    }

    pub(super) fn has_refused(&self) -> bool {
        !self.refused.is_empty()
    }

    /// The one-shot watches that the server refused to restore, and that are still wanted.
    pub(super) fn take_refused(&mut self) -> Vec<Key> {
        let mut keys = core::mem::take(&mut self.refused);
        keys.retain(|key| self.registered.contains_key(key));
        keys
    }

    /// A [`Key::read`] was answered. Returns the event that the watch has missed, if any. The
    /// server has registered the watch again all the same; if it fires later, `fired` finds no
    /// watch and suppresses the event.
    pub(super) fn rearmed(&mut self, key: Key, reply: &Reply) -> Option<WatchEvent> {
        // Another watch of the same znode may have fired and removed this one.
        let before = *self.registered.get(&key)?;
        let Some(now) = shown(&reply.result) else {
            self.refused.push(key);
            self.has_gaps = true;
            return None;
        };
        let (kind, zxid) = match (before, now) {
            (None, None) => return None,
            (Some(before), Some(now)) if now <= before => return None,
            (None, Some(now)) => (EventKind::NodeCreated, now),
            (Some(_), None) => (EventKind::NodeDeleted, reply.zxid),
            (Some(_), Some(now)) if key.children => (EventKind::NodeChildrenChanged, now),
            (Some(_), Some(now)) => (EventKind::NodeDataChanged, now),
        };
        let path = key.path.clone();
        self.registered.remove(&key);
        if kind == EventKind::NodeDeleted {
            // One event reports the deletion to both kinds of watches.
            let children = !key.children;
            self.registered.remove(&Key {
                path: path.clone(),
                children,
            });
        }
        Some(WatchEvent { kind, path, zxid })
    }
}

/// The zxid of the data or the children in a reply, or `Some(None)` if the znode does not exist.
/// `None` for other replies.
fn shown(result: &Result<Response, Error>) -> Option<Option<Index>> {
    match result {
        Ok(Response::Children { stat, .. }) => Some(Some(stat.pzxid)),
        Ok(Response::Data { stat, .. } | Response::Stat(stat)) => Some(Some(stat.mzxid)),
        Err(Error::NoNode) => Some(None),
        _ => None,
    }
}
