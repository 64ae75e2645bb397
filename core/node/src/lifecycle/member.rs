//! Keeps a member's record consistent with its node.
//!
//! A cluster that was made from existing data is provisional until a majority of its peer list has
//! joined it. Each server belongs to one cluster, so of several with the same list at most one ever
//! serves.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::greeting::Greeting;
use super::old_copies::Served;
use super::record::Origin;
use super::record::State;
use super::rivals::list;
use super::successor::Asking;
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::base::time::Span;
use crate::config::SAFE_DEFAULTS_LEVEL;
use crate::node::{NodeInput, View};

impl Lifecycle {
    pub(super) fn booted(&mut self) {
        let earlier = self.record.promise;
        if self.settings.promise > earlier {
            self.record.promise = self.settings.promise;
            self.emit(Output::Store(self.record.clone()));
        }
        if self.minds_zookeeper_files()
            && let Some(zookeeper) = self.settings.zookeeper.clone()
        {
            self.amend(Output::Store, |own| {
                own.files.get_or_insert(zookeeper.fingerprint);
            });
        }
        let mut inputs = Vec::from([NodeInput::FoundingLevel(self.level(None))]);
        if earlier > self.settings.promise {
            inputs.push(NodeInput::EarlierPromise(with_margin(earlier)));
        }
        let links = self.contacts.linked.iter();
        inputs.extend(links.map(|(&peer, &length)| NodeInput::PeerPromise { peer, length }));
        if matches!(self.record.state, State::Yielded { .. }) {
            inputs.push(NodeInput::Yield);
        } else if self.is_old_copy() {
            inputs.push(NodeInput::OldCopy);
        } else if self.is_provisional() {
            inputs.push(NodeInput::Provisional(true));
        } else if self.asking == Asking::Wanted {
            self.asking = Asking::Since(self.now);
            inputs.push(NodeInput::AskingPeers(true));
        }
        self.out.extend(inputs.into_iter().map(Output::Tell));
    }

    pub(super) fn follow_node(&mut self, node: View<'_>) {
        self.has_moved = self.has_moved.or_else(|| self.is_elsewhere(node));
        self.served = self.served.max(Served::now(node));
        self.has_been_ready |= self.serves(node);
        self.establish_if_joined(node, None);
        self.follow_mirror(node);
        let level = self.level(Some(node));
        self.amend(Output::Remember, |own| own.level = level);
        let earlier = self.record.promise;
        if earlier > self.settings.promise && self.now > self.started + with_margin(earlier) {
            self.record.promise = self.settings.promise;
            self.emit(Output::Remember(self.record.clone()));
        }
    }

    /// Whether this server serves clients. It checks the lifecycle too, because the node learns of
    /// a new state slightly later.
    pub(super) fn serves(&self, node: View<'_>) -> bool {
        node.outage().is_none()
            && matches!(self.record.state, State::Member(_))
            && !self.is_provisional()
            && self.asking == Asking::No
    }

    /// Ends the provisional state for good, so that no later peer list can stop this cluster.
    /// `peer` is an admitted member, which may know more.
    pub(super) fn establish_if_joined(&mut self, node: View<'_>, peer: Option<&Greeting>) {
        if !self.is_provisional() || self.is_old_copy() {
            return;
        }
        let awaited = self.awaited();
        let joined = node
            .machine()
            .members()
            .settled()
            .voters()
            .filter(|id| awaited.contains(id));
        let is_known =
            peer.is_some_and(|greeting| greeting.cluster.is_some() && greeting.awaited.is_empty());
        if is_known || 2 * joined.count() > awaited.len() {
            self.amend(Output::Remember, |own| own.awaited = None);
            let message = "a majority of the peer list has joined: the cluster is established";
            self.emit(Output::Info(message.into()));
            self.emit(Output::Tell(NodeInput::Provisional(false)));
        }
    }

    #[must_use]
    pub fn is_provisional(&self) -> bool {
        self.record
            .history()
            .is_some_and(|history| history.awaited.is_some())
    }

    /// The servers of which a majority must join; empty once the cluster is established.
    pub(super) fn awaited(&self) -> Vec<NodeId> {
        match self
            .record
            .history()
            .and_then(|history| history.awaited.clone())
        {
            Some(awaited) if awaited.is_empty() => self.settings.listed.keys().copied().collect(),
            awaited => awaited.unwrap_or_default(),
        }
    }

    /// A warning if the peer list still has removed members, for which a recovery would wait.
    #[must_use]
    pub fn stale_peer_list(&self, node: View<'_>) -> Option<String> {
        let others = self.settings.others().map(|(id, _)| *id);
        advice_on_removed_peers(others, |id| node.machine().members().was_removed(id))
            .filter(|_| !self.is_removed(node))
    }

    /// Whether the default memory budget refuses writes.
    #[must_use]
    pub fn enforces_default_budget(&self) -> bool {
        let history = self.record.history();
        history.is_some_and(|own| own.level >= SAFE_DEFAULTS_LEVEL || own.limits_memory)
    }

    /// Whether this cluster was made from existing data, and the server is on its peer list. Such a
    /// server completes the cluster, so its memory budget is no reason to refuse it.
    #[must_use]
    pub fn awaits(&self, id: NodeId) -> bool {
        let origin = self.record.history().map(|history| history.origin);
        !matches!(origin, None | Some(Origin::Empty | Origin::Unknown))
            && self.settings.listed.contains_key(&id)
    }

    /// Whether this server was removed. One that is still replaying older configurations was not.
    #[must_use]
    pub fn is_removed(&self, node: View<'_>) -> bool {
        let is_later = self
            .record
            .history()
            .is_some_and(|history| node.configuration_index() > history.joined_at);
        is_later && node.configuration().member(node.id()).is_none()
    }
}

/// What to do about the listed servers that were removed from a cluster, if there are any.
pub fn advice_on_removed_peers(
    listed: impl Iterator<Item = NodeId>,
    was_removed: impl Fn(NodeId) -> bool,
) -> Option<String> {
    let removed = Vec::from_iter(listed.filter(|id| was_removed(*id)));
    (!removed.is_empty()).then(|| {
        format!(
            "the peer list has removed members ({}), and a restored or recovered cluster waits for \
             a majority of that list: delete them from every server's `peer` list, which takes \
             effect at its next start",
            list(&removed)
        )
    })
}

/// Doubles an earlier promise. Without lease reads, this process's clock need not keep to the
/// earlier bound on drift.
const fn with_margin(promise: Span) -> Span {
    promise.times(2)
}
