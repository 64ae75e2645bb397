//! A leader's replication state for one peer. Every pause in a stream is certain to end: by the
//! awaited reply or, if that is lost, by the next heartbeat reply.

use alloc::collections::VecDeque;

use super::sync_time::SyncTime;
use crate::base::id::{Index, LogId, NodeId};
use crate::base::time::{Span, Time};
use crate::raft::config::RaftConfig;
use crate::raft::note::PeerState;
use crate::raft::view::PeerView;

/// How long a new commit index waits to be piggybacked on the next entries: too short to be
/// noticed, but longer than the gap between two appends of a busy leader.
pub(in crate::raft) const COMMIT_DELAY: Span = Span::from_ms(1);

/// The longest round of a learner on the slowest supported disk: a sync of 2 s that is in progress,
/// and then its own.
const SLOW_ROUND: Span = Span::from_ms(4_500);

/// The progress of one peer, as its leader knows it.
///
/// ```text
///              matched          next             last
/// ----------------|----------------|----------------|
///      durable at     in flight        not sent yet
///      the peer
/// ```
#[derive(Clone, Debug)]
pub(in crate::raft) struct Progress {
    pub(in crate::raft) id: NodeId,
    /// The last entry that is known to be durable at the peer and equal to the leader's. It never
    /// falls.
    pub(in crate::raft) matched: Index,
    /// The next entry to send; above `matched`.
    pub(in crate::raft) next: Index,
    pub(in crate::raft) stream: Stream,
    /// The entry before the unanswered probe, and its last one, if it is too long to send again.
    pub(in crate::raft) long_probe: Option<(Index, Index)>,
    /// The highest commit index that the peer was sent and could act on.
    pub(in crate::raft) sent_commit: Index,
    /// The first and the last entry that the peer's clients wait for, among those that the peer
    /// does not know to be committed.
    awaited: (Index, Index),
    /// When entries were last sent, and the interval since the previous send.
    sent_at: Time,
    pace: Span,
    pub(in crate::raft) sync_time: SyncTime,
    /// Whether the peer gets only committed entries, because others are faster.
    pub(in crate::raft) is_in_reserve: bool,
    /// How many timed entries the peer had already stored when they were committed, since the last
    /// race started.
    pub(in crate::raft) wins: u64,
    /// The highest heartbeat round that the peer has answered.
    pub(in crate::raft) round: u64,
    /// When the latest round was sent that the peer has answered.
    pub(in crate::raft) answered: Time,
    /// When its last reply arrived. Unlike `answered`, this advances however long a round trip is.
    pub(in crate::raft) heard: Time,
    /// The time that it takes to answer a heartbeat; `None` until it has answered one.
    pub(in crate::raft) round_trip: Option<Span>,
    /// When the latest round was sent that the peer has answered with a promise, which leases rest
    /// on.
    pub(in crate::raft) promised: Time,
    /// The last entry of the snapshot that the peer catches up from, until it has all committed
    /// entries.
    pub(in crate::raft) resumes_after: Option<Index>,
    /// How a learner catches up; `None` for a voter.
    learner: Option<CatchUp>,
    /// Since when the peer is not a member. It still gets messages for a while, to learn of its
    /// removal.
    pub(in crate::raft) removed: Option<Time>,
}

/// The rounds in which a learner catches up. In each it receives what the leader's log held at the
/// start of the round. A learner that finishes a round in less than the shortest election timeout
/// may become a voter: it will not hold up commits for long (Raft dissertation, section 4.2.1).
#[derive(Clone, Copy, Debug)]
struct CatchUp {
    goal: Index,
    begun: Time,
    is_done: bool,
    /// The latest rounds in a row that took no longer than [`SLOW_ROUND`].
    steady: u32,
}

/// How entries go to a peer.
#[derive(Clone, Debug)]
pub(in crate::raft) enum Stream {
    /// One append at a time, to find the last entry that both logs share. `sent` is when the
    /// unanswered one will have been transmitted in full.
    Probe { sent: Option<Time> },
    /// Appends follow each other without waiting for answers.
    Replicate(Window),
    /// The peer pulls a snapshot. `since` is when the snapshot was offered or a part of it last
    /// requested.
    Snapshot { last: LogId, since: Time },
}

/// The appends in flight, oldest first.
#[derive(Clone, Default, Debug)]
pub(in crate::raft) struct Window {
    /// Last index and encoded bytes of each append.
    appends: VecDeque<(Index, u64)>,
    bytes: u64,
    /// Since when the oldest append waits: since it was sent, became the oldest, or was last asked
    /// about.
    since: Time,
}

impl Window {
    /// How many bytes the next append may have; `None` if the window is full.
    fn room(&self, messages: u32, bytes: u64) -> Option<u64> {
        let has_room = self.appends.len() < messages as usize && self.bytes < bytes;
        has_room.then(|| bytes - self.bytes)
    }

    pub(in crate::raft) fn sent(&mut self, last: Index, bytes: u64, now: Time) {
        if self.appends.is_empty() {
            self.since = now;
        }
        self.appends.push_back((last, bytes));
        self.bytes += bytes;
    }

    fn acknowledged(&mut self, matched: Index, now: Time) {
        while let Some((last, bytes)) = self.appends.front().copied()
            && last <= matched
        {
            self.appends.pop_front();
            self.bytes -= bytes;
            self.since = now;
        }
    }
}

impl Progress {
    /// A peer of which nothing is known yet. The leader's log ends before `next`.
    pub(in crate::raft) fn new(id: NodeId, next: Index, now: Time) -> Self {
        Self {
            id,
            matched: Index(0),
            next,
            stream: Stream::Probe { sent: None },
            long_probe: None,
            sent_commit: Index(0),
            awaited: (Index(0), Index(0)),
            sent_at: now,
            pace: Span(u64::MAX),
            sync_time: SyncTime::default(),
            is_in_reserve: false,
            wins: 0,
            round: 0,
            answered: now,
            heard: now,
            round_trip: None,
            promised: Time(0),
            resumes_after: None,
            learner: None,
            removed: None,
        }
    }

    /// The estimate rises slowly, so that one late answer does not make a near peer look far.
    pub(in crate::raft) fn time_round_trip(&mut self, took: Span) {
        let highest = self
            .round_trip
            .map_or(took, |usual| usual + Span::from_ms(1));
        self.round_trip = Some(took.min(highest));
    }

    /// Notes that clients of the peer wait for the commit of this entry.
    pub(in crate::raft) fn awaits(&mut self, index: Index) {
        let (first, last) = &mut self.awaited;
        *first = if *last <= self.sent_commit {
            index
        } else {
            index.min(*first)
        };
        *last = index.max(*last);
    }

    /// How many bytes the next append of a stream may have; `None` if the peer must answer first.
    pub(in crate::raft) fn room(&self, config: &RaftConfig) -> Option<u64> {
        match &self.stream {
            Stream::Replicate(window) => {
                window.room(config.inflight_messages, config.inflight_bytes)
            }
            Stream::Probe { .. } | Stream::Snapshot { .. } => None,
        }
    }

    pub(in crate::raft) const fn is_streaming(&self) -> bool {
        matches!(self.stream, Stream::Replicate(_))
    }

    /// Whether [`Self::probe_again`] has ended the stream, and the peer has not answered since.
    pub(in crate::raft) fn is_lost(&self) -> bool {
        matches!(self.stream, Stream::Probe { sent } if sent == Some(Time(0)))
    }

    /// Notes that the entries up to `last` are sent.
    pub(in crate::raft) fn sends_entries(&mut self, last: Index, now: Time) {
        self.sync_time.sent(last, now);
        self.pace = now.since(self.sent_at);
        self.sent_at = now;
    }

    /// When the peer is told that its entries up to `commit` are committed, without new entries.
    /// With `NodeConfig::spares_messages` this waits while entries follow each other closely,
    /// because the next append carries the commit index too. A peer in reserve gets the committed
    /// entries themselves at that time.
    pub(in crate::raft) fn commit_due(&self, commit: Index, config: &RaftConfig) -> Time {
        let known = if self.is_in_reserve && self.room(config).is_some() {
            commit
        } else {
            commit.min(self.next.prev())
        };
        if !matches!(self.stream, Stream::Replicate(_)) || known <= self.sent_commit {
            return Time::NEVER;
        }
        let (first, last) = self.awaited;
        let is_awaited = self.sent_commit < last && first <= known;
        let is_busy = self.is_in_reserve || self.pace <= COMMIT_DELAY;
        // Commits of single entries mean light load, where a message is cheap and a stale read is
        // not.
        let is_light = known == self.sent_commit.next();
        if config.spares_messages && !is_awaited && is_busy && !is_light {
            self.sent_at + COMMIT_DELAY
        } else {
            Time(0)
        }
    }

    /// Makes the peer a learner, which begins to catch up, or a voter.
    pub(in crate::raft) fn set_learner(&mut self, is_learner: bool, last: Index, now: Time) {
        if is_learner != self.learner.is_some() {
            self.learner = is_learner.then_some(CatchUp {
                goal: last,
                begun: now,
                is_done: false,
                steady: 0,
            });
        }
    }

    /// Whether the peer is a voter, or a learner that may become one.
    pub(in crate::raft) fn has_caught_up(&self) -> bool {
        self.learner.is_none_or(|catch_up| catch_up.is_done)
    }

    /// Whether the peer is a voter, or a learner whose lag is bounded even if its disk is slow.
    pub(in crate::raft) fn keeps_pace(&self, now: Time) -> bool {
        let is_copying = matches!(self.stream, Stream::Snapshot { .. });
        self.learner.is_none_or(|learner| {
            learner.steady >= 2 && now.since(learner.begun) <= SLOW_ROUND && !is_copying
        })
    }

    /// Begins the next round of a learner that has reached the goal of this one. The leader's log
    /// ends at `last`.
    pub(in crate::raft) fn advance_catch_up(&mut self, last: Index, limit: Span, now: Time) {
        let matched = self.matched;
        if let Some(catch_up) = &mut self.learner
            && catch_up.goal <= matched
        {
            let took = now.since(catch_up.begun);
            *catch_up = CatchUp {
                goal: last,
                begun: now,
                is_done: catch_up.is_done || took < limit,
                steady: if took <= SLOW_ROUND {
                    catch_up.steady.saturating_add(1)
                } else {
                    0
                },
            };
        }
    }

    /// Handles an ack: the peer's log equals the leader's up to `matched`. `reachable` says whether
    /// the next entry is still in the leader's log. True if the peer now gets a stream of appends.
    pub(in crate::raft) fn acknowledged(
        &mut self,
        matched: Index,
        reachable: bool,
        now: Time,
    ) -> bool {
        if matched < self.matched {
            return false; // An ack that was overtaken.
        }
        if matched > self.matched {
            self.sync_time.acknowledged(matched, now);
        }
        self.matched = matched;
        match &mut self.stream {
            Stream::Replicate(window) => {
                window.acknowledged(matched, now);
                self.next = self.next.max(matched.next());
            }
            Stream::Snapshot { .. } if !reachable => {
                self.next = matched.next();
            }
            Stream::Probe { .. } | Stream::Snapshot { .. } => {
                let mut window = Window::default();
                self.next = matched.next();
                // The answer to a repeat can come while the long probe is still being synced.
                if let Some((_, last)) = self.long_probe.take().filter(|(prev, _)| *prev == matched)
                {
                    window.sent(last, 0, now);
                    self.next = last.next();
                }
                self.stream = Stream::Replicate(window);
                return true;
            }
        }
        false
    }

    /// Whether the rejection of an append after `prev` is about the appends in flight. Older ones
    /// were overtaken.
    pub(in crate::raft) fn is_current_rejection(&self, prev: Index) -> bool {
        match self.stream {
            Stream::Probe { .. } => prev == self.next.prev() && self.matched < prev,
            Stream::Replicate(_) => self.matched < prev && prev < self.next,
            Stream::Snapshot { .. } => false,
        }
    }

    /// Probes after `last_match`, the last entry that both logs can share.
    pub(in crate::raft) fn probe_behind(&mut self, last_match: Index) {
        self.next = self.matched.max(last_match).next();
        self.sent_commit = self.sent_commit.min(self.matched);
        (self.stream, self.long_probe) = (Stream::Probe { sent: None }, None);
        self.sync_time.interrupt();
    }

    /// Returns to the last acknowledged entry, because appends may have been lost. The next probe
    /// waits until the peer answers a heartbeat. True if this ends a stream of appends.
    pub(in crate::raft) fn probe_again(&mut self) -> bool {
        self.sync_time.interrupt();
        self.long_probe = None;
        let streams = matches!(self.stream, Stream::Replicate(_));
        if let Stream::Replicate(_) = self.stream {
            self.next = self.matched.next();
            self.sent_commit = self.sent_commit.min(self.matched);
            self.stream = Stream::Probe {
                sent: Some(Time(0)),
            };
        }
        streams
    }

    /// Whether the leader must ask this peer for its progress. The peer has just answered a
    /// heartbeat, so a message that was not answered for `retry` counts as lost. A lost probe is
    /// simply sent again.
    pub(in crate::raft) fn is_stuck(&mut self, retry: Span, now: Time) -> bool {
        match &mut self.stream {
            Stream::Probe { sent } => {
                if sent.is_some_and(|sent| sent + retry <= now) {
                    *sent = None;
                }
                false
            }
            Stream::Replicate(window) => {
                let stuck = !window.appends.is_empty() && window.since + retry <= now;
                if stuck {
                    window.since = now;
                }
                stuck
            }
            Stream::Snapshot { since, .. } => {
                let stuck = *since + retry <= now;
                if stuck {
                    *since = now;
                }
                stuck
            }
        }
    }

    pub(in crate::raft) fn view(&self) -> PeerView {
        let (state, inflight, inflight_bytes) = match &self.stream {
            Stream::Probe { sent } => (PeerState::Probe, u32::from(sent.is_some()), 0),
            Stream::Replicate(window) => {
                let inflight = window.appends.len() as u32;
                (PeerState::Replicate, inflight, window.bytes)
            }
            Stream::Snapshot { .. } => (PeerState::Snapshot, 0, 0),
        };
        PeerView {
            id: self.id,
            state,
            matched: self.matched,
            next: self.next,
            inflight,
            inflight_bytes,
            answered: self.answered,
            promised: (self.promised != Time(0)).then_some(self.promised),
            left: self.removed,
            caught_up: self.has_caught_up(),
        }
    }
}
