//! Hands out the entries of a [queue](super::queue) to all the workers of one client.
//!
//! Workers that each listed the queue would race for the same entry. The dispatcher keeps one
//! listing instead, pipelines the workers' claims, and finishes their entries in one transaction.

mod claims;
mod listing;
mod replies;

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;
use litemap::LiteMap;

use self::claims::Claims;
use self::listing::{Listing, PAGE};
use super::ensure::Ensure;
use super::requests::{delete, join, read};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::base::time::Span;
use crate::client::{Event, Outcome};
use crate::request::{
    CreateMode, Error, EventKind, List, Op, Read, ReadKind, Request, WatchEvent, WatchMode,
};
use crate::service::path;

/// The most workers that share a request.
const BATCH: usize = 64;

/// What a worker wants done with its entry.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Delete it.
    Finish,
    /// Return it to the queue, or stop waiting for one.
    GiveBack,
    /// Move it to the queue `failed` under this one.
    SetAside,
}

/// News for one worker. Its last event is `Done`, `Lost` or `Failed`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum JobEvent {
    /// The worker has claimed an entry.
    Taken {
        /// The name of the entry.
        name: String,
        /// The value that was put.
        value: Bytes,
        /// The fencing token of the claim.
        token: Index,
    },
    /// The session may have expired.
    Suspended,
    /// The verdict was carried out.
    Done,
    /// The claim or the entry is gone. A verdict that was in flight may have been carried out.
    Lost,
    /// The server refused a request about this path.
    Failed(Error, String),
}

type Events = Out<(u64, JobEvent)>;

#[derive(Default, Debug)]
struct Worker {
    /// The data of its claim, which no other claim has.
    label: Bytes,
    /// The entry that it has claimed, or may have.
    entry: Option<String>,
    /// Whether the claim is known to be its own. Names are reused, so only then may it be deleted.
    is_verified: bool,
    /// The entry's value, once the worker has received it.
    value: Option<Bytes>,
    verdict: Option<Verdict>,
    /// Whether the outcome of its last write is unknown.
    is_in_doubt: bool,
    /// What to report once the claim has been given back.
    failure: Option<JobEvent>,
}

/// The request in flight, with the workers that it serves.
#[derive(Debug)]
enum Step {
    Ready,
    Watching,
    ListingClaims,
    ListingEntries,
    Ensuring(Ensure, String, Vec<u64>),
    Claiming(Claims),
    Verifying(Vec<u64>),
    /// Has the worker and the parent znode of each operation.
    Releasing(Vec<(u64, String)>),
    Discarding,
    /// The session is ending or moving.
    Stopped,
}

/// The consumer of one queue for one client. Its driver calls [`Dispatcher::flush`] after commands
/// and events, and removes the queue's recursive watch when it drops the dispatcher.
#[derive(Debug)]
pub struct Dispatcher {
    path: String,
    entries: String,
    taken: String,
    unique: u128,
    session: SessionId,
    is_watching: bool,
    listing: Option<Listing>,
    workers: LiteMap<u64, Worker>,
    /// Claims whose entries were deleted before a worker got them.
    orphans: Vec<String>,
    /// How many more requests serve a single worker, because a batch was refused as a whole.
    singles: usize,
    step: Step,
}

impl Dispatcher {
    /// How often the driver calls [`Dispatcher::refresh`].
    pub const REFRESH: Span = Span::from_ms(5_000);

    /// Creates a dispatcher for the queue at `path`. `unique` is a random ID for its claims.
    #[must_use]
    pub fn new(path: &str, unique: u128) -> Self {
        Self {
            path: path.into(),
            entries: join(path, "entries"),
            taken: join(path, "taken"),
            unique,
            session: SessionId(0),
            is_watching: false,
            listing: None,
            workers: LiteMap::new(),
            orphans: Vec::new(),
            singles: 0,
            step: Step::Ready,
        }
    }

    /// Adds a worker that waits for one entry. Lower IDs are served first.
    pub fn take(&mut self, id: u64, name: &str) {
        let worker = Worker {
            label: format!("{name}#{:032x}", self.unique ^ u128::from(id)).into(),
            ..Worker::default()
        };
        self.workers.insert(id, worker);
    }

    /// Ends a worker's job or its wait. Only its first verdict counts.
    pub fn release(&mut self, id: u64, verdict: Verdict, out: &mut Events) {
        if let Some(worker) = self.workers.get_mut(&id) {
            worker.verdict.get_or_insert(verdict);
            if worker.entry.is_none() {
                self.end(id, JobEvent::Done, out);
            }
        }
    }

    /// Ends the wait of all workers that have no job yet.
    pub fn dismiss_waiting(&mut self, out: &mut Events) {
        for id in self.select(usize::MAX, |it| it.value.is_none()) {
            self.release(id, Verdict::GiveBack, out);
        }
    }

    /// Lists the head of the queue again, because watches leave out znodes that an ACL hides.
    pub fn refresh(&mut self) {
        self.listing = None;
    }

    /// Sends the next request, unless one is in flight.
    pub fn flush(&mut self, out: &mut Events) {
        if !matches!(self.step, Step::Ready) {
            return;
        }
        if let Some(listing) = &mut self.listing {
            listing.trim();
        }
        let limit = if self.singles > 0 { 1 } else { BATCH };
        let next = self
            .watch()
            .or_else(|| self.verify(limit))
            .or_else(|| self.carry_out_verdicts(limit))
            .or_else(|| self.discard_orphan())
            .or_else(|| self.claim(limit, out));
        if let Some((request, step)) = next {
            out.ask(request);
            self.step = step;
            self.singles = self.singles.saturating_sub(1);
        }
    }

    fn select(&self, limit: usize, wanted: impl Fn(&Worker) -> bool) -> Vec<u64> {
        let workers = self.workers.iter().filter(|(_, it)| wanted(it));
        workers.map(|(id, _)| *id).take(limit).collect()
    }

    fn watch(&self) -> Option<(Request, Step)> {
        if self.is_watching || self.workers.values().all(|it| it.verdict.is_some()) {
            return None;
        }
        let request = Request::AddWatch {
            path: self.path.clone(),
            mode: WatchMode::Recursive,
            since: None,
        };
        Some((request, Step::Watching))
    }

    /// Reads new or doubtful claims, together with their entries.
    fn verify(&self, limit: usize) -> Option<(Request, Step)> {
        let ids = self.select(limit, |it| it.entry.is_some() && !it.is_verified);
        let names = ids.iter().filter_map(|id| self.workers[id].entry.as_ref());
        let paths = names.flat_map(|name| [join(&self.taken, name), join(&self.entries, name)]);
        let reads = paths.map(|path| Read::new(ReadKind::Data, path)).collect();
        (!ids.is_empty()).then_some((Request::MultiRead(reads), Step::Verifying(ids)))
    }

    fn carry_out_verdicts(&self, limit: usize) -> Option<(Request, Step)> {
        let (mut ops, mut owners) = (Vec::new(), Vec::new());
        for id in self.select(limit, |it| it.verdict.is_some()) {
            let worker = &self.workers[&id];
            let (name, verdict) = worker.entry.as_ref().zip(worker.verdict)?;
            let mut add = |op: Op| {
                owners.push((id, path::parent(op.path()).into()));
                ops.push(op);
            };
            add(Op::delete(join(&self.taken, name), -1));
            if verdict != Verdict::GiveBack {
                add(Op::delete(join(&self.entries, name), -1));
            }
            if verdict == Verdict::SetAside {
                // The prefix has the priority.
                let prefix = name.trim_end_matches(|it: char| it.is_ascii_digit());
                let path = join(&self.path, &format!("failed/entries/{prefix}"));
                let value = worker.value.clone();
                add(Op::create(path, value, CreateMode::PersistentSequential));
                // A second value might not fit into the request.
                break;
            }
        }
        (!ops.is_empty()).then_some((Request::Multi(ops), Step::Releasing(owners)))
    }

    fn discard_orphan(&mut self) -> Option<(Request, Step)> {
        let path = join(&self.taken, &self.orphans.pop()?);
        Some((delete(path), Step::Discarding))
    }

    /// Sends all claims but the last one, which it returns.
    fn claim(&mut self, limit: usize, out: &mut Events) -> Option<(Request, Step)> {
        let mut ids = self.select(limit, |it| it.entry.is_none());
        if ids.is_empty() {
            return None;
        }
        let Some(listing) = &self.listing else {
            let request = read(ReadKind::Children, self.taken.clone(), false);
            return Some((request, Step::ListingClaims));
        };
        let names: Vec<&String> = listing.free().take(ids.len()).collect();
        if let Some(after) = listing.horizon().filter(|_| names.len() < ids.len()) {
            let page = List {
                path: self.entries.clone(),
                after: after.clone(),
                limit: PAGE,
                ..List::default()
            };
            return Some((Request::List(page), Step::ListingEntries));
        }
        ids.truncate(names.len());
        let mut requests = Vec::new();
        for (id, name) in ids.iter().zip(names) {
            let worker = &mut self.workers[id];
            worker.entry = Some(name.clone());
            (worker.is_verified, worker.is_in_doubt) = (false, true);
            // Another client may have finished the entry, which also deletes its claim.
            let path = join(&self.entries, name);
            let check = Op::Check { path, version: -1 };
            let (path, label) = (join(&self.taken, name), worker.label.clone());
            let create = Op::create(path, Some(label), CreateMode::Ephemeral);
            requests.push(Request::Multi([check, create].into()));
        }
        let last = requests.pop()?;
        out.requests.extend(requests);
        Some((last, Step::Claiming(Claims::new(ids))))
    }

    fn end(&mut self, id: u64, event: JobEvent, out: &mut Events) {
        if let Some(worker) = self.workers.remove(&id) {
            out.tell((id, worker.failure.unwrap_or(event)));
        }
    }

    /// Discards everything that depends on having seen each event.
    fn start_over(&mut self) {
        (self.is_watching, self.listing) = (false, None);
        for (_, worker) in self.workers.iter_mut() {
            worker.is_verified = false;
        }
    }
}

impl Recipe for Dispatcher {
    type Told = (u64, JobEvent);

    fn standing(&self) -> RecipeStatus {
        if matches!(self.step, Step::Ready) {
            RecipeStatus::Waiting
        } else {
            RecipeStatus::Busy
        }
    }

    fn handle(&mut self, event: &Event, out: &mut Events) {
        self.dispatch(event, out);
    }
}

impl Steps for Dispatcher {
    fn connected(&mut self, session: SessionId, _out: &mut Events) {
        self.session = session;
        if matches!(self.step, Step::Stopped) {
            self.step = Step::Ready;
        }
    }

    fn answered(&mut self, outcome: &Outcome, out: &mut Events) {
        self.handle_reply(outcome, out);
    }

    fn fired(&mut self, event: &WatchEvent, _out: &mut Events) {
        let exists = match event.kind {
            EventKind::NodeCreated => true,
            EventKind::NodeDeleted => false,
            _ => return,
        };
        let (parent, name) = (path::parent(&event.path), path::name(&event.path));
        match &mut self.listing {
            Some(listing) if parent == self.entries => listing.set_entry(name, exists),
            Some(listing) if parent == self.taken => listing.set_claim(name, exists),
            _ => {}
        }
        if parent == self.taken && !exists {
            for (_, worker) in self.workers.iter_mut() {
                worker.is_verified &= worker.entry.as_deref() != Some(name);
            }
        }
    }

    fn overflowed(&mut self, path: &str, _out: &mut Events) {
        if path == self.path {
            self.start_over();
        }
    }

    fn suspended(&mut self, out: &mut Events) {
        for id in self.select(usize::MAX, |it| it.value.is_some()) {
            out.tell((id, JobEvent::Suspended));
        }
    }

    fn expired(&mut self, out: &mut Events) {
        // A claim in flight may reach the next session, so it is verified instead of dropped.
        self.start_over();
        for id in self.select(usize::MAX, |it| it.value.is_some()) {
            self.end(id, JobEvent::Lost, out);
        }
    }

    fn closed(&mut self, out: &mut Events) {
        self.expired(out);
        self.step = Step::Stopped;
    }
}
