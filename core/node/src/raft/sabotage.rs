//! Code that only planted bugs run. None of it is part of Raft.
// See docs/design-rules.md#planted-bugs.

use alloc::sync::Arc;
use alloc::vec::Vec;

use super::storage::Records;
use super::{Effect, Raft, State};
use crate::base::id::WriteId;
use crate::config::Flaw;

impl Raft {
    pub(crate) fn plant(&mut self, flaw: Flaw) {
        Arc::make_mut(&mut self.config).planted_later = Some(flaw);
    }

    /// Whether this node still leads although it should have stepped down.
    pub(super) fn has_lost_quorum(&self) -> bool {
        matches!(&self.state, State::Leader(leadership) if self.now >= self.silent_from(leadership))
    }

    /// Splits a write in two, so that entries reach the disk before their term.
    pub(super) fn write_vote_last(
        &mut self,
        id: WriteId,
        mut records: Records,
        out: &mut Vec<Effect>,
    ) {
        let vote = records.vote.take_if(|_| !records.entries.is_empty());
        out.push(Effect::Write { id, records });
        if vote.is_some() {
            let (id, ..) = self.disk.begin(self.disk.handed(), self.now);
            let records = Records {
                vote,
                sync: true,
                ..Records::default()
            };
            out.push(Effect::Write { id, records });
        }
    }
}
