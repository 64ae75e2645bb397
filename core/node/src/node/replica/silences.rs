//! Tracks how long each session that the log marks as silent has been silent. Every member counts
//! this on its own clock, so that it can continue their timeouts if it becomes the leader.
// See docs/design-rules.md#silent-sessions.

use alloc::collections::{BTreeMap, BTreeSet};

use super::Replica;
use crate::base::id::{Index, SessionId, Term};
use crate::base::time::{Span, Time};
use crate::service::command::LogCommand;
use crate::service::session::with_grace;

/// The longest time between two steps while a session is marked. A gap of twice that is a pause or
/// a jump of the clock, and does not count as silence.
const TICK: Span = Span::from_ms(100);

#[derive(Clone)]
pub(in crate::node) struct Silences {
    /// Since when each marked session has been silent, by `clock`.
    since: BTreeMap<SessionId, Time>,
    /// Whether `since` must be read from the state, after a start or a received snapshot.
    is_stale: bool,
    /// Advances like the node's clock, except during outages and pauses.
    clock: Time,
    /// The last step in which the cluster could commit, and the entry that was applied by then.
    served: (Reading, Index),
    outage_end: Reading,
    /// The end of the last outage according to the leader of this term.
    reported_end: Option<(Term, Reading)>,
    /// The sessions that this leader has heard from, and whose marks it has yet to remove.
    pub(in crate::node) heard: BTreeSet<SessionId>,
    /// This leader's last unapplied entry about each session, and whether that marks it as silent.
    pub(in crate::node) proposed: BTreeMap<SessionId, (Index, bool)>,
    /// Whether this leader has applied all marks of earlier leaders.
    pub(in crate::node) is_current: bool,
}

/// One moment, as read from both clocks.
#[derive(Clone, Copy)]
struct Reading {
    now: Time,
    clock: Time,
}

impl Silences {
    /// A member that starts knows nothing about earlier outages, so it assumes that one has just
    /// ended, until a leader says otherwise.
    pub(in crate::node) const fn new(now: Time) -> Self {
        let start = Reading { now, clock: now };
        Self {
            since: BTreeMap::new(),
            is_stale: true,
            clock: now,
            served: (start, Index(0)),
            outage_end: start,
            reported_end: None,
            heard: BTreeSet::new(),
            proposed: BTreeMap::new(),
            is_current: false,
        }
    }

    /// Counts the time between two steps.
    pub(in crate::node) fn pass(&mut self, elapsed: Span) {
        if elapsed <= TICK.times(2) {
            self.clock += elapsed;
        }
    }

    /// A snapshot has replaced the state.
    pub(in crate::node) fn reload(&mut self) {
        self.is_stale = true;
    }

    /// A session has ended or moved, which removes its mark.
    pub(in crate::node) fn forget(&mut self, session: SessionId) {
        self.since.remove(&session);
        self.proposed.remove(&session);
    }

    /// This node has become the leader, or has ceased to be it.
    pub(in crate::node) fn restart_term(&mut self) {
        self.heard.clear();
        self.proposed.clear();
        self.is_current = false;
    }

    /// Whether a session is marked at the end of this leader's log.
    pub(in crate::node) fn is_marked(&self, session: SessionId) -> bool {
        match self.proposed.get(&session) {
            Some((_, is_silent)) => *is_silent,
            None => self.since.contains_key(&session),
        }
    }

    /// Whether a later leader might find a session marked. It must then get no lease.
    pub(in crate::node) fn forbids_lease(&self, session: SessionId) -> bool {
        self.since.contains_key(&session) || self.proposed.contains_key(&session)
    }

    /// This leader has heard from a session.
    pub(in crate::node) fn touch(&mut self, session: SessionId) {
        if !self.is_current || self.is_marked(session) {
            self.heard.insert(session);
        }
    }

    /// How long a marked session has been silent.
    pub(in crate::node) fn of(&self, session: SessionId) -> Option<Span> {
        Some(self.clock.since(*self.since.get(&session)?))
    }

    /// The time since the last outage.
    pub(in crate::node) const fn calm(&self) -> Span {
        self.clock.since(self.outage_end.clock)
    }

    pub(in crate::node) fn deadline(&self, now: Time) -> Time {
        if self.since.is_empty() {
            Time::NEVER
        } else {
            now + TICK
        }
    }

    fn mark(&mut self, session: SessionId, silent_ms: u64) {
        self.since.insert(session, before(self.clock, silent_ms));
    }

    fn settle(&mut self, session: SessionId, applied: Index) {
        if self
            .proposed
            .get(&session)
            .is_some_and(|(index, _)| *index <= applied)
        {
            self.proposed.remove(&session);
        }
    }
}

impl Replica {
    /// Follows a command that has just been applied.
    pub(in crate::node) fn follow_marks(&mut self, command: &LogCommand) {
        match command {
            LogCommand::MarkSilent { sessions, calm_ms } => {
                let [now, clock] =
                    [self.now, self.silences.clock].map(|time| before(time, *calm_ms));
                self.silences.reported_end = Some((self.applied.term, Reading { now, clock }));
                for idle in sessions {
                    if self.machine.is_in_epoch(idle) {
                        self.silences.mark(idle.session, idle.ms);
                    }
                    self.silences.settle(idle.session, self.applied.index);
                }
            }
            LogCommand::MarkHeard { sessions } => {
                for session in sessions {
                    self.silences.since.remove(session);
                    self.silences.settle(*session, self.applied.index);
                }
            }
            _ => {}
        }
    }

    /// Subtracts the time in which the cluster could not commit, if that was an outage.
    pub(in crate::node) fn count_silences(&mut self) {
        let (silences, now, applied) = (&mut self.silences, self.now, self.applied.index);
        if silences.is_stale {
            silences.is_stale = false;
            silences.since.clear();
            for (session, silent_ms) in self.machine.sessions.silent() {
                silences.mark(session, silent_ms);
            }
        }
        let (last, last_applied) = silences.served;
        let commits = applied > last_applied || applied == self.raft.last().index;
        if commits && self.raft.leader().is_some() && self.barred.is_none() {
            let was_outage = now.since(last.now) > self.config.leaderless_limit;
            let clock = if was_outage {
                last.clock
            } else {
                silences.clock
            };
            (silences.clock, silences.served) = (clock, (Reading { now, clock }, applied));
            if was_outage {
                silences.outage_end = Reading { now, clock };
            }
            // An entry of an earlier term says nothing about the time since.
            if let Some((term, end)) = silences.reported_end.take()
                && term == self.raft.term()
                && !self.raft.is_leader()
            {
                silences.outage_end = end;
            }
        }
    }

    /// Whether an outage is in progress, or has only just ended.
    pub(in crate::node) fn is_ending_outage(&self) -> bool {
        let (limit, (served, _)) = (self.config.leaderless_limit, self.silences.served);
        self.now.since(served.now) > limit || self.now.since(self.silences.outage_end.now) <= limit
    }

    /// Lets a new leader continue the timeouts of the marked sessions.
    pub(in crate::node) fn continue_timeouts(&mut self) {
        let silences = &mut self.silences;
        for (&id, &since) in &silences.since {
            let Some(session) = self
                .machine
                .session(id)
                .filter(|_| !silences.heard.contains(&id))
            else {
                continue;
            };
            let timeout = Span::from_ms(session.timeout_ms.into());
            let left = (since + with_grace(timeout)).since(silences.clock);
            // Reports that waited for the election must have time to arrive.
            let mut deadline = self.now + left.max(self.config.report_interval());
            if silences.outage_end.clock.since(since) < timeout {
                deadline = deadline.max(silences.outage_end.now + with_grace(timeout));
            }
            self.deadlines.shorten(id, deadline);
        }
        let since = &silences.since;
        silences.heard.retain(|session| since.contains_key(session));
        silences.is_current = true;
    }
}

const fn before(time: Time, ms: u64) -> Time {
    Time(time.0.saturating_sub(ms.saturating_mul(1_000)))
}
