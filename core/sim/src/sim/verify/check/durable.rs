//! Checks that everything a member reports would survive a crash at that moment: the contents of
//! each message, and the state that clients see. After a crash, checks the disk against what the
//! member had reported.

use super::{Checker, Finding, Property, Shadow, shadow};
use crate::base::id::{Index, NodeId, Term};
use crate::node::Boot;
use crate::raft::message::{Message as Raft, Vote};
use crate::sim::world::disk::Disk;
use crate::wire::message::PeerMessage;

impl Checker {
    /// Checks that the disk of a crashed member holds everything that the member had reported.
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

    /// Checks that a member's disk holds the term, the vote and the entries that its message
    /// reports.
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

    /// Checks that a member's disk holds the state at the zxid that it shows to a client. With a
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
    /// Checks that a vote is on the member's disk, and is its only one in that term.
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

    /// Checks that all entries up to an acknowledged index are on the member's disk.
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
