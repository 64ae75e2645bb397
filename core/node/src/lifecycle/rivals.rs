//! Other clusters among the same servers, and when this one yields to them.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;

use super::greeting::Greeting;
use super::record::{History, Origin, State, Uid};
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::{NodeInput, View};

/// The way out of two clusters that were meant to be one.
pub const KEEP_ONE_CLUSTER: &str = "keep one of them, normally the older one, even if it has no \
    leader now. Stop all other servers, move their data directories aside, start them again, and \
    run `otterkeeper cluster add`, or `cluster replace` for a member's ID";

/// A rival is forgotten after this time without a handshake. One of 0.1.2 dials every 3 s.
const FORGET_AFTER: Span = Span::from_ms(4_000);
/// Without authentication anyone can pose as an older cluster, so it is believed only this long.
const FIRST_MINUTE: Span = Span::from_ms(60_000);
/// The most rivals that a member remembers.
const LIMIT: usize = 256;

/// A member of another cluster.
pub(super) struct Rival {
    cluster: Uid,
    has_served: bool,
    /// Whether its cluster lists this server's ID and address.
    claims_us: bool,
    is_older: bool,
    met_at: Time,
}

pub(super) fn list<'a>(ids: impl IntoIterator<Item = &'a NodeId>) -> String {
    Vec::from_iter(ids.into_iter().map(NodeId::to_string)).join(", ")
}

impl Lifecycle {
    /// The cluster's age; unknown if the clock has been set back to before its founding.
    pub(super) fn age(&self) -> Option<Span> {
        let founded_at = self.record.history()?.founded_at?;
        (founded_at <= self.now).then(|| self.now.since(founded_at))
    }

    pub(super) fn note_rival(&mut self, peer: &Greeting, node: Option<View<'_>>) {
        self.rivals.remove(&peer.from);
        let (State::Member(own), Some(cluster)) = (&self.record.state, peer.belongs_to()) else {
            return;
        };
        let older = if cluster == own.cluster.id {
            // The older cluster may list only some of the founders.
            peer.yielded_to
        } else {
            let id = self.settings.id;
            let is_ours =
                |at: &String| !at.is_empty() && [&self.settings.address, &peer.via].contains(&at);
            let has_served = peer.awaited.is_empty() && peer.yielded_to.is_none();
            let claims_us =
                has_served && peer.to == id && peer.members.get(&id).is_some_and(is_ours);
            // A cluster without an age was founded by a release that recorded none.
            let is_older = self
                .age()
                .is_some_and(|ours| peer.age.is_none_or(|theirs| theirs > ours));
            if self.rivals.len() < LIMIT {
                self.rivals.insert(
                    peer.from,
                    Rival {
                        cluster,
                        has_served,
                        claims_us,
                        is_older,
                        met_at: self.now,
                    },
                );
            }
            (claims_us && peer.serves && is_older).then_some(cluster)
        };
        if let Some(to) = older
            && node.is_some_and(|node| self.may_yield(own, node))
        {
            self.enter(State::Yielded {
                own: own.clone(),
                to,
            });
            self.emit(Output::Tell(NodeInput::Yield));
            self.rivals.clear();
            self.announce();
        }
    }

    /// Only a cluster that lost disks can have founded by accident yields. Filling a directory or
    /// changing the members shows that someone wanted the cluster.
    fn may_yield(&self, own: &History, node: View<'_>) -> bool {
        let founders = own
            .cluster
            .members
            .iter()
            .map(|it| (it.node, it.replica.number()));
        let members = node
            .configuration()
            .members()
            .iter()
            .map(|it| (it.id, it.replica));
        let is_unchanged = !own.cluster.members.is_empty()
            && founders.eq(members)
            && node.machine().members().removed.is_empty();
        let is_credible =
            self.settings.authenticates || self.age().is_some_and(|age| age < FIRST_MINUTE);
        own.origin == Origin::Empty && is_unchanged && is_credible && !self.has(Flaw::NeverYields)
    }

    pub(super) fn forget_old_rivals(&mut self) {
        self.rivals
            .retain(|_, it| self.now < it.met_at + FORGET_AFTER);
    }

    /// Whether a provisional cluster has greeted each listed server once.
    #[must_use]
    pub fn has_looked_for_rivals(&self) -> bool {
        !self.is_provisional()
            || self
                .settings
                .others()
                .all(|(id, _)| self.reply_of(*id).is_some())
    }

    /// Keeps a provisional cluster from growing beside an established one, which may have outgrown
    /// the peer list and so keep its quorum. Likewise, an accidental cluster must not grow, or it
    /// could no longer yield.
    ///
    /// # Errors
    /// Which members of the other cluster still run.
    pub fn check_no_rival(&self) -> Result<(), String> {
        let began_empty = self
            .record
            .history()
            .is_some_and(|it| it.origin == Origin::Empty);
        let is_in_the_way = |it: &Rival| {
            it.has_served && self.is_provisional() || began_empty && it.claims_us && it.is_older
        };
        let running = list(
            self.rivals
                .iter()
                .filter(|(_, it)| is_in_the_way(it))
                .map(|(id, _)| id),
        );
        if running.is_empty() {
            return Ok(());
        }
        Err(format!(
            "members of a cluster that has served clients are still running ({running}), and this \
             one is new: {KEEP_ONE_CLUSTER}"
        ))
    }

    /// The alarm of a server that keeps serving although another cluster counts it as a member.
    #[must_use]
    pub fn rival_alarm(&self) -> Option<String> {
        let rival = self
            .rivals
            .values()
            .find(|it| it.claims_us && !self.is_provisional())?;
        Some(format!(
            "this server belongs to cluster {}, but cluster {} also lists its ID and address, so \
             both may be accepting writes: {KEEP_ONE_CLUSTER}",
            self.cluster()?,
            rival.cluster
        ))
    }

    /// A warning if this server's peer list could found a cluster without a majority of the voters.
    #[must_use]
    pub fn founding_risk(&self, node: View<'_>) -> Option<String> {
        let voters = node.voters();
        let listed = voters
            .iter()
            .filter(|id| self.settings.listed.contains_key(id))
            .count();
        let is_at_risk = self.settings_allow_founding()
            && !self.is_removed(node)
            && !voters.is_empty()
            && 2 * listed <= voters.len();
        let (own, id) = (self.settings.id, self.cluster()?);
        is_at_risk.then(|| format!(
            "the peer list of member {own} covers only {listed} of the {} voters, so after a lost \
             disk it could found a second cluster: set cluster-id = \"{id}\" there, and restart it", voters.len()))
    }
}
