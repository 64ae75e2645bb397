//! Keeps cloned machines and their originals apart. They share all IDs and secrets, so only their
//! addresses distinguish them.

use alloc::string::String;

use super::Lifecycle;
use super::greeting::{Greeting, Process};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::node::View;

/// A twin is forgotten after this time without a handshake. Some dial only every 3 s.
const FORGET_AFTER: Span = Span::from_ms(10_000);
/// A dead process's connections end sooner than this, so a longer overlap proves a twin.
const PROVEN_AFTER: Span = Span::from_ms(8_000);

/// A twin is a second process that claims a member's ID, and was refused for that reason.
pub(super) struct Twin {
    process: Option<Process>,
    message: String,
    since: Time,
    met_at: Time,
}

impl Lifecycle {
    /// Whether this server's settings give it another address than the configuration does.
    pub(super) fn is_elsewhere(&self, node: View<'_>) -> Option<bool> {
        let own = node.machine().members().settled().member(node.id())?;
        (own.replica == node.replica()).then(|| differ(&own.address, &self.settings.address))
    }

    pub(super) fn is_at_unknown_address(&self, peer: &Greeting, node: View<'_>) -> bool {
        let configured = node
            .configuration()
            .member(peer.from)
            .map(|member| &member.address);
        let listed = self.settings.listed.get(&peer.from);
        configured
            .into_iter()
            .chain(listed)
            .all(|known| differ(known, &peer.address))
    }

    /// The peer-list address that replaces a member's configured one. A server that has moved was
    /// given new settings, so they take precedence: the old address may belong to the machine that
    /// was cloned.
    #[must_use]
    pub fn replacement(&self, id: NodeId, configured: &str) -> Option<&String> {
        let listed = self.settings.listed.get(&id)?;
        (self.has_moved == Some(true) && id != self.settings.id && differ(listed, configured))
            .then_some(listed)
    }

    /// Where to connect to a member instead of `address`. If the peer list contradicts the
    /// configuration, it takes precedence until a greeting shows that the list is merely outdated.
    #[must_use]
    pub fn address_to_dial(&self, id: NodeId, address: String, node: Option<View<'_>>) -> String {
        let member = node.and_then(|view| view.configuration().member(id));
        // Any other address is from a peer's newer configuration, which may also name originals.
        let may_be_clone = self.has_moved != Some(false);
        let is_in_doubt = member.is_some_and(|member| member.address == address || may_be_clone);
        let knows_us_here = self.reply_from(id, &address).is_some_and(|reply| {
            reply.members.get(&self.settings.id) == Some(&self.settings.address)
        });
        match self.settings.listed.get(&id) {
            Some(listed) if is_in_doubt && !knows_us_here => listed.clone(),
            _ => address,
        }
    }

    pub(super) fn note_twin(&mut self, peer: &Greeting, message: &str) {
        let known = self
            .twins
            .get(&peer.from)
            .filter(|twin| twin.process == peer.process);
        let twin = Twin {
            process: peer.process.clone(),
            message: message.into(),
            since: known.map_or(self.now, |twin| twin.since),
            met_at: self.now,
        };
        self.twins.insert(peer.from, twin);
    }

    /// Refuses a proven twin at an unknown address, so that it cannot replace its original while
    /// that restarts.
    pub(super) fn refuse_proven_twin(
        &mut self,
        peer: &Greeting,
        node: View<'_>,
    ) -> Result<(), String> {
        if self.is_at_unknown_address(peer, node)
            && let Some(twin) = self.twins.get_mut(&peer.from)
            && twin.process == peer.process
            && twin.met_at > twin.since + PROVEN_AFTER
        {
            twin.met_at = self.now;
            return Err(twin.message.clone());
        }
        Ok(())
    }

    /// A restarted member is refused too, until its old connections have ended.
    pub(super) fn clear_twin(&mut self, admitted: &Greeting) {
        self.twins
            .retain(|_, twin| twin.process != admitted.process);
    }

    pub(super) fn forget_old_twins(&mut self) {
        self.twins
            .retain(|_, twin| self.now < twin.met_at + FORGET_AFTER);
    }

    #[must_use]
    pub fn twin_alarm(&self) -> Option<String> {
        Some(self.twins.values().next()?.message.clone())
    }
}

/// Whether two addresses differ. An empty address is unknown, and differs from nothing.
fn differ(one: &str, other: &str) -> bool {
    !one.is_empty() && !other.is_empty() && one != other
}
