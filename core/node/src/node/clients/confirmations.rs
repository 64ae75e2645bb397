//! Linearizable reads: each waits for a confirmed read index, and then until this node has applied
//! as much. Raft numbers the requests for a read index; requests of one step share a number.

use alloc::collections::VecDeque;

use crate::base::id::{ConnId, Index};

#[derive(Clone, Default)]
pub(super) struct Confirmations {
    /// Connections that wait for a confirmation, by its number, in ascending order.
    waiting: VecDeque<(u64, ConnId)>,
    /// Confirmed numbers and their read indexes, both in ascending order.
    confirmed: VecDeque<(u64, Index)>,
    /// Reads up to this number may be answered.
    passed: u64,
}

impl Confirmations {
    /// A request of this connection waits for the confirmation with this number.
    pub(super) fn wait(&mut self, number: u64, conn: ConnId) {
        self.waiting.push_back((number, conn));
    }

    /// Reads up to this number may be answered once `index` has been applied.
    pub(super) fn confirmed(&mut self, number: u64, index: Index) {
        self.confirmed.push_back((number, index));
    }

    /// Releases the reads whose read index has been applied.
    pub(super) fn applied(&mut self, applied: Index) {
        let is_applied = |(_, index): &mut (u64, Index)| *index <= applied;
        while let Some((number, _)) = self.confirmed.pop_front_if(is_applied) {
            self.passed = number;
        }
    }

    /// The next connection whose reads have been released.
    pub(super) fn next_passed(&mut self) -> Option<ConnId> {
        let passed = self.passed;
        let next = self.waiting.pop_front_if(|(number, _)| *number <= passed);
        next.map(|(_, conn)| conn)
    }

    /// Whether no request waits for a confirmation.
    pub(super) fn is_idle(&self) -> bool {
        self.waiting.is_empty()
    }

    /// Reads up to this number may be answered.
    pub(super) const fn passed(&self) -> u64 {
        self.passed
    }
}
