//! Measures how long a leader's commits take: first with all followers (a *race*), then with some
//! in reserve. The comparison decides how long the reserve is kept.
// See docs/design-rules.md#reserve.

use crate::base::id::Index;
use crate::base::time::{Span, Time};

/// Commits for which all followers race, to show which are the fastest and how long a commit takes
/// with all of them.
pub(in crate::raft) const RACE: u64 = 16;
/// The most times that the length of a race is doubled while a reserve slows commits down.
const DOUBLINGS: u32 = 6;
/// The most commits between two races, because the followers' speeds change.
pub(in crate::raft) const PERIOD: u64 = 512;
/// The total delay that the commits after a race may accumulate, in average commit times, so that
/// one slow sync does not end the reserve.
const SLACK: u64 = 4;
/// A commit that takes this many times the average is assumed to wait for a stalled member.
const STALLED: u64 = 4;

/// How long a leader's commits have taken since the last race began. One entry is timed at a time.
#[derive(Clone, Default)]
pub(in crate::raft) struct Timing {
    /// The entry that is timed.
    entry: Option<Index>,
    /// When that entry was sent, or else when the last one was committed or the race started.
    since: Time,
    commits: u64,
    /// The total duration in microseconds of all these commits, and of those during the race.
    total: u64,
    race: u64,
    /// How often the length of this race is doubled.
    doublings: u32,
}

impl Timing {
    /// When the reserve ends, unless the timed entry is committed first.
    pub(in crate::raft) fn due(&self, limit: Span) -> Time {
        match self.entry {
            Some(_) if self.race_commits() <= self.commits => {
                self.since + limit.min(Span(STALLED * self.usual()))
            }
            _ => Time::NEVER,
        }
    }

    pub(in crate::raft) fn fingerprint(&self, into: &mut impl FnMut(u64)) {
        into(self.entry.map_or(0, |entry| entry.0));
        into(self.commits);
        into(self.doublings.into());
    }

    /// The length of this race.
    pub(in crate::raft) const fn race_commits(&self) -> u64 {
        RACE << self.doublings
    }

    /// The average commit time during the race in microseconds, once the race is over.
    const fn usual(&self) -> u64 {
        self.race.div_ceil(self.race_commits())
    }

    /// Whether the commits after the race are slower than those in it.
    const fn is_slower(&self) -> bool {
        self.race_commits() < self.commits && self.usual() * (self.commits + SLACK) < self.total
    }

    /// Whether the next race is due.
    pub(in crate::raft) fn is_over(&self, limit: Span, now: Time) -> bool {
        self.race_commits() + PERIOD <= self.commits || self.is_slower() || self.due(limit) <= now
    }

    /// Whether the timed entry, or the pause after it, has lasted for `limit`.
    pub(in crate::raft) fn is_slow_or_idle(&self, limit: Span, now: Time) -> bool {
        self.since + limit <= now
    }

    /// Starts timing an entry that is being sent, unless another is being timed.
    pub(in crate::raft) fn start(&mut self, entry: Index, now: Time) {
        if self.entry.is_none() {
            (self.entry, self.since) = (Some(entry), now);
        }
    }

    /// Counts and returns the timed entry, if it is committed.
    pub(in crate::raft) fn stop(&mut self, commit: Index, now: Time) -> Option<Index> {
        let entry = self.entry.take_if(|entry| *entry <= commit)?;
        self.total += now.since(self.since).0;
        self.commits += 1;
        self.since = now;
        if self.ends_race() {
            self.race = self.total;
        }
        Some(entry)
    }

    /// Whether the commit that was counted last is the last of the race.
    pub(in crate::raft) const fn ends_race(&self) -> bool {
        self.commits == self.race_commits()
    }

    /// Begins the next race: a longer one if the reserve did not pay off, and else a shorter one.
    pub(in crate::raft) fn begin_race(&mut self, now: Time) {
        let doublings = if self.is_slower() {
            DOUBLINGS.min(self.doublings + 1)
        } else {
            self.doublings.saturating_sub(1)
        };
        *self = Self {
            since: now,
            doublings,
            ..Self::default()
        };
    }
}
