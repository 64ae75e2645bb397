//! Settings that are read and updated atomically.
//!
//! Each key is a znode under a root, and the root stores a marker that identifies the last update.
//! An update is a single transaction that writes the keys and the root. One for a certain version
//! demands that nothing has changed. Any other reads only its own keys, so updates of different
//! keys do not conflict. A [`Reader`] emits a consistent snapshot initially and after each change.
//! A [`Writer`] applies updates.
//!
//! kazoo has no equivalent recipe, so this layout is specific to Otterkeeper. A kazoo `DataWatch`
//! on the root sees every update. The recipe avoids three pitfalls:
//!
//! - *Partial updates.* Reading the znodes one by one could mix old and new values. The reader
//!   fetches all of them in one request, which the server answers from a single state. Beyond a
//!   page of about 1 MiB, that request must name the keys, and is repeated if they have changed.
//! - *Direct edits.* Writing a key's znode leaves the root as it is. An update for a certain
//!   version that finds a key newer than the root counts that edit as an update, and then fails.
//! - *Unknown outcome.* If the reply to an update is lost, the marker in the root shows whether it
//!   was applied.

mod look;

use alloc::collections::{BTreeMap, VecDeque};
use alloc::format;
use alloc::string::String;
use alloc::vec;
use alloc::vec::Vec;
use core::mem;

use bytes::Bytes;

pub use self::look::Settings;
use self::look::{Look, Looked};
use super::ensure::{Ensure, Ensured};
use super::requests::{Answer, add_watch, answer, first_failure, join};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::client::{Event, Outcome};
use crate::request::{
    Condition, CreateMode, Error, Op, Read, ReadKind, Request, Response, Stat, WatchEvent,
    WatchMode,
};
use crate::service::path;

/// An event from a [`Reader`].
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum SettingsEvent {
    /// The current settings.
    Now(Settings),
    /// The server returned an error. The recipe is idle again.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Reading {
    Idle,
    /// The watch of the root is being registered.
    Watching,
    Looking,
    Waiting,
    Stopped,
}

/// Reads settings and watches them for changes.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Reader {
    look: Look,
    reported: Option<Settings>,
    is_stale: bool,
    last_change: Index,
    state: Reading,
}

impl Reader {
    /// Creates a reader for the settings under `path`, which do not have to exist yet.
    #[must_use]
    pub fn new(path: &str) -> Self {
        Self {
            look: Look::new(path),
            reported: None,
            is_stale: false,
            last_change: Index(0),
            state: Reading::Idle,
        }
    }

    /// Returns the settings as of the last event.
    #[must_use]
    pub const fn settings(&self) -> Option<&Settings> {
        self.reported.as_ref()
    }

    /// Starts reading and watching. Emits [`SettingsEvent::Now`].
    pub fn read(&mut self, out: &mut Out<SettingsEvent>) {
        if self.state == Reading::Idle {
            self.watch(out);
        }
    }

    /// Reads the settings once, with every earlier update unless the session is read-only. Emits
    /// [`SettingsEvent::Now`].
    pub fn load(&mut self, out: &mut Out<SettingsEvent>) {
        if self.state == Reading::Idle {
            self.look.demand_latest();
            self.look(out);
        }
    }

    /// Registers a persistent watch before the first read, so that no change is missed.
    fn watch(&mut self, out: &mut Out<SettingsEvent>) {
        out.ask(add_watch(&self.look.path, WatchMode::Recursive));
        self.state = Reading::Watching;
    }

    fn look(&mut self, out: &mut Out<SettingsEvent>) {
        self.is_stale = false;
        out.ask(self.look.ask());
        self.state = Reading::Looking;
    }

    fn changed(&mut self, out: &mut Out<SettingsEvent>) {
        self.is_stale = true;
        if self.state == Reading::Waiting {
            self.look(out);
        }
    }

    fn say(&mut self, settings: Settings, out: &mut Out<SettingsEvent>) {
        self.state = Reading::Waiting;
        // Servers that are behind refuse the client, so older settings come only from a restore.
        if self.reported.as_ref() != Some(&settings) {
            self.reported = Some(settings.clone());
            out.emit(SettingsEvent::Now(settings));
        }
        if self.is_stale {
            self.look(out);
        }
    }

    fn end(&mut self, error: Error, out: &mut Out<SettingsEvent>) {
        self.state = Reading::Idle;
        out.emit(SettingsEvent::Failed(error));
    }
}

impl Recipe for Reader {
    type Event = SettingsEvent;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Reading::Idle => RecipeStatus::Idle,
            Reading::Waiting => RecipeStatus::Waiting,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.look.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<SettingsEvent>) {
        self.dispatch(event, out);
    }
}

impl Steps for Reader {
    fn connected(&mut self, _session: SessionId, out: &mut Out<SettingsEvent>) {
        if self.state == Reading::Stopped {
            self.watch(out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<SettingsEvent>) {
        match mem::replace(&mut self.state, Reading::Stopped) {
            Reading::Watching => match answer(outcome) {
                Answer::Yes(_) => self.look(out),
                Answer::Unknown => self.watch(out),
                Answer::No(error) => self.end(error, out),
                Answer::Not => {}
            },
            Reading::Looking => match self.look.answered(outcome) {
                Looked::Ask(request) => {
                    out.ask(request);
                    self.state = Reading::Looking;
                }
                Looked::Done(settings) => self.say(settings, out),
                Looked::Failed(error) => self.end(error, out),
                Looked::Stopped => {}
            },
            // Ignore a reply that does not match the current state.
            state => self.state = state,
        }
    }

    fn fired(&mut self, event: &WatchEvent, out: &mut Out<SettingsEvent>) {
        let root = &self.look.path;
        // An update has an event for each key, and the read after the first one covers them all.
        let is_covered = event.zxid != Index(0) && event.zxid == self.last_change;
        if (event.path == *root || path::parent(&event.path) == root) && !is_covered {
            self.last_change = event.zxid;
            self.changed(out);
        }
    }

    fn overflowed(&mut self, path: &str, out: &mut Out<SettingsEvent>) {
        if path == self.look.path {
            self.changed(out);
        }
    }
}

/// An atomic update to one or more settings.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Update {
    /// The expected version of the settings, or `None` to match any version.
    pub version: Option<i32>,
    /// The new value of each changed key; `None` deletes the key.
    pub values: BTreeMap<String, Option<Bytes>>,
}

/// The result of an update. A [`Writer`] emits one per update, in order.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[must_use = "the update may not have been applied"]
pub enum Written {
    /// The update was applied.
    Done {
        /// The new version of the settings.
        version: i32,
    },
    /// The current version does not match the expected one. Nothing was changed.
    Outdated {
        /// The current version of the settings.
        version: i32,
    },
    /// The update may or may not have been applied: the reply was lost, and other clients have
    /// updated the settings since.
    Unknown,
    /// The server returned an error, or `BadArguments` because the root holds other data or a key
    /// has a slash. Nothing was changed.
    Failed(Error),
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Writing {
    Idle,
    /// The root's marker is being read. Holds the version that an update without a reply was to
    /// replace, if any.
    Checking(Option<i32>),
    /// The keys are being read. Holds the zxid of the update that wrote the root's marker.
    Looking(Index),
    /// The update's own keys are being looked for. Holds the root's `czxid` and version.
    Probing(Index, i32),
    Ensuring(Ensure),
    /// Direct edits are being counted as an update.
    Counting,
    /// The update is being written, after this version was read.
    Setting(i32),
    /// The session is ending. Holds the version that an update without a reply was to replace, if
    /// any.
    Stopped(Option<i32>),
}

/// Changes settings, one update at a time.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Writer {
    look: Look,
    unique: u128,
    updates: VecDeque<Update>,
    refusal: Option<&'static str>,
    state: Writing,
}

impl Writer {
    /// Creates a writer for the settings under `path`, which is created if necessary. `unique` is a
    /// random ID that identifies this writer's updates.
    #[must_use]
    pub fn new(path: &str, unique: u128) -> Self {
        Self {
            look: Look::new(path),
            unique,
            updates: VecDeque::new(),
            refusal: None,
            state: Writing::Idle,
        }
    }

    /// Submits an update. Pending updates are buffered without limit, so the caller must apply
    /// backpressure.
    pub fn update(&mut self, update: Update, out: &mut Out<Written>) {
        self.updates.push_back(update);
        if self.state == Writing::Idle {
            self.begin(out);
        }
    }

    /// Why the last update has failed, if its error and the settings' path do not explain that.
    #[must_use]
    pub const fn refusal(&self) -> Option<&'static str> {
        self.refusal
    }

    /// Whether the current update may have been applied.
    #[must_use]
    pub const fn is_in_doubt(&self) -> bool {
        matches!(
            self.state,
            Writing::Setting(_) | Writing::Checking(Some(_)) | Writing::Stopped(Some(_))
        )
    }

    fn begin(&mut self, out: &mut Out<Written>) {
        self.state = Writing::Idle;
        if !self.updates.is_empty() {
            self.check(None, out);
        }
    }

    fn refuse(&mut self, error: Error, cause: &'static str, out: &mut Out<Written>) {
        self.end(Written::Failed(error), out);
        self.refusal = Some(cause);
    }

    fn end(&mut self, written: Written, out: &mut Out<Written>) {
        self.refusal = None;
        self.updates.pop_front();
        // The next update gets a different marker.
        self.unique = self.unique.wrapping_add(1);
        out.emit(written);
        self.begin(out);
    }

    fn mark(&self) -> Bytes {
        format!("{:032x}", self.unique).into()
    }

    /// Sends the first pending update, which is for a certain version, given the current settings.
    fn known(&mut self, settings: &Settings, out: &mut Out<Written>) {
        let root = &self.look.path;
        let unchanged = Condition::Mzxid(settings.zxid);
        let set_root = |mark| Op::set_data(root, Some(mark), settings.version);
        if self.look.is_edited {
            let other_mark = format!("{:032x}", !self.unique);
            out.ask(set_root(other_mark.into()).only_if(unchanged));
            self.state = Writing::Counting;
            return;
        }
        let mut ops = vec![Op::require(root, unchanged), set_root(self.mark())];
        // A key that was added or recreated meanwhile has no other version to show for it.
        ops.push(Op::require(root, Condition::Pzxid(self.look.pzxid)));
        for (key, &version) in settings.values.keys().zip(&self.look.versions) {
            let path = join(root, key);
            ops.push(Op::Check { path, version });
        }
        for (key, value) in self.values() {
            ops.extend(change(
                join(root, key),
                settings.values.contains_key(key),
                value,
            ));
        }
        out.ask(Request::Multi(ops));
        self.state = Writing::Setting(settings.version);
    }

    /// Sends the first pending update, which is for any version, given which of its keys exist.
    fn probed(
        &mut self,
        (czxid, version): (Index, i32),
        keys: &[Result<Response, Error>],
        out: &mut Out<Written>,
    ) {
        let root = &self.look.path;
        let set_root = Op::set_data(root, Some(self.mark()), -1);
        let mut ops = vec![Op::require(root, Condition::Czxid(czxid)), set_root];
        for ((key, value), found) in self.values().zip(keys) {
            let (path, exists) = (join(root, key), *found != Err(Error::NoNode));
            if !exists && value.is_none() {
                // This fails if another update has added the key meanwhile.
                ops.push(Op::create(&path, None, CreateMode::Persistent));
            }
            ops.extend(change(path, exists || value.is_none(), value));
        }
        out.ask(Request::Multi(ops));
        self.state = Writing::Setting(version);
    }

    fn values(&self) -> impl Iterator<Item = (&String, Option<&Bytes>)> {
        let values = self
            .updates
            .front()
            .into_iter()
            .flat_map(|update| &update.values);
        values.map(|(key, value)| (key, value.as_ref()))
    }

    /// Continues with the first pending update, given the root if it exists.
    fn found(&mut self, root: Option<&Stat>, out: &mut Out<Written>) {
        // Such a key is never among the children, so its creation would be repeated for ever.
        if self.values().any(|(key, _)| key.contains('/')) {
            return self.refuse(Error::BadArguments, "a key must not contain a slash", out);
        }
        let version = root.map_or(0, |root| root.version);
        match (self.updates.front().and_then(|update| update.version), root) {
            (Some(wanted), _) if wanted != version => self.end(Written::Outdated { version }, out),
            (_, None) => self.state = Writing::Ensuring(Ensure::begin(&self.look.path, out)),
            (Some(_), Some(root)) => {
                out.ask(self.look.ask());
                self.state = Writing::Looking(root.mzxid);
            }
            (None, Some(root)) => {
                // The children show that a key exists, without its value.
                let read = |key| Read::new(ReadKind::Children, join(&self.look.path, key));
                let reads = self.values().map(|(key, _)| read(key));
                out.ask(Request::MultiRead(reads.collect()));
                self.state = Writing::Probing(root.czxid, version);
            }
        }
    }

    /// Examines the root. `before` is the version that an update without a reply was to replace.
    fn checked(&mut self, before: Option<i32>, mark: &[u8], root: &Stat, out: &mut Out<Written>) {
        let version = root.version;
        if mark == self.mark() {
            return self.end(Written::Done { version }, out);
        }
        // If the version advanced by one, the marker shows that another update won. If it advanced
        // further, ours may have been applied and then overwritten.
        if before.is_some_and(|before| version > before.wrapping_add(1)) {
            return self.end(Written::Unknown, out);
        }
        if !matches!(mark.len(), 0 | 32) || !mark.iter().all(u8::is_ascii_hexdigit) {
            let cause = "this znode holds other data, which an update of settings would \
                         overwrite: choose another path, or empty it";
            return self.refuse(Error::BadArguments, cause, out);
        }
        self.found(Some(root), out);
    }

    /// Handles the reply to an update.
    fn set(&mut self, results: &[Result<Response, Error>], out: &mut Out<Written>) {
        match first_failure(results).map(|(_, error)| error) {
            None if let Some(Ok(Response::Stat(Stat { version, .. }))) = results.get(1) => {
                self.end(Written::Done { version: *version }, out);
            }
            None => self.end(Written::Unknown, out),
            // Another client was faster, or creates and deletes keys without this recipe.
            Some(Error::BadVersion | Error::NoNode | Error::NodeExists) => self.begin(out),
            Some(Error::NotEmpty) => {
                let cause = "a key that the update removes has children: delete those first";
                self.refuse(Error::NotEmpty, cause, out);
            }
            Some(error) => self.end(Written::Failed(error), out),
        }
    }

    fn check(&mut self, before: Option<i32>, out: &mut Out<Written>) {
        out.ask(Request::Latest(Read::new(ReadKind::Data, &self.look.path)));
        self.state = Writing::Checking(before);
    }
}

/// The operation that gives a key its new value, if it needs one.
fn change(path: String, exists: bool, value: Option<&Bytes>) -> Option<Op> {
    match (exists, value.cloned()) {
        (true, data @ Some(_)) => Some(Op::set_data(path, data, -1)),
        (true, None) => Some(Op::delete(path, -1)),
        (false, data @ Some(_)) => Some(Op::create(path, data, CreateMode::Persistent)),
        (false, None) => None,
    }
}

impl Recipe for Writer {
    type Event = Written;

    fn status(&self) -> RecipeStatus {
        match self.state {
            Writing::Idle => RecipeStatus::Idle,
            _ => RecipeStatus::Busy,
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some(Vec::new())
    }

    fn handle(&mut self, event: &Event, out: &mut Out<Written>) {
        self.dispatch(event, out);
    }
}

impl Steps for Writer {
    fn connected(&mut self, _session: SessionId, out: &mut Out<Written>) {
        if let Writing::Stopped(before) = self.state {
            self.check(before, out);
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Out<Written>) {
        let stopped = Writing::Stopped(None);
        match (mem::replace(&mut self.state, stopped), answer(outcome)) {
            (Writing::Ensuring(ensure), _) => match ensure.answered(outcome, out) {
                Ensured::Going(ensure) => self.state = Writing::Ensuring(ensure),
                Ensured::Done => self.begin(out),
                Ensured::Failed(error) => self.end(Written::Failed(error), out),
                Ensured::Stopped => {}
            },
            (Writing::Checking(before), Answer::Yes(Response::Data { data, stat })) => {
                self.checked(before, data.as_deref().unwrap_or_default(), stat, out);
            }
            (Writing::Checking(_), Answer::No(Error::NoNode)) => self.found(None, out),
            (Writing::Checking(before), Answer::Unknown) => self.check(before, out),
            (Writing::Checking(before), Answer::Not) => self.state = Writing::Stopped(before),
            (Writing::Checking(Some(_)), Answer::No(_)) => self.end(Written::Unknown, out),
            (Writing::Looking(zxid), _) => match self.look.answered(outcome) {
                Looked::Ask(request) => {
                    out.ask(request);
                    self.state = Writing::Looking(zxid);
                }
                Looked::Done(settings) if settings.zxid == zxid => self.known(&settings, out),
                // The root has another marker by now.
                Looked::Done(_) => self.begin(out),
                Looked::Failed(error) => self.end(Written::Failed(error), out),
                Looked::Stopped => {}
            },
            (Writing::Counting, Answer::Yes(Response::Multi(results))) => {
                match first_failure(results) {
                    None | Some((_, Error::BadVersion | Error::NoNode)) => self.begin(out),
                    Some((_, error)) => self.end(Written::Failed(error), out),
                }
            }
            (Writing::Counting | Writing::Probing(..), Answer::Unknown) => self.begin(out),
            (Writing::Setting(_), Answer::Yes(Response::Multi(results))) => self.set(results, out),
            (Writing::Probing(czxid, version), Answer::Yes(Response::Multi(keys))) => {
                self.probed((czxid, version), keys, out);
            }
            (Writing::Setting(before), Answer::Unknown) => self.check(Some(before), out),
            (_, Answer::Not) => {}
            (_, Answer::No(error)) => self.end(Written::Failed(error), out),
            // Ignore a reply that does not match the current state.
            (state, _) => self.state = state,
        }
    }
}
