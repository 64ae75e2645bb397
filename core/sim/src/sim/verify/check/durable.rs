//! What a member says must survive a crash at that moment: the facts in each message, the state
//! that clients see, and after a crash what was said before it.

use super::{Checker, Finding, Property, Shadow, shadow};
use crate::base::id::{Index, NodeId, Term};
use crate::node::Boot;
use crate::raft::message::{Message as Raft, Vote};
use crate::sim::world::disk::Disk;
use crate::wire::message::PeerMessage;

impl Checker {
    /// A member's process has ended, and its disk shows this: all that the member had said.
    pub(crate) fn crashed(&mut self, id: NodeId, image: &Boot) {
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let (term, candidate) = shadow.granted;
        let vote = image.vote;
        let voted = term != Term(0);
        if voted && (vote.term < term || (vote.term == term && vote.voted_for != Some(candidate))) {
            let seen = vote_not_on_disk(id, (term, candidate), vote);
            self.found.push((Property::DurableBeforeSent, seen));
        }
        let snapshot = image
            .snapshot
            .as_ref()
            .map_or(Index(0), |image| image.meta.last.index);
        let last = image
            .log
            .last()
            .map_or(snapshot, |entry| entry.id.index.max(snapshot));
        let (term, matched) = shadow.acknowledged;
        if vote.term <= term && last < matched {
            let seen = Finding::EntriesNotOnDisk {
                node: id,
                term,
                matched,
                last: Some(last),
            };
            self.found.push((Property::DurableBeforeSent, seen));
        }
    }

    /// A member sends a message, and its disk holds the term, the vote and the entries that the
    /// message states.
    pub(crate) fn durable_before_sent(
        &mut self,
        id: NodeId,
        to: NodeId,
        message: &PeerMessage,
        disk: &Disk,
    ) {
        let PeerMessage::Raft(message) = message else {
            return;
        };
        let Some(shadow) = shadow(&mut self.shadows, id) else {
            return;
        };
        let (term, vote) = (stated_term(message), disk.vote());
        if vote.term < term {
            let seen = Finding::TermNotOnDisk {
                node: id,
                to,
                term,
                disk: vote.term,
            };
            self.found.push((Property::DurableBeforeSent, seen));
        }
        let broken = match message {
            Raft::Vote { term, .. } => shadow.vote(id, (*term, id), vote),
            Raft::VoteReply {
                term,
                granted: true,
            } => shadow.vote(id, (*term, to), vote),
            Raft::Appended { term, matched } => {
                let seen = shadow.acknowledge(id, *term, *matched, disk);
                [seen.map(|seen| (Property::DurableBeforeSent, seen)), None]
            }
            _ => return,
        };
        self.found.extend(broken.into_iter().flatten());
    }

    /// A member shows a client the state at this zxid, and its disk holds that state. With a
    /// reserve it is enough that the state is committed, which `is_on_majority` has found on the
    /// disks of a majority.
    pub(crate) fn durable_before_shown(&mut self, id: NodeId, zxid: Index, disk: &Disk) {
        let has_reserve = shadow(&mut self.shadows, id).is_some_and(|shadow| shadow.has_reserve);
        let is_on_majority = has_reserve && zxid.0 < self.committed.next();
        if disk.last() < zxid && !is_on_majority {
            let seen = Finding::ShownNotOnDisk {
                node: id,
                zxid,
                last: disk.last(),
            };
            self.found.push((Property::DurableBeforeSent, seen));
        }
    }
}

impl Shadow {
    /// The member votes for a candidate: the vote is on its disk, and the only one in that term.
    fn vote(
        &mut self,
        id: NodeId,
        (term, candidate): (Term, NodeId),
        disk: Vote,
    ) -> [Option<(Property, Finding)>; 2] {
        let on_disk = disk.term != term || disk.voted_for == Some(candidate);
        let not_on_disk = (!on_disk).then(|| {
            let seen = vote_not_on_disk(id, (term, candidate), disk);
            (Property::DurableBeforeSent, seen)
        });
        let (last, other) = self.granted;
        let twice = (last == term && other != candidate).then(|| {
            let seen = Finding::TwoVotes {
                node: id,
                one: candidate,
                other,
                term,
            };
            (Property::ElectionSafety, seen)
        });
        if last < term {
            self.granted = (term, candidate);
        }
        [not_on_disk, twice]
    }

    /// The member says that it has all entries up to an index: they are on its disk.
    fn acknowledge(
        &mut self,
        id: NodeId,
        term: Term,
        matched: Index,
        disk: &Disk,
    ) -> Option<Finding> {
        let (last, furthest) = self.acknowledged;
        if last < term {
            self.acknowledged = (term, matched);
        } else if last == term {
            self.acknowledged.1 = furthest.max(matched);
        }
        (!disk.attests(matched, term)).then_some(Finding::EntriesNotOnDisk {
            node: id,
            term,
            matched,
            last: None,
        })
    }
}

/// The term that a message proves its sender to be in; 0 if the message proves none.
const fn stated_term(message: &Raft) -> Term {
    match message {
        Raft::PreVote { .. } | Raft::PreVoteReply { granted: true, .. } => Term(0),
        _ => message.term(),
    }
}

/// A vote that was cast, and what the disk shows instead.
fn vote_not_on_disk(node: NodeId, (term, candidate): (Term, NodeId), disk: Vote) -> Finding {
    Finding::VoteNotOnDisk {
        node,
        candidate,
        term,
        disk: disk.term,
        voted_for: disk.voted_for,
    }
}
