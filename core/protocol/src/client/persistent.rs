//! A client's persistent watches. They outlive connections and sessions, and end only when the
//! application and the recipes that share them have released them.

use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use litemap::LiteMap;

use crate::base::id::Index;
use crate::request::{
    EventKind, Request, SetWatches, WatchEvent, WatchKind, WatchMode, covering_paths,
};

/// The size of a request that restores watches. Servers hang up on a message of four times their
/// `request-bytes`, which the client does not know.
const PART_BYTES: usize = 4_000;
/// The same, if the server replays each request by itself, so that there can be only one.
const ONLY_PART_BYTES: usize = 128 << 10;
/// Bytes of a path in a request besides its characters.
const PATH_BYTES: usize = 8;
const MODES: [WatchMode; 2] = [WatchMode::Recursive, WatchMode::Persistent];

#[derive(Clone, PartialEq, Eq, Default, Debug)]
struct Watch {
    is_confirmed: bool,
    is_for_application: bool,
    is_for_recipe: bool,
    /// Whether the server has dropped it, so that its users miss changes until it is added again.
    is_interrupted: bool,
}

#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub(super) struct PersistentWatches {
    by_mode: [LiteMap<String, Watch>; 2],
    /// The interrupted watches that await a retry.
    due: Vec<(String, WatchMode)>,
    /// The zxid of the last reported event.
    last: Index,
    /// All events with that zxid that were reported.
    reported: Vec<(EventKind, String)>,
    /// How many of those the server has replayed on this connection, or has passed over.
    replayed: usize,
}

impl PersistentWatches {
    const fn of(&mut self, mode: WatchMode) -> &mut LiteMap<String, Watch> {
        &mut self.by_mode[mode as usize]
    }

    /// Records a request that is being sent. A watch counts as registered from now on, because an
    /// event may precede the reply.
    pub(super) fn sent(&mut self, request: &Request, is_for_recipe: bool) {
        if let Request::AddWatch { path, mode, .. } = request {
            let watch = self.of(*mode).entry(path.clone()).or_default();
            watch.is_for_recipe |= is_for_recipe;
            watch.is_for_application |= !is_for_recipe;
        }
    }

    /// Records a call of the application. If it removes a watch that recipes share, the watch is
    /// marked to be added again for them.
    pub(super) fn called(&mut self, request: &Request) {
        let Request::RemoveWatches { path, kind } = request else {
            return;
        };
        for mode in modes(*kind) {
            if let Some(watch) = self.of(mode).get_mut(path) {
                watch.is_for_application &= !watch.is_for_recipe;
                watch.is_interrupted |= watch.is_for_recipe;
            }
        }
    }

    /// A request was refused or will be repeated. A watch that was confirmed before stays.
    pub(super) fn registration_failed(&mut self, request: &Request) {
        if let Request::AddWatch { path, mode, .. } = request {
            let watches = self.of(*mode);
            if watches.get(path).is_some_and(|watch| !watch.is_confirmed) {
                watches.remove(path);
            }
        }
    }

    /// The server has added a watch. Returns whether that ends an interruption.
    pub(super) fn added(&mut self, path: &str, mode: WatchMode) -> bool {
        self.of(mode).get_mut(path).is_some_and(|watch| {
            watch.is_confirmed = true;
            mem::take(&mut watch.is_interrupted)
        })
    }

    /// The server has removed watches.
    pub(super) fn removed(&mut self, path: &str, kind: WatchKind) {
        for mode in modes(kind) {
            match self.of(mode).get(path) {
                Some(watch) if watch.is_interrupted && watch.is_for_recipe => {
                    self.interrupt(path, mode);
                }
                _ => drop(self.of(mode).remove(path)),
            }
        }
    }

    /// Releases a watch on behalf of its last recipe. Returns true if the application does not use
    /// it either.
    pub(super) fn release(&mut self, path: &str, mode: WatchMode) -> bool {
        match self.of(mode).get_mut(path) {
            Some(watch) if watch.is_for_application => {
                watch.is_for_recipe = false;
                false
            }
            _ => {
                self.of(mode).remove(path);
                true
            }
        }
    }

    /// The server does not have this watch, which is still wanted.
    pub(super) fn interrupt(&mut self, path: &str, mode: WatchMode) {
        if let Some(watch) = self.of(mode).get_mut(path) {
            watch.is_interrupted = true;
            self.due.push((path.into(), mode));
        }
    }

    pub(super) const fn has_due(&self) -> bool {
        !self.due.is_empty()
    }

    /// The requests that add the interrupted watches again.
    pub(super) fn take_due(&mut self) -> Vec<Request> {
        let mut requests = Vec::new();
        for (path, mode) in mem::take(&mut self.due) {
            let watch = self.of(mode).get(&path);
            if watch.is_some_and(|watch| watch.is_interrupted) {
                let since = None;
                requests.push(Request::AddWatch { path, mode, since });
            }
        }
        requests
    }

    /// The requests that restore the watches on a new connection. The last one replays the events
    /// after `since`. If the server cannot join parts, the watches that do not fit into one are
    /// interrupted. Interrupted watches become due instead.
    pub(super) fn restore(&mut self, since: Index, joins_parts: bool) -> Vec<Request> {
        self.replayed = 0;
        self.due.clear();
        let (mut parts, mut part, mut bytes) = (Vec::new(), SetWatches::default(), 0);
        let mut finish = |part: &mut SetWatches, zxid| {
            part.zxid = zxid;
            parts.push(Request::SetWatches(mem::take(part)));
        };
        let mut has_several = false;
        for mode in MODES {
            for (path, watch) in self.by_mode[mode as usize].iter_mut() {
                let length = path.len() + PATH_BYTES;
                watch.is_interrupted |= !joins_parts && bytes + length > ONLY_PART_BYTES;
                if watch.is_interrupted {
                    self.due.push((path.clone(), mode));
                    continue;
                }
                if joins_parts && bytes > 0 && bytes + length > PART_BYTES {
                    finish(&mut part, SetWatches::CONTINUED);
                    (bytes, has_several) = (0, true);
                }
                bytes += length;
                match mode {
                    WatchMode::Persistent => part.persistent.push(path.clone()),
                    WatchMode::Recursive => part.recursive.push(path.clone()),
                }
            }
        }
        // The last of several has no watches, so that no limit can refuse it.
        if has_several {
            finish(&mut part, SetWatches::CONTINUED);
        }
        if bytes > 0 {
            finish(&mut part, since);
        }
        parts
    }

    /// The watches that the server's reply to this part of [`Self::restore`] concerns.
    pub(super) fn restored_by(&self, part: &SetWatches) -> Vec<(String, WatchMode)> {
        let mut watches = Vec::new();
        for (mode, paths) in [
            (WatchMode::Persistent, &part.persistent),
            (WatchMode::Recursive, &part.recursive),
        ] {
            for path in paths {
                watches.push((path.clone(), mode));
            }
        }
        if watches.is_empty() {
            for mode in MODES {
                for (path, watch) in &self.by_mode[mode as usize] {
                    if !watch.is_interrupted {
                        watches.push((path.clone(), mode));
                    }
                }
            }
        }
        watches
    }

    fn matching(&self, event: &WatchEvent) -> impl Iterator<Item = &Watch> {
        let [exact, recursive] = &self.by_mode;
        let is_recursive = event.kind != EventKind::NodeChildrenChanged && !recursive.is_empty();
        let above = covering_paths(&event.path).take_while(move |_| is_recursive);
        let exact = exact.get(&event.path).into_iter();
        exact.chain(above.filter_map(|path| recursive.get(path)))
    }

    pub(super) fn hears(&self, event: &WatchEvent) -> bool {
        self.matching(event).next().is_some()
    }

    pub(super) fn is_for_application(&self, event: &WatchEvent) -> bool {
        self.matching(event).any(|watch| watch.is_for_application)
    }

    /// Whether a watch reports the event. Events that the server repeats, because the watches are
    /// being restored, were reported before.
    pub(super) fn fired(&mut self, event: &WatchEvent, is_restoring: bool) -> bool {
        if !self.hears(event) {
            return false;
        }
        if self.last != event.zxid {
            self.last = event.zxid;
            self.reported.clear();
            self.replayed = 0;
        }
        let what = (event.kind, event.path.clone());
        // The replay has the same order, without the events of watches that have ended since.
        let expected = &self.reported[self.replayed..];
        if is_restoring && let Some(at) = expected.iter().position(|event| *event == what) {
            self.replayed += at + 1;
            return false;
        }
        self.reported.push(what);
        self.replayed = self.reported.len();
        true
    }
}

pub(super) const fn kind_of(mode: WatchMode) -> WatchKind {
    match mode {
        WatchMode::Persistent => WatchKind::Persistent,
        WatchMode::Recursive => WatchKind::Recursive,
    }
}

/// The persistent watches that a removal of this kind ends.
fn modes(kind: WatchKind) -> impl Iterator<Item = WatchMode> {
    let modes = MODES.into_iter();
    modes.filter(move |mode| kind == WatchKind::Any || kind == kind_of(*mode))
}
