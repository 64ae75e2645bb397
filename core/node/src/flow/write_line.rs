//! The queue of connections whose next write waits for buffer space at the node.

use alloc::collections::VecDeque;

use super::Limits;
use super::memory::AccountId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;

/// Large writes may fill only this fraction of the room, so that a small write waits behind little.
const LARGE_SHARE: u64 = 4;
/// Small writes bypass the queue, unless it has not moved for this long.
const STANDSTILL: Span = Span::from_ms(1_000);

/// The bytes of writes that a node has accepted and not applied, and their limit.
#[derive(Clone, Copy)]
pub(super) struct Room {
    /// Those at the node, and those on their way there.
    pub(super) used: u64,
    /// `NodeConfig::pending_bytes`.
    pub(super) limit: u64,
}

impl Room {
    const fn fits(self, bytes: u64) -> bool {
        self.used == 0 || self.used + bytes <= self.limit
    }

    fn admits(self, bytes: u64, limits: &Limits) -> bool {
        let has_share =
            self.used <= self.limit / LARGE_SHARE || limits.has_planted_bug(Flaw::NoWriteWindow);
        self.fits(bytes) && (bytes < limits.large as u64 || has_share)
    }
}

/// A connection's state in the queue.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Turn {
    /// It does not wait.
    Outside,
    /// It waits.
    InLine,
    /// It has waited, and may go next.
    Called,
}

/// The connections that wait.
#[derive(Default)]
pub(super) struct WriteLine {
    limits: Limits,
    /// The connections and the bytes of their writes, in order of arrival.
    waiting: VecDeque<(AccountId, u64)>,
    moved_at: Time,
}

impl WriteLine {
    /// An empty line.
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            limits,
            ..Self::default()
        }
    }

    /// Whether a connection may submit a write now. If not, it is queued.
    pub(super) fn takes(
        &mut self,
        (conn, turn): (AccountId, &mut Turn),
        bytes: u64,
        room: Room,
        now: impl Fn() -> Time,
    ) -> bool {
        let is_taken = match *turn {
            Turn::InLine => return false,
            Turn::Called => room.fits(bytes),
            Turn::Outside if self.waiting.is_empty() => room.admits(bytes, &self.limits),
            Turn::Outside => {
                let is_small = bytes < self.limits.large as u64;
                is_small && room.fits(bytes) && now() < self.moved_at + STANDSTILL
            }
        };
        *turn = if is_taken {
            Turn::Outside
        } else {
            Turn::InLine
        };
        if !is_taken {
            if self.waiting.is_empty() {
                self.moved_at = now();
            }
            self.waiting.push_back((conn, bytes));
        }
        is_taken
    }

    /// The first connection, if there is room for its write. The room is then counted as used.
    pub(super) fn call(&mut self, room: &mut Room, now: Time) -> Option<AccountId> {
        let (conn, bytes) = self
            .waiting
            .pop_front_if(|(_, bytes)| room.admits(*bytes, &self.limits))?;
        room.used += bytes;
        self.moved_at = now;
        Some(conn)
    }

    /// Whether no connection waits.
    pub(super) fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MIB: u64 = 1 << 20;

    fn room(used_mib: u64) -> Room {
        let (used, limit) = (used_mib * MIB, 64 * MIB);
        Room { used, limit }
    }

    #[test]
    fn large_writes_take_turns() {
        let (mut line, mut turns) = (WriteLine::default(), [Turn::Outside; 3]);
        let now = Time::default;
        for (conn, turn) in (0..).map(AccountId).zip(&mut turns) {
            assert!(!line.takes((conn, turn), MIB, room(17), now));
        }
        for expected in [0, 1, 2, 0, 1, 2] {
            let mut free = room(16);
            let conn = line.call(&mut free, now()).unwrap();
            assert_eq!((conn.0, line.call(&mut free, now())), (expected, None));
            let turn = &mut turns[conn.0 as usize];
            *turn = Turn::Called;
            assert!(line.takes((conn, turn), MIB, room(16), now));
            assert!(!line.takes((conn, turn), MIB, room(0), now), "others wait");
        }
    }

    #[test]
    fn small_writes_pass_a_line_that_moves() {
        let mut line = WriteLine::default();
        let mut takes = |bytes, ms| {
            let now = || Time(0) + Span::from_ms(ms);
            line.takes((AccountId(1), &mut Turn::Outside), bytes, room(20), now)
        };
        assert!(!takes(MIB, 5_000));
        assert!(takes(100, 5_999));
        assert!(!takes(100, 6_000));
    }
}
