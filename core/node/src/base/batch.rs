//! When the commands that wait at a node leave together. A batch counts commands and
//! never holds one, so it decides nothing but the moment.
// See docs/design-rules.md#batches.

use super::time::{Span, Time};

/// Fewer commands at once never wait: they would save too little.
const FEW: u64 = 4;
/// More commands at once never wait: their syncs cost little beside them, and the members work on
/// them side by side.
const MANY: u64 = 256;
/// Late batches in a row after which the pause grows no more. It doubles with each.
const MOST_LATE: u32 = 11;

/// The next batch, and what the earlier ones say about its size.
#[derive(Clone, Debug)]
pub(crate) struct Batch {
    /// The most commands that were waiting or under way at once since the last batch left. Their
    /// clients will probably write again.
    expected: u64,
    /// Since when the oldest command waits.
    since: Option<Time>,
    /// When the commands leave although others are expected.
    due: Time,
    last: Last,
    /// Rises with each batch that waited in vain, and falls with each that was as expected.
    late: u32,
    /// How many more batches leave without waiting.
    pause: u32,
}

/// The batch that left last.
#[derive(Clone, Debug)]
struct Last {
    commands: u64,
    left: Time,
    /// When it ceased to be under way.
    done: Option<Time>,
}

/// The commands of a node that are not done.
#[derive(Clone, Copy)]
pub(crate) struct Load {
    pub(crate) waiting: u64,
    pub(crate) under_way: u64,
}

impl Batch {
    pub(crate) fn fingerprint(&self, into: &mut impl FnMut(u64)) {
        into(self.expected);
        into(self.since.is_some().into());
        into(self.last.commands);
        into(self.late.into());
        into(self.pause.into());
    }

    pub(crate) const fn new() -> Self {
        Self {
            expected: 0,
            since: None,
            due: Time::NEVER,
            last: Last {
                commands: 0,
                left: Time(0),
                done: None,
            },
            late: 0,
            pause: 0,
        }
    }

    /// When `leaves` must be called again at the latest.
    pub(crate) const fn due(&self) -> Time {
        self.due
    }

    /// Whether the waiting commands leave in this step. Each step must ask. No command waits for
    /// longer than `limit`.
    pub(crate) fn leaves(&mut self, load: Load, limit: Span, now: Time) -> bool {
        if load.under_way == 0 {
            self.last.done.get_or_insert(now);
        }
        self.due = Time::NEVER;
        if load.waiting == 0 {
            self.since = None;
            return false;
        }
        let since = *self.since.get_or_insert(now);
        let all = load.waiting + load.under_way;
        let is_after_silence = self.last.done.is_some_and(|done| done + limit < since);
        self.expected = if is_after_silence {
            all
        } else {
            all.max(self.expected)
        };
        let due = self.wait_until(since).min(since + limit);
        if (FEW..=MANY).contains(&self.expected) && self.waits(load.waiting, due <= now) {
            self.due = due;
            return false;
        }
        (self.expected, self.since) = (all, None);
        self.last = Last {
            commands: load.waiting,
            left: now,
            done: None,
        };
        true
    }

    /// Until when waiting pays: for one and a half times as long as the last batch took. Clients
    /// that need longer are faster in several batches.
    fn wait_until(&self, since: Time) -> Time {
        match self.last.done {
            Some(done) => since.max(done) + Span(done.since(self.last.left).times(3).0 / 2),
            None => Time::NEVER,
        }
    }

    /// Whether the commands wait for more. If not, notes how the wait ended.
    fn waits(&mut self, waiting: u64, is_due: bool) -> bool {
        if 0 < self.pause {
            self.pause -= 1;
        } else if is_due {
            self.late = MOST_LATE.min(self.late + 1);
            self.pause = (1 << self.late) - 2;
        } else if waiting < self.expected {
            return true;
        } else if self.expected <= self.last.commands {
            // Batches that keep growing prove nothing: their clients write without waiting for
            // replies.
            self.late = self.late.saturating_sub(1);
        }
        false
    }
}

#[cfg(test)]
mod tests;
