//! After a restore or a recovery, clients of the lost cluster may still believe that they hold
//! locks of which the data knows nothing. The new cluster opens no session until those have ended.
//!
//! A reserved session marks the wait, so that it reaches every member, survives restarts, and needs
//! no format of its own. The leader ends the wait by letting that session expire.
// See docs/design-rules.md#new-histories.

use super::Replica;
use crate::base::id::{SessionId, Term};
use crate::base::time::{Span, Time};
use crate::service::machine::Machine;

/// No client has this ID: the first entry of a log opens no session.
pub const LOCK_WAIT_SESSION: SessionId = SessionId(1);
/// Only a leader of the release lets the marker time out.
const MARKER_TIMEOUT_MS: u32 = 24 * 3_600 * 1_000;

#[derive(Clone, Default)]
pub(in crate::node) struct LockWait {
    /// Set when this member could first have served.
    ends_at: Option<Time>,
    /// The term in which this leader has proposed the end.
    proposed_in: Option<Term>,
}

/// How long the wait lasts. A leader grants a silent session a third more than its timeout.
#[must_use]
pub const fn lock_wait_length(session_max: Span) -> Span {
    Span(session_max.0 / 3 * 4)
}

/// Makes a new cluster's first state wait, or not.
pub(in crate::node) fn mark(state: &mut Machine, waits: bool) {
    state.sessions.close(LOCK_WAIT_SESSION);
    if waits {
        state.import_session((LOCK_WAIT_SESSION, MARKER_TIMEOUT_MS));
        // Anyone can compute the password of an imported session.
        state.sessions.set_imported(LOCK_WAIT_SESSION, false);
    }
}

impl Replica {
    pub(in crate::node) fn waits_for_old_locks(&self) -> bool {
        self.lock_wait.ends_at.is_none_or(|end| self.now < end)
            && self.machine.session(LOCK_WAIT_SESSION).is_some()
    }

    /// Starts the wait, and has a leader end it for all members.
    pub(in crate::node) fn follow_lock_wait(&mut self) {
        let Some(epoch) = self
            .machine
            .session(LOCK_WAIT_SESSION)
            .map(|marker| marker.epoch)
        else {
            return;
        };
        if self.barred.is_none() && self.raft.leader().is_some() {
            let length = lock_wait_length(self.config.session_max);
            self.lock_wait.ends_at.get_or_insert(self.now + length);
        }
        if !self.waits_for_old_locks()
            && self.serves_as_leader()
            && self.lock_wait.proposed_in != self.leads
            && self.propose(&self.expire(&[(LOCK_WAIT_SESSION, epoch)]))
        {
            self.lock_wait.proposed_in = self.leads;
        }
    }

    pub(in crate::node) fn lock_wait_deadline(&self) -> Time {
        let end = self.lock_wait.ends_at.filter(|end| *end > self.now);
        end.unwrap_or(Time::NEVER)
    }
}
