//! Checks that a member's log stays within its share of the memory budget. The check measures the
//! entries itself, and knows the share from what the driver has reported.
// See docs/design-rules.md#memory-budget.

use alloc::format;
use alloc::string::String;

use crate::base::id::{Index, Term};
use crate::base::time::{Span, Time};
use crate::node::{NodeInput, NodeOutput, Note, SnapshotStage, View};
use crate::raft::message::Payload;
use crate::raft::note::Role;
use crate::sim::cow_vec::CowVec;

/// The memory of an entry in addition to its encoded bytes.
const PER_ENTRY: u64 = 96;
/// How long a member waits after a failed snapshot before it takes the next one.
const FAILURE_PAUSE: Span = Span::from_ms(60_000);
/// One step fills the log, and the member notices that only after the inputs of the next one.
const STEPS_TO_NOTICE: u32 = 2;

/// The record of one process of a member.
#[derive(Clone)]
pub(crate) struct LogShare {
    share: Option<u64>,
    /// By index, each entry's term and a running total of memory. It starts before the first entry.
    totals: CowVec<(Term, u64)>,
    is_saving: bool,
    /// The end of the snapshot that the member is receiving.
    receiving: Option<Index>,
    retry_at: Time,
    /// Whether it has applied a configuration. A joining member cannot take a snapshot before that.
    knows_members: bool,
    /// How many steps in a row have ended with a full log.
    full_steps: u32,
}

impl LogShare {
    pub(crate) const fn new() -> Self {
        Self {
            share: None,
            totals: CowVec::new(0),
            is_saving: false,
            receiving: None,
            retry_at: Time(0),
            knows_members: false,
            full_steps: 0,
        }
    }

    /// Records an input of the step that starts when the member's clock shows `now`.
    pub(crate) fn receive(&mut self, now: Time, input: &NodeInput) {
        match input {
            NodeInput::MemoryShare(share) => (self.share, self.full_steps) = (*share, 0),
            NodeInput::SaveFailed(_) => {
                (self.is_saving, self.retry_at) = (false, now + FAILURE_PAUSE)
            }
            _ => {}
        }
    }

    /// Checks the step that has just ended: a full log must accept no commands.
    pub(crate) fn check_step(&mut self, view: View<'_>, out: &[NodeOutput]) -> Result<(), String> {
        let Some(share) = self.share else {
            return Ok(());
        };
        let last_before = Index(self.totals.next().saturating_sub(1));
        let has_grown = self.follow_log(view);
        self.follow_snapshots(view, out);
        let memory = self.memory(view.first_index().prev(), view.last().index);
        if memory <= self.limit(share, view) || !self.can_compact(share, view) {
            self.full_steps = 0;
            return Ok(());
        }
        // Compaction can free room that the same step fills again.
        if self.memory(view.first_index().prev(), last_before) <= self.limit(share, view) {
            self.full_steps = 0;
        }
        self.full_steps += 1;
        if !has_grown || self.full_steps <= STEPS_TO_NOTICE {
            return Ok(());
        }
        let state = if self.is_saving {
            "while it saves a snapshot"
        } else {
            "and takes no snapshot"
        };
        Err(format!(
            "lets its log grow to {memory} bytes {state}, although its share is {share}"
        ))
    }

    /// A leader postpones a snapshot while followers need the entries. It estimates their memory
    /// from the average entry, which is too little if the recent ones are shorter.
    fn limit(&self, share: u64, view: View<'_>) -> u64 {
        if !self.is_saving && view.role() == Role::Leader {
            share + share / 2
        } else {
            share
        }
    }

    /// Whether a snapshot is possible, and would free a quarter of the share. Entries that are not
    /// applied yet have their own limits.
    fn can_compact(&self, share: u64, view: View<'_>) -> bool {
        let covered = view.snapshot().map_or(Index(0), |meta| meta.last.index);
        let covered = covered.max(view.first_index().prev());
        let could_start = self.knows_members
            && self.receiving.is_none()
            && view.now() > self.retry_at
            && self.memory(covered, view.applied()) > share / 4;
        view.snapshot_health().mismatch.is_none() && (self.is_saving || could_start)
    }

    /// The memory of the entries after `after`, up to `last`.
    fn memory(&self, after: Index, last: Index) -> u64 {
        let total = |index: Index| self.totals.get(index.0).map_or(0, |(_, total)| *total);
        total(last).saturating_sub(total(after))
    }

    /// Brings the totals up to date. Returns whether the log has new commands.
    fn follow_log(&mut self, view: View<'_>) -> bool {
        let (base, last) = (view.first_index().prev().0, view.last().index.0);
        if self.totals.get(base).is_none() {
            self.totals = CowVec::new(base);
            self.totals.push((Term(0), 0));
        }
        self.totals.drop_before(base);
        let term = |index| view.entry(Index(index)).map(|entry| entry.id.term);
        let mut kept = last.min(self.totals.next() - 1);
        while kept > base && term(kept) != self.totals.get(kept).map(|(term, _)| *term) {
            kept -= 1;
        }
        self.totals.truncate(kept + 1);
        let mut total = self.totals.last().map_or(0, |(_, total)| *total);
        let mut has_grown = false;
        for entry in (kept + 1..=last).filter_map(|index| view.entry(Index(index))) {
            total += entry.encoded_bytes() + PER_ENTRY;
            self.totals.push((entry.id.term, total));
            has_grown |= matches!(entry.payload, Payload::Command(_));
        }
        has_grown
    }

    fn follow_snapshots(&mut self, view: View<'_>, out: &[NodeOutput]) {
        for output in out {
            if let NodeOutput::Note(Note::Snapshot { last, stage }) = output {
                self.is_saving = *stage == SnapshotStage::Taken;
                self.receiving = (*stage == SnapshotStage::Offered).then_some(*last);
                self.full_steps = 0;
            }
        }
        self.receiving.take_if(|last| *last <= view.applied());
        self.knows_members |= !view.configuration().members().is_empty()
            && view.configuration_index() <= view.applied();
    }
}
