//! Keeps unknown servers out of a cluster, as well as servers that would weaken its security.
// See docs/design-rules.md#protection.

use alloc::format;
use alloc::string::String;

use super::Lifecycle;
use super::demands::PeerTrust;
use super::greeting::Greeting;
use super::settings::Settings;
use crate::base::id::Index;
use crate::config::{Flaw, SAFE_DEFAULTS_LEVEL};
use crate::node::View;

const SET_SECRET: &str = "set the same --member-secret, or --member-ca, on every server";

impl Settings {
    /// Checks that a server without a cluster may found or join one.
    ///
    /// # Errors
    /// If any machine could then pose as one of its peers.
    pub fn check_new_member(&self) -> Result<(), String> {
        let wants_peers = self.listed.len() > 1 || self.joins || self.cluster_id.is_some();
        if wants_peers && self.peer_trust == PeerTrust::Exposed {
            return Err(format!(
                "--listen is not a loopback address, or there is no local token, so any machine \
                 could pose as a member and read all data: {SET_SECRET}. Generate a secret with \
                 `openssl rand -hex 32`"
            ));
        }
        Ok(())
    }
}

impl Lifecycle {
    /// Whether this server's settings or its log name another one.
    #[must_use]
    pub fn has_peers(&self, node: Option<View<'_>>) -> bool {
        let own = self.settings.id;
        let members = node.map_or(&[][..], |node| node.configuration().members());
        self.settings.listed.len() > 1
            || self.settings.joins
            || members.iter().any(|member| member.id != own)
    }

    /// Whether a server that dials this one must prove the local token. Older clusters and swapped
    /// ensembles may have members that cannot.
    #[must_use]
    pub fn demands_local_token(&self) -> bool {
        let is_new = match self.record.history() {
            Some(history) => history.refuses_strangers,
            None => self.settings.zookeeper.is_none(),
        };
        self.settings.peer_trust == PeerTrust::Local && is_new
    }

    pub(super) fn note_demands(&mut self, member: &Greeting) {
        let lacking = self.settings.demands.lacking_in(&member.demands);
        // A member of 0.2.0 does not list its restrictions.
        if lacking.is_empty() || member.supports < SAFE_DEFAULTS_LEVEL {
            self.weaker_members.remove(&member.from);
        } else {
            self.weaker_members.insert(member.from, lacking);
        }
    }

    /// A warning for each connected member that protects less than this one.
    pub fn weaker_members(&self) -> impl Iterator<Item = String> {
        self.weaker_members.iter().map(|(id, settings)| {
            let settings = settings.join(", --");
            format!(
                "member {id} demands less than this one: give all members the same --{settings}"
            )
        })
    }

    /// Checks that this server talks to other servers at all, even to greet them.
    ///
    /// # Errors
    /// If it is a single server that cannot authenticate its peers.
    pub fn check_takes_peers(&self, node: Option<View<'_>>) -> Result<(), String> {
        if self.settings.peer_trust == PeerTrust::Exposed && !self.has_peers(node) {
            let own = self.settings.id;
            return Err(format!(
                "server {own} has no peers, because it cannot tell them from strangers: \
                 {SET_SECRET}"
            ));
        }
        Ok(())
    }

    /// Refuses a peer that claims to be a member but is not in this node's configuration, unless
    /// the claim can be trusted.
    pub(super) fn refuse_stranger(&self, peer: &Greeting, node: View<'_>) -> Result<(), String> {
        let history = self.record.history();
        // A joiner's log does not name its peers yet.
        let is_joining = history.is_some_and(|own| node.configuration_index() < own.joined_at);
        let is_trusted = match self.settings.peer_trust {
            PeerTrust::Authenticated => true,
            PeerTrust::Local | PeerTrust::Open => self.has_peers(Some(node)),
            PeerTrust::Exposed => self.has_planted_bug(Flaw::StrangerAdmitted),
        };
        let (from, own) = (peer.from, self.settings.id);
        let is_listed = from != own && node.admits(from, peer.replica.number(), Index(0)).is_ok();
        if is_trusted || is_joining || is_listed {
            return Ok(());
        }
        Err(format!(
            "member {own} does not list this server {from}, and cannot tell it from a stranger: \
             {SET_SECRET}"
        ))
    }

    /// Checks that a server would be as safe a member as this one. Members always pass, so that
    /// settings can be changed one member at a time.
    pub(super) fn check_protection(
        &self,
        peer: &Greeting,
        node: Option<View<'_>>,
    ) -> Result<(), String> {
        let (id, own) = (peer.from, self.settings.id);
        let member = node.and_then(|node| node.configuration().member(id));
        if member.is_some_and(|member| member.replica == peer.replica.number()) {
            return Ok(());
        }
        if self.settings.peer_trust == PeerTrust::Exposed {
            return Err(format!(
                "member {own} adds no server, because it cannot tell one from a stranger: \
                 {SET_SECRET}"
            ));
        }
        let lacking = self.settings.demands.lacking_in(&peer.demands);
        if lacking.is_empty() || self.has_planted_bug(Flaw::WeakerServerAdded) {
            return Ok(());
        }
        Err(format!(
            "server {id} demands less than member {own}, so it would weaken the cluster's \
             protection: restart it with that member's version, and its --{}",
            lacking.join(", --")
        ))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::id::NodeId;

    #[test]
    fn an_exposed_server_founds_only_a_cluster_of_its_own() {
        let alone = Settings {
            listed: [(NodeId(1), "one:1".into())].into(),
            peer_trust: PeerTrust::Exposed,
            ..Settings::offline(NodeId(1))
        };
        assert_eq!(alone.check_new_member(), Ok(()));
        let mut founder = alone.clone();
        founder.listed.insert(NodeId(2), "two:1".into());
        let joiner = Settings {
            joins: true,
            ..alone
        };
        for mut settings in [founder, joiner] {
            assert!(settings.check_new_member().is_err());
            settings.peer_trust = PeerTrust::Authenticated;
            assert_eq!(settings.check_new_member(), Ok(()));
        }
    }
}
