//! Accounting for requests that connections have started to receive, but have not passed to the
//! node.
//!
//! While they use little memory, every connection may read. Beyond that, a large request needs a
//! reservation for its whole length, so that those with one can always finish.

use alloc::collections::BTreeMap;
use alloc::vec::Vec;

use super::waiting_line::WaitingLine;
use super::{AccountId, Action, Eviction, STALL_LIMIT};
use crate::base::time::{Span, Time};
use crate::flow::Limits;

/// How long a large request may stall while others need its memory.
const CONTENDED_STALL_LIMIT: Span = Span::from_ms(2_000);
const CHECK_EVERY: Span = Span::from_ms(200);

/// The input that a connection keeps.
#[derive(Clone, Copy, Default)]
pub struct Input {
    /// Its length.
    pub bytes: usize,
    /// Whether anything has arrived since the last report.
    pub has_progressed: bool,
    /// Whether the server is waiting for the rest of a request.
    pub awaits_client: bool,
}

#[derive(Default)]
struct Sender {
    bytes: usize,
    reserved: usize,
    /// Since when the server has been waiting for the client's next byte.
    silent_since: Option<Time>,
}

pub(in crate::flow) struct Intake {
    /// Requests up to this length never wait.
    small: usize,
    unreserved_limit: usize,
    senders: BTreeMap<AccountId, Sender>,
    /// The bytes of the senders without a reservation.
    unreserved: usize,
    reserved: usize,
    line: WaitingLine,
    check_at: Time,
}

impl Intake {
    pub(in crate::flow) fn new(limits: &Limits) -> Self {
        let limit = limits.allowance.unwrap_or(usize::MAX);
        Self {
            small: limits.large,
            unreserved_limit: limit / 4,
            senders: BTreeMap::new(),
            unreserved: 0,
            reserved: 0,
            line: WaitingLine::new(limit),
            check_at: Time(0),
        }
    }

    pub(in crate::flow) const fn is_tight(&self) -> bool {
        self.unreserved > self.unreserved_limit
    }

    pub(in crate::flow) fn may_receive(
        &mut self,
        id: AccountId,
        length: usize,
        now: impl FnOnce() -> Time,
    ) -> bool {
        if length <= self.small {
            return true;
        }
        if !self.is_tight() {
            self.line.leave(id);
            return true;
        }
        if self
            .senders
            .get(&id)
            .is_some_and(|sender| sender.reserved > 0)
        {
            return true;
        }
        let weight = self.line.weight_of(length);
        let is_admitted = self.line.admits(id, weight, self.reserved, now());
        if is_admitted {
            self.update(id, |sender| sender.reserved = weight);
        }
        is_admitted
    }

    pub(in crate::flow) fn report(&mut self, id: AccountId, input: Input, now: Time) {
        self.update(id, |sender| {
            let since = sender.silent_since.filter(|_| !input.has_progressed);
            sender.silent_since = input.awaits_client.then(|| since.unwrap_or(now));
            sender.bytes = input.bytes;
        });
    }

    pub(in crate::flow) fn forget(&mut self, id: AccountId) {
        self.line.leave(id);
        self.update(id, |sender| *sender = Sender::default());
    }

    pub(in crate::flow) fn enforce(&mut self, now: Time, act: &mut impl FnMut(AccountId, Action)) {
        if now >= self.check_at {
            self.check_at = now + CHECK_EVERY;
            for id in self.stalled(now) {
                self.forget(id);
                act(id, Action::Evict(Eviction::StalledRequest));
            }
        }
        while let Some((id, weight)) = self.line.call(self.reserved, now) {
            self.update(id, |sender| sender.reserved = weight);
            act(id, Action::Wake);
        }
    }

    fn stalled(&self, now: Time) -> Vec<AccountId> {
        let is_stalled = |sender: &Sender| {
            let is_large = sender.reserved > 0 || sender.bytes > self.small;
            let limit = if is_large && (self.is_tight() || self.is_contended()) {
                CONTENDED_STALL_LIMIT
            } else {
                STALL_LIMIT
            };
            sender
                .silent_since
                .is_some_and(|since| now >= since + limit)
        };
        let stalled = self.senders.iter().filter(|(_, sender)| is_stalled(sender));
        stalled.map(|(id, _)| *id).collect()
    }

    pub(in crate::flow) fn contains(&self, id: AccountId) -> bool {
        self.senders.contains_key(&id) || self.line.contains(id)
    }

    pub(in crate::flow) fn is_contended(&self) -> bool {
        !self.line.is_empty()
    }

    pub(in crate::flow) fn deadline(&self) -> Time {
        if self.senders.is_empty() {
            Time::NEVER
        } else {
            self.check_at
        }
    }

    pub(in crate::flow) fn bytes(&self) -> usize {
        self.senders.values().map(|sender| sender.bytes).sum()
    }

    pub(in crate::flow) fn waiting(&self) -> usize {
        self.line.len()
    }

    /// Updates a sender, and keeps the totals consistent.
    fn update(&mut self, id: AccountId, change: impl FnOnce(&mut Sender)) {
        let unreserved = |sender: &Sender| if sender.reserved > 0 { 0 } else { sender.bytes };
        let sender = self.senders.entry(id).or_default();
        self.unreserved -= unreserved(sender);
        self.reserved -= sender.reserved;
        change(sender);
        self.unreserved += unreserved(sender);
        self.reserved += sender.reserved;
        if sender.bytes == 0 && sender.reserved == 0 && sender.silent_since.is_none() {
            self.senders.remove(&id);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: usize = 1 << 20;
    const STALLED: Action = Action::Evict(Eviction::StalledRequest);

    /// With an allowance of 4 MiB.
    fn intake() -> Intake {
        Intake::new(&Limits::default().within(Some(16 << 20)))
    }

    fn at(ms: u64) -> Time {
        Time(0) + Span::from_ms(ms)
    }

    fn arrives(intake: &mut Intake, id: u64, bytes: usize, ms: u64) {
        let input = Input {
            bytes,
            has_progressed: true,
            awaits_client: true,
        };
        intake.report(AccountId(id), input, at(ms));
    }

    fn actions(intake: &mut Intake, ms: u64) -> Vec<(u64, Action)> {
        let mut actions = Vec::new();
        intake.enforce(at(ms), &mut |id, action| actions.push((id.0, action)));
        actions
    }

    #[test]
    fn a_stalled_request_times_out_and_a_slow_one_does_not() {
        let mut intake = intake();
        arrives(&mut intake, 1, 100_000, 0);
        arrives(&mut intake, 2, 100_000, 0);
        arrives(&mut intake, 2, 100_001, 29_000);
        assert_eq!(actions(&mut intake, 29_000), []);
        assert_eq!(actions(&mut intake, 30_000), [(1, STALLED)]);
        assert_eq!(intake.bytes(), 100_001);
    }

    #[test]
    fn large_requests_take_turns_once_memory_is_tight() {
        let mut intake = intake();
        let waiting = Input {
            bytes: 2 * MIB,
            ..Input::default()
        };
        intake.report(AccountId(9), waiting, at(0));
        let may =
            |intake: &mut Intake, id, length| intake.may_receive(AccountId(id), length, || at(0));
        assert!((1..=3).all(|id| may(&mut intake, id, MIB)));
        assert!(!may(&mut intake, 4, MIB));
        assert!(may(&mut intake, 5, 4_096), "a small request never waits");
        (1..=3).for_each(|id| arrives(&mut intake, id, 10, 0));
        (2..=3).for_each(|id| arrives(&mut intake, id, 11, 1_900));
        // The one that waits for the server stays.
        let expected = [(1, STALLED), (4, Action::Wake)];
        assert_eq!(actions(&mut intake, 2_000), expected);
        assert!(may(&mut intake, 4, MIB));
        (1..=9).for_each(|id| intake.forget(AccountId(id)));
        assert!(intake.senders.is_empty() && intake.reserved + intake.unreserved == 0);
    }

    #[test]
    fn a_request_above_the_allowance_can_finish() {
        let mut intake = intake();
        for bytes in (1..=64).map(|mib| mib * MIB) {
            assert!(intake.may_receive(AccountId(1), 64 * MIB, || at(0)));
            arrives(&mut intake, 1, bytes, 0);
        }
    }
}
