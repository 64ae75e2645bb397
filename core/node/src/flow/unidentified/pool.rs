//! The connections of one port in one stage, and the order in which waiters get a slot.

use alloc::collections::{BTreeMap, BTreeSet};
use core::cmp::Reverse;

use super::{Origin, TicketId};
use crate::base::time::Time;

/// The last quarter of the slots is for origins that hold fewer than this many. Members, probes and
/// administrators then never wait for the connections of a few other machines.
const FEW: usize = 4;

#[derive(Default)]
struct Group {
    held: usize,
    waiters: BTreeSet<TicketId>,
}

/// The origin with the fewest slots goes first, and its newest connection: the older ones are more
/// likely to have stalled, or to have been given up.
type Priority = (usize, Reverse<TicketId>, Origin);

#[derive(Default)]
pub(super) struct Pool {
    holders: BTreeSet<TicketId>,
    groups: BTreeMap<Origin, Group>,
    /// One entry for each group that has waiters.
    queue: BTreeSet<Priority>,
    /// No connection is closed before this time.
    pub(super) search_at: Time,
}

impl Pool {
    pub(super) fn len(&self) -> usize {
        self.holders.len()
    }

    /// The connections that hold a slot, oldest first.
    pub(super) fn holders(&self) -> impl Iterator<Item = TicketId> {
        self.holders.iter().copied()
    }

    pub(super) fn has_waiters(&self) -> bool {
        !self.queue.is_empty()
    }

    pub(super) fn hold(&mut self, id: TicketId, origin: Origin) {
        self.holders.insert(id);
        self.update(origin, |group| group.held += 1);
    }

    pub(super) fn release(&mut self, id: TicketId, origin: Origin) {
        self.holders.remove(&id);
        self.update(origin, |group| group.held -= 1);
    }

    pub(super) fn enqueue(&mut self, id: TicketId, origin: Origin) {
        self.update(origin, |group| _ = group.waiters.insert(id));
    }

    pub(super) fn dequeue(&mut self, id: TicketId, origin: Origin) {
        self.update(origin, |group| _ = group.waiters.remove(&id));
    }

    /// Gives the next waiter a slot, if one of the `limit` slots is available to it.
    pub(super) fn admit_next(&mut self, limit: usize) -> Option<TicketId> {
        let &(held, Reverse(id), origin) = self.queue.first()?;
        let reserved = if held < FEW { 0 } else { limit / 4 };
        if self.len() >= limit - reserved {
            return None;
        }
        self.dequeue(id, origin);
        self.hold(id, origin);
        Some(id)
    }

    /// Updates a group, and keeps the queue consistent.
    fn update(&mut self, origin: Origin, change: impl FnOnce(&mut Group)) {
        let priority = |group: &Group| Some((group.held, Reverse(*group.waiters.last()?), origin));
        let group = self.groups.entry(origin).or_default();
        if let Some(before) = priority(group) {
            self.queue.remove(&before);
        }
        change(group);
        self.queue.extend(priority(group));
        if group.held == 0 && group.waiters.is_empty() {
            self.groups.remove(&origin);
        }
    }
}
