//! Methods of [`Clients`] for connections whose events are generated as their output drains. Their
//! later outputs are queued after those events.
// See docs/design-rules.md#cost.

use alloc::collections::{BTreeSet, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;

use super::Clients;
use super::events::{Burst, Events};
use crate::base::id::{ConnId, Index};
use crate::base::time::{Span, Time};
use crate::node::cause::CloseCause;
use crate::node::replica::Replica;

/// The minimum work per connection, so that its events fill a packet.
const PORTION: u64 = 16;
/// How soon congested connections are looked at again.
const PAUSE: Span = Span::from_ms(5);

#[derive(Clone, Default)]
pub(super) struct Backlogs {
    conns: BTreeSet<ConnId>,
    congested: BTreeSet<ConnId>,
    /// The connection whose turn is next.
    next: ConnId,
    /// When a connection can take more. Those without a lease wait for its renewal instead.
    due: Option<Time>,
    /// The index and the size of each burst that a connection may still hold, oldest first.
    bursts: VecDeque<(Index, u64)>,
    burst_bytes: u64,
}

impl Backlogs {
    pub(super) fn is_empty(&self) -> bool {
        self.conns.is_empty()
    }

    pub(super) fn forget(&mut self, conn: ConnId) {
        self.conns.remove(&conn);
    }

    pub(super) fn deadline(&self) -> Time {
        self.due.unwrap_or(Time::NEVER)
    }
}

impl Clients {
    /// Puts events after everything that has been emitted for a connection.
    pub(super) fn queue_events(&mut self, conn: ConnId, events: Events, replica: &mut Replica) {
        self.hold_unleased(replica);
        if let Some(client) = self.conns.get_mut(&conn) {
            client.lease.hold_events(events);
            self.backlogs.conns.insert(conn);
        }
    }

    /// The same for all watchers of a burst.
    pub(super) fn queue_burst(&mut self, burst: Burst, replica: &mut Replica) {
        self.hold_unleased(replica);
        self.count_burst(burst.index(), burst.bytes(), replica);
        let burst = Arc::new(burst);
        for conn in burst.watchers.keys() {
            if let Some(client) = self.conns.get_mut(conn)
                && client.restoring.is_none()
            {
                client
                    .lease
                    .hold_burst(Arc::clone(&burst), client.ids.clone());
                self.backlogs.conns.insert(*conn);
            }
        }
        replica.spent += burst.watchers.len() as u64 / 2;
    }

    /// Accounts for a new burst. Earlier bursts may use as much memory as the history. Beyond that,
    /// the connections that still need the oldest one are closed.
    fn count_burst(&mut self, index: Index, bytes: u64, replica: &mut Replica) {
        if self.backlogs.is_empty() {
            self.backlogs = Backlogs::default();
        }
        let (backlogs, mut dropped) = (&mut self.backlogs, None);
        while backlogs.burst_bytes > replica.config.watch_history_bytes
            && let Some((oldest, bytes)) = backlogs.bursts.pop_front()
        {
            backlogs.burst_bytes -= bytes;
            dropped = Some(oldest);
        }
        backlogs.bursts.push_back((index, bytes));
        backlogs.burst_bytes += bytes;
        if let Some(dropped) = dropped {
            for conn in Vec::from_iter(self.backlogs.conns.iter().copied()) {
                if let Some(client) = self.conns.get_mut(&conn)
                    && client
                        .lease
                        .oldest_burst()
                        .is_some_and(|oldest| oldest <= dropped)
                {
                    client.lease.drop_held();
                    self.close(conn, CloseCause::Refused, replica);
                }
            }
        }
    }

    pub(in crate::node) fn report_congestion(
        &mut self,
        mut is_congested: impl FnMut(ConnId) -> bool,
    ) {
        let conns = self.backlogs.conns.iter().copied();
        self.backlogs.congested = conns.filter(|conn| is_congested(*conn)).collect();
    }

    /// Gives each connection that can take it a portion of its backlog, for one slice of work.
    pub(in crate::node) fn drain_backlogs(&mut self, replica: &mut Replica) {
        self.backlogs.due = None;
        let (count, slice) = (self.backlogs.conns.len(), replica.config.slice_cost());
        let limit = replica.work() + slice;
        for _ in 0..count {
            let Backlogs { conns, next, .. } = &mut self.backlogs;
            let Some(&conn) = conns.range(*next..).next().or(conns.first()) else {
                break;
            };
            if replica.work() >= limit {
                self.backlogs.due = Some(replica.now);
                break;
            }
            *next = ConnId(conn.0.wrapping_add(1));
            if self.backlogs.congested.contains(&conn) {
                self.backlogs.due.get_or_insert(replica.now + PAUSE);
            } else if self.lease_of(conn).is_some_and(|until| replica.now < until) {
                if self.release(conn, PORTION.max(slice / count as u64), replica) {
                    self.backlogs.forget(conn);
                } else {
                    self.backlogs.due = Some(replica.now);
                }
            }
        }
    }
}
