//! Methods of [`Clients`] that close connections during an outage, so that clients find a better
//! server. A disconnect suspends the locks of a ZooKeeper client, so those get a grace period.
// See docs/design-rules.md#outages.

use alloc::collections::BTreeSet;
use alloc::vec::Vec;
use core::mem;

use super::Clients;
use super::conn::{Conn, ConnState, NO_GRACE};
use super::read_only::{serves_readers, why_no_writes};
use crate::base::id::{ConnId, SessionId};
use crate::base::time::{Span, Time};
use crate::node::cause::CloseCause;
use crate::node::outage::Outage;
use crate::node::replica::Replica;

#[derive(Clone, Default)]
pub(super) struct Outages {
    /// All connections in the order in which an outage closes them: by their grace period.
    order: BTreeSet<(Span, ConnId)>,
    /// During an outage, the number of connected sessions when the disconnected ones were last
    /// dropped from the report.
    reported: Option<usize>,
    /// How many established connections were closed because of this member's state, by cause.
    disconnected: Vec<(CloseCause, u64)>,
}

impl Outages {
    pub(super) fn opened(&mut self, conn: ConnId) {
        self.order.insert((NO_GRACE, conn));
    }

    pub(super) fn closed(&mut self, conn: ConnId, client: &Conn) {
        self.order.remove(&(client.grace, conn));
    }

    /// Counts a connection that is being closed, unless its client is the cause.
    pub(super) fn count(&mut self, client: &Conn, cause: CloseCause) {
        use CloseCause::{Mirror, Outage, ReadOnlyOver, SnapshotInstalled};
        let is_own = matches!(cause, Outage(_) | SnapshotInstalled | Mirror | ReadOnlyOver);
        if !is_own || client.state.session().is_none_or(|id| id == SessionId(0)) {
            return;
        }
        let mut counts = self.disconnected.iter_mut();
        match counts.find(|(known, _)| *known == cause) {
            Some((_, count)) => *count += 1,
            None => self.disconnected.push((cause, 1)),
        }
    }
}

impl Clients {
    /// The client on this connection speaks ZooKeeper's protocol.
    pub(in crate::node) fn mark_zookeeper_client(&mut self, conn: ConnId, replica: &Replica) {
        if let Some(client) = self.conns.get_mut(&conn) {
            client.is_zookeeper = true;
            self.grant_grace(conn, replica);
        }
    }

    /// Gives a ZooKeeper client with a session its grace period. Two thirds of its timeout then
    /// remain for finding another member.
    pub(super) fn grant_grace(&mut self, conn: ConnId, replica: &Replica) {
        if let Some(client) = self.conns.get_mut(&conn)
            && client.is_zookeeper
            && let ConnState::Attached { session, .. } = client.state
            && let Some(session) = replica.machine.session(session)
        {
            let third = Span(Span::from_ms(session.timeout_ms.into()).0 / 3);
            let grace = third.min(replica.config.outage_grace);
            let before = mem::replace(&mut client.grace, grace);
            self.outages.order.remove(&(before, conn));
            self.outages.order.insert((grace, conn));
        }
    }

    /// The outage for which this node refuses new clients, if any.
    pub(in crate::node) fn outage(&self, replica: &Replica) -> Option<Outage> {
        self.outage_beyond(NO_GRACE, replica)
    }

    /// The outage that closes a connection with this grace period, if any.
    fn outage_beyond(&self, grace: Span, replica: &Replica) -> Option<Outage> {
        let own = replica.own_outage(grace);
        own.or_else(|| self.keepalive.outage(grace, replica))
            // Last, because its remedy needs a leader.
            .or_else(|| replica.predates_leases().then_some(Outage::OldLevel))
    }

    /// Closes the connections whose grace period is over. Those that are served reads only stay
    /// until this node can do more.
    pub(in crate::node) fn close_during_outage(&mut self, replica: &mut Replica) {
        let (has_outage, is_mirror) = (self.outage(replica).is_some(), replica.machine.is_mirror());
        if has_outage || is_mirror {
            for (conn, cause) in self.due_connections(replica) {
                self.close(conn, cause, replica);
            }
        } else if replica.raft.leader().is_some() {
            self.end_read_only(replica);
        }
        if has_outage {
            self.forget_disconnected_sessions();
        } else {
            self.outages.reported = None;
        }
    }

    fn due_connections(&self, replica: &Replica) -> Vec<(ConnId, CloseCause)> {
        let is_closed = |conn: &ConnId| {
            let needs_leader = matches!(
                self.conns.get(conn).map(|client| client.state),
                Some(
                    ConnState::Attaching { .. }
                        | ConnState::Attached { .. }
                        | ConnState::Sessionless
                )
            );
            needs_leader || !serves_readers(replica)
        };
        let due = self.outages.order.iter().map_while(|(grace, conn)| {
            let outage = self.outage_beyond(*grace, replica);
            let is_due = outage.is_some() || replica.machine.is_mirror();
            is_due.then(|| (*conn, why_no_writes(outage, replica)))
        });
        due.filter(|(conn, _)| is_closed(conn)).collect()
    }

    /// Stops reporting disconnected sessions, so that a late report does not extend them.
    fn forget_disconnected_sessions(&mut self) {
        // No session attaches during an outage, so an equal number means that none has left.
        let connected = Some(self.serving.len());
        if mem::replace(&mut self.outages.reported, connected) == connected {
            return;
        }
        let stays = |session: &SessionId| {
            let conn = self.serving.get(session);
            let client = conn.and_then(|conn| self.conns.get(conn));
            client.is_some_and(|client| client.grace != NO_GRACE)
        };
        self.keepalive.retain_sessions(stays);
    }

    /// When an outage begins, or closes more connections.
    pub(super) fn outage_deadline(&self, replica: &Replica) -> Time {
        let due = |grace| {
            let own = replica.outage_due(grace);
            if self.conns.is_empty() {
                own
            } else {
                own.min(self.keepalive.outage_due(grace, replica))
            }
        };
        // A grace period cannot end before the outage has begun.
        if self.outages.reported.is_none() {
            return due(NO_GRACE);
        }
        let mut waiting = self.outages.order.range((Span(1), ConnId(0))..);
        // In read-only mode, a connection that is about to close can outlast its grace period.
        let next = waiting.find(|(grace, _)| self.outage_beyond(*grace, replica).is_none());
        due(NO_GRACE).min(next.map_or(Time::NEVER, |(grace, _)| due(*grace)))
    }

    pub(in crate::node) fn disconnected(&self) -> &[(CloseCause, u64)] {
        &self.outages.disconnected
    }
}
