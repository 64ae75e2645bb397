//! Invariants of one node, checked after every step in tests and in the simulator. A node that
//! breaks one halts, because the rest of its state may be wrong too.

use alloc::format;
use alloc::string::String;

use super::{Raft, State};
use crate::base::id::{Index, Term};
use crate::config::Flaw;

/// Values that must never decrease, as they were after the previous step.
#[derive(Clone, Copy, Default)]
pub(super) struct Mark {
    term: Term,
    commit: Index,
}

impl Raft {
    /// Checks the state after a step.
    ///
    /// # Errors
    /// Describes the first invariant that is broken.
    pub(super) fn check(&mut self) -> Result<(), String> {
        let mark = Mark {
            term: self.vote.term,
            commit: self.commit,
        };
        let (base, last) = (self.log.base(), self.log.last());
        let covered = self
            .snapshot
            .as_ref()
            .map_or(Index(0), |meta| meta.last.index);
        let (durable, handed) = (self.disk.durable(), self.disk.handed());
        let (_, named) = self.disk.waiting();
        let (withheld, counted) = self.disk.withheld_bytes();
        let rules = [
            (self.mark.term <= mark.term, "the term decreased"),
            (
                self.mark.commit <= mark.commit,
                "the commit index decreased",
            ),
            (
                base.index <= covered,
                "compacted entries are not covered by a snapshot",
            ),
            (
                covered <= self.commit,
                "a snapshot covers uncommitted entries",
            ),
            (
                self.commit <= last.index,
                "the commit index is beyond the log",
            ),
            (
                durable <= handed,
                "an entry is durable but was never written",
            ),
            (handed <= last.index, "a written entry is not in the log"),
            (last.term <= mark.term, "an entry has a future term"),
            (
                self.log.is_consistent(),
                "the log's running totals are wrong",
            ),
            (
                named <= last.index
                    || self
                        .config
                        .has_planted_bug(Flaw::WithheldAckSurvivesTruncation),
                "an ack is waiting for an entry that is gone",
            ),
            (
                withheld <= self.config.withheld_bytes,
                "too many messages are waiting for the disk",
            ),
            (
                counted,
                "the byte count of messages waiting for the disk is wrong",
            ),
        ];
        for (holds, message) in rules {
            if !holds {
                return Err(format!("invariant broken in term {}: {message}", mark.term));
            }
        }
        self.check_role()?;
        self.mark = mark;
        Ok(())
    }

    fn check_role(&self) -> Result<(), String> {
        let id = self.config.id;
        let broken = |message| {
            Err(format!(
                "invariant broken in term {}: {message}",
                self.vote.term
            ))
        };
        match &self.state {
            State::Follower { leader, .. } if *leader == Some(id) => {
                broken("a follower follows itself")
            }
            State::Candidate(_) | State::Leader(_) if self.vote.voted_for != Some(id) => {
                broken("a candidate or leader did not vote for itself")
            }
            State::Leader(leadership) => {
                let last = self.log.last().index;
                for peer in &leadership.peers {
                    if peer.next <= peer.matched || last.next() < peer.next {
                        return broken("a peer's next index is out of range");
                    }
                    if peer.id == id {
                        return broken("a leader is its own peer");
                    }
                }
                Ok(())
            }
            _ => Ok(()),
        }
    }
}
