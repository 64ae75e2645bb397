//! The leader's side of session leases.
// See docs/design-rules.md#session-leases.

use alloc::vec::Vec;

use crate::base::id::{NodeId, SessionId};
use crate::base::time::Time;
use crate::node::replica::Replica;
use crate::wire::message::PeerMessage;

/// The requests that wait for a quorum to confirm this leader, at most one for each member.
#[derive(Clone, Default)]
pub(in crate::node) struct Renewals(Vec<Renewal>);

#[derive(Clone)]
struct Renewal {
    from: NodeId,
    number: u64,
    sessions: Vec<SessionId>,
    /// A heartbeat round that began after the request arrived. Any later leader is elected after
    /// that.
    round: u64,
    /// Until when it waits for the removal of silence marks. On a slow disk, one marked session
    /// must not hold up the leases of all others.
    waits_until: Time,
}

impl Renewals {
    /// Handles a renewal request from a member, or from this node itself.
    pub(in crate::node) fn take(
        &mut self,
        from: NodeId,
        number: u64,
        sessions: Vec<SessionId>,
        replica: &mut Replica,
    ) {
        let is_repeat = |known: &Renewal| (known.from, known.number) == (from, number);
        if !replica.raft.is_leader()
            || replica.leads != Some(replica.raft.term())
            || self.0.iter().any(is_repeat)
        {
            return;
        }
        sessions.iter().for_each(|session| replica.touch(*session));
        self.0.retain(|known| known.from != from);
        self.0.push(Renewal {
            from,
            number,
            sessions,
            round: replica.raft.begin_round(replica.now),
            waits_until: replica.now + replica.config.retry,
        });
    }

    /// The next answer that is due, with its receiver.
    pub(in crate::node) fn next_answer(
        &mut self,
        replica: &Replica,
    ) -> Option<(NodeId, PeerMessage)> {
        // Earlier leaders may have ended sessions in entries that this one has not applied yet.
        let is_current = replica.applied.term == replica.raft.term();
        if self.0.is_empty() || !is_current {
            return None;
        }
        let confirmed = replica.raft.confirmed_round();
        let is_marked = |session: &SessionId| replica.silences.forbids_lease(*session);
        let position = self.0.iter().position(|known| {
            known.round <= confirmed
                && (replica.now >= known.waits_until || !known.sessions.iter().any(is_marked))
        })?;
        let mut renewal = self.0.swap_remove(position);
        // A session loses its deadline as soon as its expiry is proposed.
        let is_ending = |session: &SessionId| {
            replica.deadlines.of(*session).is_none()
                || replica.machine.sessions.is_revoked(*session)
        };
        renewal
            .sessions
            .retain(|session| is_ending(session) || is_marked(session));
        let answer = PeerMessage::Renewed {
            number: renewal.number,
            refused: renewal.sessions,
            commit: replica.raft.commit(),
        };
        Some((renewal.from, answer))
    }

    /// Forgets the requests of a term that is over.
    pub(in crate::node) fn clear(&mut self) {
        self.0.clear();
    }
}
