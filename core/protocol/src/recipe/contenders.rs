//! Decides when the contenders of one client get a lock. They share one list and its watches.
//!
//! New contenders get higher numbers, so a list has all predecessors of those in it for good, and
//! only has to be checked for deletions. And whoever follows a blocked contender is blocked too, so
//! it is enough to watch the client's first waiter and those that block it.

use alloc::collections::VecDeque;
use alloc::string::String;
use alloc::vec::Vec;
use core::mem;

use super::contender::{Contender, TURN, blockers, in_order};
use crate::client::Outcome;
use crate::recipe::requests::{Answer, answer, join, read};
use crate::request::{Error, EventKind, Read, ReadKind, Request, Response, Stat, WatchEvent};
use crate::service::path;

/// The most znodes that one request checks.
const MOST_CHECKED: usize = 512;
/// Checking a znode takes about as many bytes as listing this many.
const CHECK_COST: usize = 4;

/// A recipe that waits for the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Waiter {
    pub(crate) recipe: u64,
    /// Its request for the list, until it has heard that it is blocked.
    pub(crate) call: Option<u64>,
    /// Whether it stays if it is blocked.
    pub(crate) waits: bool,
}

#[derive(Default)]
pub(crate) struct ContendersOutput {
    /// Each request with the name of the znode that it watches.
    pub(crate) requests: Vec<(Option<String>, Request)>,
    /// What the waiters get in place of the list: only their own name if they hold the lock, no
    /// name if their znode is gone, or `Watching` if they are blocked.
    pub(crate) verdicts: Vec<(Waiter, Result<Response, Error>)>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
struct Entry {
    contender: Contender,
    /// Whether it was in the last list, so that its predecessors are known.
    is_listed: bool,
    is_watched: bool,
    waiter: Option<Waiter>,
}

#[derive(Clone, PartialEq, Eq, Debug)]
enum Step {
    /// Something has changed that may let the first waiter in.
    Due,
    Listing,
    /// These znodes are being checked. The last one is a waiter's.
    Checking(Vec<String>),
    /// This many watches are being set.
    Watching(usize),
    Blocked,
    /// The session is ending or moving.
    Stopped,
}

/// The contenders of one lock that may exist, in order of arrival.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Contenders {
    path: String,
    /// Whether these wait for a turn at a counter, and so ignore a lock on the same path.
    are_turns: bool,
    /// Sequence numbers wrap around, so they are compared by their distance from this one.
    origin: i32,
    entries: VecDeque<Entry>,
    waiters: usize,
    /// The number of the first waiter, while the watches show that it is blocked.
    blocked: Option<i32>,
    /// Whether its own znode is watched too. It is not while no other waiter relies on it.
    is_first_watched: bool,
    /// The lowest rank of a waiter that may not have heard yet that it is blocked.
    first_new: i32,
    /// How many more waiters than the first one the next check includes.
    batch: usize,
    step: Step,
}

/// What identifies the contenders that this znode competes with.
pub(crate) fn lock_of(znode: &str) -> String {
    let is_turn = path::name(znode).contains(TURN);
    join(path::parent(znode), if is_turn { TURN } else { "" })
}

impl Contenders {
    /// Starts without any, for the lock that this znode wants.
    pub(crate) fn new(znode: &str) -> Self {
        let are_turns = path::name(znode).contains(TURN);
        let own = Contender::parse(path::name(znode), are_turns);
        Self {
            path: path::parent(znode).into(),
            are_turns,
            origin: own.map_or(0, |own| own.number),
            entries: VecDeque::new(),
            waiters: 0,
            blocked: None,
            is_first_watched: false,
            first_new: i32::MAX,
            batch: 0,
            step: Step::Due,
        }
    }

    /// Whether nobody waits, and no request is in flight.
    pub(crate) fn is_done(&self) -> bool {
        self.waiters == 0 && matches!(self.step, Step::Due | Step::Blocked | Step::Stopped)
    }

    /// The recipe and the call of each waiter that has had no answer.
    pub(crate) fn open_calls(&self) -> impl Iterator<Item = (u64, u64)> {
        let waiters = self.entries.iter().filter_map(|entry| entry.waiter);
        waiters.filter_map(|waiter| Some((waiter.recipe, waiter.call?)))
    }

    /// Adds the waiter that has created this znode.
    pub(crate) fn add(&mut self, znode: &str, waiter: Waiter, out: &mut ContendersOutput) {
        let Some(contender) = Contender::parse(path::name(znode), self.are_turns) else {
            return out.verdicts.push((waiter, Err(Error::BadArguments)));
        };
        let position = self.rank(contender.number);
        let is_behind = self.is_first_watched
            && self
                .blocked
                .is_some_and(|first| self.rank(first) < position);
        let index = self.insert(contender);
        let entry = &mut self.entries[index];
        // After the lock's path was recreated, a name in the list may be another znode's.
        entry.is_listed = false;
        self.waiters += usize::from(entry.waiter.replace(waiter).is_none());
        if is_behind && self.step == Step::Blocked {
            return self.report_blocked(index, out);
        }
        self.first_new = self.first_new.min(position);
        if !is_behind {
            self.unblock();
        }
    }

    pub(crate) fn withdraw(&mut self, znode: &str, out: &mut ContendersOutput) {
        if let Some(index) = self.find(path::name(znode))
            && let Some(waiter) = self.take_waiter(index)
            && waiter.call.is_some()
        {
            out.verdicts.push((waiter, Ok(list(None))));
        }
    }

    pub(crate) fn fired(&mut self, event: &WatchEvent) {
        if event.kind != EventKind::NodeChildrenChanged
            && let Some(index) = self.find(path::name(&event.path))
            && mem::take(&mut self.entries[index].is_watched)
        {
            if event.kind == EventKind::NodeDeleted && self.entries[index].waiter.is_none() {
                self.entries.remove(index);
            }
            self.unblock();
        }
    }

    pub(crate) fn resume(&mut self) {
        if self.step == Step::Stopped {
            self.step = Step::Due;
        }
    }

    /// Finds out whether the first waiter is still blocked, if that is due.
    pub(crate) fn advance(&mut self, out: &mut ContendersOutput) {
        if self.step != Step::Due || self.waiters == 0 {
            return;
        }
        let (request, step) = if let Some(names) = self.names_to_check() {
            // Unlike the data, the children of an ephemeral znode are always short.
            let check = |name: &String| Read::new(ReadKind::Children, join(&self.path, name));
            let reads = names.iter().map(check).collect();
            (Request::MultiRead(reads), Step::Checking(names))
        } else {
            // Without a watch, because later contenders do not matter.
            let request = read(ReadKind::Children, self.path.clone(), false);
            (request, Step::Listing)
        };
        out.requests.push((None, request));
        self.step = step;
    }

    /// The first waiters and their unwatched predecessors, unless a list is needed or cheaper.
    fn names_to_check(&self) -> Option<Vec<String>> {
        let most = MOST_CHECKED.min(self.entries.len() / CHECK_COST);
        let (mut names, mut waiters, mut needed) = (Vec::new(), 0, 0);
        for entry in self.entries.iter().take_while(|entry| entry.is_listed) {
            if entry.waiter.is_some() || !entry.is_watched {
                names.push(entry.contender.name.clone());
            }
            if names.len() > most || waiters > self.batch {
                break;
            }
            if entry.waiter.is_some() {
                (waiters, needed) = (waiters + 1, names.len());
            }
        }
        names.truncate(needed);
        (needed > 0).then_some(names)
    }

    /// Handles the outcome of a request, which may have been to watch the znode of this name.
    pub(crate) fn answered(
        &mut self,
        watched: Option<&str>,
        outcome: &Outcome,
        out: &mut ContendersOutput,
    ) {
        match (mem::replace(&mut self.step, Step::Due), answer(outcome)) {
            (Step::Watching(count), answer) => {
                self.watch_answered(watched.unwrap_or_default(), &answer, out);
                if count > 1 {
                    self.step = Step::Watching(count - 1);
                } else if matches!(answer, Answer::Not) {
                    self.step = Step::Stopped;
                } else if self.blocked.is_some() {
                    self.settle(out);
                }
            }
            (_, Answer::Not) => self.step = Step::Stopped,
            (_, Answer::Unknown) => {}
            (Step::Listing, Answer::Yes(Response::Children { names, .. })) => {
                self.listed(names, out)
            }
            (Step::Listing, Answer::No(Error::NoNode)) => self.listed(&[], out),
            (Step::Listing, Answer::No(error)) => {
                for index in 0..self.entries.len() {
                    self.dismiss(index, Err(error), out);
                }
            }
            (Step::Checking(names), Answer::Yes(Response::Multi(results))) => {
                self.checked(&names, results, out);
            }
            // The list will show what the check could not.
            _ => self
                .entries
                .iter_mut()
                .for_each(|entry| entry.is_listed = false),
        }
    }

    fn listed(&mut self, names: &[String], out: &mut ContendersOutput) {
        let entries = in_order(names, self.are_turns, self.origin).map(|contender| Entry {
            contender,
            is_listed: true,
            is_watched: false,
            waiter: None,
        });
        // Each waiter's create was answered before this reply, so the list includes it.
        for old in mem::replace(&mut self.entries, entries.collect()) {
            if let Some(index) = self.find(&old.contender.name) {
                let entry = &mut self.entries[index];
                (entry.is_watched, entry.waiter) = (old.is_watched, old.waiter);
            } else if let Some(waiter) = old.waiter {
                self.waiters -= 1;
                out.verdicts.push((waiter, Ok(list(None))));
            }
        }
        self.decide(self.entries.len(), out);
    }

    fn checked(
        &mut self,
        names: &[String],
        results: &[Result<Response, Error>],
        out: &mut ContendersOutput,
    ) {
        let mut end = 0;
        for (name, result) in names.iter().zip(results) {
            match self.find(name) {
                Some(index) if *result == Err(Error::NoNode) => self.remove(index, out),
                Some(index) => end = index + 1,
                None => {}
            }
        }
        self.decide(end, out);
    }

    /// Lets in the waiters among the first entries, which are up to date, until one is blocked.
    fn decide(&mut self, end: usize, out: &mut ContendersOutput) {
        self.batch = 0;
        // No writer precedes a reader that was let in, so the next reader need not look further.
        let mut last_reader = 0;
        for index in 0..end {
            let entry = &self.entries[index];
            if !entry.is_listed {
                return;
            }
            if entry.waiter.is_none() {
                continue;
            }
            let own = &entry.contender;
            let start = if own.is_reader { last_reader } else { 0 };
            let before = self.entries.range(start..index).rev();
            let blockers = blockers(own, before.map(|entry| &entry.contender));
            if !blockers.is_empty() {
                let positions = Vec::from_iter(blockers.iter().map(|back| index - 1 - back));
                return self.block(index, &positions, out);
            }
            last_reader = if own.is_reader { index } else { last_reader };
            self.dismiss(index, Ok(list(Some(own.name.clone()))), out);
            self.batch += 2;
        }
        self.batch = self.batch.saturating_sub(1);
    }

    fn block(&mut self, first: usize, blockers: &[usize], out: &mut ContendersOutput) {
        if self.entries[first].waiter.is_some_and(|first| !first.waits) {
            // It leaves, so its blockers need no watch.
            for index in first..self.entries.len() {
                if self.entries[index]
                    .waiter
                    .is_some_and(|waiter| !waiter.waits)
                {
                    self.report_blocked(index, out);
                }
            }
            return;
        }
        self.blocked = Some(self.entries[first].contender.number);
        self.is_first_watched = self.waiters > 1;
        let own = self.is_first_watched.then_some(&first);
        let blockers = blockers
            .iter()
            .chain(own)
            .map(|index| &self.entries[*index]);
        let mut count = 0;
        for Entry { contender, .. } in blockers.filter(|entry| !entry.is_watched) {
            // Unlike `Exists`, this leaves no watch if the znode is already gone.
            let request = read(ReadKind::Data, join(&self.path, &contender.name), true);
            out.requests.push((Some(contender.name.clone()), request));
            count += 1;
        }
        if count == 0 {
            self.settle(out);
        } else {
            self.step = Step::Watching(count);
        }
    }

    fn watch_answered(&mut self, name: &str, answer: &Answer<'_>, out: &mut ContendersOutput) {
        match (self.find(name), answer) {
            (Some(index), Answer::Yes(_)) => return self.entries[index].is_watched = true,
            (Some(index), Answer::No(Error::NoNode)) => self.remove(index, out),
            (_, Answer::No(error)) if self.blocked.is_some() => {
                if let Some(first) = self.entries.iter().position(|entry| entry.waiter.is_some()) {
                    self.dismiss(first, Err(*error), out);
                }
            }
            _ => {}
        }
        self.unblock();
    }

    /// Tells the new waiters that they are blocked, now that the watches are set.
    fn settle(&mut self, out: &mut ContendersOutput) {
        self.step = Step::Blocked;
        let first = mem::replace(&mut self.first_new, i32::MAX);
        let start =
            (self.entries).partition_point(|entry| self.rank(entry.contender.number) < first);
        for index in start..self.entries.len() {
            self.report_blocked(index, out);
        }
    }

    fn report_blocked(&mut self, index: usize, out: &mut ContendersOutput) {
        let blocked = Ok(Response::Watching { complete: true });
        match &mut self.entries[index].waiter {
            Some(waiter) if !waiter.waits => self.dismiss(index, blocked, out),
            Some(waiter) if waiter.call.is_some() => {
                out.verdicts.push((*waiter, blocked));
                waiter.call = None;
            }
            _ => {}
        }
    }

    fn unblock(&mut self) {
        self.blocked = None;
        if self.step == Step::Blocked {
            self.step = Step::Due;
        }
    }

    fn take_waiter(&mut self, index: usize) -> Option<Waiter> {
        let entry = &mut self.entries[index];
        let (waiter, number) = (entry.waiter.take()?, entry.contender.number);
        self.waiters -= 1;
        if self.blocked == Some(number) {
            self.unblock();
        }
        Some(waiter)
    }

    fn dismiss(
        &mut self,
        index: usize,
        verdict: Result<Response, Error>,
        out: &mut ContendersOutput,
    ) {
        let waiter = self.take_waiter(index);
        out.verdicts.extend(waiter.map(|waiter| (waiter, verdict)));
    }

    fn remove(&mut self, index: usize, out: &mut ContendersOutput) {
        self.dismiss(index, Ok(list(None)), out);
        self.entries.remove(index);
    }

    const fn rank(&self, number: i32) -> i32 {
        number.wrapping_sub(self.origin)
    }

    fn search(&self, contender: &Contender) -> Result<usize, usize> {
        let wanted = (self.rank(contender.number), &contender.name);
        self.entries.binary_search_by(|Entry { contender, .. }| {
            (self.rank(contender.number), &contender.name).cmp(&wanted)
        })
    }

    fn find(&self, name: &str) -> Option<usize> {
        self.search(&Contender::parse(name, self.are_turns)?).ok()
    }

    fn insert(&mut self, contender: Contender) -> usize {
        self.search(&contender).unwrap_or_else(|index| {
            let entry = Entry {
                contender,
                is_listed: false,
                is_watched: false,
                waiter: None,
            };
            self.entries.insert(index, entry);
            index
        })
    }
}

fn list(name: Option<String>) -> Response {
    let (names, stat) = (Vec::from_iter(name), Stat::default());
    Response::Children { names, stat }
}
