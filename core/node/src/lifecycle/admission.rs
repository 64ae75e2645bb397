//! Which servers may exchange the node's messages with this one, and which may be added.

use alloc::format;
use alloc::string::String;

use super::greeting::{Greeting, Process};
use super::record::{State, Uid};
use super::{Lifecycle, Output};
use crate::base::id::{Index, ReplicaId};
use crate::base::time::Time;
use crate::config::{FEATURE_LEVEL, OLDEST_LEVEL};
use crate::node::View;

/// The process that already has a connection under a peer's ID.
pub struct Connected {
    pub process: Process,
    pub replica: Uid,
}

impl Lifecycle {
    /// Handles the handshake of a connection. An empty server learns here which cluster it is in.
    ///
    /// # Errors
    /// Why the connection must be closed.
    pub fn admit(
        &mut self,
        now: Time,
        peer: &Greeting,
        connected: Option<&Connected>,
        node: Option<View<'_>>,
    ) -> Result<(), String> {
        self.now = self.now.max(now);
        self.check_takes_peers(node)?;
        let (from, own) = (peer.from, self.settings.id);
        if peer.to != own {
            return Err(format!(
                "member {from} expects member {} at this address, but this is member {own}: check \
                 --peer",
                peer.to
            ));
        }
        if let Some(connected) = connected {
            self.refuse_twin(peer, connected)
                .inspect_err(|message| self.note_twin(peer, message))?;
        }
        self.note_rival(peer, node);
        self.compare_levels(peer, node)?;
        match (&self.record.state, &peer.cluster) {
            _ if self.has_stopped => Err(format!("member {own} is stopping")),
            (State::Empty | State::Waiting(_), None) => self.meet_empty(peer),
            (State::Empty | State::Waiting(_), Some(theirs)) => self.meet_cluster(theirs, peer),
            (State::Member(ours), Some(theirs)) if ours.cluster.id != theirs.id => Err(format!(
                "members {from} and {own} belong to different clusters: {}",
                self.advice_on_rivals()
            )),
            (State::Member(_), _) if self.is_old_copy() => Err(format!(
                "member {own} runs on an old copy of its data: see its log"
            )),
            (State::Member(_), _) => self.admit_member(peer, node),
            (State::Yielded { .. }, _) => Err(format!(
                "member {own} has yielded to an older cluster: see its log"
            )),
            (State::Filling(_) | State::Recovering(_), _) => {
                Err(format!("member {own} has not started yet"))
            }
        }
    }

    fn admit_member(&mut self, peer: &Greeting, node: Option<View<'_>>) -> Result<(), String> {
        let (from, since) = (peer.from, Index(peer.since));
        let Some(node) = node else {
            if self
                .record
                .history()
                .is_some_and(|history| history.cluster.has(from, peer.replica))
            {
                return Ok(());
            }
            return Err(format!("member {} has not started yet", peer.to));
        };
        if let Err(message) = node.admits(from, peer.replica.number(), since) {
            let member = node.configuration().member(from);
            let had_data = member.is_some_and(|member| member.replica != ReplicaId::NOT_STARTED);
            if !had_data || peer.cluster.is_some() {
                return Err(message);
            }
            return Err(format!(
                "member {from} has an empty data directory, so it has forgotten its votes and \
                 entries: run `otterkeeper cluster replace {from}`"
            ));
        }
        self.refuse_proven_twin(peer, node)?;
        self.refuse_if_old_copy(peer, node)?;
        self.refuse_stranger(peer, node)?;
        self.clear_twin(peer);
        self.note_logins(peer);
        self.note_demands(peer);
        if node.configuration_index() < since {
            self.emit(Output::Reach(peer.members.clone()));
        }
        self.establish_if_joined(node, Some(peer));
        Ok(())
    }

    /// If two processes claim to be the same member, refuses the one that is not connected yet.
    fn refuse_twin(&self, peer: &Greeting, connected: &Connected) -> Result<(), String> {
        let Some(other) = peer.process.as_ref() else {
            return Ok(());
        };
        // A member of another cluster is not a duplicate, whatever its ID.
        let is_foreign = peer.cluster.is_some() && peer.belongs_to() != self.cluster();
        if is_foreign || other.id == connected.process.id {
            return Ok(());
        }
        let remedy = if connected.replica == peer.replica {
            "one uses a copy of the other's data directory. Stop the copy"
        } else {
            "start one of them with a different --id"
        };
        Err(format!(
            "{} and {} both claim to be member {}: {remedy}",
            connected.process.place, other.place, peer.from
        ))
    }

    /// Checks the reply of a server that is to become a member.
    ///
    /// # Errors
    /// Why it cannot.
    pub fn vet(&self, peer: &Greeting, node: Option<View<'_>>) -> Result<(), String> {
        self.check_can_join(peer, node)?;
        self.check_protection(peer, node)
    }

    pub(super) fn check_can_join(
        &self,
        peer: &Greeting,
        node: Option<View<'_>>,
    ) -> Result<(), String> {
        self.compare_levels(peer, node)?;
        let id = peer.from;
        match (peer.belongs_to(), self.cluster()) {
            (None, _) if !peer.joins => Err(format!(
                "member {id} was started to form a new cluster: start it with --join"
            )),
            (None, Some(ours)) if peer.cluster_id.is_some_and(|wanted| wanted != ours) => {
                Err(format!(
                    "the `cluster-id` of server {id} names another cluster: set it to \"{ours}\", and \
                 restart that server"
                ))
            }
            (theirs @ Some(_), ours) if theirs != ours => Err(format!(
                "member {id} belongs to another cluster: stop it, move its data directory aside, \
                 and start it again"
            )),
            _ => Ok(()),
        }
    }

    /// The cluster's feature level, or 0 if it is unknown.
    pub(super) fn level(&self, node: Option<View<'_>>) -> u32 {
        let stored = self.record.history().map_or(0, |history| history.level);
        stored.max(node.map_or(0, |view| view.machine().features()))
    }

    fn compare_levels(&self, peer: &Greeting, node: Option<View<'_>>) -> Result<(), String> {
        // A leader raises old data to that level without asking anyone.
        if peer.supports < OLDEST_LEVEL {
            let (from, own) = (peer.from, self.settings.id);
            return Err(format!(
                "member {own} needs feature level {OLDEST_LEVEL}, which the version of member \
                 {from} does not support: upgrade member {from}"
            ));
        }
        let level = self.level(node).max(peer.level);
        let both = [
            (peer.from, peer.supports),
            (self.settings.id, FEATURE_LEVEL),
        ];
        match both.into_iter().find(|(_, supports)| *supports < level) {
            None => Ok(()),
            Some((id, _)) => Err(format!(
                "the cluster is at feature level {level}, which the version of member {id} does not \
                 support: upgrade member {id}"
            )),
        }
    }
}
