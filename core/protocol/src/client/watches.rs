//! The registered watches of a session, with what their reads returned. So the client can register them again on a new
//! connection, and find the changes that one-shot watches have missed.

use alloc::collections::BTreeMap;
use alloc::string::String;
use alloc::vec::Vec;

use litemap::LiteMap;

use crate::base::id::Index;
use crate::request::{
    Error, EventKind, Read, ReadKind, Reply, Request, Response, SetWatches, WatchEvent, WatchKind,
    WatchMode,
};

/// Approximate limit of the bytes in one request that registers persistent watches again. ZooKeeper's clients use the
/// same one.
const PART_BYTES: usize = 128 << 10;
/// Bytes of a path in a request besides its characters.
const PATH_BYTES: usize = 8;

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

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Persistent {
    is_confirmed: bool,
    /// Whether a plain call has added it, and not only recipes.
    is_for_application: bool,
}

/// The watches of one session.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct Watches {
    /// The one-shot watches. Each has the zxid of the data or of the children that its read returned, or `None` if the
    /// znode did not exist.
    registered: BTreeMap<Key, Option<Index>>,
    /// One-shot watches that this connection's server refused to restore, and that await a retry.
    refused: Vec<Key>,
    /// Whether this connection's server has refused any, so that a change may have had no event.
    has_gaps: bool,
    /// The persistent watches. The key is the path and whether the watch is recursive.
    persistent: LiteMap<(String, bool), Persistent>,
    /// The zxid of the last event that a persistent watch has reported.
    last: Index,
    /// All events with that zxid that were reported.
    reported: Vec<(EventKind, String)>,
    /// Those of them that the server will repeat, because the watches are being registered again.
    repeats: Vec<(EventKind, String)>,
}

impl Watches {
    pub(super) fn count(&self) -> usize {
        self.registered.len() + self.persistent.len()
    }

    pub(super) fn drop_one_shot(&mut self) {
        self.registered.clear();
        self.refused.clear();
    }

    /// A request is sent. A persistent watch counts from here on, because its first event may come before the reply.
    pub(super) fn sent(&mut self, request: &Request, is_for_recipe: bool) {
        if let Request::AddWatch { path, mode, .. } = request {
            let watch = self.persistent.entry(key(path, *mode)).or_default();
            watch.is_for_application |= !is_for_recipe;
        }
    }

    /// A request was refused or will be repeated. A persistent watch that was confirmed before stays.
    pub(super) fn registration_failed(&mut self, request: &Request) {
        if let Request::AddWatch { path, mode, .. } = request {
            let key = key(path, *mode);
            if self.persistent.get(&key).is_some_and(|it| !it.is_confirmed) {
                self.persistent.remove(&key);
            }
        }
    }

    /// The server has confirmed a request.
    pub(super) fn answered(&mut self, request: &Request) {
        match request {
            Request::AddWatch { path, mode, .. } => {
                self.persistent
                    .entry(key(path, *mode))
                    .or_default()
                    .is_confirmed = true;
            }
            Request::RemoveWatches { path, kind } => self.removed(path, *kind),
            _ => {}
        }
    }

    fn removed(&mut self, path: &str, kind: WatchKind) {
        let is = |one| kind == WatchKind::Any || kind == one;
        for (one, children) in [(WatchKind::Data, false), (WatchKind::Children, true)] {
            if is(one) {
                let path = path.into();
                self.registered.remove(&Key { path, children });
            }
        }
        for (one, recursive) in [(WatchKind::Persistent, false), (WatchKind::Recursive, true)] {
            if is(one) {
                self.persistent.remove(&(path.into(), recursive));
            }
        }
    }

    /// These persistent watches could not be registered again.
    pub(super) fn ended(&mut self, had: &SetWatches) {
        let persistent = had.persistent.iter().map(|path| (path, false));
        let recursive = had.recursive.iter().map(|path| (path, true));
        for (path, recursive) in persistent.chain(recursive) {
            self.persistent.remove(&(path.clone(), recursive));
        }
    }

    /// The requests that register the persistent watches again on a new connection.
    pub(super) fn register_again(&mut self, since: Index) -> Vec<SetWatches> {
        self.repeats.clone_from(&self.reported);
        let mut parts: Vec<SetWatches> = Vec::new();
        let mut bytes = PART_BYTES;
        for (path, recursive) in self.persistent.keys() {
            bytes += path.len() + PATH_BYTES;
            if PART_BYTES < bytes {
                bytes = path.len() + PATH_BYTES;
                parts.push(SetWatches {
                    zxid: since,
                    ..SetWatches::default()
                });
            }
            if let Some(part) = parts.last_mut() {
                match recursive {
                    true => part.recursive.push(path.clone()),
                    false => part.persistent.push(path.clone()),
                }
            }
        }
        parts
    }

    /// Whether a persistent watch matches the event.
    pub(super) fn hears(&self, event: &WatchEvent) -> bool {
        self.persistent.keys().any(|key| covers(key, event))
    }

    /// Whether a one-shot watch, or a persistent one of the application, matches the event.
    pub(super) fn is_for_application(&self, event: &WatchEvent) -> bool {
        let has_one_shot = |children| {
            let path = event.path.clone();
            self.registered.contains_key(&Key { path, children })
        };
        let mut persistent = self.persistent.iter();
        persistent.any(|(key, watch)| watch.is_for_application && covers(key, event))
            || !self.registered.is_empty() && (has_one_shot(false) || has_one_shot(true))
    }

    /// Whether a persistent watch reports the event. Events that the server repeats, because the watches are being
    /// registered again, were reported before.
    fn reports(&mut self, event: &WatchEvent, is_rearming: bool) -> bool {
        if !self.hears(event) {
            return false;
        }
        if self.last != event.zxid {
            self.last = event.zxid;
            self.reported.clear();
            self.repeats.clear();
        }
        let what = (event.kind, event.path.clone());
        if is_rearming && let Some(at) = self.repeats.iter().position(|repeat| *repeat == what) {
            self.repeats.swap_remove(at);
            return false;
        }
        self.reported.push(what);
        true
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
    pub(super) fn fired(&mut self, event: &WatchEvent, is_rearming: bool) -> bool {
        let once = self.fired_once(event);
        self.reports(event, is_rearming) || once
    }

    fn fired_once(&mut self, event: &WatchEvent) -> bool {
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

    /// A [`Key::read`] was answered. Returns the event that the watch has missed, if any. The server has registered the
    /// watch again all the same; if it fires later, `fired` finds no watch and suppresses the event.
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

fn covers((path, is_recursive): &(String, bool), event: &WatchEvent) -> bool {
    if !is_recursive {
        return event.path == *path;
    }
    let rest = event.path.strip_prefix(path);
    let is_below = path == "/" || rest.is_some_and(|it| it.is_empty() || it.starts_with('/'));
    is_below && event.kind != EventKind::NodeChildrenChanged
}

fn key(path: &str, mode: WatchMode) -> (String, bool) {
    (path.into(), mode == WatchMode::Recursive)
}

/// The zxid of the data or the children in a reply, or `Some(None)` if the znode does not exist. `None` for other replies.
fn shown(result: &Result<Response, Error>) -> Option<Option<Index>> {
    match result {
        Ok(Response::Children { stat, .. }) => Some(Some(stat.pzxid)),
        Ok(Response::Data { stat, .. } | Response::Stat(stat)) => Some(Some(stat.mzxid)),
        Err(Error::NoNode) => Some(None),
        _ => None,
    }
}
