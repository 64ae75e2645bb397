//! The connections that have not been identified yet: in the TLS handshake, without a session or an
//! admitted request, or idle between HTTP requests.
//!
//! Each port has a pool for each [`Stage`], because silent connections are cheap and handshakes are
//! not. A connection keeps its slot in one pool while it waits for the next. When others need that
//! slot, the oldest connection that has kept the server waiting is closed.
// See docs/design-rules.md#connection-memory.

mod pool;
#[cfg(test)]
mod tests;

use alloc::collections::BTreeMap;
use core::net::IpAddr;

use self::pool::Pool;
use crate::base::time::{Span, Time};

/// After this time in one stage, a connection can be closed even if it keeps talking.
const LONGEST_STAGE: Span = Span::from_ms(10_000);
/// Limits the eviction rate: a pool closes at most its capacity in connections during this time. A
/// client that opens thousands at once is slow, and should lose few of them.
const TURNOVER: Span = Span::from_ms(4_000);
/// The time between two searches that find no connection to close.
const SEARCH_EVERY: Span = Span::from_ms(50);
/// The minimum capacity of a pool, whatever the budget.
const LEAST_PLACES: usize = 32;

/// How far a connection has got.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Stage {
    /// The server has read nothing yet.
    Accepted,
    /// In the TLS handshake.
    Handshake,
    /// After the TLS handshake.
    Encrypted,
    /// HTTP without TLS.
    PlainHttp,
    /// ZooKeeper's protocol without TLS.
    PlainZooKeeper,
}

impl Stage {
    /// The memory that a connection needs in this stage.
    #[must_use]
    pub const fn bytes(self) -> u64 {
        match self {
            Self::Accepted => 2 << 10,
            // A message of the handshake can have 64 KiB, and so can a request's head.
            Self::Handshake => 80 << 10,
            Self::PlainHttp => 96 << 10,
            Self::Encrypted => 24 << 10,
            Self::PlainZooKeeper => 4 << 10,
        }
    }

    /// How long a client may keep the server waiting before it can be closed.
    const fn grace(self) -> Span {
        match self {
            // The client has a certificate to verify.
            Self::Handshake => Span::from_ms(3_000),
            _ => Span::from_ms(1_000),
        }
    }
}

/// Identifies one period in which a connection is unidentified. IDs increase over time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct TicketId(u64);

/// Connections with the same origin compete with each other before they delay others.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Origin {
    /// The client's address.
    pub address: IpAddr,
    /// Whether it started like a health probe: with a complete HTTP request, and no TLS or upgrade.
    pub is_plain_request: bool,
}

/// What the operating system knows about a connection.
#[derive(Clone, Copy)]
pub struct SocketState {
    /// Whether input is unread and output would be accepted.
    pub awaits_server: bool,
    /// The time since the server last sent something, or else since the connection was established.
    pub since_sent: Option<Span>,
}

/// What the driver must do with a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Verdict {
    /// Let it continue in the stage that it was waiting for.
    Proceed,
    /// Close it. Its ticket is void.
    Close,
}

/// The connections from which one is evicted to make room for a new one.
#[derive(Clone, Copy)]
pub enum Candidates<'a> {
    /// Those on the new connection's port from which nothing has been read.
    Accepted,
    /// Those on any port that have a resource which the newcomer needs.
    Holding(&'a dyn Fn(TicketId) -> bool),
}

struct Entry {
    port: u16,
    stage: Stage,
    origin: Origin,
    since: Time,
    /// The stage for which it waits.
    next: Option<Stage>,
    /// Whether it is idle between HTTP requests, and holds a keep-alive slot.
    is_kept_alive: bool,
}

/// The unidentified connections of all ports.
#[derive(Default)]
pub struct Unidentified {
    /// The memory of each pool, if there is a budget.
    pool_bytes: Option<u64>,
    pools: BTreeMap<(u16, Stage), Pool>,
    entries: BTreeMap<TicketId, Entry>,
    last_id: TicketId,
}

impl Unidentified {
    /// Sets the buffers' share of the memory budget.
    pub fn set_share(&mut self, share: Option<u64>) {
        self.pool_bytes = share.map(|share| share / 4);
    }

    /// How many connections of one port may be in this stage.
    #[must_use]
    pub fn limit(&self, stage: Stage) -> usize {
        let places = self.pool_bytes.map(|bytes| bytes / stage.bytes());
        let places = places.and_then(|places| usize::try_from(places).ok());
        places.unwrap_or(usize::MAX).max(LEAST_PLACES)
    }

    /// Whether a port has a free slot for a new connection.
    #[must_use]
    pub fn may_accept(&self, port: u16) -> bool {
        self.count(port, Stage::Accepted) < self.limit(Stage::Accepted)
    }

    /// Whether an HTTP connection may stay open between requests. Half of the slots are reserved
    /// for new connections.
    #[must_use]
    pub fn may_idle(&self, port: u16, stage: Stage) -> bool {
        self.count(port, stage) < self.limit(stage) / 2
    }

    /// Counts a connection that is open already, even if its pool is full.
    pub fn insert(&mut self, port: u16, stage: Stage, origin: Origin, now: Time) -> TicketId {
        self.last_id.0 += 1;
        let id = self.last_id;
        self.pool(port, stage).hold(id, origin);
        let entry = Entry {
            port,
            stage,
            origin,
            since: now,
            next: None,
            is_kept_alive: false,
        };
        self.entries.insert(id, entry);
        id
    }

    /// Like [`Self::insert`], for an HTTP connection that has had its reply. Closing it could make
    /// its client's next request fail, so it stays longer if it may idle.
    pub fn insert_idle(&mut self, port: u16, stage: Stage, origin: Origin, now: Time) -> TicketId {
        let may_idle = self.may_idle(port, stage);
        let id = self.insert(port, stage, origin, now);
        if let Some(entry) = self.entries.get_mut(&id) {
            entry.is_kept_alive = may_idle;
        }
        id
    }

    /// Lets a connection wait for a slot in its next stage. It may get one at once.
    pub fn advance(
        &mut self,
        id: TicketId,
        (stage, is_plain_request): (Stage, bool),
        now: Time,
        act: &mut impl FnMut(TicketId, Verdict),
    ) {
        let Some(entry) = self.entries.get_mut(&id) else {
            return;
        };
        let (port, from, before) = (entry.port, entry.stage, entry.origin);
        entry.origin.is_plain_request = is_plain_request;
        entry.next = Some(stage);
        let origin = entry.origin;
        if origin != before {
            self.pool(port, from).release(id, before);
            self.pool(port, from).hold(id, origin);
        }
        self.pool(port, stage).enqueue(id, origin);
        self.fill(port, stage, now, act);
    }

    /// Whether a connection is waiting for a slot in its next stage.
    #[must_use]
    pub fn is_waiting(&self, id: TicketId) -> bool {
        self.entries
            .get(&id)
            .is_some_and(|entry| entry.next.is_some())
    }

    /// Forgets a connection that has been identified or has ended.
    pub fn remove(&mut self, id: TicketId, now: Time, act: &mut impl FnMut(TicketId, Verdict)) {
        let Some(entry) = self.entries.remove(&id) else {
            return;
        };
        if let Some(next) = entry.next {
            self.pool(entry.port, next).dequeue(id, entry.origin);
        }
        self.pool(entry.port, entry.stage).release(id, entry.origin);
        self.fill(entry.port, entry.stage, now, act);
    }

    /// Closes the oldest of the candidates for a newcomer on this port, if one is overdue. Returns
    /// whether it did.
    pub fn make_way(
        &mut self,
        (port, candidates): (u16, Candidates<'_>),
        now: Time,
        socket: &impl Fn(TicketId) -> SocketState,
        act: &mut impl FnMut(TicketId, Verdict),
    ) -> bool {
        if now < self.pool(port, Stage::Accepted).search_at {
            return false;
        }
        let oldest = match candidates {
            Candidates::Accepted => self.oldest_overdue(port, Stage::Accepted, now, socket),
            Candidates::Holding(holds) => {
                let mut ids = self.entries.keys().copied();
                ids.find(|id| holds(*id) && self.is_overdue(*id, now, socket))
            }
        };
        match oldest {
            Some(id) => self.close(id, now, act),
            None => self.pool(port, Stage::Accepted).search_at = now + SEARCH_EVERY,
        }
        oldest.is_some()
    }

    /// Closes connections whose slots others are waiting for.
    pub fn enforce(
        &mut self,
        now: Time,
        socket: &impl Fn(TicketId) -> SocketState,
        act: &mut impl FnMut(TicketId, Verdict),
    ) {
        let is_due = |pool: &Pool| pool.has_waiters() && now >= pool.search_at;
        while let Some((&(port, stage), _)) = self.pools.iter().find(|(_, pool)| is_due(pool)) {
            let limit = self.limit(stage);
            let pause = match self.oldest_overdue(port, stage, now, socket) {
                None => SEARCH_EVERY,
                Some(id) => {
                    // Connections that became unidentified again can overfill a pool.
                    let is_overfull = self.count(port, stage) > limit;
                    self.close(id, now, act);
                    Span(if is_overfull {
                        0
                    } else {
                        1 + TURNOVER.0 / limit as u64
                    })
                }
            };
            self.pool(port, stage).search_at = now + pause;
        }
    }

    /// When to call [`Self::enforce`] at the latest.
    #[must_use]
    pub fn deadline(&self) -> Time {
        let contended = self.pools.values().filter(|pool| pool.has_waiters());
        let deadlines = contended.map(|pool| pool.search_at);
        deadlines.min().unwrap_or(Time::NEVER)
    }

    fn count(&self, port: u16, stage: Stage) -> usize {
        self.pools.get(&(port, stage)).map_or(0, Pool::len)
    }

    fn pool(&mut self, port: u16, stage: Stage) -> &mut Pool {
        self.pools.entry((port, stage)).or_default()
    }

    /// Gives a pool's free slots to its waiters, and then refills the slots that those waiters
    /// vacated.
    fn fill(
        &mut self,
        port: u16,
        stage: Stage,
        now: Time,
        act: &mut impl FnMut(TicketId, Verdict),
    ) {
        let limit = self.limit(stage);
        while let Some(id) = self.pool(port, stage).admit_next(limit)
            && let Some(entry) = self.entries.get_mut(&id)
        {
            let (from, origin) = (entry.stage, entry.origin);
            (entry.stage, entry.next, entry.since) = (stage, None, now);
            act(id, Verdict::Proceed);
            self.pool(port, from).release(id, origin);
            self.fill(port, from, now, act);
        }
    }

    fn close(&mut self, id: TicketId, now: Time, act: &mut impl FnMut(TicketId, Verdict)) {
        act(id, Verdict::Close);
        self.remove(id, now, act);
    }

    fn oldest_overdue(
        &self,
        port: u16,
        stage: Stage,
        now: Time,
        socket: &impl Fn(TicketId) -> SocketState,
    ) -> Option<TicketId> {
        let mut holders = self.pools.get(&(port, stage))?.holders();
        let is_spared = |entry: &Entry| entry.is_kept_alive && now < entry.since + LONGEST_STAGE;
        holders.find(|id| {
            !self.entries.get(id).is_some_and(is_spared) && self.is_overdue(*id, now, socket)
        })
    }

    fn is_overdue(
        &self,
        id: TicketId,
        now: Time,
        socket: &impl Fn(TicketId) -> SocketState,
    ) -> bool {
        let Some(entry) = self.entries.get(&id) else {
            return false;
        };
        let (age, grace) = (now.since(entry.since), entry.stage.grace());
        // Time in the listen backlog counts, so that a connection there waits for only one grace
        // period, however many are ahead of it.
        if age < grace && entry.stage != Stage::Accepted {
            return false;
        }
        let socket = socket(id);
        // A connection that waits for a full pool does not count as served: it may stall there.
        let is_being_served = socket.awaits_server && entry.next.is_none();
        age >= LONGEST_STAGE || !is_being_served && socket.since_sent.unwrap_or(age) >= grace
    }
}
