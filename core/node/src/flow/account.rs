//! Memory accounting for all client connections of a member: output that has not been sent yet, and
//! requests that have not reached the node yet.
// See docs/design-rules.md#connection-memory.

mod intake;
mod unsent;
mod waiting_line;

use alloc::collections::BTreeMap;

pub use self::intake::Input;
use self::intake::Intake;
pub use self::unsent::Output;
use self::unsent::Unsent;
use super::{Limits, Window};
use crate::base::time::{Span, Time};

/// A client that neither reads its output nor continues its request loses its connection after
/// this long, even if nobody needs the memory.
const STALL_LIMIT: Span = Span::from_ms(30_000);

/// Identifies a connection of any protocol, with or without a session.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug)]
pub struct AccountId(pub u64);

/// Why a connection must close at once, and drop what it holds. Its session stays.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Eviction {
    /// Its client has read none of its output for a long time.
    StalledReader,
    /// Other reads were waiting for its memory, and the link was not full.
    SlowReader,
    /// It was furthest behind when unsent events exceeded the allowance.
    TooManyEvents,
    /// Its client has stopped in the middle of a request.
    StalledRequest,
}

/// What the driver must do with a connection.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action {
    /// Let it retry, and report its output.
    Wake,
    /// Close it. The account has forgotten it.
    Evict(Eviction),
}

/// What all connections hold, for metrics and tests.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub struct Totals {
    /// Bytes of replies and events.
    pub unsent: usize,
    /// Bytes of requests.
    pub unfinished: usize,
    /// Connections whose next read or request waits for memory.
    pub waiting: usize,
}

/// The connections of one member.
pub struct Accounts {
    unsent: Unsent,
    intake: Intake,
}

impl Accounts {
    /// Accounts for no connection yet.
    #[must_use]
    pub fn new(limits: &Limits) -> Self {
        Self {
            unsent: Unsent::new(limits),
            intake: Intake::new(limits),
        }
    }

    /// Whether a connection may request a reply of `bytes` now, in addition to the `own` bytes that
    /// it holds or expects. If not, it is woken when its turn comes, or must first send its pending
    /// output.
    #[inline]
    pub fn may_build(
        &mut self,
        id: AccountId,
        bytes: usize,
        own: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        self.unsent.is_negligible(bytes, own) || self.unsent.may_build(id, bytes, own, now)
    }

    /// Like [`Self::may_build`], for a connection with this window and this much unsent output.
    #[inline]
    pub fn may_read(
        &mut self,
        id: AccountId,
        window: &Window,
        unsent: usize,
        mut bytes: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        if self.unsent.is_exceeded() {
            bytes = window.expects(Some(bytes));
        }
        self.may_build(id, bytes, unsent + window.expected(), now)
    }

    /// Records the session timeout of a connection, which shows how long its reads can wait.
    pub fn set_timeout(&mut self, id: AccountId, timeout: Span) {
        self.unsent.set_timeout(id, timeout);
    }

    /// Whether replies exceed the allowance, so that even a read of a small znode may be counted.
    #[must_use]
    pub const fn is_output_tight(&self) -> bool {
        self.unsent.is_exceeded()
    }

    /// Removes a connection from the queue once its refused read has been admitted or dropped. A
    /// read that has become small meanwhile would otherwise stay queued.
    pub fn stop_waiting(&mut self, id: AccountId) {
        self.unsent.stop_waiting(id);
    }

    /// Whether a connection's next read waits for other connections.
    #[must_use]
    pub fn is_read_waiting(&self, id: AccountId) -> bool {
        self.unsent.is_waiting(id)
    }

    /// Records a connection's output after an attempt to write it.
    pub fn report_output(&mut self, id: AccountId, output: Output, now: Time) {
        self.unsent.report(id, output, now);
    }

    /// Whether a connection may receive more of a request that has this total length. If not, it is
    /// woken for its turn.
    pub fn may_receive(
        &mut self,
        id: AccountId,
        length: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        self.intake.may_receive(id, length, now)
    }

    /// Whether connections should read little at a time, because they may have to keep it.
    #[must_use]
    pub const fn is_input_tight(&self) -> bool {
        self.intake.is_tight()
    }

    /// Records the input that a connection keeps while it sleeps.
    pub fn report_input(&mut self, id: AccountId, input: Input, now: Time) {
        self.intake.report(id, input, now);
    }

    /// Whether a connection has a reservation for a request, or waits for one.
    #[must_use]
    pub fn is_receiving(&self, id: AccountId) -> bool {
        self.intake.contains(id)
    }

    /// A connection has passed its request on, or has refused it.
    pub fn finish_request(&mut self, id: AccountId) {
        self.intake.forget(id);
    }

    /// Forgets a connection that has ended.
    pub fn forget(&mut self, id: AccountId) {
        self.unsent.forget(id);
        self.intake.forget(id);
    }

    /// Records the bytes of events that the node holds until their sessions have leases again.
    /// `held` is called only now and then.
    pub fn count_held(&mut self, now: Time, held: impl FnOnce() -> BTreeMap<AccountId, usize>) {
        self.unsent.count_held(now, held);
    }

    /// Wakes the waiters for which there is memory, and evicts connections. Call it after each
    /// step.
    pub fn enforce(&mut self, now: Time, mut act: impl FnMut(AccountId, Action)) {
        self.unsent.enforce(now, &mut act);
        self.intake.enforce(now, &mut act);
    }

    /// Whether a report may have made room for a waiter or called for an eviction, so that
    /// [`Self::enforce`] is due now.
    #[must_use]
    pub fn is_contended(&self) -> bool {
        self.unsent.is_contended() || self.intake.is_contended()
    }

    /// When to call [`Self::enforce`] at the latest.
    #[must_use]
    pub fn deadline(&self) -> Time {
        self.unsent.deadline().min(self.intake.deadline())
    }

    /// What all connections hold.
    #[must_use]
    pub fn totals(&self) -> Totals {
        Totals {
            unsent: self.unsent.bytes(),
            unfinished: self.intake.bytes(),
            waiting: self.unsent.waiting() + self.intake.waiting(),
        }
    }
}
