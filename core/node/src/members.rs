//! Configurations: the members of a cluster and their roles, as the log and snapshots hold them.
//! Which configuration is in force is decided in `raft::membership`.

use alloc::format;
use alloc::string::String;
use alloc::sync::Arc;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::hash;
use crate::base::id::{Index, NodeId, ReplicaId};

mod text;

pub(crate) use text::with_named_clients;
pub use text::{Reader, is_named, named, named_with_election_port, parse, shown};

/// A member of the cluster.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Member {
    /// The member's ID.
    pub id: NodeId,
    /// The replica ID: the random ID of the member's data directory. A member may return with the
    /// same ID and another data directory, but then it is another replica.
    // See docs/design-rules.md#identity.
    pub replica: ReplicaId,
    /// The address for other members. Only drivers read it; empty if they need none.
    pub address: String,
    /// The address for ZooKeeper clients: HOST:PORT, or the result of [`named`] for an address that
    /// an operator has set. Clients find it in `/zookeeper/config`; empty if it is unknown.
    pub clients: String,
    /// The member's role.
    pub role: MemberRole,
}

impl Member {
    /// This member in another role.
    pub(crate) fn with_role(&self, role: MemberRole) -> Self {
        Self {
            role,
            ..self.clone()
        }
    }
}

/// The role of a member in a configuration.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum MemberRole {
    /// Votes; in a joint phase in both sets.
    Voter,
    /// Receives the log and has no vote.
    Learner,
    /// In a joint phase: votes in the new set only.
    Incoming,
    /// In a joint phase: votes in the old set only, and leaves afterwards.
    Outgoing,
    /// In a joint phase: votes in the old set only, and is a learner afterwards.
    Demoted,
}

impl MemberRole {
    /// Whether the member votes in the new set of a joint phase, or in the only set.
    #[must_use]
    pub const fn votes(self) -> bool {
        matches!(self, Self::Voter | Self::Incoming)
    }

    /// Whether the member votes in the old set of a joint phase, or in the only set.
    #[must_use]
    pub const fn voted(self) -> bool {
        matches!(self, Self::Voter | Self::Outgoing | Self::Demoted)
    }
}

/// The members of a cluster, in ascending order of their distinct IDs. Clones share the members,
/// because the simulator clones whole nodes and each node compares configurations in every step.
#[derive(Clone, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Configuration {
    members: Arc<[Member]>,
}

impl PartialEq for Configuration {
    fn eq(&self, other: &Self) -> bool {
        // `Arc` does not take this shortcut for slices.
        Arc::ptr_eq(&self.members, &other.members) || self.members == other.members
    }
}

impl Configuration {
    /// A configuration of these members. If two have the same ID, the first one wins.
    #[must_use]
    pub fn new(mut members: Vec<Member>) -> Self {
        members.sort_by_key(|member| member.id);
        members.dedup_by_key(|member| member.id);
        Self {
            members: members.into(),
        }
    }

    /// A configuration of voters without replica ids and addresses, for clusters whose driver does
    /// not check them.
    #[must_use]
    pub fn of_voters(ids: impl IntoIterator<Item = NodeId>) -> Self {
        let member = |id| Member {
            id,
            replica: ReplicaId(0),
            address: String::new(),
            clients: String::new(),
            role: MemberRole::Voter,
        };
        Self::new(ids.into_iter().map(member).collect())
    }

    /// Whether the members are in ascending order of distinct IDs, and each set has a voter.
    #[must_use]
    pub fn is_sound(&self) -> bool {
        let ascend = |pair: &[Member]| pair[0].id < pair[1].id;
        self.members.windows(2).all(ascend)
            && self.voters().next().is_some()
            && self.old_voters().next().is_some()
    }

    /// The members, in ascending order.
    #[must_use]
    pub fn members(&self) -> &[Member] {
        &self.members
    }

    /// The member with this ID.
    #[must_use]
    pub fn member(&self, id: NodeId) -> Option<&Member> {
        let place = self.members.binary_search_by_key(&id, |member| member.id);
        self.members.get(place.ok()?)
    }

    /// Whether a majority of each of two sets is needed (Raft dissertation, section 4.3).
    #[must_use]
    pub fn is_joint(&self) -> bool {
        let single =
            |member: &Member| matches!(member.role, MemberRole::Voter | MemberRole::Learner);
        !self.members.iter().all(single)
    }

    /// The voters of the new set in a joint phase, or of the only set; in ascending order.
    pub fn voters(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.with(MemberRole::votes)
    }

    /// The voters of the old set in a joint phase, or of the only set; in ascending order.
    pub fn old_voters(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.with(MemberRole::voted)
    }

    /// The learners, in ascending order.
    pub fn learners(&self) -> impl Iterator<Item = NodeId> + '_ {
        self.with(|role| role == MemberRole::Learner)
    }

    /// The next step from this configuration to `target`; `None` if they are equal. Neither may be
    /// joint. First the new members become learners. When they have caught up, a joint phase
    /// changes the voters. Then the rest changes.
    #[must_use]
    pub fn towards(&self, target: &Self) -> Option<Step> {
        if self == target {
            return None;
        }
        let known = |member: &Member| self.has_replica(member);
        // A member ID that returns with another replica is removed first.
        let replaced = |member: &&Member| {
            target
                .member(member.id)
                .is_some_and(|next| next.replica != member.replica)
        };
        if self.members.iter().any(|member| replaced(&member)) {
            let stays = |member: &&Member| !replaced(member);
            let without = Self::new(self.members.iter().filter(stays).cloned().collect());
            return Some(self.change_to(without));
        }
        if !target.members.iter().all(known) {
            let newcomer = |member: &Member| member.with_role(MemberRole::Learner);
            let unknown = target.members.iter().filter(|member| !known(member));
            let members = self.members.iter().cloned().chain(unknown.map(newcomer));
            return Some(Step::Simple(Self::new(members.collect())));
        }
        Some(self.change_to(target.clone()))
    }

    /// This configuration after a change.
    ///
    /// # Errors
    /// If the change is invalid, for example because no voter would be left or two members would
    /// share an address; or if a new member has no replica id.
    pub fn changed(&self, change: &Change) -> Result<Self, BadChange> {
        let mut members = self.members.to_vec();
        let mut unknown_replica = false;
        let joining = match change {
            Change::Incremental { joining, leaving } => {
                members.retain(|member| !leaving.contains(&member.id));
                joining
            }
            Change::Replace(all) => {
                members.clear();
                all
            }
        };
        for member in joining {
            let known = self.member(member.id);
            let mut next = member.clone();
            // An existing member keeps the fields that the change omits.
            if let Some(known) = known {
                if next.replica == ReplicaId(0) {
                    next.replica = known.replica;
                }
                if next.address.is_empty() {
                    next.address.clone_from(&known.address);
                }
                if next.clients.is_empty() {
                    next.clients.clone_from(&known.clients);
                }
            } else {
                unknown_replica |= next.replica == ReplicaId(0);
            }
            let is_single = matches!(next.role, MemberRole::Voter | MemberRole::Learner);
            if !is_single || !next.id.is_valid() {
                return Err(BadChange::Invalid);
            }
            members.retain(|member| member.id != next.id);
            members.push(next);
        }
        let changed = Self::new(members);
        let mut addresses: Vec<&str> = changed.members.iter().map(|m| &*m.address).collect();
        addresses.retain(|address| !address.is_empty());
        addresses.sort_unstable();
        let twice = addresses.windows(2).any(|pair| pair[0] == pair[1]);
        let is_long =
            |member: &Member| MAX_ADDRESS < member.address.len().max(member.clients.len());
        let too_long = changed.members.iter().any(is_long);
        if twice || too_long || changed.voters().next().is_none() {
            return Err(BadChange::Invalid);
        }
        if unknown_replica {
            Err(BadChange::UnknownReplica)
        } else {
            Ok(changed)
        }
    }

    /// Whether this configuration has the member's replica, in any role.
    pub(crate) fn has_replica(&self, member: &Member) -> bool {
        self.member(member.id)
            .is_some_and(|own| own.replica == member.replica)
    }

    /// Whether this configuration already satisfies the change.
    pub(crate) fn meets(&self, change: &Change) -> bool {
        self.changed(change).is_ok_and(|changed| changed == *self)
    }

    /// The text of `/zookeeper/config` as the znode holds it: a line for each member, then the
    /// version. Clients get the result of [`shown`].
    #[must_use]
    pub fn text(&self, version: Index) -> String {
        let mut text = String::new();
        let mut members: Vec<&Member> = self.members.iter().collect();
        members.sort_by_key(|member| member.id.server_id());
        for member in members {
            let (host, port) = member
                .address
                .rsplit_once(':')
                .unwrap_or((&*member.address, "0"));
            let role = if member.role.votes() {
                "participant"
            } else {
                "observer"
            };
            text += &format!("server.{}={host}:{port}:{port}:{role}", member.id);
            if !member.clients.is_empty() {
                text += &format!(";{}", member.clients);
            }
            text.push('\n');
        }
        text + &format!("version={:x}", version.0)
    }

    /// A hash of the whole configuration.
    #[must_use]
    pub fn digest(&self) -> u64 {
        let of = |member: &Member| {
            let replica = member.replica.0;
            hash::of_words(&[
                member.id.0,
                member.role as u64,
                replica as u64,
                (replica >> 64) as u64,
                hash::of_bytes(member.address.as_bytes()),
                hash::of_bytes(member.clients.as_bytes()),
            ])
        };
        hash::of_words(&self.members.iter().map(of).collect::<Vec<u64>>())
    }

    /// The configuration that a joint one leads to.
    #[must_use]
    pub fn settled(&self) -> Self {
        let stays = self.members.iter().filter_map(|member| {
            let role = match member.role {
                MemberRole::Voter | MemberRole::Incoming => MemberRole::Voter,
                MemberRole::Learner | MemberRole::Demoted => MemberRole::Learner,
                MemberRole::Outgoing => return None,
            };
            Some(member.with_role(role))
        });
        Self::new(stays.collect())
    }

    /// The step to `target`: a simple one if the voters stay the same, else a joint phase.
    fn change_to(&self, target: Self) -> Step {
        if self.voters().eq(target.voters()) {
            return Step::Simple(target);
        }
        let stays = target.members.iter().map(|member| {
            let voted = self
                .member(member.id)
                .is_some_and(|own| own.role == MemberRole::Voter);
            let role = match (voted, member.role.votes()) {
                (true, true) => MemberRole::Voter,
                (true, false) => MemberRole::Demoted,
                (false, true) => MemberRole::Incoming,
                (false, false) => MemberRole::Learner,
            };
            member.with_role(role)
        });
        let leaves = self
            .members
            .iter()
            .filter(|member| target.member(member.id).is_none())
            .filter(|member| matches!(member.role, MemberRole::Voter | MemberRole::Outgoing))
            .map(|member| member.with_role(MemberRole::Outgoing));
        Step::Joint(Self::new(stays.chain(leaves).collect()))
    }

    fn with(&self, counts: fn(MemberRole) -> bool) -> impl Iterator<Item = NodeId> + '_ {
        let counts = move |member: &&Member| counts(member.role);
        self.members.iter().filter(counts).map(|member| member.id)
    }
}

/// The maximum length of an address in bytes.
const MAX_ADDRESS: usize = 255;

/// A requested membership change.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Change {
    /// Some members leave, and others join or get another role. A known member keeps its replica id
    /// if the change says 0, and its addresses if they are empty.
    Incremental {
        /// The new or changed members, as voters or learners.
        joining: Vec<Member>,
        /// The IDs of the leaving members. Unknown IDs are ignored.
        leaving: Vec<NodeId>,
    },
    /// The members are replaced by these.
    Replace(Vec<Member>),
}

/// Why a change cannot be made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BadChange {
    /// The resulting configuration would be invalid.
    Invalid,
    /// The replica id of a new member is missing.
    UnknownReplica,
}

/// One change of the configuration in the log.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Step {
    /// The voters stay the same.
    Simple(Configuration),
    /// The voters change in a joint phase. Its `settled` configuration follows once this one is
    /// committed.
    Joint(Configuration),
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::rng::Rng;
    use alloc::vec;

    fn member(id: u64, replica: u128, role: MemberRole) -> Member {
        Member {
            id: NodeId(id),
            replica: ReplicaId(replica),
            address: String::new(),
            clients: String::new(),
            role,
        }
    }

    #[test]
    fn a_sound_configuration_has_distinct_members_and_a_voter_in_each_set() {
        use MemberRole::{Incoming, Outgoing, Voter};

        let is_sound = |members: [(u64, MemberRole); 2]| {
            let members = members.map(|(id, role)| member(id, 1, role)).into();
            Configuration { members }.is_sound()
        };
        assert!(is_sound([(1, Incoming), (2, Outgoing)]));
        assert!(!is_sound([(1, Voter), (1, Voter)]));
        assert!(!is_sound([(1, Incoming), (2, Incoming)]));
        assert!(!is_sound([(1, Outgoing), (2, Outgoing)]));
    }

    #[test]
    fn a_change_is_checked_and_keeps_the_replica_that_it_leaves_out() {
        let at = |id, replica, address: &str| Member {
            address: address.into(),
            ..member(id, replica, MemberRole::Voter)
        };
        let adding = |member| Change::Incremental {
            joining: vec![member],
            leaving: Vec::new(),
        };
        let present = Configuration::new(vec![at(1, 7, "a:1")]);
        assert!(present.meets(&adding(at(1, 0, ""))));
        assert!(!present.meets(&adding(at(1, 8, ""))));
        let longest = "x".repeat(MAX_ADDRESS);
        let too_long = longest.clone() + "x";
        for (address, is_valid) in [(&*longest, true), (&too_long, false), ("a:1", false)] {
            let changed = present.changed(&adding(at(2, 8, address)));
            assert_eq!(changed.is_ok(), is_valid, "{address}");
        }
    }

    /// From any configuration to any other: each change of voters is joint, each new voter was a
    /// learner before, and no ID belongs to two replicas at once.
    #[test]
    fn any_set_leads_to_any_set() {
        let mut rng = Rng::new(4);
        let mut draw = || {
            let mut members = vec![member(rng.between(1, 5), 9, MemberRole::Voter)];
            for id in 1..=6 {
                let role = [MemberRole::Voter, MemberRole::Learner][rng.below(2) as usize];
                if rng.below(2) == 0 {
                    members.push(member(id, u128::from(rng.below(2)), role));
                }
            }
            Configuration::new(members)
        };
        for _ in 0..10_000 {
            let (mut at, target) = (draw(), draw());
            let mut steps = 0;
            while let Some(step) = at.towards(&target) {
                steps += 1;
                assert!(steps <= 4, "{at:?} does not reach {target:?}");
                let next = match step {
                    Step::Simple(next) => {
                        assert!(!next.is_joint());
                        assert!(at.voters().eq(next.voters()), "{at:?} to {next:?}");
                        next
                    }
                    Step::Joint(joint) => {
                        assert!(joint.is_joint());
                        assert!(joint.old_voters().eq(at.voters()), "{at:?} to {joint:?}");
                        for incoming in joint.voters() {
                            assert!(at.member(incoming).is_some(), "{incoming} was no learner");
                        }
                        joint.settled()
                    }
                };
                at = next;
            }
            assert_eq!(at, target);
        }
    }
}
