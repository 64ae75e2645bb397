//! One allowance for the output that all clients of a member have yet to take.
//!
//! Right after a reply is written, a prompt reader looks the same as a stalled one. So a client
//! gets a moment to read before it is closed. Meanwhile its large reads wait, and so do those of a
//! herd that asks for the same znodes.
// See docs/design-rules.md#memory-budget.

use alloc::collections::{BTreeMap, BTreeSet};

use super::Limits;
use crate::base::hash;
use crate::base::id::ConnId;
use crate::base::time::{Span, Time};
use crate::request::Request;

/// How long output may wait if the allowance is only just exceeded.
const GRACE: Span = Span::from_ms(1_000);
/// Connections that were closed stop shortening the grace period after this long without another.
const CALM: Span = Span::from_ms(2_000);
/// They count as no more than this many allowances.
const MOST_DROPPED: usize = 16;
/// How often the events that wait for a lease are counted.
const COUNT_EVERY: Span = Span::from_ms(50);

/// A connection's output after an attempt to write it.
#[derive(Clone, Copy, Default)]
pub struct Unsent {
    /// The bytes that are left.
    pub bytes: usize,
    /// The length of the longest reply that may be among them.
    pub longest_reply: usize,
    /// The bytes that the socket has taken since the last report.
    pub taken: usize,
}

/// Identifies the znodes that a read asks for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Subject(u64);

impl Subject {
    /// The subject of a read of one znode.
    #[must_use]
    pub fn of_path(path: &str) -> Self {
        Self(hash::of_bytes(path.as_bytes()))
    }

    /// The subject of any read.
    #[must_use]
    pub fn of(request: &Request) -> Self {
        match request {
            Request::Read(read) | Request::Latest(read) => Self::of_path(&read.path),
            Request::List(list) => Self::of_path(&list.path),
            Request::MultiRead(reads) => {
                let hashes = reads.iter().map(|read| Self::of_path(&read.path).0);
                Self(hashes.fold(0, u64::wrapping_add))
            }
            _ => Self(0),
        }
    }
}

/// Where output waits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Place {
    Buffer,
    /// The node holds it until the session has a lease again.
    Node,
}

type Key = (Place, ConnId);

struct Backlog {
    bytes: usize,
    longest_reply: usize,
    /// The client has not yet taken everything that was waiting at this time.
    since: Time,
    /// What is left of that.
    overdue: usize,
}

/// The backlogs of one member.
pub struct Allowance {
    limit: Option<usize>,
    backlogs: BTreeMap<Key, Backlog>,
    total: usize,
    /// The longest reply of each backlog. The longest of all is free, so any znode can be read.
    replies: BTreeSet<(usize, Key)>,
    /// What each connection's last large read asked for.
    subjects: BTreeMap<ConnId, Subject>,
    /// Connections that must close, and have not yet.
    closing: BTreeSet<ConnId>,
    /// The bytes that were dropped with connections lately, less those that readers have taken.
    dropped: usize,
    dropped_at: Time,
    count_at: Time,
    deadline: Time,
}

impl Allowance {
    /// An unused allowance.
    #[must_use]
    pub const fn new(limits: &Limits) -> Self {
        Self {
            limit: limits.allowance,
            backlogs: BTreeMap::new(),
            total: 0,
            replies: BTreeSet::new(),
            subjects: BTreeMap::new(),
            closing: BTreeSet::new(),
            dropped: 0,
            dropped_at: Time(0),
            count_at: Time(0),
            deadline: Time::NEVER,
        }
    }

    /// Records a connection's output. Returns false if it must close at once, and drop that output.
    #[must_use]
    pub fn report(&mut self, conn: ConnId, unsent: Unsent, now: impl FnOnce() -> Time) -> bool {
        if !self.closing.is_empty() && self.closing.contains(&conn) {
            return false;
        }
        if self.limit.is_some() && (unsent.bytes > 0 || self.total > 0) {
            self.record((Place::Buffer, conn), unsent, now);
        }
        true
    }

    /// Forgets a connection that has ended.
    pub fn forget(&mut self, conn: ConnId) {
        self.remove((Place::Buffer, conn));
        self.remove((Place::Node, conn));
        self.subjects.remove(&conn);
        self.closing.remove(&conn);
    }

    /// Whether a read that may leave a backlog must wait while the allowance is exceeded: it must
    /// if the connection has a backlog, or if the same reply is already unsent to another. Building
    /// a copy for each client of a herd would leave no choice but to close prompt readers.
    #[must_use]
    pub fn holds_back(&mut self, conn: ConnId, subject: Subject) -> bool {
        if self.limit.is_none() {
            return false;
        }
        let shares = |(_, other): &Key| self.subjects.get(other) == Some(&subject);
        let waits = self.is_exceeded()
            && (self.backlogs.contains_key(&(Place::Buffer, conn))
                || self
                    .replies
                    .iter()
                    .any(|(bytes, it)| *bytes > 0 && shares(it)));
        if !waits {
            self.subjects.insert(conn, subject);
        }
        waits
    }

    /// Whether the allowance is exceeded. The driver must then call [`Self::enforce`] after each
    /// report.
    #[must_use]
    pub fn is_exceeded(&self) -> bool {
        self.limit.is_some_and(|limit| self.used() > limit)
    }

    /// When to call [`Self::enforce`] at the latest.
    #[must_use]
    pub const fn deadline(&self) -> Time {
        self.deadline
    }

    /// Call this after each step, with the bytes of events that the node holds. It passes the
    /// connections that are furthest behind to `wake`, and their next reports tell them to close.
    pub fn enforce(&mut self, held: &BTreeMap<ConnId, usize>, now: Time, wake: impl FnMut(ConnId)) {
        if self.limit.is_some() && self.count_at <= now {
            self.count_at = now + COUNT_EVERY;
            self.count_held(held, now);
        }
        self.close_laggards(now, wake);
    }

    fn close_laggards(&mut self, now: Time, mut wake: impl FnMut(ConnId)) {
        self.deadline = Time::NEVER;
        while let Some(limit) = self.limit.filter(|_| self.is_exceeded()) {
            if self.dropped_at + CALM <= now {
                self.dropped = 0;
            }
            let grace = self.grace(limit);
            let late = self
                .backlogs
                .iter()
                .filter(|(_, it)| it.since + grace <= now);
            let lag = |it: &Backlog| it.bytes as u128 * u128::from(now.since(it.since).0);
            let Some((&(_, conn), backlog)) = late.max_by_key(|(_, it)| lag(it)) else {
                let oldest = self.backlogs.values().map(|it| it.since).min();
                self.deadline = oldest.unwrap_or(now) + grace;
                return;
            };
            let most = limit.saturating_mul(MOST_DROPPED);
            self.dropped = self.dropped.saturating_add(backlog.bytes).min(most);
            self.dropped_at = now;
            self.forget(conn);
            self.closing.insert(conn);
            wake(conn);
        }
    }

    /// It shrinks with the square of the excess, because events cannot wait. What was dropped
    /// counts too, so that any number of stalled readers delays the others by about two seconds.
    fn grace(&self, limit: usize) -> Span {
        let pressure = self.used() as u128 + self.dropped as u128;
        let shrink = |time: u128| time * limit as u128 / pressure;
        Span(shrink(shrink(GRACE.0.into())) as u64)
    }

    fn used(&self) -> usize {
        self.total - self.replies.last().map_or(0, |(bytes, _)| *bytes)
    }

    fn count_held(&mut self, held: &BTreeMap<ConnId, usize>, now: Time) {
        let counted = self.backlogs.range((Place::Node, ConnId(0))..);
        let mut conns: BTreeSet<ConnId> = counted.map(|((_, conn), _)| *conn).collect();
        conns.extend(held.keys().filter(|it| !self.closing.contains(it)));
        for conn in conns {
            let unsent = Unsent {
                bytes: held.get(&conn).copied().unwrap_or(0),
                ..Unsent::default()
            };
            self.record((Place::Node, conn), unsent, || now);
        }
    }

    fn record(&mut self, key: Key, unsent: Unsent, now: impl FnOnce() -> Time) {
        let before = self.remove(key);
        if before.is_some() {
            self.dropped = self.dropped.saturating_sub(unsent.taken);
        }
        let bytes = unsent.bytes;
        if bytes == 0 {
            return;
        }
        let (since, overdue) = match before {
            Some(it) if it.overdue > unsent.taken => (it.since, it.overdue - unsent.taken),
            _ => (now(), bytes),
        };
        let longest_reply = unsent.longest_reply.min(bytes);
        let backlog = Backlog {
            bytes,
            longest_reply,
            since,
            overdue,
        };
        self.backlogs.insert(key, backlog);
        self.replies.insert((longest_reply, key));
        self.total += bytes;
    }

    fn remove(&mut self, key: Key) -> Option<Backlog> {
        let backlog = self.backlogs.remove(&key)?;
        self.replies.remove(&(backlog.longest_reply, key));
        self.total -= backlog.bytes;
        Some(backlog)
    }
}

#[cfg(test)]
mod tests {
    use alloc::vec::Vec;

    use super::*;

    const MIB: usize = 1 << 20;

    /// An allowance of 10 MiB.
    fn allowance() -> Allowance {
        Allowance::new(&Limits::default().within(Some(40 << 20)))
    }

    fn at(ms: u64) -> Time {
        Time(0) + Span::from_ms(ms)
    }

    fn events(mib: usize, taken_mib: usize) -> Unsent {
        Unsent {
            bytes: mib * MIB,
            longest_reply: 0,
            taken: taken_mib * MIB,
        }
    }

    fn reply(mib: usize) -> Unsent {
        Unsent {
            longest_reply: mib * MIB,
            ..events(mib, 0)
        }
    }

    fn closed(allowance: &mut Allowance, now: Time) -> Vec<u64> {
        let mut conns = Vec::new();
        allowance.close_laggards(now, |conn| conns.push(conn.0));
        conns
    }

    #[test]
    fn the_connection_furthest_behind_is_closed_and_no_other() {
        let mut all = allowance();
        for (conn, mib) in [(1, 1), (2, 4), (3, 5)] {
            assert!(all.report(ConnId(conn), events(mib, 0), || at(0)));
        }
        assert!(closed(&mut all, at(9_000)).is_empty());
        // The largest backlog belongs to a client that reads.
        assert!(all.report(ConnId(3), events(6, 5), || at(9_000)));
        assert_eq!(closed(&mut all, at(9_000)), [2]);
        assert!(!all.is_exceeded() && !all.report(ConnId(2), events(4, 0), || at(9_000)));
        (1..=3).for_each(|conn| all.forget(ConnId(conn)));
        assert!(all.total == 0 && all.replies.is_empty() && all.closing.is_empty());
    }

    #[test]
    fn a_greater_excess_leaves_less_time_to_read() {
        for (mib, ms) in [(11, 826), (20, 250), (100, 10)] {
            let mut all = allowance();
            assert!(all.report(ConnId(1), events(mib, 0), || at(0)));
            assert!(closed(&mut all, at(ms - 1)).is_empty());
            let deadline = all.deadline();
            assert_eq!(deadline.since(at(0)).as_ms(), ms);
            assert_eq!(closed(&mut all, deadline), [1]);
        }
    }

    #[test]
    fn one_reply_may_exceed_the_allowance() {
        let mut all = allowance();
        assert!(all.report(ConnId(1), reply(60), || at(0)));
        assert!(closed(&mut all, at(9_000)).is_empty());
        assert!(all.report(ConnId(2), reply(60), || at(9_000)));
        assert_eq!(closed(&mut all, at(9_000)), [1]);
    }

    #[test]
    fn only_a_laggard_and_its_herd_are_held_back() {
        let (mut all, [a, b]) = (allowance(), ["/a", "/b"].map(Subject::of_path));
        for conn in [ConnId(1), ConnId(2), ConnId(3)] {
            assert!(!all.holds_back(conn, a));
            assert!(all.report(conn, reply(6), || at(0)));
        }
        assert!(all.holds_back(ConnId(1), b), "it has a backlog");
        assert!(all.holds_back(ConnId(4), a), "it belongs to the herd");
        assert!(!all.holds_back(ConnId(4), b));
        assert!(all.report(ConnId(3), reply(0), || at(0)));
        assert!(!all.holds_back(ConnId(1), a), "the allowance is met");
        (1..=4).for_each(|conn| all.forget(ConnId(conn)));
        assert!(all.subjects.is_empty());
    }

    #[test]
    fn a_crowd_of_stalled_readers_delays_others_only_briefly() {
        let (mut all, mut now) = (allowance(), at(0));
        for conn in 0..1_000 {
            assert!(all.report(ConnId(conn), reply(1), || now));
            while closed(&mut all, now).is_empty() && all.is_exceeded() {
                now = all.deadline();
            }
        }
        assert!(now < at(2_000), "{now:?}");
    }

    #[test]
    fn events_that_wait_for_a_lease_count_until_they_are_released() {
        let mut all = allowance();
        let held = BTreeMap::from([(ConnId(1), 6 * MIB), (ConnId(2), 7 * MIB)]);
        all.count_held(&held, at(0));
        assert_eq!(closed(&mut all, at(1_000)), [2]);
        all.count_held(&held, at(1_000));
        assert_eq!(all.total, 6 * MIB);
        all.count_held(&BTreeMap::new(), at(1_000));
        assert_eq!(all.total, 0);
    }
}
