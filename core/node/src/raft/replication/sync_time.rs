//! How long a peer takes to acknowledge entries, which is all that a leader sees of its disk. Under
//! load that includes the rest of a sync that was already in progress.

use alloc::collections::VecDeque;

use crate::base::id::Index;
use crate::base::time::{Span, Time};

/// How many acknowledgements count as recent.
const RECENT: usize = 4;

#[derive(Clone, Default, Debug)]
pub(in crate::raft) struct SyncTime {
    /// The last entry of each unacknowledged append and when it was sent, oldest first.
    pending: VecDeque<(Index, Time)>,
    /// How long the latest acknowledgements took, newest first. Zero if that is unknown.
    recent: [Span; RECENT],
    acknowledged_at: Time,
}

impl SyncTime {
    pub(super) fn sent(&mut self, last: Index, now: Time) {
        self.pending.push_back((last, now));
    }

    /// Like [`Self::sent`], for a probe, which is repeated until the peer answers.
    pub(super) fn probed(&mut self, last: Index, now: Time) {
        if self.pending.is_empty() {
            self.sent(last, now);
        }
    }

    pub(super) fn acknowledged(&mut self, matched: Index, now: Time) {
        self.recent.rotate_right(1);
        self.recent[0] = self.waited(now);
        self.acknowledged_at = now;
        while self
            .pending
            .pop_front_if(|sent| sent.0 <= matched)
            .is_some()
        {}
    }

    /// Stops timing the appends in flight, because something other than the disk delays them.
    pub(super) fn interrupt(&mut self) {
        self.pending.clear();
    }

    /// For how long the oldest unacknowledged append has been in flight.
    pub(in crate::raft) fn waited(&self, now: Time) -> Span {
        let oldest = self.pending.front();
        oldest.map_or(Span(0), |(_, sent)| now.since(*sent))
    }

    /// The longest of the recent times.
    pub(in crate::raft) fn longest(&self) -> Span {
        self.recent.into_iter().fold(Span(0), Span::max)
    }

    /// How long the acknowledgement took that arrived at `now`, if one did.
    pub(in crate::raft) fn ended_at(&self, now: Time) -> Option<Span> {
        (self.acknowledged_at == now).then_some(self.recent[0])
    }
}
