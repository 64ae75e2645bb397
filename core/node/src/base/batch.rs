//! Decides when a node sends its pending commands as one batch. It only counts commands and never
//! stores them, so it affects nothing but timing.
// See docs/design-rules.md#batches.

use super::time::{Span, Time};

/// A batch of fewer commands never waits, because that would save too little.
const FEW: u64 = 4;
/// A batch of more commands never waits: its sync is cheap relative to the commands, and the
/// members work on them in parallel.
const MANY: u64 = 256;
/// The number of consecutive late batches after which `pause` stops doubling.
const MOST_LATE: u32 = 11;

/// The next batch, and its expected size based on earlier batches.
#[derive(Clone, Debug)]
pub(crate) struct Batch {
    /// The peak number of commands waiting or in flight since the last batch was sent. Their
    /// clients will probably write again.
    expected: u64,
    /// When the oldest waiting command arrived.
    since: Option<Time>,
    /// When the batch is sent even if more commands are expected.
    due: Time,
    last: Last,
    /// Incremented when a batch waited in vain, and decremented when one had the expected size.
    late: u32,
    /// How many more batches are sent without waiting.
    pause: u32,
}

/// The most recently sent batch.
#[derive(Clone, Debug)]
struct Last {
    commands: u64,
    left: Time,
    /// When it completed.
    done: Option<Time>,
}

/// A node's unfinished commands.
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

    /// Whether to send the waiting commands in this step. Must be called in every step. No command
    /// waits for longer than `limit`.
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

    /// The deadline for waiting: 1.5 times the duration of the last batch. Clients that take longer
    /// are served faster by several batches.
    fn wait_until(&self, since: Time) -> Time {
        match self.last.done {
            Some(done) => since.max(done) + Span(done.since(self.last.left).times(3).0 / 2),
            None => Time::NEVER,
        }
    }

    /// Whether to wait for more commands. If not, records the outcome of the wait.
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
