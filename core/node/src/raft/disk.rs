//! Tracks which of this node's state is on disk, and holds the messages that wait for the rest. A
//! message is sent only when the facts that it states are durable.
//!
//! Each write in flight *claims* an index: once the write is reported, disk and memory are equal up
//! to there. A claim refers to the log as it is now, so a truncation lowers it. An example, with
//! entries shown by their terms:
//!
//! ```text
//! index     1  2  3  4
//! log       1  1  2  2    write 7 is in flight and claims 4; the ack of entry 4 waits for it
//! log       1  1  3       a leader of term 3 has replaced the end: write 7 claims 2, and the ack is dropped
//! ```
//!
//! When write 7 is reported, the disk may still hold the old entries 3 and 4. Entry 3 of term 3
//! becomes durable by the write that holds it.
// See docs/design-rules.md#withholding.

use alloc::collections::VecDeque;
use alloc::vec::Vec;

use super::message::{Message, SnapshotMeta};
use super::view::WithheldView;
use crate::base::id::{Index, NodeId, WriteId};
use crate::base::time::Time;

/// The writes in flight, what they claim, and the messages that wait for them.
#[derive(Clone)]
pub(super) struct Disk {
    /// The number of the next write.
    next: WriteId,
    /// All writes up to this one are durable.
    reported: WriteId,
    in_flight: VecDeque<InFlight>,
    /// Disk and memory hold the same entries up to here.
    durable: Index,
    /// The last entry that was handed to the disk.
    handed: Index,
    /// The commit index that was last written, as a hint for the next start.
    pub(super) hinted: Index,
    /// Whether the vote still has to be handed to the disk.
    vote_is_new: bool,
    /// The write that holds the current term.
    term_in: WriteId,
    /// The write that holds the current vote.
    vote_in: WriteId,
    /// A snapshot that the next write makes current.
    cut: Option<Cut>,
    withheld: VecDeque<Withheld>,
    /// Encoded bytes of the withheld messages.
    withheld_bytes: u64,
}

#[derive(Clone)]
struct InFlight {
    id: WriteId,
    /// Disk and memory will hold the same entries up to here once this write is reported.
    claim: Index,
    since: Time,
    cut: Option<Cut>,
}

/// A snapshot that is to become current.
#[derive(Clone, Debug)]
pub(super) struct Cut {
    pub(super) meta: SnapshotMeta,
    /// The first entry that stays in the log.
    pub(super) keep_from: Index,
    pub(super) origin: Origin,
}

/// Where a snapshot comes from.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Origin {
    /// This node took the snapshot. The log stays from `keep_from` on.
    Own,
    /// A leader sent the snapshot. It replaces the log.
    Received,
    /// The snapshot was current at start-up. The log on disk does not match it, and must still be
    /// deleted.
    Booted,
}

/// The facts that a message states, as the writes and entries that must be durable before it is
/// sent.
#[derive(Clone, Copy)]
pub(super) struct DurableUpTo {
    write: WriteId,
    /// The last entry that must be durable.
    pub(super) index: Index,
}

#[derive(Clone)]
struct Withheld {
    to: NodeId,
    message: Message,
    facts: DurableUpTo,
    bytes: u64,
}

impl Disk {
    /// A disk that holds the log up to `last` and the commit index `hinted`.
    pub(super) fn new(last: Index, hinted: Index, cut: Option<Cut>) -> Self {
        Self {
            next: WriteId(1),
            reported: WriteId(0),
            in_flight: VecDeque::new(),
            durable: last,
            handed: last,
            hinted,
            vote_is_new: false,
            term_in: WriteId(0),
            vote_in: WriteId(0),
            cut,
            withheld: VecDeque::new(),
            withheld_bytes: 0,
        }
    }

    pub(super) fn durable(&self) -> Index {
        self.durable
    }

    pub(super) fn handed(&self) -> Index {
        self.handed
    }

    /// The number of the last write.
    pub(super) fn issued(&self) -> WriteId {
        self.next.prev()
    }

    /// When the oldest unreported write began.
    pub(super) fn waits_since(&self) -> Option<Time> {
        self.in_flight.front().map(|write| write.since)
    }

    /// The number of unreported writes.
    pub(super) fn in_flight(&self) -> usize {
        self.in_flight.len()
    }

    /// The requirement of a message that states the current term.
    pub(super) fn term(&self) -> DurableUpTo {
        self.facts(self.term_in, Index(0))
    }

    /// The requirement of a message that states the current term and vote.
    pub(super) fn vote(&self) -> DurableUpTo {
        self.facts(self.vote_in, Index(0))
    }

    /// The requirement of a message that states the current term, and the log up to `index`.
    pub(super) fn log(&self, index: Index) -> DurableUpTo {
        self.facts(self.term_in, index)
    }

    /// The requirement of a message that states nothing that must be durable.
    pub(super) fn nothing(&self) -> DurableUpTo {
        self.facts(WriteId(0), Index(0))
    }

    const fn facts(&self, write: WriteId, index: Index) -> DurableUpTo {
        DurableUpTo { write, index }
    }

    /// Whether these facts are durable.
    pub(super) fn holds(&self, facts: DurableUpTo) -> bool {
        facts.write <= self.reported && facts.index <= self.durable
    }

    /// Returns the message if its facts are durable, else keeps it. Beyond `limit_bytes` the oldest
    /// messages are dropped; peers repeat what is not answered.
    pub(super) fn withhold(
        &mut self,
        to: NodeId,
        message: Message,
        facts: DurableUpTo,
        limit_bytes: u64,
    ) -> Option<Message> {
        if self.holds(facts) {
            return Some(message);
        }
        let bytes = message.encoded_bytes();
        self.withheld_bytes += bytes;
        self.withheld.push_back(Withheld {
            to,
            message,
            facts,
            bytes,
        });
        while limit_bytes < self.withheld_bytes
            && let Some(oldest) = self.withheld.pop_front()
        {
            self.withheld_bytes -= oldest.bytes;
        }
        None
    }

    /// Takes the messages whose facts are durable. Of several acks to one leader only the highest
    /// is sent, because it includes the others.
    pub(super) fn release(&mut self) -> Vec<(NodeId, Message)> {
        let mut released: Vec<(NodeId, Message)> = Vec::new();
        if !self
            .withheld
            .iter()
            .any(|withheld| self.holds(withheld.facts))
        {
            return released;
        }
        for withheld in core::mem::take(&mut self.withheld) {
            if !self.holds(withheld.facts) {
                self.withheld.push_back(withheld);
                continue;
            }
            let Withheld {
                to, message, bytes, ..
            } = withheld;
            self.withheld_bytes -= bytes;
            match released.last_mut() {
                Some((before, older)) if *before == to && supersedes(&message, older) => {
                    *older = message;
                }
                _ => released.push((to, message)),
            }
        }
        released
    }

    /// Drops the withheld messages for which `keeps` is false.
    pub(super) fn retain_withheld(&mut self, keeps: impl Fn(&Message) -> bool) {
        self.keep(|withheld| keeps(&withheld.message));
    }

    fn keep(&mut self, keeps: impl Fn(&Withheld) -> bool) {
        let bytes = &mut self.withheld_bytes;
        self.withheld.retain(|withheld| {
            let stays = keeps(withheld);
            if !stays {
                *bytes -= withheld.bytes;
            }
            stays
        });
    }

    pub(super) fn withheld(&self) -> Vec<WithheldView> {
        let view = |withheld: &Withheld| WithheldView {
            to: withheld.to,
            message: withheld.message.clone(),
        };
        self.withheld.iter().map(view).collect()
    }

    /// The number of withheld messages, and the highest index that one waits for.
    pub(super) fn waiting(&self) -> (usize, Index) {
        let indexes = self.withheld.iter().map(|withheld| withheld.facts.index);
        (self.withheld.len(), indexes.max().unwrap_or_default())
    }

    /// Encoded bytes of the withheld messages, and whether the running total is right.
    pub(super) fn withheld_bytes(&self) -> (u64, bool) {
        let bytes = self.withheld.iter().map(|withheld| withheld.bytes);
        (
            self.withheld_bytes,
            bytes.sum::<u64>() == self.withheld_bytes,
        )
    }

    /// Makes the next write include the new vote, and the new term if that has changed too.
    pub(super) fn vote_changed(&mut self, term_changed: bool) {
        self.vote_is_new = true;
        self.vote_in = self.next;
        if term_changed {
            self.term_in = self.next;
        }
    }

    /// Records that the log was truncated from `from` on. The entries that will replace them are
    /// not on disk yet.
    pub(super) fn truncated(&mut self, from: Index) {
        let kept = from.prev();
        self.durable = self.durable.min(kept);
        self.handed = self.handed.min(kept);
    }

    /// Limits the claims of all writes in flight to `last`.
    pub(super) fn lower_claims(&mut self, last: Index) {
        for write in &mut self.in_flight {
            write.claim = write.claim.min(last);
        }
    }

    /// Drops the withheld acks of entries from `from` on.
    pub(super) fn drop_acks(&mut self, from: Index) {
        self.keep(|withheld| withheld.facts.index < from);
    }

    /// Makes the next write activate a snapshot. A snapshot that replaces the log takes precedence.
    pub(super) fn cut(&mut self, cut: Cut) {
        let replaces = |cut: &Cut| cut.origin != Origin::Own;
        if replaces(&cut) || !self.cut.as_ref().is_some_and(replaces) {
            self.cut = Some(cut);
        }
    }

    /// Whether a snapshot is being activated. Until that is durable, the log keeps its length.
    pub(super) fn is_cutting(&self) -> bool {
        self.cut.is_some() || self.in_flight.iter().any(|write| write.cut.is_some())
    }

    /// Notes that a received snapshot has replaced the log, which ends at `last` and is on the
    /// disk. Older claims referred to the previous log.
    pub(super) fn replaced(&mut self, last: Index) {
        self.durable = last;
        self.handed = last;
        for write in &mut self.in_flight {
            write.claim = last;
        }
        self.keep(|withheld| withheld.facts.index <= last);
    }

    /// Whether there is something to write while the log ends at `last`.
    pub(super) fn has_work(&self, last: Index) -> bool {
        self.vote_is_new || self.cut.is_some() || self.handed < last
    }

    /// Begins a write that extends the disk's log to `last`. Returns its number, whether it must
    /// hold the vote, and the snapshot that it activates.
    pub(super) fn begin(&mut self, last: Index, now: Time) -> (WriteId, bool, Option<Cut>) {
        let id = self.next;
        self.next = id.next();
        self.handed = last;
        let cut = self.cut.take();
        self.in_flight.push_back(InFlight {
            id,
            claim: last,
            since: now,
            cut: cut.clone(),
        });
        (id, core::mem::take(&mut self.vote_is_new), cut)
    }

    /// Handles the report that every write up to `id` is durable. Returns the snapshots that this
    /// activates.
    pub(super) fn reported(&mut self, id: WriteId) -> Vec<Cut> {
        let mut cuts = Vec::new();
        while let Some(write) = self.in_flight.pop_front_if(|write| write.id <= id) {
            self.reported = write.id;
            self.durable = self.durable.max(write.claim.min(self.handed));
            cuts.extend(write.cut);
        }
        cuts
    }
}

/// Whether `newer` includes what `older` states.
fn supersedes(newer: &Message, older: &Message) -> bool {
    match (newer, older) {
        (
            Message::Appended { term, matched },
            Message::Appended {
                term: before,
                matched: less,
            },
        ) => term == before && less <= matched,
        _ => false,
    }
}
