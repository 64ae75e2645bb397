//! Accounting for the output that a member's clients have not read yet.
//!
//! Reads can wait, so a large one starts only when its reply fits the allowance. Events cannot, so
//! when they exceed the allowance, the connection that is furthest behind is closed.

#[cfg(test)]
mod tests;

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;
use core::mem;

use super::waiting_line::WaitingLine;
use super::{AccountId, Action, Eviction, STALL_LIMIT};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::flow::Limits;

/// How long events may wait if the allowance is only just exceeded.
const EVENT_GRACE: Span = Span::from_ms(1_000);
/// How often the output that the node holds is counted.
const COUNT_EVERY: Span = Span::from_ms(50);
/// How often readers are measured while memory is short, and otherwise.
const CHECK_EVERY: Span = Span::from_ms(200);
const RELAXED_CHECK_EVERY: Span = Span::from_ms(2_000);
/// Slow readers are closed once the link has been idle for this many checks.
const IDLE_CHECKS: u32 = 15;
/// A new backlog first fills the client's own buffers, which says nothing about its speed.
const WARM_UP_CHECKS: u32 = 2;
/// A client that reads a large reply within this time reads promptly.
const PROMPT: Span = Span::from_ms(200);
/// How long a client may read nothing while memory is short, however busy the link is.
const CONTENDED_STALL_LIMIT: Span = Span::from_ms(10_000);
/// The stall limit for a download, regardless of memory. Downloads are few, and hold little.
const DOWNLOAD_STALL_LIMIT: Span = Span::from_ms(60_000);

/// A connection's output after an attempt to write it.
#[derive(Clone, Copy, Default)]
pub struct Output {
    /// The unsent bytes of replies.
    pub replies: usize,
    /// The unsent bytes of events.
    pub events: usize,
    /// The buffered bytes of an export or a backup, which is produced as its client reads it.
    pub download: usize,
    /// The estimated bytes of the replies that are still to come.
    pub expected: usize,
    /// The bytes that the client has read since the last report.
    pub taken: usize,
    /// Whether what is left waits for the server, such as for a lease, and not for the client.
    pub awaits_server: bool,
}

impl Output {
    /// All unsent bytes.
    #[must_use]
    pub const fn unsent(&self) -> usize {
        self.replies + self.events + self.download
    }
}

#[derive(Default)]
struct Reader {
    output: Output,
    /// The bytes of the events and frozen trees that the node holds for it.
    held: usize,
    /// The bytes reserved for a read that has reached the front of the queue.
    called: usize,
    /// Since when it has had events.
    events_since: Time,
    progress: Option<Progress>,
}

/// How a client has been reading since its output first had to wait for it.
struct Progress {
    taken: usize,
    /// The part of `taken` that earlier checks have seen.
    checked: usize,
    checks: u32,
    begun: Time,
    taken_at: Time,
}

impl Reader {
    const fn replies(&self) -> usize {
        self.output.replies + self.output.expected + self.called
    }

    const fn events(&self) -> usize {
        self.output.events + self.held
    }
}

pub(in crate::flow) struct Unsent {
    limits: Limits,
    allowance: usize,
    readers: BTreeMap<AccountId, Reader>,
    /// The weight of all replies, the bytes of all events, and the weight of the called reads.
    replies: usize,
    events: usize,
    called: usize,
    downloads: usize,
    line: WaitingLine,
    /// The session timeouts of the connections.
    timeouts: BTreeMap<AccountId, Span>,
    /// The connections that read their last large reply promptly.
    prompt: BTreeSet<AccountId>,
    /// The one connection that was allowed to skip the queue.
    urgent: Option<AccountId>,
    /// The bytes of the backlogs that were emptied since the last check.
    delivered: usize,
    /// Incremented by each check that finds reads waiting while the link is idle, and decremented
    /// by any other.
    idle_checks: u32,
    checked_at: Time,
    count_at: Time,
    events_deadline: Time,
}

impl Unsent {
    pub(in crate::flow) fn new(limits: &Limits) -> Self {
        let allowance = limits.allowance.unwrap_or(usize::MAX);
        Self {
            limits: *limits,
            allowance,
            readers: BTreeMap::new(),
            replies: 0,
            events: 0,
            called: 0,
            downloads: 0,
            line: WaitingLine::new(allowance),
            timeouts: BTreeMap::new(),
            prompt: BTreeSet::new(),
            urgent: None,
            delivered: 0,
            idle_checks: 0,
            checked_at: Time(0),
            count_at: Time(0),
            events_deadline: Time::NEVER,
        }
    }

    /// Whether a reply needs no accounting in advance: it is small, or the socket will take it.
    #[inline]
    pub(in crate::flow) const fn is_negligible(&self, bytes: usize, own: usize) -> bool {
        let limit = if self.is_exceeded() {
            self.limits.large
        } else {
            self.limits.socket
        };
        bytes == 0 || bytes + own < limit
    }

    pub(in crate::flow) fn may_build(
        &mut self,
        id: AccountId,
        bytes: usize,
        own: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        let is_called = self.called > 0
            && self
                .readers
                .get(&id)
                .is_some_and(|reader| reader.called > 0);
        let is_admitted = if is_called || self.limits.allowance.is_none() {
            true
        } else if own >= self.limits.large || bytes < self.limits.large && own > 0 {
            // The connection has unsent output, so it gets more memory only if nobody else wants
            // it.
            let is_modest = own + bytes == self.line.weight_of(own + bytes);
            is_modest && self.line.is_empty() && self.used() + bytes <= self.allowance / 2
        } else {
            let weight = self.line.weight_of(bytes);
            let is_admitted = self.line.admits(id, weight, self.used(), now());
            if !is_admitted && self.is_urgent(id) {
                self.line.set_urgent(id);
            }
            is_admitted
        };
        if is_admitted && (is_called || bytes >= self.limits.socket) {
            self.update(id, |reader| {
                reader.called = 0;
                reader.output.expected += bytes;
            });
        }
        is_admitted
    }

    pub(in crate::flow) fn set_timeout(&mut self, id: AccountId, timeout: Span) {
        self.timeouts.insert(id, timeout);
    }

    /// Whether a read should not wait for slow readers: its client is known to read promptly, or
    /// has a shorter session timeout than one of them. Ping replies do not keep every client from
    /// giving up.
    fn is_urgent(&self, id: AccountId) -> bool {
        let gives_up_sooner = |own: &Span| {
            let mut slow = self
                .readers
                .iter()
                .filter(|(_, reader)| reader.progress.is_some());
            slow.any(|(other, _)| self.timeouts.get(other) > Some(own))
        };
        self.prompt.contains(&id) || self.timeouts.get(&id).is_some_and(gives_up_sooner)
    }

    pub(in crate::flow) fn stop_waiting(&mut self, id: AccountId) {
        self.line.leave(id);
        self.update(id, |reader| reader.called = 0);
    }

    /// Events and downloads count only up to a quarter, so that they cannot hold up large reads for
    /// good. Nor does the urgent read count, because its client may stall after all.
    fn used(&self) -> usize {
        let urgent = self.urgent.and_then(|id| self.readers.get(&id));
        self.replies - urgent.map_or(0, |reader| self.line.weight_of(reader.replies()))
            + (self.events + self.downloads).min(self.allowance / 4)
    }

    pub(in crate::flow) fn report(&mut self, id: AccountId, output: Output, now: Time) {
        let is_blocked = output.unsent() > 0 && !output.awaits_server;
        let (mut delivered, mut is_prompt) = (0, None);
        let socket = self.limits.socket;
        self.update(id, |reader| {
            if reader.replies() + output.taken >= socket
                && output.unsent() + output.expected + reader.called == 0
            {
                let begun = reader
                    .progress
                    .as_ref()
                    .map_or(now, |progress| progress.begun);
                is_prompt = Some(now.since(begun) <= PROMPT);
            }
            if reader.events() == 0 {
                reader.events_since = now;
            }
            reader.output = output;
            match &mut reader.progress {
                Some(progress) if !is_blocked => {
                    delivered = progress.taken + output.taken - progress.checked;
                    reader.progress = None;
                }
                Some(progress) if output.taken > 0 => {
                    progress.taken += output.taken;
                    progress.taken_at = now;
                }
                None if is_blocked => {
                    reader.progress = Some(Progress {
                        taken: 0,
                        checked: 0,
                        checks: 0,
                        begun: now,
                        taken_at: now,
                    });
                }
                _ => {}
            }
        });
        self.delivered = self.delivered.saturating_add(delivered);
        if is_prompt == Some(true) {
            self.prompt.insert(id);
        } else if is_prompt.is_some() {
            self.prompt.remove(&id);
        }
    }

    pub(in crate::flow) fn forget(&mut self, id: AccountId) {
        self.line.leave(id);
        self.timeouts.remove(&id);
        self.prompt.remove(&id);
        self.update(id, |reader| *reader = Reader::default());
    }

    pub(in crate::flow) fn count_held(
        &mut self,
        now: Time,
        held: impl FnOnce() -> BTreeMap<AccountId, usize>,
    ) {
        if self.limits.allowance.is_none() || now < self.count_at {
            return;
        }
        self.count_at = now + COUNT_EVERY;
        let mut held = held();
        for (id, _) in self.readers.iter().filter(|(_, reader)| reader.held > 0) {
            held.entry(*id).or_insert(0);
        }
        for (id, bytes) in held {
            self.update(id, |reader| {
                if reader.events() == 0 {
                    reader.events_since = now;
                }
                reader.held = bytes;
            });
        }
    }

    pub(in crate::flow) fn enforce(&mut self, now: Time, act: &mut impl FnMut(AccountId, Action)) {
        self.limit_events(now, act);
        if now >= self.check_at() {
            self.check_readers(now, act);
        }
        // A few at a time, because their replies may turn out longer than expected.
        while self.called < self.limits.step
            && let Some((id, weight)) = self.line.call(self.used(), now)
        {
            self.update(id, |reader| reader.called = weight);
            act(id, Action::Wake);
        }
        let is_reading = |id: &AccountId| {
            self.readers
                .get(id)
                .is_some_and(|reader| reader.replies() > 0)
        };
        self.urgent = self.urgent.filter(is_reading);
        if self.urgent.is_none()
            && let Some((id, weight)) = self.line.call_urgent(self.used())
        {
            self.urgent = Some(id);
            self.update(id, |reader| reader.called = weight);
            act(id, Action::Wake);
        }
    }

    fn limit_events(&mut self, now: Time, act: &mut impl FnMut(AccountId, Action)) {
        self.events_deadline = Time::NEVER;
        while self.events > self.allowance {
            // The grace period shrinks with the square of the excess, because events keep coming.
            let shrink = |time: u128| time * self.allowance as u128 / self.events as u128;
            let grace = Span(shrink(shrink(EVENT_GRACE.0.into())) as u64);
            let watchers = || {
                self.readers
                    .iter()
                    .filter(|(_, reader)| reader.events() > 0)
            };
            let lag = |reader: &Reader| {
                let taken_at = reader.progress.as_ref().map(|progress| progress.taken_at);
                let idle = now.since(taken_at.unwrap_or(reader.events_since)) + grace;
                reader.events() as u128 * u128::from(idle.0)
            };
            let late = watchers().filter(|(_, reader)| now >= reader.events_since + grace);
            let Some((&id, _)) = late.max_by_key(|(_, reader)| lag(reader)) else {
                let oldest = watchers().map(|(_, reader)| reader.events_since).min();
                self.events_deadline = oldest.unwrap_or(now) + grace;
                return;
            };
            self.evict(id, Eviction::TooManyEvents, act);
        }
    }

    /// Closes stalled readers, and slow ones if they are why other reads wait.
    fn check_readers(&mut self, now: Time, act: &mut impl FnMut(AccountId, Action)) {
        let stall_limit = if self.is_short() {
            CONTENDED_STALL_LIMIT
        } else {
            STALL_LIMIT
        };
        let mut carried = mem::take(&mut self.delivered);
        let (mut stalled, mut by_speed) = (Vec::new(), Vec::new());
        for (id, reader) in &mut self.readers {
            let Some(progress) = &mut reader.progress else {
                continue;
            };
            progress.checks += 1;
            let is_download = reader.output.download > 0;
            let limit = if is_download {
                DOWNLOAD_STALL_LIMIT
            } else {
                stall_limit
            };
            // Measure up to the previous check, in case the server itself was paused.
            if self.checked_at >= progress.taken_at + limit {
                stalled.push(*id);
                continue;
            }
            if progress.checks >= WARM_UP_CHECKS {
                let recent = progress.taken - mem::replace(&mut progress.checked, progress.taken);
                if progress.checks > WARM_UP_CHECKS {
                    carried = carried.saturating_add(recent);
                    // Closing a download would free little, and waste all that it has sent.
                    if !is_download {
                        by_speed.push((progress.taken / progress.checks as usize, *id));
                    }
                }
            }
            // A socket accepts bytes in bursts, so ask what the client has acknowledged meanwhile.
            act(*id, Action::Wake);
        }
        for id in stalled {
            self.evict(id, Eviction::StalledReader, act);
        }
        self.checked_at = now;

        // On a full link, closing a reader would only waste what it has been sent.
        let is_link_full = carried >= self.limits.least_link
            && !self.limits.has_planted_bug(Flaw::ClosesReadersOnFullLink);
        self.idle_checks = if !self.is_short() {
            0
        } else if is_link_full {
            self.idle_checks.saturating_sub(2)
        } else {
            IDLE_CHECKS.min(self.idle_checks + 1)
        };
        if self.idle_checks == IDLE_CHECKS {
            by_speed.sort_unstable();
            for (_, id) in by_speed {
                if !self.is_exceeded() && self.line.has_room_for_all(self.used()) {
                    break;
                }
                self.evict(id, Eviction::SlowReader, act);
            }
        }
    }

    fn evict(&mut self, id: AccountId, why: Eviction, act: &mut impl FnMut(AccountId, Action)) {
        self.forget(id);
        act(id, Action::Evict(why));
    }

    fn is_short(&self) -> bool {
        !self.line.is_empty() || self.is_exceeded()
    }

    pub(in crate::flow) const fn is_exceeded(&self) -> bool {
        self.replies > self.allowance
    }

    pub(in crate::flow) fn is_contended(&self) -> bool {
        !self.line.is_empty() || self.events > self.allowance
    }

    fn check_at(&self) -> Time {
        if self.is_short() {
            self.checked_at + CHECK_EVERY
        } else {
            self.checked_at + RELAXED_CHECK_EVERY
        }
    }

    pub(in crate::flow) fn deadline(&self) -> Time {
        if self.readers.is_empty() {
            Time::NEVER
        } else {
            self.check_at().min(self.events_deadline)
        }
    }

    pub(in crate::flow) fn is_waiting(&self, id: AccountId) -> bool {
        self.line.contains(id)
    }

    pub(in crate::flow) fn waiting(&self) -> usize {
        self.line.len()
    }

    pub(in crate::flow) fn bytes(&self) -> usize {
        let replies = self.readers.values().map(|reader| reader.output.replies);
        replies.sum::<usize>() + self.events + self.downloads
    }

    /// Updates a reader, and keeps the totals consistent.
    fn update(&mut self, id: AccountId, change: impl FnOnce(&mut Reader)) {
        let reader = self.readers.entry(id).or_default();
        self.replies -= self.line.weight_of(reader.replies());
        self.events -= reader.events();
        self.called -= reader.called;
        self.downloads -= reader.output.download;
        change(reader);
        self.replies += self.line.weight_of(reader.replies());
        self.events += reader.events();
        self.called += reader.called;
        self.downloads += reader.output.download;
        if reader.replies() + reader.events() + reader.output.download == 0 {
            self.readers.remove(&id);
        }
    }
}
