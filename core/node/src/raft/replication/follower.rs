//! The follower's side of replication: it stores what the leader of its term sends, and answers
//! once that is durable.

use alloc::vec::Vec;

use crate::base::id::{Index, LogId, NodeId};
use crate::config::Flaw;
use crate::raft::halt::Halt;
use crate::raft::message::{Entry, Message, Payload};
use crate::raft::note::Note;
use crate::raft::{Effect, Raft, is_long};

impl Raft {
    /// The receiver's side of AppendEntries (Figure 2, steps 2 to 5; section 5.3).
    ///
    /// Entries that the log holds already stay, and so do those after them: a late or repeated
    /// message shortens nothing. Only an entry with another term than the log has at its index
    /// proves a conflict. It goes, and all after it:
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
        if self.installing.is_some() {
            return;
        }
        if self.config.has_planted_bug(Flaw::StaleBelowSnapshot) && !self.log.contains(prev) {
            return self.reject(from, prev, out);
        }
        // Step 2, the consistency check. If this log has `prev`, then by induction it equals the
        // leader's up to there: the Log Matching Property. Compacted entries are committed, so they
        // match too.
        if prev.index >= self.log.base().index && !self.log.contains(prev) {
            if prev.index <= self.commit {
                return self.contradicted(from, prev, out);
            }
            return self.reject(from, prev, out);
        }
        let end = Index(prev.index.0 + entries.len() as u64);
        if self.config.has_planted_bug(Flaw::TruncateMatchingTail) {
            self.truncate(end.max(self.commit).next(), from, out);
        }
        // Steps 3 and 4: truncate at the first conflict, and append what is new.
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
                    self.reset_election_timer();
                    None
                }
                Payload::Noop | Payload::Command(_) => None,
            };
            self.log.push(entry);
            if let Some(configuration) = configuration {
                self.adopt(index, &configuration, out);
            }
        }
        // Step 5. Entries after `end` were not checked, and may come from another leader.
        let mut checked = end;
        if self.config.has_planted_bug(Flaw::CommitBeyondMatch) {
            checked = self.log.last().index;
        }
        self.commit_to(commit.min(checked), out);
        if self.config.spares_messages && !brings_entries && self.commit > before {
            // The leader only sent a commit index. It has an ack for these entries, or will ask.
            return;
        }
        // A duplicate is acknowledged in full, because the first ack may have been lost.
        let mut matched = end;
        if self.config.has_planted_bug(Flaw::RepeatNotAcked) && is_repeat {
            matched = self.commit.min(end);
        }
        // The leader counts the ack as a copy that survives a crash, so it waits for the sync.
        let mut facts = self.disk.log(end);
        if self.config.has_planted_bug(Flaw::AckBeforeSync) {
            facts = self.disk.nothing();
        }
        self.send_when_durable(from, Message::Appended { term, matched }, facts, out);
    }

    /// Answers an append that does not fit the log. `Raft::on_rejected` shows what the leader does
    /// with the hint.
    fn reject(&mut self, leader: NodeId, prev: LogId, out: &mut Vec<Effect>) {
        let mut hint = self.log.last_common(prev.index, prev.term);
        if self.config.has_planted_bug(Flaw::HintBeyondProbe) {
            hint = self.log.last();
        }
        let note = || Note::Refused { leader, prev, hint };
        self.note(note, out);
        let message = Message::Rejected {
            term: self.vote.term,
            prev: prev.index,
            hint,
        };
        self.send_when_durable(leader, message, self.disk.term(), out);
    }

    /// Halts, because a leader lacks a committed entry. That breaks Leader Completeness (paper,
    /// section 5.4.3), so some disk has lost data.
    fn contradicted(&mut self, leader: NodeId, entry: LogId, out: &mut Vec<Effect>) {
        self.halt(Halt::CommittedDiffers { leader, entry }, out);
    }

    /// Drops the entries from `from` on, and all state that refers to them.
    pub(in crate::raft) fn truncate(&mut self, from: Index, leader: NodeId, out: &mut Vec<Effect>) {
        let to = self.log.last().index;
        if to < from {
            return;
        }
        self.log.truncate(from);
        self.disk.truncated(from);
        // Writes in flight hold the old entries, and prove nothing about their replacements.
        if !self.config.has_planted_bug(Flaw::ClaimsNotLowered) {
            self.disk.lower_claims(from.prev());
        }
        if !self
            .config
            .has_planted_bug(Flaw::WithheldAckSurvivesTruncation)
        {
            self.disk.drop_acks(from);
        }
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

    /// Adopts the leader's commit index. A heartbeat names only entries that this node has
    /// acknowledged, so a commit index beyond the log means that the disk has lost some of them.
    pub(in crate::raft) fn on_heartbeat(&mut self, commit: Index, out: &mut Vec<Effect>) {
        if self.installing.is_some() {
            return;
        }
        let last = self.log.last().index;
        if commit > last
            && !self.config.has_planted_bug(Flaw::CommitBeyondMatch)
            && !self.config.has_planted_bug(Flaw::LostLogUnnoticed)
        {
            return self.halt(Halt::AcknowledgedLost { commit, last }, out);
        }
        self.commit_to(commit.min(last), out);
    }

    /// Answers a heartbeat, even from an old term, so that its sender learns the current one.
    pub(in crate::raft) fn answer_heartbeat(
        &mut self,
        leader: NodeId,
        round: u64,
        promised: bool,
        out: &mut Vec<Effect>,
    ) {
        let reply = Message::HeartbeatReply {
            term: self.vote.term,
            round,
            promised,
        };
        // Only the term must be durable, so a slow disk here does not depose the leader.
        let mut facts = self.disk.term();
        if self.config.has_planted_bug(Flaw::HeartbeatsWaitForData) {
            facts = self.disk.log(self.log.last().index);
        }
        self.send_when_durable(leader, reply, facts, out);
    }
}
