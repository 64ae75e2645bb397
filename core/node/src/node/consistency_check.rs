//! Compares the states of the members. At regular indexes (marks), each member sends the others the
//! digest of its state. A member that differs from a majority halts, so that no client is served
//! from a wrong state. If no digest has a majority, the right one is unknown, and all members halt.

use alloc::collections::VecDeque;
use core::mem;

use litemap::LiteMap;

use super::io::NodeOutput;
use super::replica::Replica;
use crate::base::id::{Index, NodeId};
use crate::raft::halt::Halt;
use crate::wire::message::PeerMessage;

/// Under load, many marks fall within this many milliseconds, and only the first of them counts.
const SPACING_MS: u64 = 100;
/// The number of digests kept per member. A member may lag by this many marks and still be
/// compared.
const MARKS: usize = 16;

type Marks = VecDeque<(Index, u64)>;

/// The last digests of all members.
#[derive(Clone, Default)]
pub(super) struct ConsistencyCheck {
    own: Marks,
    /// The time of the last mark, in the log and in units of `SPACING_MS`.
    last_mark: u64,
    others: LiteMap<NodeId, Marks>,
}

impl ConsistencyCheck {
    /// An entry has been applied. At a mark, this member sends the digest of its state.
    pub(super) fn applied(&mut self, index: Index, replica: &mut Replica) {
        if !index.0.is_multiple_of(replica.config.digest_every.max(1)) {
            return;
        }
        // All members see the same times in the log, so they agree which marks count.
        let mark = replica.stamp.as_ms() / SPACING_MS;
        let follows = mem::replace(&mut self.last_mark, mark) == mark;
        if replica.config.spares_messages && follows {
            return;
        }
        let digest = replica.machine.digest();
        remember(&mut self.own, index, digest);
        let members = replica.raft.configuration().members();
        for to in members.iter().map(|member| member.id) {
            if to != replica.config.id {
                let message = PeerMessage::Digest { index, digest };
                replica.out.push(NodeOutput::Send { to, message });
            }
        }
        self.compare(index, replica);
    }

    /// Another member has sent the digest of its state.
    pub(super) fn receive(
        &mut self,
        from: NodeId,
        index: Index,
        digest: u64,
        replica: &mut Replica,
    ) {
        if replica.raft.configuration().member(from).is_none() {
            self.others.remove(&from);
            return;
        }
        remember(self.others.entry(from).or_default(), index, digest);
        self.compare(index, replica);
    }

    /// Halts this member if its state at `index` is not that of a majority.
    fn compare(&self, index: Index, replica: &mut Replica) {
        let Some(own) = at(&self.own, index) else {
            return;
        };
        let voters = replica.raft.voters();
        if voters.is_empty() {
            // A new member applies entries before it gets the one with the configuration.
            return;
        }
        let mut counts: LiteMap<u64, usize> = LiteMap::new();
        for voter in voters {
            let digest = if *voter == replica.config.id {
                Some(own)
            } else {
                self.others.get(voter).and_then(|marks| at(marks, index))
            };
            if let Some(digest) = digest {
                *counts.entry(digest).or_default() += 1;
            }
        }
        let majority = voters.len() / 2 + 1;
        let missing = voters.len() - counts.values().sum::<usize>();
        let most = counts.values().max().copied().unwrap_or(0);
        let another = |(digest, count): (&u64, &usize)| majority <= *count && *digest != own;
        if counts.iter().any(another) {
            replica.halt(Halt::StateDiffers { index });
        } else if most + missing < majority {
            replica.halt(Halt::NoMajorityAgrees { index });
        }
    }
}

fn remember(marks: &mut Marks, index: Index, digest: u64) {
    marks.retain(|(known, _)| *known != index);
    if marks.len() == MARKS {
        marks.pop_front();
    }
    marks.push_back((index, digest));
}

fn at(marks: &Marks, index: Index) -> Option<u64> {
    let found = marks.iter().find(|(known, _)| *known == index);
    found.map(|(_, digest)| *digest)
}

#[cfg(test)]
mod tests;
