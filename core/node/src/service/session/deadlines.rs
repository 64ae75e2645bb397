//! The leader's own deadlines of sessions. Deadlines are not replicated: a new leader gives every
//! session its full timeout, less the silence that the log proves.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::vec::Vec;

use super::Session;
use crate::base::id::SessionId;
use crate::base::time::{Span, Time};

/// The moment at which each session expires, as the leader sees it.
///
/// A heartbeat moves only the session's own deadline. The queue is corrected when the session's
/// entry comes up, so that a heartbeat costs one lookup.
#[derive(Clone, Default, Debug)]
pub struct Deadlines {
    sessions: BTreeMap<SessionId, Deadline>,
    /// One entry for each session that is not yet reported as due, at or before its deadline.
    queue: BTreeSet<(Time, SessionId)>,
}

#[derive(Clone, Copy, Debug)]
struct Deadline {
    /// The session's timeout, with its grace period.
    timeout: Span,
    at: Time,
    /// The time of the session's entry in the queue; `None` once the session is reported as due.
    queued: Option<Time>,
}

impl Deadlines {
    /// No sessions.
    #[must_use]
    pub const fn new() -> Self {
        Self {
            sessions: BTreeMap::new(),
            queue: BTreeSet::new(),
        }
    }

    /// Gives each session its full timeout from `now`, and forgets all others: for a new leader.
    pub fn reset_all<'a>(
        &mut self,
        now: Time,
        sessions: impl Iterator<Item = (SessionId, &'a Session)>,
    ) {
        self.sessions.clear();
        self.queue.clear();
        for (id, session) in sessions {
            self.arm(now, id, session.timeout_ms);
        }
    }

    /// Gives a session that was opened or attached its full timeout from `now`.
    pub fn arm(&mut self, now: Time, session: SessionId, timeout_ms: u32) {
        self.remove(session);
        let timeout = with_grace(Span::from_ms(timeout_ms.into()));
        let at = now + timeout;
        self.sessions.insert(
            session,
            Deadline {
                timeout,
                at,
                queued: Some(at),
            },
        );
        self.queue.insert((at, session));
    }

    /// Gives a session its full timeout from `now`, also after it was reported as due. Unknown
    /// sessions are ignored.
    pub fn touch(&mut self, now: Time, session: SessionId) {
        let Some(deadline) = self.sessions.get_mut(&session) else {
            return;
        };
        deadline.at = deadline.at.max(now + deadline.timeout);
        if deadline.queued.is_none() {
            deadline.queued = Some(deadline.at);
            self.queue.insert((deadline.at, session));
        }
    }

    /// Shortens a session's deadline to `at`, unless it is earlier already.
    pub(crate) fn shorten(&mut self, session: SessionId, at: Time) {
        if let Some(deadline) = self.sessions.get_mut(&session)
            && at < deadline.at
        {
            if let Some(queued) = deadline.queued.replace(at) {
                self.queue.remove(&(queued, session));
            }
            deadline.at = at;
            self.queue.insert((at, session));
        }
    }

    /// Forgets a session that has ended.
    pub fn remove(&mut self, session: SessionId) {
        let Some(deadline) = self.sessions.remove(&session) else {
            return;
        };
        if let Some(queued) = deadline.queued {
            self.queue.remove(&(queued, session));
        }
    }

    /// Moves all deadlines by `span`, for which this node itself was stalled.
    pub fn extend_all(&mut self, span: Span) {
        for deadline in self.sessions.values_mut() {
            deadline.at += span;
        }
    }

    /// The sessions whose deadline has passed, in the order of their deadlines. Each session is
    /// reported once, until `touch` or `arm` gives it a new deadline.
    pub fn due(&mut self, now: Time) -> Vec<SessionId> {
        let mut due = Vec::new();
        while let Some(&(queued, session)) = self.queue.first() {
            if now < queued {
                break;
            }
            self.queue.pop_first();
            let Some(deadline) = self.sessions.get_mut(&session) else {
                continue;
            };
            if now < deadline.at {
                deadline.queued = Some(deadline.at);
                self.queue.insert((deadline.at, session));
            } else {
                deadline.queued = None;
                due.push((deadline.at, session));
            }
        }
        due.sort_unstable();
        due.into_iter().map(|(_, session)| session).collect()
    }

    /// The session's deadline.
    #[must_use]
    pub fn of(&self, session: SessionId) -> Option<Time> {
        self.sessions.get(&session).map(|deadline| deadline.at)
    }

    /// How long the session has been silent, without stalls of this node.
    #[must_use]
    pub fn silent(&self, now: Time, session: SessionId) -> Option<Span> {
        let deadline = self.sessions.get(&session)?;
        Some((now + deadline.timeout).since(deadline.at))
    }

    /// Whether the session's deadline has passed. The leader checks this again before it closes a
    /// session.
    #[must_use]
    pub fn is_overdue(&self, now: Time, session: SessionId) -> bool {
        self.sessions
            .get(&session)
            .is_some_and(|deadline| deadline.at <= now)
    }

    /// The next moment at which to call `due`. The moment may be early, but not late.
    #[must_use]
    pub fn next(&self) -> Time {
        self.queue.first().map_or(Time::NEVER, |&(at, _)| at)
    }
}

/// A session lives a third longer than its timeout.
// See docs/design-rules.md#session-leases.
pub(crate) const fn with_grace(timeout: Span) -> Span {
    Span(timeout.0 + timeout.0 / 3)
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use super::*;

    const S: fn(u64) -> SessionId = SessionId;

    fn at(ms: u64) -> Time {
        Time(0) + Span::from_ms(ms)
    }

    #[test]
    fn a_silent_session_is_due_once() {
        let mut deadlines = Deadlines::new();
        assert_eq!(deadlines.next(), Time::NEVER);
        deadlines.arm(at(0), S(1), 75);
        deadlines.arm(at(0), S(2), 30);
        assert_eq!((deadlines.next(), deadlines.due(at(39))), (at(40), vec![]));
        assert_eq!(deadlines.due(at(500)), [S(2), S(1)]);
        assert_eq!(
            (deadlines.next(), deadlines.due(at(501))),
            (Time::NEVER, vec![])
        );
        assert!(deadlines.is_overdue(at(501), S(1)));
        deadlines.touch(at(600), S(1));
        assert!(!deadlines.is_overdue(at(600), S(1)));
        assert_eq!(deadlines.due(at(700)), [S(1)]);
    }

    #[test]
    fn a_heartbeat_renews_the_whole_timeout() {
        let mut deadlines = Deadlines::new();
        deadlines.arm(at(0), S(1), 75);
        deadlines.touch(at(90), S(1));
        deadlines.touch(at(80), S(1));
        deadlines.touch(at(90), S(9));
        assert_eq!(deadlines.of(S(1)), Some(at(190)));
        assert_eq!(
            (deadlines.due(at(100)), deadlines.next()),
            (vec![], at(190))
        );
        deadlines.arm(at(150), S(1), 6);
        assert_eq!(
            (deadlines.next(), deadlines.due(at(158))),
            (at(158), vec![S(1)])
        );
    }

    #[test]
    fn a_session_lives_a_third_longer_than_its_timeout() {
        let mut deadlines = Deadlines::new();
        deadlines.arm(at(0), S(1), 300);
        deadlines.arm(at(0), S(2), 600);
        assert_eq!(deadlines.due(at(399)), []);
        assert_eq!(deadlines.due(at(799)), [S(1)]);
        assert_eq!(deadlines.silent(at(799), S(2)), Some(Span::from_ms(799)));
    }

    #[test]
    fn a_stall_extends_all_deadlines() {
        let mut deadlines = Deadlines::new();
        deadlines.arm(at(0), S(1), 75);
        deadlines.arm(at(0), S(2), 150);
        deadlines.extend_all(Span::from_ms(1_000));
        assert_eq!(deadlines.due(at(1_099)), []);
        deadlines.remove(S(1));
        assert_eq!(deadlines.due(at(1_200)), [S(2)]);
        deadlines.remove(S(2));
        assert_eq!(deadlines.next(), Time::NEVER);
    }
}
