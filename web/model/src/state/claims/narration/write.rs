//! Narrates a write's replication and its outcome.

use otterkeeper_sim::base::id::{LogId, NodeId};

use super::Narration;
use crate::state::Model;
use crate::state::observed::last_move::{LastMove, MoveKind, write_of};
use crate::state::timeline::writes::{Write, WriteEnd};

/// How many values a sentence lists.
const LISTED: usize = 4;

impl Model {
    /// How far the writes of the last move have come. In a split there is one on each side.
    pub(super) fn write_progress(&self, last: &LastMove, leader: NodeId) -> Narration {
        let mut own = self.run.writes().filter(|write| write.time == last.time);
        if let Some(write) = own.rfind(|write| write.end.is_none() && !self.is_stuck(write, leader))
        {
            // A leader whose own disk lags commits an entry before it applies it.
            let newest = write.entries.iter().max();
            let keys = if newest.is_some_and(|id| self.has_committed(leader, *id)) {
                ["news-committed", "news-committed-why"]
            } else if write.holders.contains(&leader) {
                ["news-appended", "news-appended-what"]
            } else if write.abandoned.is_none() {
                ["news-sending", "news-sending-what"]
            } else {
                return self.write_report(write);
            };
            let stalled = Some(self.stalled_disks()).filter(|nodes| !nodes.is_empty());
            let stalled = stalled.map(|nodes| self.line_of_nodes("news-disks-stalled", &nodes));
            return self
                .lines_of_write(keys, write, leader)
                .and(stalled)
                .about(leader)
                .step();
        }
        self.outcome_of_writes(last).unwrap_or_else(|| {
            let text = self.stuck_writes(leader).unwrap_or_default();
            Narration::new(text, self.reach_of(leader))
        })
    }

    /// The write that has ended since the last move. Of several, the one that the otters now hold.
    pub(super) fn outcome_of_writes(&self, last: &LastMove) -> Option<Narration> {
        let is_recent = |write: &&Write| write.end.is_some() && write.changed > last.start;
        let ended = self.run.writes().filter(is_recent);
        let write = ended.max_by_key(|write| (write.index(), write.changed))?;
        Some(self.write_report(write))
    }

    /// Like `outcome_of_writes` after a repair, but only once all abandoned writes have ended.
    pub(super) fn outcome_of_repair(&self, last: &LastMove) -> Option<Narration> {
        let is_doomed = |write: &Write| write.end.is_none() && write.abandoned.is_some();
        let is_settled = !self.run.writes().any(is_doomed);
        self.outcome_of_writes(last).filter(|_| is_settled)
    }

    /// How a write has ended, or else that its client has stopped waiting for that.
    pub(super) fn write_report(&self, write: &Write) -> Narration {
        let leader = self.leader().unwrap_or_default();
        let lines = |keys| self.lines_of_write(keys, write, leader);
        match write.end {
            None => lines(["news-write-unknown", "news-write-unknown-why"]),
            Some(WriteEnd::Rejected) => lines(["news-write-refused", "news-unchanged"]),
            Some(WriteEnd::Discarded) => {
                let value = self.newest_node().and_then(|id| self.held_by(id));
                let kept = value.map(|value| self.words.with("news-still-holds", &args![value]));
                let why = if write.sent.is_some() {
                    "news-never-confirmed"
                } else {
                    "news-never-sent"
                };
                lines(["news-discarded", why]).and(kept)
            }
            Some(WriteEnd::Committed(_)) => {
                if let Some(other) = self.overtaker_of(write) {
                    let [late, why] = [("news-late", write), ("news-replaces", other)]
                        .map(|(key, write)| self.words.with(key, &args![value = &write.value]));
                    Narration::new(late, why)
                } else if write.abandoned.is_some() {
                    lines(["news-late", "news-survived"])
                } else if self.has_awaited_repair(write) {
                    lines(["news-late", "news-committed-why"])
                } else {
                    lines(["news-committed", "news-committed-why"])
                }
            }
        }
    }

    /// Names the pending writes that cannot reach the leader, if there are any.
    pub(super) fn stuck_writes(&self, leader: NodeId) -> Option<String> {
        let stuck = self
            .run
            .writes()
            .filter(|write| self.is_stuck(write, leader));
        self.line_of_writes("news-write-stuck", stuck)
    }

    /// A sentence about the values of some writes; `None` if there are none.
    pub(super) fn line_of_writes<'a>(
        &self,
        key: &str,
        writes: impl DoubleEndedIterator<Item = &'a Write>,
    ) -> Option<String> {
        let newest = writes.rev().take(LISTED);
        let mut values =
            Vec::from_iter(newest.map(|write| format!("\u{201c}{}\u{201d}", write.value)));
        values.reverse();
        (!values.is_empty()).then(|| self.words.with(key, &self.listed("values", values)))
    }

    pub(super) fn sending(&self, last: &LastMove) -> Option<String> {
        let (_, value) = write_of(&last.last)?;
        Some(self.words.with("news-sending", &args![value]))
    }

    /// The write whose value the cluster has now.
    pub(super) fn last_committed(&self) -> Option<&Write> {
        let committed = self.run.writes().filter(|write| write.index().is_some());
        committed.max_by_key(|write| write.index())
    }

    /// Another client's write that was committed while this one waited, and that it has replaced.
    fn overtaker_of(&self, write: &Write) -> Option<&Write> {
        let committed = self.run.writes().filter(|other| other.index().is_some());
        let earlier = committed.filter(|other| other.index() < write.index());
        let replaced = earlier.max_by_key(|other| other.index());
        replaced.filter(|other| other.changed > write.made && other.client != write.client)
    }

    fn has_committed(&self, node: NodeId, id: LogId) -> bool {
        let entry = self.entry(node, id.index);
        self.knows_committed(node, id.index) && entry.is_some_and(|entry| entry.id == id)
    }

    fn has_awaited_repair(&self, write: &Write) -> bool {
        let since = self.run.interventions().iter().rev();
        since.take_while(|one| one.event >= write.made).any(|one| {
            one.event < write.changed && MoveKind::of(&one.intervention) == MoveKind::Repair
        })
    }

    fn lines_of_write(&self, keys: [&str; 2], write: &Write, leader: NodeId) -> Narration {
        let all = self.voters().len() as u64;
        let words = args![value = &write.value, node = leader, all, need = all / 2 + 1];
        let [text, detail] = keys.map(|key| self.words.with(key, &words));
        let holders = self.on_disk(write);
        let stored = (!holders.is_empty()).then(|| self.line_of_nodes("news-stored-on", &holders));
        Narration::new(text, detail).and(stored)
    }

    /// The nodes that have a write's entry on disk: the committed one, or else the newest.
    fn on_disk(&self, write: &Write) -> Vec<NodeId> {
        let mut entries = write.entries.iter();
        let id = match write.end {
            None => entries.max(),
            Some(_) => entries.rfind(|id| Some(id.index) == write.index()),
        };
        let stores = |node: &NodeId| {
            id.is_some_and(|id| {
                let entry = self.entry(*node, id.index);
                self.log_ends(*node).1 >= id.index && entry.is_some_and(|entry| entry.id == *id)
            })
        };
        self.sim().nodes().filter(stores).collect()
    }
}
