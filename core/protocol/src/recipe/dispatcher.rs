//! Hands out the entries of a [queue](super::queue) to all the workers of one client.
//!
//! Workers that each listed the queue would race for the same entry. The dispatcher keeps one
//! listing instead, pipelines the workers' claims, and finishes their entries in one transaction.
//!
//! Names are reused after an operator has deleted a claim or the queue, so a verdict names the
//! `czxid` of its entry and of its claim.
//!
//! Below feature level 7, that is only checked just before the verdict, and workers of 0.2.0 do not
//! check it at all. So each claim also comes with a *receipt*: a second ephemeral znode under
//! `taken`, whose name is unique. A verdict deletes it in the same transaction, and so fails if it
//! has been deleted with the queue, or by the next claim. Other libraries ignore receipts, but
//! leave their claims at version 0. So ours get version 1, which a verdict checks too.

mod claims;
mod listing;
mod names;
mod replies;
mod retry;
#[cfg(test)]
mod tests;
mod workers;

use alloc::collections::BTreeSet;
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use bytes::Bytes;

use self::claims::Claims;
use self::listing::Listing;
pub use self::names::is_receipt;
use self::names::{receipt, split, split_receipt};
pub use self::retry::{Retry, RetryEvent};
use self::workers::{Need, Worker, Workers};
use super::ensure::Ensure;
use super::requests::{add_watch, delete, join};
use super::steps::{Out, Recipe, RecipeStatus, Steps};
use crate::base::id::{Index, SessionId};
use crate::base::time::Span;
use crate::client::{Event, Outcome};
use crate::request::{
    Acl, Condition, CreateMode, Error, EventKind, Op, Read, ReadKind, Request, WatchEvent,
    WatchMode,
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

/// An event for one worker. Its last event is `Done`, `Lost` or `Failed`.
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

/// The request in flight, with the workers that it serves.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    Ready,
    Watching,
    ListingClaims,
    ListingEntries,
    Ensuring(Ensure, String, Vec<u64>),
    Claiming(Claims),
    Verifying(Vec<u64>),
    /// Has each operation with its worker.
    Releasing(Vec<(u64, Op)>),
    Discarding,
    /// The session is ending or moving.
    Stopped,
}

/// The consumer of one queue for one client. Its driver calls [`Dispatcher::flush`] after commands
/// and events.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Dispatcher {
    path: String,
    entries: String,
    taken: String,
    unique: u128,
    /// Unknown until the dispatcher sees its first `Connected` event.
    session: Option<SessionId>,
    is_watching: bool,
    listing: Option<Listing>,
    workers: Workers,
    /// The paths of receipts that may have outlived their claims. The last one is deleted next.
    leftovers: Vec<String>,
    /// The entries that have children. They could be neither finished nor set aside, so they are
    /// left alone until a child is deleted.
    skipped: BTreeSet<String>,
    /// The entries that this client may not read. They are left to other clients.
    unreadable: BTreeSet<String>,
    /// One of those, which is tried again once no other entry is free.
    unreported: Option<String>,
    /// Whether a claim has exceeded a quota, so that each further claim waits for another to end.
    is_over_quota: bool,
    /// How many claims have ended and freed quota that no new claim has tried to use yet.
    freed: usize,
    /// How many more requests serve a single worker, because a batch was refused as a whole.
    singles: usize,
    step: Step,
    is_retired: bool,
    /// Whether it may write to its claims, which gives them their version.
    marks_claims: bool,
    /// A planted flaw, which only the simulator sets.
    pub omits_receipts: bool,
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
            session: None,
            is_watching: false,
            listing: None,
            workers: Workers::default(),
            leftovers: Vec::new(),
            skipped: BTreeSet::new(),
            unreadable: BTreeSet::new(),
            unreported: None,
            is_over_quota: false,
            freed: 0,
            singles: 0,
            step: Step::Ready,
            is_retired: false,
            marks_claims: true,
            omits_receipts: false,
        }
    }

    /// Adds a worker that waits for one entry. Lower IDs are served first.
    pub fn take(&mut self, id: u64, name: &str) {
        let unique = format!("{:032x}", self.unique ^ u128::from(id));
        let worker = Worker {
            label: format!("{name}#{unique}").into(),
            unique,
            ..Worker::default()
        };
        self.workers.insert(id, worker);
    }

    /// Ends a worker's job or its wait. Only its first verdict counts.
    pub fn release(&mut self, id: u64, verdict: Verdict, out: &mut Events) {
        if let Some(worker) = self.workers.get_mut(id) {
            worker.verdict.get_or_insert(verdict);
            if worker.entry.is_none() {
                self.end(id, JobEvent::Done, out);
            }
        }
    }

    /// Ends the wait of all workers that have no job yet.
    pub fn dismiss_waiting(&mut self, out: &mut Events) {
        for id in self.workers.select(|worker| worker.job.is_none()) {
            self.release(id, Verdict::GiveBack, out);
        }
    }

    /// Lists the head of the queue again, because watches leave out znodes that an ACL hides. Also
    /// retries claims that a quota or an ACL has refused, because an operator may have changed it.
    pub fn refresh(&mut self) {
        (self.listing, self.is_over_quota) = (None, false);
        // Until the end of the queue is reached, retrying them would delay the other entries.
        if self.unreported.is_none() {
            self.unreadable.clear();
        }
    }

    /// Makes the status [`RecipeStatus::Idle`] as soon as [`Dispatcher::is_done`].
    pub fn retire(&mut self) {
        self.is_retired = true;
    }

    /// Whether it has no workers, and leaves no znode behind if it is dropped.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.workers.is_empty() && self.leftovers.is_empty()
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
            .or_else(|| self.discard_leftover())
            .or_else(|| self.verify(limit))
            .or_else(|| self.carry_out_verdicts(limit))
            .or_else(|| self.claim(limit, out));
        if let Some((request, step)) = next {
            out.ask(request);
            self.step = step;
            self.singles = self.singles.saturating_sub(1);
        }
    }

    fn watch(&self) -> Option<(Request, Step)> {
        if self.is_watching
            || self
                .workers
                .select(|worker| worker.verdict.is_none())
                .is_empty()
        {
            return None;
        }
        Some((add_watch(&self.path, WatchMode::Recursive), Step::Watching))
    }

    /// Reads new or doubtful claims, together with their entries.
    fn verify(&mut self, limit: usize) -> Option<(Request, Step)> {
        let ids = self.workers.needing(Need::Verification, limit);
        let names = ids
            .iter()
            .filter_map(|id| self.workers.get(*id)?.entry.as_ref());
        let paths = names.flat_map(|name| [join(&self.taken, name), join(&self.entries, name)]);
        let reads = paths.map(|path| Read::new(ReadKind::Data, path)).collect();
        (!ids.is_empty()).then_some((Request::MultiRead(reads), Step::Verifying(ids)))
    }

    fn carry_out_verdicts(&mut self, limit: usize) -> Option<(Request, Step)> {
        let mut owners = Vec::new();
        for id in self.workers.needing(Need::Release, limit) {
            let worker = self.workers.get(id)?;
            let name = worker.entry.as_ref()?;
            let (entry, claim) = (join(&self.entries, name), join(&self.taken, name));
            let verdict = worker.verdict.unwrap_or(Verdict::GiveBack);
            let mut add = |op: Op| owners.push((id, op));
            if let Some(path) = self.receipt_of(worker) {
                add(Op::delete(path, -1));
            }
            // The token is unknown if the worker may neither read nor write its claim.
            if worker.token != Index(0) {
                add(Op::require(&claim, Condition::Czxid(worker.token)));
            }
            if verdict != Verdict::GiveBack {
                add(Op::require(&entry, Condition::Czxid(worker.entry_czxid)));
            }
            // Delete the entry before its claim, or others would briefly see it as unclaimed.
            match verdict {
                Verdict::GiveBack => {}
                Verdict::Finish => add(Op::delete(entry, -1)),
                Verdict::SetAside => {
                    let failed = join(&self.path, "failed/entries");
                    add(copy(&entry, &failed, worker.job.clone()));
                    // A move must not discard an edit of the entry.
                    add(Op::delete(entry, worker.entry_version));
                }
            }
            add(Op::delete(claim, worker.claim_version));
            if verdict == Verdict::SetAside {
                // A second value might not fit into the request.
                break;
            }
        }
        let ops = Vec::from_iter(owners.iter().map(|(_, op)| op.clone()));
        (!ops.is_empty()).then_some((Request::Multi(ops), Step::Releasing(owners)))
    }

    fn receipt_of(&self, worker: &Worker) -> Option<String> {
        let name = worker.entry.as_ref().filter(|_| worker.has_receipt)?;
        Some(join(&self.taken, &receipt(name, &worker.unique)))
    }

    fn discard_leftover(&self) -> Option<(Request, Step)> {
        Some((delete(self.leftovers.last()?.clone()), Step::Discarding))
    }

    /// Detaches a worker from its entry. A receipt that may have outlived the claim is deleted.
    fn unassign(&mut self, id: u64) {
        if let Some(path) = self
            .workers
            .get(id)
            .and_then(|worker| self.receipt_of(worker))
        {
            self.leftovers.insert(0, path);
        }
        self.workers.assign(id, None);
    }

    fn end(&mut self, id: u64, event: JobEvent, out: &mut Events) {
        self.unassign(id);
        if let Some(worker) = self.workers.remove(id) {
            out.emit((id, worker.failure.unwrap_or(event)));
        }
    }

    /// Notes that a worker's receipt is gone, or was never created.
    fn forget_receipt(&mut self, id: u64) {
        if let Some(worker) = self.workers.get_mut(id) {
            worker.has_receipt = false;
        }
    }

    /// Notes another worker's receipt for an entry whose claim is in flight.
    fn note_rival_receipt(&mut self, path: &str, exists: bool) {
        if let Some((entry, unique)) = split_receipt(path::name(path))
            && let Some(id) = self.workers.holder(entry)
            && let Some(worker) = self.workers.get_mut(id)
            && worker.job.is_none()
            && worker.unique != unique
        {
            worker.rival_receipts.retain(|other| other != path);
            worker.rival_receipts.extend(exists.then(|| path.into()));
        }
    }

    fn skip_unreadable(&mut self, name: String) {
        self.unreadable.insert(name.clone());
        self.unreported = Some(name);
    }

    fn doubt(&mut self, id: u64) {
        if let Some(worker) = self.workers.get_mut(id) {
            worker.is_verified = false;
        }
    }

    /// Discards everything that depends on having seen each event.
    fn start_over(&mut self) {
        (self.is_watching, self.listing) = (false, None);
        self.skipped.clear();
        for id in self.workers.select(|worker| worker.is_verified) {
            self.doubt(id);
        }
    }
}

impl Recipe for Dispatcher {
    type Event = (u64, JobEvent);

    fn status(&self) -> RecipeStatus {
        if self.is_retired && self.is_done() {
            RecipeStatus::Idle
        } else if matches!(self.step, Step::Ready) {
            RecipeStatus::Waiting
        } else {
            RecipeStatus::Busy
        }
    }

    fn watched_paths(&self) -> Option<Vec<String>> {
        Some([self.path.clone()].into())
    }

    fn handle(&mut self, event: &Event, out: &mut Events) {
        self.dispatch(event, out);
    }
}

impl Steps for Dispatcher {
    fn connected(&mut self, session: SessionId, _out: &mut Events) {
        self.session = Some(session);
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
        if parent == self.taken {
            self.note_rival_receipt(&event.path, exists);
        }
        if exists {
            return;
        }
        if parent == self.entries {
            self.skipped.remove(name);
            self.unreadable.remove(name);
            self.unreported.take_if(|unreported| unreported == name);
        } else if path::parent(parent) == self.entries {
            self.skipped.remove(path::name(parent));
        }
        if parent == self.taken && !is_receipt(name) {
            self.freed = self.freed.saturating_add(1);
        }
        if let Some(id) = self.workers.holder(name)
            && (parent == self.taken || parent == self.entries)
        {
            self.doubt(id);
        }
    }

    fn overflowed(&mut self, path: &str, _out: &mut Events) {
        if path == self.path {
            self.start_over();
        }
    }

    fn suspended(&mut self, out: &mut Events) {
        for id in self.workers.select(|worker| worker.job.is_some()) {
            out.emit((id, JobEvent::Suspended));
        }
    }

    fn expired(&mut self, out: &mut Events) {
        // A claim in flight may reach the next session, so it is verified instead of dropped.
        self.start_over();
        for id in self.workers.select(|worker| worker.job.is_some()) {
            self.forget_receipt(id);
            self.end(id, JobEvent::Lost, out);
        }
    }

    fn closed(&mut self, out: &mut Events) {
        self.expired(out);
        self.step = Step::Stopped;
    }
}

/// Creates an entry under `entries` with this value, and the priority and the ACL of `entry`.
fn copy(entry: &str, entries: &str, value: Option<Bytes>) -> Op {
    let (prefix, _) = split(path::name(entry));
    Op::Create {
        path: join(entries, prefix),
        data: value,
        acl: Acl::copied_from(entry),
        mode: CreateMode::PersistentSequential,
        stat: false,
    }
}

/// Explains why a claim was refused with [`Error::QuotaExceeded`], if `path` is where claims are.
#[must_use]
pub fn no_room_for_claims(path: &str) -> Option<String> {
    let queue = path.strip_suffix("/taken")?;
    Some(format!(
        "there is no room for a claim in {path}: if a hard quota covers {queue}, \
         move it to {queue}/entries, where it limits only the entries"
    ))
}
