//! How far a node is behind the commits that it has heard of.

use crate::base::id::Index;
use crate::base::time::Time;

#[derive(Clone, Default)]
pub(in crate::node) struct Lag {
    /// A committed entry that is not applied yet, and when this node learned of its commit.
    awaited: Option<(Index, Time)>,
    /// Whether this node has caught up at least once since its start.
    has_caught_up: bool,
    pub(in crate::node) receives_snapshot: bool,
}

impl Lag {
    /// A leader has committed this index.
    pub(in crate::node) fn committed(&mut self, commit: Index, now: Time) {
        self.awaited.get_or_insert((commit, now));
    }

    /// This node has applied all entries up to this index.
    pub(in crate::node) fn applied(&mut self, applied: Index) {
        let caught_up = self.awaited.take_if(|(index, _)| *index <= applied);
        self.has_caught_up |= caught_up.is_some();
    }

    /// Since when this node has been waiting for one entry.
    pub(in crate::node) fn since(&self) -> Time {
        self.awaited.map_or(Time::NEVER, |(_, since)| since)
    }

    /// Whether this node has just started, and is known to be behind.
    pub(in crate::node) const fn is_starting(&self) -> bool {
        !self.has_caught_up && self.awaited.is_some()
    }
}
