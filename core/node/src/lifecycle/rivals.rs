//! Other clusters among the same servers, and when this one yields to them.

use alloc::format;
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt::Display;

use super::greeting::Greeting;
use super::record::{History, Origin, State, Uid};
use super::successor::Asking;
use super::{Lifecycle, Output};
use crate::base::id::NodeId;
use crate::base::time::{Span, Time};
use crate::config::Flaw;
use crate::node::{NodeInput, View};

/// Advice for two clusters that were meant to be one.
pub const KEEP_ONE_CLUSTER: &str = "keep one of them, normally the older one, even if it has no \
    leader now. Stop all other servers, move their data directories aside, start them again, and \
    run `otterkeeper cluster add`, or `cluster replace` for a member's ID";

/// Advice for two clusters of which `recover` created one from the other.
#[must_use]
pub fn keep_successor(new: impl Display, old: impl Display) -> String {
    format!(
        "cluster {new} was recovered from cluster {old}, and supersedes it. Stop the servers of \
         {old}, move their data directories aside, start them again, and run `otterkeeper cluster \
         add`"
    )
}

/// Whether a recovered cluster takes precedence over its original. One that has never served does
/// not outrank an original that still does.
#[doc(hidden)]
#[must_use]
pub const fn recovery_prevails(has_served: bool, original_serves: bool) -> bool {
    has_served || !original_serves
}

/// A rival is forgotten after this time without a handshake. One of 0.1.2 dials every 3 s.
const FORGET_AFTER: Span = Span::from_ms(4_000);
/// A cluster that has served for this long may be the intended one, so it no longer yields.
const FIRST_MINUTE: Span = Span::from_ms(60_000);
/// The most rivals that a member remembers.
const LIMIT: usize = 256;

/// A member of another cluster.
pub(super) struct Rival {
    cluster: Uid,
    has_served: bool,
    /// Whether its cluster lists this server's ID and address.
    claims_us: bool,
    /// Whether each of the two servers is in the other's peer list.
    is_listed: bool,
    is_older: bool,
    /// The new and the old cluster, if one of the two has replaced the other.
    succession: Option<[Uid; 2]>,
    /// Whether it is one of our own members, which has yielded to that cluster.
    has_yielded: bool,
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
        let rival = if cluster == own.cluster.id {
            self.is_named_by_peer |= peer.cluster_id == Some(cluster);
            // The older cluster may list only some of the founders.
            let Some(cluster) = peer.yielded_to else {
                return;
            };
            Rival {
                cluster,
                has_served: true,
                claims_us: false,
                is_listed: false,
                succession: None,
                is_older: true,
                has_yielded: true,
                met_at: self.now,
            }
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
            let is_listed = has_served
                && peer.listed.contains(&id)
                && (self.settings.listed.get(&peer.from) == Some(&peer.address)
                    || self.replies().any(|reply| reply.replica == peer.replica));
            let has_leader = node.is_some_and(|view| view.leader().is_some());
            let succession = if own.supersedes.contains(&cluster) {
                recovery_prevails(!self.is_provisional(), peer.serves)
                    .then_some([own.cluster.id, cluster])
            } else if peer.supersedes.contains(&own.cluster.id) {
                recovery_prevails(has_served, has_leader).then_some([cluster, own.cluster.id])
            } else {
                None
            };
            Rival {
                cluster,
                has_served,
                claims_us,
                is_listed,
                succession,
                is_older,
                has_yielded: false,
                met_at: self.now,
            }
        };
        let is_outranked = rival.has_yielded || rival.claims_us && rival.is_older && peer.serves;
        if is_outranked && node.is_some_and(|node| self.may_yield(own, node)) {
            self.yield_to(rival.cluster);
        } else if self.rivals.len() < LIMIT {
            self.rivals.insert(peer.from, rival);
        }
    }

    pub(super) fn yield_to(&mut self, to: Uid) {
        if let State::Member(own) = self.record.state.clone() {
            self.asking = Asking::No;
            self.enter(State::Yielded { own, to });
            self.emit(Output::Tell(NodeInput::Yield));
            self.rivals.clear();
            self.announce();
        }
    }

    /// The clusters that `recover` has replaced by this one.
    #[must_use]
    pub fn supersedes(&self) -> &[Uid] {
        self.record
            .history()
            .map_or(&[], |history| &history.supersedes)
    }

    pub(super) fn succession(&self) -> Option<[Uid; 2]> {
        self.rivals.values().find_map(|rival| rival.succession)
    }

    /// Advice on which cluster to keep.
    pub(super) fn advice_on_rivals(&self) -> String {
        self.succession().map_or_else(
            || KEEP_ONE_CLUSTER.into(),
            |[new, old]| keep_successor(new, old),
        )
    }

    /// Whether the `cluster-id` of this server, or of another member, names their cluster.
    pub(super) fn is_named(&self) -> bool {
        self.is_named_by_peer
            || self
                .cluster()
                .is_some_and(|id| self.settings.cluster_id == Some(id))
    }

    /// Only a cluster that may have been founded by accident, after lost disks, yields. Naming it,
    /// filling a directory or changing its members shows that it was intended.
    fn may_yield(&self, own: &History, node: View<'_>) -> bool {
        let founders = own
            .cluster
            .members
            .iter()
            .map(|founder| (founder.node, founder.replica.number()));
        let members = node
            .configuration()
            .members()
            .iter()
            .map(|member| (member.id, member.replica));
        let is_unchanged = !own.cluster.members.is_empty()
            && founders.eq(members)
            && node.machine().members().removed.is_empty();
        let is_young = self.age().is_some_and(|age| age < FIRST_MINUTE);
        own.origin == Origin::Empty
            && is_unchanged
            && (is_young && !self.is_named() || self.has_planted_bug(Flaw::YieldsAtAnyAge))
            && !self.has_planted_bug(Flaw::NeverYields)
    }

    pub(super) fn forget_old_rivals(&mut self) {
        self.rivals
            .retain(|_, rival| self.now < rival.met_at + FORGET_AFTER);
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
    /// the peer list and so keep its quorum. Likewise, an accidental cluster must not grow until
    /// `cluster-id` shows that it is wanted.
    ///
    /// # Errors
    /// Which members of the other cluster still run.
    pub fn check_no_rival(&self) -> Result<(), String> {
        let may_be_accidental = !self.is_named()
            && self
                .record
                .history()
                .is_some_and(|history| history.origin == Origin::Empty);
        let is_in_the_way = |rival: &Rival| {
            rival.has_served && self.is_provisional()
                || may_be_accidental && rival.claims_us && rival.is_older
        };
        let running = list(
            self.rivals
                .iter()
                .filter(|(_, rival)| is_in_the_way(rival))
                .map(|(id, _)| id),
        );
        if running.is_empty() {
            return Ok(());
        }
        Err(format!(
            "members of a cluster that has served clients are still running ({running}), and this \
             one is new: {}",
            self.advice_on_rivals()
        ))
    }

    /// The alarm of a server that keeps serving beside another cluster of the same servers.
    #[must_use]
    pub fn rival_alarm(&self) -> Option<String> {
        let own = self.cluster().filter(|_| !self.is_provisional())?;
        let (id, rival) = self
            .rivals
            .iter()
            .find(|(_, rival)| rival.claims_us || rival.is_listed || rival.has_yielded)?;
        let other = rival.cluster;
        if rival.has_yielded {
            return Some(format!(
                "this server belongs to cluster {own}, but member {id} has yielded to cluster \
                 {other}. To keep this cluster, stop the other one, and restart member {id} with \
                 cluster-id = \"{own}\". Otherwise, stop this server too"
            ));
        }
        let advice = if self.is_named() && self.succession().is_none() {
            "`cluster-id` names this one, so stop the servers of the other".into()
        } else {
            self.advice_on_rivals()
        };
        let evidence = if rival.claims_us {
            format!("cluster {other} also lists its ID and address")
        } else {
            format!("server {id} in its peer list belongs to cluster {other}")
        };
        Some(format!(
            "this server belongs to cluster {own}, but {evidence}, so both may be accepting \
             writes: {advice}"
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
            && !self.settings.needs_init
            && !self.is_removed(node)
            && !voters.is_empty()
            && 2 * listed <= voters.len();
        let (own, id) = (self.settings.id, self.cluster()?);
        is_at_risk.then(|| format!(
            "the peer list of member {own} covers only {listed} of the {} voters, so after a lost \
             disk it could found a second cluster: set cluster-id = \"{id}\" there, and restart it", voters.len()))
    }
}
