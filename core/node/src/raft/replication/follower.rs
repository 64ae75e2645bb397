//! The follower's side of replication: it stores what the leader of its term sends, and answers once that is
//! durable.

use alloc::vec::Vec;

use crate::base::id::{Index, LogId, NodeId, Term};
use crate::raft::halt::Halt;
use crate::raft::message::{Entry, Message, Payload};
use crate::raft::note::Note;
use crate::raft::planted::Junction;
use crate::raft::{Effect, Raft, is_long};

impl Raft {
    /// Stores the entries of an append after `prev`.
    ///
    /// Entries that the log holds already stay, and so do those after them: a late or repeated message
    /// shortens nothing. Only an entry with another term than the log has at its index proves a conflict. It
    /// goes, and all after it:
    ///
    /// ```text
    /// index            1  2  3  4  5
    /// follower         1  1  2  2  2
    /// append after 2         2  3        entry 3 stays, entries 4 and 5 make room for the new entry 4
    /// append after 1      1  2           changes nothing
    /// ```
    pub(in crate::raft) fn on_append(
        &mut self,
        from: NodeId,
        prev: LogId,
        entries: Vec<Entry>,
        commit: Index,
        out: &mut Vec<Effect>,
    ) {
        let term = self.vote.term;
        if self.installing.is_some() || !are_contiguous(prev, &entries, term) {
            return;
        }
        match self.junction(prev) {
            Junction::Fits => {}
            Junction::Differs => return self.reject(from, prev, out),
            Junction::Contradicts => return self.contradicted(from, prev, out),
        }
        let end = Index(prev.index.0 + entries.len() as u64);
        self.keep_tail(end, from, out);
        let (brings_entries, before) = (!entries.is_empty(), self.commit);
        let mut is_repeat = true;
        for entry in entries {
            let index = entry.id.index;
            let is_known = self.log.contains(entry.id);
            is_repeat &= is_known;
            if is_known || index < self.log.base().index {
                continue;
            }
            if index <= self.commit {
                return self.contradicted(from, entry.id, out);
            }
            if index <= self.log.last().index {
                self.truncate(index, from, out);
            }
            let configuration = match &entry.payload {
                Payload::Membership(configuration) => Some(configuration.clone()),
                Payload::Command(command) if is_long(command.len() as u64) => {
                    self.expect_stalls(command.len() as u64);
                    self.rearm();
                    None
                }
                Payload::Noop | Payload::Command(_) => None,
            };
            self.log.push(entry);
            if let Some(configuration) = configuration {
                self.adopt(index, &configuration, out);
            }
        }
        self.commit_to(self.commit_proved(commit, end), out);
        if self.config.spares_messages && !brings_entries && before < self.commit {
            return; // The leader only told a commit index, and has an ack of these entries or will ask for it.
        }
        let matched = self.acknowledged(end, is_repeat);
        let message = Message::Appended { term, matched };
        self.send_when_durable(from, message, self.ack_waits_for(end), out);
    }

    /// Answers an append that does not fit the log. `Raft::on_rejected` shows what the leader does with the
    /// hint.
    fn reject(&mut self, leader: NodeId, prev: LogId, out: &mut Vec<Effect>) {
        let hint = self.rejection_hint(prev);
        let note = || Note::Refused { leader, prev, hint };
        self.note(note, out);
        let message = Message::Rejected {
            term: self.vote.term,
            prev: prev.index,
            hint,
        };
        self.send_when_durable(leader, message, self.disk.term(), out);
    }

    fn contradicted(&mut self, leader: NodeId, entry: LogId, out: &mut Vec<Effect>) {
        self.halt(Halt::CommittedDiffers { leader, entry }, out);
    }

    /// Drops the entries from `from` on, and everything that speaks of them.
    pub(in crate::raft) fn truncate(&mut self, from: Index, leader: NodeId, out: &mut Vec<Effect>) {
        let to = self.log.last().index;
        if to < from {
            return;
        }
        self.log.truncate(from);
        self.disk.truncated(from);
        self.void_claims(from);
        self.note(|| Note::Truncated { from, to, leader }, out);
        self.roll_back(from, out);
    }

    /// Answers a leader of an older term, so that it learns of the current one.
    pub(in crate::raft) fn refuse_old_term(&mut self, from: NodeId, out: &mut Vec<Effect>) {
        let message = Message::Rejected {
            term: self.vote.term,
            prev: Index(0),
            hint: LogId::default(),
        };
        self.send_when_durable(from, message, self.disk.term(), out);
    }

    /// Takes over the leader's commit index. A heartbeat names only entries that this node has acknowledged,
    /// so a commit index beyond the log means that the disk has lost some of them.
    pub(in crate::raft) fn on_heartbeat(&mut self, commit: Index, out: &mut Vec<Effect>) {
        if self.installing.is_some() {
            return;
        }
        let last = self.log.last().index;
        if last < commit && self.notices_lost_entries() {
            return self.halt(Halt::AcknowledgedLost { commit, last }, out);
        }
        self.commit_to(commit.min(last), out);
    }
}

/// Whether the entries follow `prev` and each other, and are of no later term than their leader's.
fn are_contiguous(prev: LogId, entries: &[Entry], term: Term) -> bool {
    let mut before = prev;
    entries.iter().all(|entry| {
        let fits = entry.id.index == before.index.next()
            && before.term <= entry.id.term
            && entry.id.term <= term;
        before = entry.id;
        fits
    })
}
