//! Expiry of silent sessions. A leader lets a session expire by a log entry, and proposes it only
//! after a majority has confirmed that this node still leads. Time in which the leader's process
//! was paused does not count against sessions, because it could hear no keepalives.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use crate::base::id::{Index, SessionId};
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::io::Note;
use crate::node::outage::Outage;
use crate::node::replica::Replica;
use crate::service::command::LogCommand;

/// A step this much later than its deadline means that the process was paused.
pub(in crate::node) const LATE: Span = Span::from_ms(100);

/// The most encoded bytes of one session in the command that lets it expire.
pub(super) const SESSION_BYTES: usize = 30;
/// One entry takes no further session once it has this many ephemeral znodes. Each deletion is an
/// event for every watcher, and an entry is applied in one piece.
const EPHEMERALS: usize = 64;

#[derive(Clone, Default)]
pub(in crate::node) struct Expiry {
    /// Overdue sessions, and the round that must confirm the leadership first.
    confirming: Option<(u64, VecDeque<SessionId>)>,
}

impl Expiry {
    /// Forgets what an earlier term began.
    pub(in crate::node) fn restart(&mut self) {
        self.confirming = None;
    }

    /// Expires overdue sessions, one stage per step: first the leadership is confirmed, then the
    /// expiry is proposed. Returns the command if it is to be applied without the log, which only a
    /// planted bug does.
    pub(in crate::node) fn step(&mut self, replica: &mut Replica) -> Option<LogCommand> {
        if let Some((round, sessions)) = &mut self.confirming {
            if replica.raft.confirmed_round() < *round {
                return None;
            }
            let (batch, seen) = first_batch(sessions, replica);
            // A leader that is busy tries again at the next step.
            if batch.is_empty() || replica.propose(&replica.expire(&batch)) {
                sessions.drain(..seen);
                self.confirming.take_if(|(_, later)| later.is_empty());
                // No keepalive can save these sessions now, so none may be confirmed.
                for (session, _) in batch {
                    replica.deadlines.remove(session);
                }
            }
            return None;
        }
        if replica.barred.is_some() {
            return None;
        }
        let due = replica.deadlines.due(replica.now);
        if due.is_empty() {
            return None;
        }
        let sessions = Vec::from_iter(due.iter().filter_map(|id| overdue(*id, replica)));
        for (session, _) in &sessions {
            replica.note(Note::SessionExpiring { session: *session });
        }
        // Like every change of the state, an expiry goes through the log.
        if replica.config.has_planted_bug(Flaw::ExpiresBesideTheLog) {
            return Some(replica.expire(&sessions));
        }
        self.confirming = Some((replica.raft.begin_round(replica.now), due.into()));
        None
    }

    /// When the next session is overdue. A leader that may not let sessions expire yet sets no
    /// timer for them: the event that allows it causes a step anyway.
    pub(in crate::node) fn deadline(&self, replica: &Replica) -> Time {
        match self.confirming {
            None if replica.serves_as_leader() && replica.barred.is_none() => {
                replica.deadlines.next()
            }
            _ => Time::NEVER,
        }
    }
}

/// The sessions that the next entry ends, and how many of these it has looked at. A single session
/// is never split.
fn first_batch(
    sessions: &VecDeque<SessionId>,
    replica: &Replica,
) -> (Vec<(SessionId, Index)>, usize) {
    let most = (replica.own_bytes() / SESSION_BYTES).max(1);
    let (mut batch, mut ephemerals) = (Vec::new(), 0);
    for (seen, &id) in sessions.iter().enumerate() {
        if batch.len() >= most || ephemerals >= EPHEMERALS {
            return (batch, seen);
        }
        // It may have been touched while the round was in progress.
        if let Some(session) = overdue(id, replica) {
            ephemerals += replica.machine.tree().ephemeral_count_of(id);
            batch.push(session);
        }
    }
    (batch, sessions.len())
}

/// A session with its epoch, if it is overdue.
fn overdue(id: SessionId, replica: &Replica) -> Option<(SessionId, Index)> {
    let epoch = replica.machine.session(id)?.epoch;
    let is_overdue = replica.deadlines.is_overdue(replica.now, id);
    is_overdue.then_some((id, epoch))
}

/// Gives all sessions more time after a stall of this node.
pub(in crate::node) fn extend_deadlines(stall: Span, replica: &mut Replica) {
    replica.deadlines.extend_all(stall);
    replica.note(Note::StallForgiven { us: stall.0 });
}

/// Begins or ends an outage that the driver imposes. No client gets through meanwhile, so the
/// sessions' timeouts start when it ends.
pub(in crate::node) fn set_barred(outage: Outage, is_on: bool, replica: &mut Replica) {
    if is_on {
        replica.barred = Some(outage);
    } else if replica.barred.take_if(|barred| *barred == outage).is_some() {
        for (session, _) in replica.machine.sessions() {
            replica.deadlines.touch(replica.now, session);
            if replica.leads.is_some() {
                replica.silences.touch(session);
            }
        }
    }
}
