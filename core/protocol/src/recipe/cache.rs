//! A local copy of a subtree, like Curator's `CuratorCache`.
//!
//! The cache sets one recursive watch, and then reads the subtree in batches, level by level.
//! Afterwards it reads only the znodes that events name. An event just says where to look, so the
//! copy converges even if events are repeated, but it may skip intermediate values. After an
//! overflow, the cache reads everything again and reports the differences.
//!
//! The copy is not a snapshot: it can show one part of a transaction before another. Znodes that
//! the client may not read are left out with their subtrees. A change of an ACL has no event, so
//! the cache follows it only when the znode is deleted.

#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet, VecDeque};
use alloc::string::String;
use alloc::vec::Vec;
use core::ops::Bound::{Excluded, Unbounded};
use core::{mem, slice};

use bytes::Bytes;

use super::requests::{Answer, add_watch, answer, is_too_large, join};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::SessionId;
use crate::client::{Event, Outcome};
use crate::request::{
    Error, EventKind, Read, ReadKind, Request, Response, Stat, WatchEvent, WatchMode,
    covering_paths,
};
use crate::service::path;

/// Limits of one request: its reads, and the bytes of their paths.
const BATCH: usize = 4_096;
const BATCH_BYTES: usize = 128 << 10;
/// The data that a reply should have. A longer one would delay the client's other calls.
const REPLY_BYTES: usize = 1 << 20;

/// A znode in a cache.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Znode {
    /// Its data.
    pub data: Bytes,
    /// Its Stat as of the last read. The fields about children and the ACL are not kept up to date.
    pub stat: Stat,
}

/// A change to a cache, with the znode's path. A parent is added before its children, and removed
/// after them.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum TreeChange {
    /// A znode was created.
    Added(String, Znode),
    /// A znode's data was set, or the znode was deleted and created again.
    Changed(String, Znode),
    /// A znode was deleted. This is its last known state.
    Removed(String, Znode),
}

/// An event from a [`Cache`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum CacheEvent {
    /// The cache has read the whole subtree. Emitted once, before any change.
    Loaded,
    /// The cache has changed.
    Change(TreeChange),
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Step {
    /// Reads a znode, and lists its children if it is new.
    Read,
    /// Reads a znode and lists its children, because their events may have been missed.
    Reread,
    List,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    Idle,
    AddingWatch,
    Syncing,
    /// This many steps at the front of the round are in flight.
    Reading(usize),
    Waiting,
    /// The session is ending. The recipe continues in the next one.
    Stopped,
}

/// Keeps a copy of a subtree.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Cache {
    root: String,
    /// If set, the cache has only the root and those of its children whose names contain this.
    mark: Option<&'static str>,
    znodes: BTreeMap<String, Znode>,
    round: VecDeque<(String, Step)>,
    /// The znodes to read in the next round. Rounds keep busy znodes from starving the others.
    changed: BTreeSet<String>,
    /// The most steps in the next request.
    batch: usize,
    needs_watch: bool,
    needs_reload: bool,
    is_loaded: bool,
    state: State,
}

impl Cache {
    /// Creates an empty cache for the subtree at `path`, which does not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            root: path.into(),
            mark: None,
            znodes: BTreeMap::new(),
            round: VecDeque::new(),
            changed: BTreeSet::new(),
            batch: BATCH,
            needs_watch: false,
            needs_reload: false,
            is_loaded: false,
            state: State::Idle,
        }
    }

    /// Creates a cache of only those children whose names contain `mark`.
    pub(super) fn of_children(path: &str, mark: &'static str) -> Self {
        let mark = Some(mark);
        Self {
            mark,
            ..Self::new(path)
        }
    }

    /// The path of the subtree.
    #[must_use]
    pub fn root(&self) -> &str {
        &self.root
    }

    /// All znodes, by path.
    #[must_use]
    pub const fn znodes(&self) -> &BTreeMap<String, Znode> {
        &self.znodes
    }

    /// The znodes below `path`, at any depth, sorted by path.
    pub fn below(&self, path: &str) -> impl Iterator<Item = (&String, &Znode)> + use<'_> {
        let prefix = join(path, "");
        let later = self.znodes.range::<str, _>((Excluded(&*prefix), Unbounded));
        later.take_while(move |(path, _)| path.starts_with(&prefix))
    }

    /// Loads the subtree and follows its changes. Emits [`CacheEvent::Loaded`].
    pub fn follow(&mut self, out: &mut Out<CacheEvent>) {
        if self.state == State::Idle {
            self.round.clear();
            (self.needs_watch, self.needs_reload) = (true, true);
            self.proceed(out);
        }
    }

    /// Loads the subtree without a watch, with every earlier write unless the session is read-only.
    /// Emits [`CacheEvent::Loaded`].
    pub fn load(&mut self, out: &mut Out<CacheEvent>) {
        if self.state == State::Idle {
            self.round.clear();
            self.needs_reload = true;
            let path = self.root.clone();
            out.ask(Request::Sync { path });
            self.state = State::Syncing;
        }
    }

    fn wants(&self, path: &str) -> bool {
        match self.mark {
            None => covering_paths(path).any(|ancestor| ancestor == self.root),
            Some(_) if path == self.root => true,
            Some(mark) => path::parent(path) == self.root && path::name(path).contains(mark),
        }
    }

    /// Sends the next request, or waits if the copy is current.
    fn proceed(&mut self, out: &mut Out<CacheEvent>) {
        // The watch comes first, so that no change is missed.
        if self.needs_watch {
            out.ask(add_watch(&self.root, WatchMode::Recursive));
            self.state = State::AddingWatch;
            return;
        }
        if self.round.is_empty() {
            self.begin_round();
        }
        let (mut reads, mut bytes) = (Vec::new(), 0);
        for (path, step) in self.round.iter().take(self.batch) {
            bytes += path.len();
            if bytes > BATCH_BYTES && !reads.is_empty() {
                break;
            }
            let kind = match step {
                Step::Read | Step::Reread => ReadKind::Data,
                Step::List => ReadKind::Children,
            };
            reads.push(Read::new(kind, path));
        }
        self.state = State::Reading(reads.len());
        match reads.len() {
            0 => self.state = State::Waiting,
            // A single read may have a longer reply.
            1 => out.ask(Request::Read(reads.remove(0))),
            _ => out.ask(Request::MultiRead(reads)),
        }
    }

    fn begin_round(&mut self) {
        let changed = mem::take(&mut self.changed);
        if mem::take(&mut self.needs_reload) {
            let below = self.znodes.keys().filter(|path| **path != self.root);
            let paths = [&self.root].into_iter().chain(below);
            self.round = paths.map(|path| (path.clone(), Step::Reread)).collect();
        } else {
            self.round = changed.into_iter().map(|path| (path, Step::Read)).collect();
        }
    }

    /// Processes the results of the steps at the front of the round.
    fn received(&mut self, results: &[Result<Response, Error>], out: &mut Out<CacheEvent>) {
        let mut bytes = 1;
        for result in results {
            let Some((path, step)) = self.round.pop_front() else {
                break;
            };
            match result {
                Ok(Response::Data { data, stat }) => {
                    let (data, stat) = (data.clone().unwrap_or_default(), *stat);
                    bytes += data.len();
                    self.store(path, step, Znode { data, stat }, out);
                }
                Ok(Response::Children { names, .. }) => self.discover(&path, names),
                Ok(_) => return self.fail(Error::Unimplemented, out),
                Err(Error::NoNode) => self.remove(&path, out),
                Err(Error::NoAuth) if path != self.root => self.remove(&path, out),
                Err(error) => return self.fail(*error, out),
            }
        }
        self.batch = (REPLY_BYTES / bytes.div_ceil(results.len().max(1))).clamp(1, BATCH);
        if self.round.is_empty() && !mem::replace(&mut self.is_loaded, true) {
            out.emit(CacheEvent::Loaded);
        }
        self.proceed(out);
    }

    fn store(&mut self, path: String, step: Step, znode: Znode, out: &mut Out<CacheEvent>) {
        let is_root = path == self.root;
        // If the parent is not cached, it was created after it was last read. Its own read will
        // list this child.
        if !is_root && !self.znodes.contains_key(path::parent(&path)) {
            return;
        }
        let before = self.znodes.get(&path);
        let is_unexplored = before.is_none() || step == Step::Reread;
        if is_unexplored && znode.stat.num_children > 0 && (is_root || self.mark.is_none()) {
            self.round.push_back((path.clone(), Step::List));
        }
        if self.is_loaded {
            let change = match before {
                None => Some(TreeChange::Added(path.clone(), znode.clone())),
                Some(old) if self.is_unchanged(old, &znode) => None,
                Some(_) => Some(TreeChange::Changed(path.clone(), znode.clone())),
            };
            out.events.extend(change.map(CacheEvent::Change));
        }
        self.znodes.insert(path, znode);
    }

    /// A group shows only its members' data and tokens, so a renewal changes nothing there.
    fn is_unchanged(&self, old: &Znode, new: &Znode) -> bool {
        let is_same_member = self.mark.is_some() && old.stat.czxid == new.stat.czxid;
        (is_same_member || old.stat.mzxid == new.stat.mzxid) && old.data == new.data
    }

    fn discover(&mut self, parent: &str, names: &[String]) {
        for name in names {
            let path = join(parent, name);
            if self.mark.is_none_or(|mark| name.contains(mark)) && !self.znodes.contains_key(&path)
            {
                self.round.push_back((path, Step::Read));
            }
        }
    }

    fn remove(&mut self, top: &str, out: &mut Out<CacheEvent>) {
        let mut paths = Vec::from([String::from(top)]);
        paths.extend(self.below(top).map(|(path, _)| path.clone()));
        for path in paths.into_iter().rev() {
            if let Some(znode) = self.znodes.remove(&path)
                && self.is_loaded
            {
                out.emit(CacheEvent::Change(TreeChange::Removed(path, znode)));
            }
        }
    }

    fn fail(&mut self, error: Error, out: &mut Out<CacheEvent>) {
        self.state = State::Idle;
        out.emit(CacheEvent::Failed(error));
    }
}

impl Recipe for Cache {
    type Event = CacheEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            State::Idle => RecipeStatus::Idle,
            State::Waiting => RecipeStatus::Waiting,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.root.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<CacheEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Cache {
    fn connected(&mut self, _session: SessionId, out: &mut Out<CacheEvent>) {
        if self.state == State::Stopped {
            self.proceed(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<CacheEvent>) {
        match (self.state, answer(outcome)) {
            (State::Idle | State::Waiting | State::Stopped, _) => {}
            (_, Answer::Not) => self.state = State::Stopped,
            (_, Answer::Unknown) | (State::Syncing, _) => self.proceed(out),
            (State::AddingWatch, Answer::Yes(_)) => {
                self.needs_watch = false;
                self.proceed(out);
            }
            (State::Reading(1), _) if let Outcome::Answered(reply) = outcome => {
                self.received(slice::from_ref(&reply.result), out);
            }
            (_, Answer::Yes(Response::Multi(results))) => self.received(results, out),
            (State::Reading(count), Answer::No(error)) if is_too_large(error) => {
                self.batch = count.div_ceil(4);
                self.proceed(out);
            }
            (_, Answer::No(error)) => self.fail(error, out),
            (_, Answer::Yes(_)) => self.fail(Error::Unimplemented, out),
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<CacheEvent>) {
        let is_about_znode = event.kind != EventKind::NodeChildrenChanged;
        if is_about_znode && self.state != State::Idle && self.wants(&event.path) {
            self.changed.insert(event.path.clone());
            if self.state == State::Waiting {
                self.proceed(out);
            }
        }
    }

    fn overflowed(&mut self, path: &str, out: &mut Out<CacheEvent>) {
        if path == self.root {
            self.needs_reload = true;
            if self.state == State::Waiting {
                self.proceed(out);
            }
        }
    }
}
