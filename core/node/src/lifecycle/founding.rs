//! An empty server founds a cluster with other empty ones, or joins one that names its replica.
//! Such a replica has never voted, so it cannot have forgotten a vote.

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use super::greeting::Greeting;
use super::record::{Cluster, Founder, History, Origin, State};
use super::{Lifecycle, Output};
use crate::base::id::{Index, NodeId};
use crate::base::time::{Span, Time};
use crate::config::{FEATURE_LEVEL, Flaw, SAFE_DEFAULTS_LEVEL};
use crate::members::{Configuration, Member, MemberRole};

/// The shortest discovery with `auto-join`, whose clusters outgrow their peer lists unattended.
const AUTO_JOIN_DISCOVERY: Span = Span::from_ms(2_000);
const ADVISER_LOST_AFTER: Span = Span::from_ms(3_000);

/// Why `cluster init` founds no cluster.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum InitRefusal {
    /// This server belongs to one already.
    Exists,
    /// Its settings or its history forbid it, for this reason.
    Forbidden(String),
    /// Only this server, which has the lowest ID, founds the cluster.
    AskFirst(NodeId),
    /// It may succeed later.
    NotYet(String),
}

impl Lifecycle {
    /// Whether this server has no cluster, and may not found an empty one.
    #[must_use]
    pub fn is_joining(&self) -> bool {
        let may_found = self.record.state == State::Empty
            && self.settings_allow_founding()
            && self.stray_data().is_none()
            && !self.is_swapping();
        self.record.history().is_none() && !may_found
    }

    pub(super) const fn settings_allow_founding(&self) -> bool {
        !self.settings.joins && self.settings.cluster_id.is_none()
    }

    /// Whether this server, or another empty one, founds no cluster unless an operator asks.
    pub(super) fn needs_init(&self) -> bool {
        let mut peers = self.empty_peers.values();
        (self.settings.needs_init || peers.any(|peer| peer.needs_init))
            && !self.has_planted_bug(Flaw::ClusterForgotten)
    }

    /// Whether the server is still in its discovery period. If all listed servers have lost their
    /// disks, only an unlisted member can tell them that their cluster exists.
    pub(super) fn is_listening(&self) -> bool {
        let least = self
            .settings
            .auto_join
            .map_or(Span(0), |_| AUTO_JOIN_DISCOVERY);
        self.now < self.started + self.settings.discovery.max(least)
            && !self.has_planted_bug(Flaw::FoundsAtOnce)
    }

    /// All founders, if this server has the lowest ID and every other listed one is connected and
    /// empty. A silent server may have data.
    fn founders(&self) -> Option<Vec<Founder>> {
        if self.record.history().is_some() || self.is_joining() || self.is_listening() {
            return None;
        }
        let own = Founder {
            node: self.settings.id,
            replica: self.record.replica,
            clients: self.settings.clients.clone(),
        };
        let others = self.settings.others().map(|(id, _)| {
            let peer = self
                .empty_peers
                .get(id)
                .filter(|_| *id > self.settings.id)?;
            Some(Founder {
                node: *id,
                replica: peer.replica,
                clients: peer.clients.clone(),
            })
        });
        [Some(own)].into_iter().chain(others).collect()
    }

    /// Founds a cluster at an operator's request. A refused request is not remembered.
    ///
    /// # Errors
    /// Why this server founds none now.
    pub fn init(&mut self, now: Time) -> Result<(), InitRefusal> {
        self.now = self.now.max(now);
        if self.record.history().is_some() {
            return Err(InitRefusal::Exists);
        }
        if self.is_joining() {
            let why = self.status(None).waits_for.unwrap_or_default();
            return Err(InitRefusal::Forbidden(why));
        }
        if let Some(members) = self.founders() {
            self.found(members);
            return Ok(());
        }
        let first = self.settings.listed.keys().next();
        Err(match (self.missing_founders(), first) {
            (Some(missing), _) => InitRefusal::NotYet(missing),
            (None, Some(first)) if *first < self.settings.id => InitRefusal::AskFirst(*first),
            _ => {
                InitRefusal::NotYet("the server is still listening for an existing cluster".into())
            }
        })
    }

    pub(super) fn found_by_itself(&mut self) {
        if let Some(members) = self.founders().filter(|_| !self.needs_init()) {
            self.found(members);
        }
    }

    fn found(&mut self, members: Vec<Founder>) {
        if self.settings.is_alone {
            self.emit(Output::Warn(
                "this server forms a single-member cluster because neither --peer nor --join is \
                 set. For a larger cluster, stop it, remove its data directory, and start every \
                 member with the same --peer list"
                    .into(),
            ));
        }
        let supported = self.empty_peers.values().map(|peer| peer.supports);
        let level = supported.fold(FEATURE_LEVEL, u32::min);
        self.become_member(History {
            cluster: Cluster {
                id: self.spare_cluster,
                members,
            },
            origin: Origin::Empty,
            founded_at: Some(self.now),
            level,
            limits_memory: true,
            refuses_strangers: level >= SAFE_DEFAULTS_LEVEL,
            ..History::default()
        });
    }

    /// Handles the handshake of a peer that is empty too.
    pub(super) fn meet_empty(&mut self, peer: &Greeting) -> Result<(), String> {
        let (from, own) = (peer.from, self.settings.id);
        if self.is_joining() || peer.joins {
            let waiting = if peer.joins { from } else { own };
            return Err(format!(
                "member {waiting} is waiting to be added to an existing cluster"
            ));
        }
        if !peer.listed.iter().eq(self.settings.listed.keys()) {
            return Err(format!(
                "members {from} and {own} have different member lists: check --peer"
            ));
        }
        if self.settings.others().all(|(id, _)| *id != from) {
            return Err(format!(
                "member {from} is not in the member list of member {own}: check --peer"
            ));
        }
        self.empty_peers.insert(from, peer.clone());
        Ok(())
    }

    /// Joins a member's cluster if it names this replica, and otherwise remembers that it exists.
    pub(super) fn meet_cluster(&mut self, theirs: &Cluster, peer: &Greeting) -> Result<(), String> {
        let (own, replica) = (self.settings.id, self.record.replica);
        self.note_adviser(peer);
        if self
            .settings
            .cluster_id
            .is_some_and(|wanted| wanted != theirs.id)
        {
            return Err(format!(
                "the `cluster-id` of member {own} names another cluster"
            ));
        }
        let import = self.import_of(peer)?;
        self.emit(Output::Reach(peer.members.clone()));
        let mut contacts = self.record.contacts();
        contacts
            .entry(peer.from)
            .or_insert_with(|| peer.address.clone());
        let known = self.settings.listed.iter().chain(&peer.members);
        contacts.extend(
            known
                .filter(|(id, at)| **id != own && !at.is_empty())
                .map(|(id, at)| (*id, at.clone())),
        );

        let is_founder = theirs.has(own, replica);
        if peer.yielded_to.is_none() && (is_founder || peer.expected == Some(replica)) {
            let mut history = History {
                cluster: theirs.clone(),
                origin: if theirs.members.is_empty() {
                    peer.origin
                } else {
                    Origin::Empty
                },
                founded_at: peer.age.map(|age| self.now - age),
                level: peer.level,
                limits_memory: peer.limits_memory,
                refuses_strangers: peer.refuses_strangers,
                supersedes: peer.supersedes.clone(),
                awaited: Some(peer.awaited.clone()).filter(|awaited| !awaited.is_empty()),
                import,
                ..History::default()
            };
            if !is_founder {
                history.cluster.members.clear();
                (history.contacts, history.joined_at) = (contacts, Index(peer.since));
            }
            self.become_member(history);
            return Ok(());
        }
        // The leader adds the servers of a swapped ensemble, unless they have lost their disks.
        let is_invited =
            peer.expected.is_none() && import.is_some_and(|import| import.includes(own));
        if self.record.state == State::Empty && !is_invited {
            self.enter(State::Waiting(contacts));
            self.announce();
        }
        Err(format!(
            "member {own} is waiting to be added to the cluster"
        ))
    }

    /// Picks the member whose view the advice to the operator is based on. The choice is kept while
    /// that member answers, so that the advice is stable.
    fn note_adviser(&mut self, peer: &Greeting) {
        let rank = |greeting: &Greeting| {
            (
                greeting.belongs_to() == self.settings.cluster_id,
                greeting.serves,
            )
        };
        let is_better = self.met.as_ref().is_none_or(|(last, at)| {
            last.from == peer.from || rank(peer) > rank(last) || self.now > *at + ADVISER_LOST_AFTER
        });
        // The sender's node may not have started yet, or it may have been removed.
        if is_better && peer.members.contains_key(&peer.from) && peer.yielded_to.is_none() {
            self.met = Some((peer.clone(), self.now));
        }
    }

    pub(super) fn become_member(&mut self, mut history: History) {
        if let Some(zookeeper) = &self.settings.zookeeper
            && history.import.is_some()
        {
            history.files = Some(zookeeper.fingerprint.clone());
        }
        let id = history.cluster.id;
        self.enter(State::Member(history));
        self.emit(Output::Info(format!(
            "this member now belongs to a cluster, whose ID is {id}"
        )));
        self.announce();
        self.emit(Output::Boot);
    }

    /// The configuration that the node starts with if its log has none.
    #[must_use]
    pub fn founding_members(&self) -> Configuration {
        let founders = self
            .record
            .history()
            .into_iter()
            .flat_map(|history| &history.cluster.members);
        let members = founders.map(|founder| Member {
            id: founder.node,
            replica: founder.replica.number(),
            address: self
                .settings
                .listed
                .get(&founder.node)
                .cloned()
                .unwrap_or_default(),
            clients: founder.clients.clone(),
            role: MemberRole::Voter,
        });
        Configuration::new(members.collect())
    }
}

#[cfg(test)]
mod tests {
    use crate::base::id::NodeId;
    use crate::base::time::Time;
    use crate::config::{FEATURE_LEVEL, OLDEST_LEVEL};
    use crate::lifecycle::{Greeting, InitRefusal, Input, Intent, Lifecycle, Settings};

    const NOW: Time = Time(0);

    fn empty_server(id: u64) -> Lifecycle {
        let settings = Settings {
            listed: [1, 2]
                .map(|id| (NodeId(id), alloc::format!("host{id}:1")))
                .into(),
            ..Settings::offline(NodeId(id))
        };
        Lifecycle::start(settings, Intent::Serve, None, [id as u8; 32], NOW)
    }

    fn greeting(supports: u32) -> Greeting {
        Greeting {
            supports,
            ..empty_server(2).greeting(NodeId(1), "", None)
        }
    }

    /// Member 1, once it has founded a cluster with a peer that supports this level.
    fn founder_with(supports: u32) -> Lifecycle {
        let mut founder = empty_server(1);
        assert!(founder.admit(NOW, &greeting(supports), None, None).is_ok());
        founder.handle(NOW, Input::Tick, None);
        founder
    }

    #[test]
    fn a_cluster_is_founded_at_the_level_of_its_oldest_founder_with_a_memory_budget() {
        for supports in OLDEST_LEVEL..=FEATURE_LEVEL {
            let founder = founder_with(supports);
            let history = founder.record().history().expect("it has a cluster");
            assert_eq!((history.level, history.limits_memory), (supports, true));
        }
    }

    #[test]
    fn one_server_that_needs_init_keeps_all_from_founding_by_themselves() {
        for (own, theirs) in [(true, true), (true, false), (false, true)] {
            let mut first = empty_server(1);
            first.settings.needs_init = own;
            assert!(matches!(first.init(NOW), Err(InitRefusal::NotYet(_))));
            let peer = Greeting {
                needs_init: theirs,
                ..greeting(FEATURE_LEVEL)
            };
            assert!(first.admit(NOW, &peer, None, None).is_ok());
            first.handle(NOW, Input::Tick, None);
            assert_eq!(first.cluster(), None, "the early request does not count");

            let advice = first.status(None).waits_for.unwrap();
            let position = |words| advice.find(words).expect(words);
            assert!(position("`otterkeeper restore`") < position("`otterkeeper cluster init`"));
            assert_eq!(first.init(NOW), Ok(()));
            assert_eq!(first.init(NOW), Err(InitRefusal::Exists));
        }
    }

    #[test]
    fn init_founds_nothing_at_a_later_server_or_beside_a_cluster() {
        let mut second = empty_server(2);
        let first = empty_server(1).greeting(NodeId(2), "", None);
        assert!(second.admit(NOW, &first, None, None).is_ok());
        assert_eq!(second.init(NOW), Err(InitRefusal::AskFirst(NodeId(1))));

        let mut replaced = empty_server(1);
        let member = Greeting {
            cluster: Some(Default::default()),
            ..greeting(FEATURE_LEVEL)
        };
        assert!(replaced.admit(NOW, &member, None, None).is_err());
        assert!(matches!(replaced.init(NOW), Err(InitRefusal::Forbidden(_))));
    }

    #[test]
    fn a_peer_below_the_oldest_level_is_refused_with_or_without_a_cluster() {
        for mut server in [empty_server(1), founder_with(FEATURE_LEVEL)] {
            for supports in 0..OLDEST_LEVEL {
                let outcome = server.admit(NOW, &greeting(supports), None, None);
                let message = outcome.expect_err("it is too old");
                assert!(message.ends_with("upgrade member 2"), "{message}");
                assert_eq!(server.vet(&greeting(supports), None), Err(message));
            }
        }
    }

    #[test]
    fn a_peer_above_this_versions_level_is_refused() {
        let peer = Greeting {
            level: FEATURE_LEVEL + 1,
            ..greeting(FEATURE_LEVEL + 1)
        };
        let outcome = empty_server(1).admit(NOW, &peer, None, None);
        let message = outcome.expect_err("it is too new");
        assert!(message.ends_with("upgrade member 1"), "{message}");
    }
}
