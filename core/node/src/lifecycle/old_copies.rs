//! Recognises a data directory that has been restored from an older copy. Such a replica has
//! forgotten votes and entries, so members tell each other what every replica has acknowledged.

use alloc::collections::BTreeMap;
use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::demands::PeerTrust;
use super::greeting::Greeting;
use super::record::Uid;
use super::{Lifecycle, Output};
use crate::base::id::{Index, ReplicaId};
use crate::config::Flaw;
use crate::node::{NodeInput, View};
use crate::raft::halt::Halt;

/// The first half of a replica ID, which is all that fits into a ping.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Mark(pub u64);

impl Mark {
    #[must_use]
    pub const fn of(replica: ReplicaId) -> Self {
        Self((replica.0 >> 64) as u64)
    }
}

/// The strongest evidence since this process started that its data is in use.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Served {
    /// It has known no leader.
    Never,
    /// It has led as the only voter, which an old copy does too, before any handshake.
    Alone,
    /// It has been in a quorum with another member.
    WithOthers,
}

impl Served {
    pub(super) fn now(node: View<'_>) -> Self {
        let members = node.configuration();
        let mut voters = members.voters().chain(members.old_voters());
        match node.leader() {
            None => Self::Never,
            Some(leader) if leader == node.id() && voters.all(|id| id == leader) => Self::Alone,
            Some(_) => Self::WithOthers,
        }
    }
}

/// The last committed entry that each member's replica is known to have acknowledged.
#[derive(Default)]
pub(super) struct Acknowledged(BTreeMap<Mark, Index>);

impl Acknowledged {
    pub(super) fn by(&self, replica: Uid) -> Index {
        let index = self.0.get(&Mark::of(replica.number()));
        index.copied().unwrap_or_default()
    }

    fn merge(&mut self, news: impl IntoIterator<Item = (Mark, Index)>, node: View<'_>) {
        for (mark, index) in news {
            let highest = self.0.entry(mark).or_default();
            *highest = index.max(*highest);
        }
        // A ping holds only a few replicas, so retired ones must not crowd out the members.
        let members = node.configuration().members();
        self.0.retain(|mark, _| {
            members
                .iter()
                .any(|member| Mark::of(member.replica) == *mark)
        });
    }
}

impl Lifecycle {
    /// The acknowledged indexes that this member sends to its peers with each ping.
    pub fn share_acknowledged(&mut self, node: View<'_>) -> Vec<(Mark, Index)> {
        if node.leader() == Some(node.id()) {
            let peers = node.peers().into_iter().map(|peer| (peer.id, peer.matched));
            let all = peers.chain([(node.id(), node.durable())]);
            let news = all.filter_map(|(id, index)| {
                let replica = node.configuration().member(id)?.replica;
                Some((Mark::of(replica), index.min(node.commit())))
            });
            self.acknowledged.merge(news, node);
        }
        Vec::from_iter(self.acknowledged.0.clone())
    }

    /// Merges the acknowledged indexes that a peer has sent.
    pub fn learn_acknowledged(&mut self, news: &[(Mark, Index)], node: View<'_>) {
        if !self.has_planted_bug(Flaw::OldCopyAdmitted) {
            self.acknowledged.merge(news.iter().copied(), node);
        }
    }

    pub(super) fn forgotten(&self) -> Option<Index> {
        self.record.history()?.forgotten
    }

    /// Whether this server is known to be an old copy. It then stays up, but does not participate
    /// in the cluster.
    #[must_use]
    pub fn is_old_copy(&self) -> bool {
        self.forgotten().is_some()
    }

    /// Takes this server out of the cluster if it lacks an entry that it has acknowledged.
    pub(super) fn refuse_if_old_copy(
        &mut self,
        peer: &Greeting,
        node: View<'_>,
    ) -> Result<(), String> {
        let (commit, last) = (Index(peer.acknowledged), node.last().index);
        // A peer that lags may be referring to the replica that this one has replaced.
        let is_about_us = peer.expected == Some(self.record.replica)
            || self.has_planted_bug(Flaw::ReplacementTakenForOldCopy);
        if !is_about_us || last >= commit {
            return Ok(());
        }
        let served = self.served.max(Served::now(node));
        let served = match served {
            Served::Alone if self.has_planted_bug(Flaw::SoleVoterNotMarked) => Served::WithOthers,
            served => served,
        };
        // A clone of the cluster has the same replicas, but its entries are not ours.
        let may_be_clone = self.is_at_unknown_address(peer, node);
        if may_be_clone && served != Served::Never {
            let message = format!(
                "{} claims to be member {}, and knows of entries that this cluster lacks: stop it \
                 if it is a clone. If it is that member, this one is an old copy",
                peer.address, peer.from
            );
            self.note_twin(peer, &message);
            return Err(message);
        }
        let message = Halt::AcknowledgedLost { commit, last }.to_string();
        if may_be_clone {
            // It may also have moved or joined since the copy was made, so voting is not safe.
            self.stop(format!(
                "{} claims to be member {}, but its address is unknown here. If it is a clone, \
                 stop it and start this server again with its data. Otherwise, {message}",
                peer.address, peer.from
            ));
        } else if self.settings.peer_trust == PeerTrust::Authenticated
            && served != Served::WithOthers
        {
            // The state outlasts restarts, so it is saved only on the word of an authenticated
            // member at a known address, and only if this server has not been in a quorum with
            // another since it started.
            self.amend(Output::Store, |own| own.forgotten = Some(commit));
            self.emit(Output::Tell(NodeInput::OldCopy));
            self.announce();
        } else {
            self.stop(message.clone());
        }
        Err(message)
    }
}
