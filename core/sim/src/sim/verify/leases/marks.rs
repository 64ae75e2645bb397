//! What the marks of silent sessions prove to one process, by its own clock.

use alloc::collections::BTreeMap;

use crate::base::id::{Index, SessionId};
use crate::base::time::Time;
use crate::node::View;

#[derive(Clone, Default)]
pub(super) struct Marks {
    applied: Index,
    /// Since when each marked session has had no renewal.
    since: BTreeMap<SessionId, Time>,
}

impl Marks {
    /// Records the marks after a step. Marks that the step has removed are kept until `prune`,
    /// because the step may have relied on them.
    pub(super) fn add(&mut self, now: Time, view: View<'_>) {
        if view.applied() != self.applied {
            for (session, ms) in view.machine().silent_sessions() {
                let since = self.since.entry(session).or_insert(Time::NEVER);
                *since = Time(now.0.saturating_sub(1_000 * ms)).min(*since);
            }
        }
    }

    /// Forgets the marks that the state has lost.
    pub(super) fn prune(&mut self, view: View<'_>) {
        if view.applied() != self.applied && !self.since.is_empty() {
            let marked = BTreeMap::from_iter(view.machine().silent_sessions());
            self.since.retain(|session, _| marked.contains_key(session));
        }
        self.applied = view.applied();
    }

    pub(super) fn silent_since(&self, session: SessionId) -> Time {
        self.since.get(&session).copied().unwrap_or(Time::NEVER)
    }
}
