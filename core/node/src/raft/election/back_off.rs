//! Election timeouts and stall limits that back off while disks are slow or entries very long.
// See docs/design-rules.md#back-off.

use crate::base::time::{Span, Time};
use crate::config::{Flaw, MAX_REQUEST_BYTES};
use crate::raft::{Raft, State};

/// Upper bound of what is added to an election timeout: a voter may finish one sync of 2 s, and
/// then sync its vote.
pub(super) const LONGEST: Span = Span::from_ms(4_500);
/// The number of consecutive terms without a leader before back-off starts. Even healthy members
/// occasionally split the vote.
const FREE_TERMS: u32 = 2;
/// How long a disk counts as slow after a slow write.
const SLOW_FOR: Span = Span::from_ms(20_000);
/// How much longer members wait for each other while they copy, hash and snapshot a very long
/// entry.
const EXTRA_TIMEOUT: Span = Span::from_ms(1_000);

#[derive(Clone)]
pub(in crate::raft) struct BackOff {
    /// Terms that have begun since this node last knew a leader.
    pub(in crate::raft) terms: u32,
    /// Writes that begin before this time get the longer stall limit.
    slow_until: Time,
    /// Since when entries have been committed that the disk lacks, without a report from it.
    outrun_since: Time,
    /// Until when members may be busy with a very long entry.
    busy_until: Time,
    /// How much longer they wait for each other until then.
    extra_timeout: Span,
}

impl BackOff {
    pub(in crate::raft) const fn new() -> Self {
        Self {
            terms: 0,
            slow_until: Time(0),
            outrun_since: Time::NEVER,
            busy_until: Time(0),
            extra_timeout: EXTRA_TIMEOUT,
        }
    }
}

impl Raft {
    fn backs_off(&self) -> bool {
        !self.config.has_planted_bug(Flaw::NoBackOff)
    }

    /// Whether the election timer may start another election. With back-off, this node first waits
    /// until its vote in the last one is durable.
    pub(in crate::raft) fn is_election_over(&self) -> bool {
        self.disk.holds(self.disk.vote()) || !self.backs_off()
    }

    /// Records the duration of a write that the disk has just reported.
    pub(in crate::raft) fn time_write(&mut self, took: Span, held_vote: bool) {
        self.back_off.outrun_since = Time::NEVER;
        if self.config.disk_stall_limit < took.times(2) {
            self.back_off.slow_until = self.now + SLOW_FOR;
        }
        if held_vote && self.leader().is_none() && self.backs_off() {
            self.wait_for_votes(took);
        }
    }

    /// Gives the other members time to sync their votes. Their disks are probably as slow as this
    /// one; if they are slower, the wait doubles with each election that fails.
    fn wait_for_votes(&mut self, took: Span) {
        let is_slow = self.config.election_min < took.times(4);
        let measured = if is_slow { took.times(2) } else { Span(0) };
        let doubled = match self.back_off.terms.saturating_sub(FREE_TERMS) {
            0 => Span(0),
            // Without PreVote, a candidate that cannot win starts term after term. If those who
            // refuse it waited each time, none of them would get its turn.
            _ if self.vote.voted_for.is_none() && self.config.has_planted_bug(Flaw::NoPreVote) => {
                Span(0)
            }
            failed => self.config.election_max.times(1 << failed.min(16)),
        };
        let extra = measured.max(doubled).min(LONGEST);
        if extra != Span(0) {
            self.timer.due = self.timer.due.max(self.now + extra + self.timer.timeout);
        }
    }

    /// Call this when a member is receiving a very long request, and may stall before any other
    /// member sees the entry.
    pub(crate) fn expect_long_entry(&mut self, now: Time) {
        self.now = self.now.max(now);
        self.expect_stalls(MAX_REQUEST_BYTES.into());
    }

    /// Members will need up to this long to apply an entry.
    pub(crate) fn expect_slow_apply(&mut self, now: Time, duration: Span) {
        self.expect_long_entry(now);
        self.back_off.extra_timeout = self.back_off.extra_timeout.max(duration);
        self.back_off.busy_until = self.back_off.busy_until.max(self.now + duration);
        let usual = self.timer.armed + self.timer.timeout;
        if self.timer.due > usual {
            self.timer.due = self.timer.due.max(usual + duration);
        }
    }

    /// Members will be busy with an entry of this size. That also extends the election timeout that
    /// is running.
    pub(in crate::raft) fn expect_stalls(&mut self, bytes: u64) {
        if self.now >= self.back_off.busy_until {
            self.back_off.extra_timeout = EXTRA_TIMEOUT;
        }
        let until = self.now + self.config.transfer_time(bytes);
        self.back_off.busy_until = self.back_off.busy_until.max(until);
        // Extend the timeout only once, and not if it was cut short because the leader's link
        // broke.
        let is_whole = self.timer.due == self.timer.armed + self.timer.timeout;
        if is_whole && self.leader().is_some() {
            self.timer.due += EXTRA_TIMEOUT;
        }
    }

    /// What is added to the time for which a peer may be silent, if it was last heard at `heard`.
    pub(crate) fn extra_timeout(&self, heard: Time) -> Span {
        if heard < self.back_off.busy_until {
            self.back_off.extra_timeout
        } else {
            Span(0)
        }
    }

    /// When a peer counts as silent, if it was last heard at `heard`.
    pub(in crate::raft) fn silent_at(&self, heard: Time) -> Time {
        heard + self.config.election_max + self.extra_timeout(heard)
    }

    /// Notes when the cluster starts to commit without this node's disk.
    pub(in crate::raft) fn notice_outrun(&mut self) {
        if self.disk.durable() < self.commit {
            self.back_off.outrun_since = self.back_off.outrun_since.min(self.now);
        }
    }

    /// When the disk counts as hanging, so that this node neither leads nor campaigns.
    pub(in crate::raft) fn stall_due(&self) -> Time {
        let since = match self.disk.waits_since() {
            Some(since) if !self.config.has_planted_bug(Flaw::FrozenDiskLeads) => since,
            _ => return Time::NEVER,
        };
        let (limit, latest) = (self.config.disk_stall_limit, self.config.stall_limit_max);
        match self.state {
            _ if !self.backs_off() => since + limit,
            _ if since < self.back_off.slow_until => since + latest,
            // Another leader helps only if the others have faster disks.
            State::Leader(_) => (since + latest).min(since.max(self.back_off.outrun_since) + limit),
            _ => since + limit,
        }
    }
}
