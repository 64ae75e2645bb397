//! A fingerprint of the state that determines future behaviour. It leaves out clocks, randomness
//! and identifiers, so that a search can tell states apart.

use crate::base::hash;
use crate::base::id::NodeId;
use crate::base::time::Time;
use crate::raft::message::Payload;
use crate::raft::{Raft, State};

impl Raft {
    /// Feeds the fingerprint into a hash, word by word.
    pub fn fingerprint(&self, into: &mut impl FnMut(u64)) {
        let id = |id: Option<NodeId>| id.map_or(0, |id| id.0);
        for word in [
            self.vote.term.0,
            id(self.vote.voted_for),
            self.role() as u64,
            id(self.leader()),
            u64::from(self.hears_leader_lately()),
            self.commit.0,
            self.log.base().index.0,
            self.log.base().term.0,
            self.disk.durable().0,
            self.disk.handed().0,
            self.disk.hinted.0,
            u64::from(self.disk.holds(self.disk.term())),
            u64::from(self.disk.holds(self.disk.vote())),
            self.snapshot.as_ref().map_or(0, |meta| meta.last.index.0),
            self.installing.as_ref().map_or(0, |meta| meta.last.index.0),
            self.membership.index().0,
            self.membership.configuration().digest(),
            self.transferring().map_or(0, |(to, _)| to.0),
            self.round,
            self.ballot,
            u64::from(self.halted),
            u64::from(self.write_due != Time::NEVER),
            u64::from(self.now < self.promised_until()),
            id(self.promise.to),
            u64::from(self.lease().is_some()),
        ] {
            into(word);
        }
        for index in self.log.base().index.0 + 1..=self.log.last().index.0 {
            let Some(entry) = self.log.entry(crate::base::id::Index(index)) else {
                continue;
            };
            into(entry.id.term.0);
            into(match &entry.payload {
                Payload::Noop => 1,
                Payload::Command(bytes) => hash::of_bytes(bytes),
                Payload::Membership(configuration) => configuration.digest(),
            });
        }
        for withheld in self.disk.withheld() {
            into(withheld.to.0);
            into(withheld.message.term().0);
            into(hash::of_bytes(
                alloc::format!("{:?}", withheld.message).as_bytes(),
            ));
        }
        match &self.state {
            State::Follower { .. } => {}
            State::PreCandidate(ballot) | State::Candidate(ballot) => {
                ballot.granted.iter().for_each(|id| into(id.0));
                into(u64::MAX);
                ballot.refused.iter().for_each(|id| into(id.0));
            }
            State::Leader(leadership) => {
                into(leadership.noop_index().0);
                into(leadership.waiting_reads.len() as u64);
                into(leadership.released.0);
                leadership.batch.fingerprint(into);
                leadership.timing.fingerprint(into);
                for peer in &leadership.peers {
                    let view = peer.view();
                    for word in [
                        view.id.0,
                        view.state as u64,
                        view.matched.0,
                        view.next.0,
                        u64::from(view.inflight),
                        u64::from(view.caught_up),
                        peer.sent_commit.0,
                        peer.round,
                        u64::from(peer.removed.is_some()),
                        u64::from(peer.is_in_reserve),
                        peer.wins,
                        u64::from(self.now < peer.promised + self.lease_from(peer)),
                    ] {
                        into(word);
                    }
                }
            }
        }
    }

    /// Whether this node has heard its leader within the shortest election timeout.
    fn hears_leader_lately(&self) -> bool {
        match self.state {
            State::Follower {
                leader: Some(_),
                heard,
            } => self.now < self.sticky_until(heard),
            _ => false,
        }
    }
}
