//! Methods of [`Clients`] for session leases: a session gets no reply or event unless the leader
//! has recently confirmed that it is alive.
// See docs/design-rules.md#session-leases.

use alloc::boxed::Box;
use alloc::collections::{BTreeMap, VecDeque};
use alloc::sync::Arc;
use alloc::vec::Vec;
use core::ops::Range;

use super::Clients;
use super::events::{Burst, Events};
use crate::base::id::{ConnId, Index, NodeId, SessionId};
use crate::base::time::{Span, Time};
use crate::config::{Flaw, LEASE_LEVEL, NodeConfig};
use crate::node::access::Identities;
use crate::node::cause::CloseCause;
use crate::node::io::NodeOutput;
use crate::node::replica::Replica;
use crate::request::Reply;
use crate::wire::message::PeerMessage;

/// Replies and events that one connection may hold back. Beyond this limit it is closed.
const HELD_OUTPUTS: usize = 100_000;
/// The work for the last events of a connection that its client closes. The rest are dropped.
const LAST_EVENTS_COST: u64 = 256;
/// The estimated memory of a held event, without its path.
const EVENT_BYTES: usize = 128;

/// Until when a connection may send, and the outputs that wait for a renewal.
#[derive(Clone)]
pub(super) struct Lease {
    /// `Time::NEVER` for a connection that needs no lease.
    until: Time,
    held: VecDeque<Held>,
    /// How many items have left `held`.
    released: u64,
}

/// A held output. It is kept small, because many connections may each hold many bursts.
#[derive(Clone)]
enum Held {
    Output(Box<NodeOutput>),
    /// A burst that has not been sent yet, and the client's identities when it happened.
    Burst(Arc<Burst>, Identities),
    Events(Box<Events>),
}

impl Lease {
    pub(super) const fn unlimited() -> Self {
        Self {
            until: Time::NEVER,
            held: VecDeque::new(),
            released: 0,
        }
    }

    /// Whether the next output can be sent at once.
    pub(super) fn allows(&self, now: Time) -> bool {
        !self.has_ended(now) && self.held.is_empty()
    }

    pub(super) const fn has_ended(&self, now: Time) -> bool {
        now.0 >= self.until.0
    }

    pub(super) fn hold_events(&mut self, events: Events) {
        self.held.push_back(Held::Events(Box::new(events)));
    }

    pub(super) fn hold_burst(&mut self, burst: Arc<Burst>, ids: Identities) {
        self.held.push_back(Held::Burst(burst, ids));
    }

    pub(super) fn drop_held(&mut self) {
        self.held.clear();
    }

    /// The entry of the oldest burst whose events wait here.
    pub(super) fn oldest_burst(&self) -> Option<Index> {
        self.held.iter().find_map(|held| match held {
            Held::Events(events) => events.burst_index(),
            Held::Burst(burst, _) => Some(burst.index()),
            Held::Output(_) => None,
        })
    }

    /// Sets the lease of a session whose timeout at the leader began no earlier than `since`.
    ///
    /// The client gives up two thirds of the timeout after the last thing it hears, and the leader
    /// waits four thirds. Half the timeout leaves a sixth for clock drift and delivery.
    pub(super) fn begin(&mut self, since: Time, timeout_ms: u32, config: &NodeConfig) {
        if config.has_planted_bug(Flaw::ServesWithoutLease) {
            return;
        }
        self.until = since + Span(Span::from_ms(timeout_ms.into()).0 / 2);
    }
}

/// The connection that an output is addressed to.
const fn receiver(output: &NodeOutput) -> Option<ConnId> {
    match output {
        NodeOutput::Reply { conn, .. }
        | NodeOutput::Notify { conn, .. }
        | NodeOutput::ReadyReply { conn, .. }
        | NodeOutput::DeferredReply { conn, .. } => Some(*conn),
        _ => None,
    }
}

impl Clients {
    pub(in crate::node) fn begin_step(&mut self, replica: &Replica) {
        self.checked = replica.out.len();
        self.work_before_step = replica.work();
        self.stale_watches.begin_step(&mut self.watches);
        // This is not done when a connection closes, because the driver may still collect its
        // replies from that step.
        let conns = &self.conns;
        self.deferred.retain(|(conn, _)| conns.contains_key(conn));
    }

    /// Until when a connection may send.
    pub(in crate::node) fn lease_of(&self, conn: ConnId) -> Option<Time> {
        Some(self.conns.get(&conn)?.lease.until)
    }

    /// Moves the new outputs for connections without a lease out of the step, to be sent after the
    /// next renewal.
    pub(in crate::node) fn hold_unleased(&mut self, replica: &mut Replica) {
        if self.checked == replica.out.len() {
            return;
        }
        let (conns, now) = (&mut self.conns, replica.now);
        let (mut allowed, mut overflowed) = (None, Vec::new());
        let new = replica.out.extract_if(self.checked.., |output| {
            let Some(conn) = receiver(output).filter(|conn| allowed != Some(*conn)) else {
                return false;
            };
            let waits = conns
                .get(&conn)
                .is_some_and(|client| !client.lease.allows(now));
            allowed = (!waits).then_some(conn);
            waits
        });
        for output in new.collect::<Vec<_>>() {
            if let Some(conn) = receiver(&output)
                && let Some(client) = conns.get_mut(&conn)
            {
                if let NodeOutput::Notify { event, .. } = &output {
                    *self.held_events.entry(conn).or_default() += EVENT_BYTES + event.path.len();
                }
                client.lease.held.push_back(Held::Output(Box::new(output)));
                overflowed.extend((client.lease.held.len() >= HELD_OUTPUTS).then_some(conn));
            }
        }
        self.checked = replica.out.len();
        for conn in overflowed {
            self.close(conn, CloseCause::Refused, replica);
        }
    }

    /// Decides about the held outputs of a connection that is being closed. A client gets them only
    /// if it caused the close itself, because they then include the reason.
    pub(super) fn end_lease(&mut self, conn: ConnId, reason: CloseCause, replica: &mut Replica) {
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        if client.lease.allows(replica.now) {
            return;
        }
        let is_its = |output: &mut NodeOutput| receiver(output) == Some(conn);
        let new = replica.out.extract_if(self.checked.., is_its);
        client
            .lease
            .held
            .extend(new.map(Box::new).map(Held::Output));
        if matches!(
            reason,
            CloseCause::Closed | CloseCause::AuthFailed | CloseCause::Refused
        ) && client.lease.held.len() < HELD_OUTPUTS
        {
            self.send_held(conn, LAST_EVENTS_COST, replica);
        }
    }

    /// Sends what a connection with a lease has held back, with at most this much work for events
    /// that are still to be made. Returns whether nothing is left.
    pub(super) fn release(&mut self, conn: ConnId, work: u64, replica: &mut Replica) -> bool {
        // Outputs of this step must queue behind those that are held already.
        self.hold_unleased(replica);
        let is_done = self.send_held(conn, work, replica);
        self.checked = replica.out.len();
        is_done
    }

    fn send_held(&mut self, conn: ConnId, work: u64, replica: &mut Replica) -> bool {
        let Some(client) = self.conns.get_mut(&conn) else {
            return true;
        };
        let (audience, held) = (client.audience(), &mut client.lease.held);
        let limit = replica.work() + work;
        while let Some(next) = held.pop_front() {
            match next {
                Held::Output(output) => {
                    if let NodeOutput::Notify { event, .. } = &*output
                        && let Some(bytes) = self.held_events.get_mut(&conn)
                    {
                        *bytes = bytes.saturating_sub(EVENT_BYTES + event.path.len());
                    }
                    replica.out.push(*output);
                    client.lease.released += 1;
                }
                Held::Burst(burst, ids) => {
                    let events = Events::of_burst(conn, ids, audience, burst);
                    held.push_front(Held::Events(Box::new(events)));
                }
                Held::Events(mut events) => {
                    if !events.emit(limit, replica) {
                        held.push_front(Held::Events(events));
                        return false;
                    }
                    client.lease.released += 1;
                }
            }
        }
        *held = VecDeque::new();
        self.held_events.remove(&conn);
        true
    }

    /// The number of replies and events that wait for a lease.
    pub(in crate::node) fn held_outputs(&self) -> usize {
        self.conns
            .values()
            .map(|client| client.lease.held.len())
            .sum()
    }

    pub(in crate::node) const fn held_events(&self) -> &BTreeMap<ConnId, usize> {
        &self.held_events
    }

    /// The positions of a connection's held outputs, counted since it opened.
    pub(in crate::node) fn held_range(&self, conn: ConnId) -> Range<u64> {
        self.conns.get(&conn).map_or(0..0, |client| {
            let Lease { held, released, .. } = &client.lease;
            *released..*released + held.len() as u64
        })
    }

    /// The replies that have been built, and wait for a lease or behind events.
    pub(in crate::node) fn held_replies(&self) -> impl Iterator<Item = &Reply> {
        let held = self.conns.values().flat_map(|client| &client.lease.held);
        held.filter_map(|held| match held {
            Held::Output(output) if let NodeOutput::Reply { reply, .. } = &**output => Some(reply),
            _ => None,
        })
    }

    /// The request for leases that is due, and the leader to send it to.
    pub(in crate::node) fn next_renewal(
        &mut self,
        replica: &Replica,
    ) -> Option<(NodeId, PeerMessage)> {
        let leader = replica.raft.leader()?;
        Some((leader, self.keepalive.next_renewal(replica)?))
    }

    /// Makes the next request for leases go out even without a session in it.
    pub(in crate::node) fn probe_leader(&mut self, replica: &Replica) {
        // A member that is empty or has old data serves nobody, and needs no confirmation.
        self.keepalive.probes = replica.machine.features() >= LEASE_LEVEL;
    }

    /// Extends the leases that the leader has confirmed, and sends what waited for them.
    pub(in crate::node) fn renewed(
        &mut self,
        number: u64,
        refused: &[SessionId],
        replica: &mut Replica,
    ) {
        let Some((sessions, since)) = self.keepalive.confirmed(number) else {
            return;
        };
        // The outputs so far were made under the old leases.
        self.hold_unleased(replica);
        for session in sessions {
            if let Some(&conn) = self.serving.get(&session)
                && let Some(client) = self.conns.get_mut(&conn)
                && let Some(known) = replica.machine.session(session)
                // An earlier report was about the session's previous connection.
                && client.asked_at <= since
            {
                if refused.binary_search(&session).is_ok() {
                    // The entry that removes its silence mark may not be durable yet.
                    if !replica.machine.sessions.is_revoked(session) {
                        self.keepalive.touch(session);
                    }
                    continue;
                }
                client.lease.begin(since, known.timeout_ms, &replica.config);
                if client.lease.held.is_empty() {
                    continue;
                }
                if client.lease.has_ended(replica.now) {
                    // The confirmation took longer than the lease lasts.
                    self.keepalive.touch(session);
                    self.keepalive.hurry();
                } else {
                    self.release(conn, 0, replica);
                }
            }
        }
    }
}
