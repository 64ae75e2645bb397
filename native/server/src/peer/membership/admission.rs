//! Admission of peers: what a member says about itself in a handshake, and which handshakes it accepts.

use otterkeeper_node::base::id::{Index, NodeId, ReplicaId};
use otterkeeper_node::config::FEATURE_LEVEL;
use otterkeeper_node::members::Member as Configured;
use otterkeeper_node::raft::halt::Halt;

use super::provisional::KEEP_ONE_CLUSTER;
use crate::peer::Peers;
use crate::peer::wire::handshake::{Hello, Refusal, SecretProof, VERSION};
use crate::peer::wire::lane::LaneKind;
use crate::peer::wire::pulse::Mark;
use crate::storage::identity::{Cluster, Member, RandomId};

/// The feature level that versions support which announce none. It is needed only by mirrors.
const UNANNOUNCED_LEVEL: u32 = 2;

impl Peers {
    /// The feature level of this member's cluster, as far as it is known.
    fn level(&self) -> u32 {
        self.with_view(|view| view.machine().features())
            .filter(|level| *level != 0)
            .unwrap_or(self.0.level.get())
    }

    /// Refuses a peer unless both ends support the feature level of their cluster.
    pub(in crate::peer) fn compare_levels(&self, hello: &Hello) -> Result<(), String> {
        let level = self.level().max(hello.level);
        let theirs = (hello.from, hello.supports.max(UNANNOUNCED_LEVEL));
        match [theirs, (self.own_id(), FEATURE_LEVEL)]
            .into_iter()
            .find(|(_, supports)| *supports < level)
        {
            None => Ok(()),
            Some((id, _)) => Err(format!(
                "the cluster is at feature level {level}, which the version of member {id} does not support: upgrade member {id}"
            )),
        }
    }

    pub(in crate::peer) fn hello(&self, to: NodeId, lane: LaneKind, proof: SecretProof) -> Hello {
        let identity = self.0.identity.borrow();
        let since = self.with_view(|view| view.configuration_index().0);
        let members = self.0.members.borrow();
        let expected = members
            .member(to)
            .filter(|member| member.replica != ReplicaId(0));
        let addresses = members.members().iter();
        let said = self.0.said.borrow();
        Hello {
            version: VERSION,
            lane,
            from: identity.node,
            to,
            replica: identity.replica.clone(),
            expected: expected.map(|member| RandomId::from(member.replica)),
            cluster: identity.cluster.clone(),
            clients: said.clients.clone(),
            has_new_clients: said.has_new_clients,
            address: said.address.clone(),
            admin: said.admin.clone(),
            answers: true,
            proof,
            process: self.0.process.borrow().clone(),
            acknowledged: self.acknowledged_by(members.member(to)).0,
            supports: FEATURE_LEVEL,
            level: self.level(),
            joins: self.is_joining(),
            learner: self.0.newcomer.is_learner.get(),
            auto_join: self.0.auto_join.get().is_some(),
            awaited: self.0.awaited.borrow().clone(),
            report: self.report(),
            import: self.import(),
            listed: self.0.listed.keys().copied().collect(),
            since: since.unwrap_or(0),
            members: addresses
                .map(|member| (member.id, member.address.clone()))
                .collect(),
        }
    }

    /// Decides whether the peer that sent `hello` may connect. An empty member learns here which cluster it
    /// belongs to.
    pub(in crate::peer) fn check(&self, hello: &Hello) -> Result<(), Refusal> {
        let identity = self.0.identity.borrow();
        let own = identity.node;
        let from = hello.from;
        let wait = |sentence: String| Err(Refusal::temporary(sentence));
        if hello.version != VERSION {
            let theirs = hello.version;
            return wait(format!(
                "member {from} speaks version {theirs} of the peer protocol, member {own} version {VERSION}"
            ));
        }
        if hello.to != own {
            return wait(format!(
                "member {from} expects member {} at this address, but this is member {own}: check --peer",
                hello.to
            ));
        }
        self.note_rival(hello);
        self.compare_levels(hello).or_else(wait)?;
        match (&identity.cluster, &hello.cluster) {
            (Some(ours), Some(theirs)) if ours.id != theirs.id => wait(format!(
                "members {from} and {own} belong to different clusters: {KEEP_ONE_CLUSTER}"
            )),
            (Some(ours), theirs) => {
                self.refuse_twin(hello)?;
                self.accepts(ours, hello)?;
                if theirs.is_some() && hello.awaited.is_empty() {
                    self.establish();
                }
                self.compare_log(hello)
            }
            (None, Some(theirs)) => {
                drop(identity);
                self.note_running_cluster(hello);
                self.join_or_wait(theirs, hello).or_else(wait)
            }
            (None, None) if self.is_joining() || hello.joins => {
                let waiting = if hello.joins { from } else { own };
                wait(format!(
                    "member {waiting} is waiting to be added to an existing cluster"
                ))
            }
            (None, None) if !hello.listed.iter().eq(self.0.listed.keys()) => wait(format!(
                "members {from} and {own} have different member lists: check --peer"
            )),
            (None, None) => {
                self.refuse_twin(hello)?;
                let Some(peer) = self.peer(from) else {
                    return wait(format!(
                        "member {from} is not in the member list of member {own}: check --peer"
                    ));
                };
                peer.supports.set(hello.supports);
                *peer.empty.borrow_mut() = Some(Member {
                    node: from,
                    replica: hello.replica.clone(),
                    clients: hello.clients.clone(),
                });
                self.0.news.notify_one();
                Ok(())
            }
        }
    }

    /// The last committed entry that this member has acknowledged, as far as this one has heard.
    fn acknowledged_by(&self, member: Option<&Configured>) -> Index {
        let acknowledged = self.0.acknowledged.borrow();
        let index = member.and_then(|member| acknowledged.get(&Mark::of(member.replica)));
        index.copied().unwrap_or_default()
    }

    /// Stops this member if a peer has heard it acknowledge an entry that is not in its log. The data directory
    /// is then an old copy, whose votes are not to be trusted.
    fn compare_log(&self, hello: &Hello) -> Result<(), Refusal> {
        let last = self.with_view(|view| view.last().index);
        let commit = Index(hello.acknowledged);
        match last.filter(|last| *last < commit) {
            None => Ok(()),
            Some(last) => {
                let sentence = Halt::AcknowledgedLost { commit, last }.to_string();
                self.stop_refused(sentence.clone());
                Err(Refusal::temporary(sentence))
            }
        }
    }

    /// Decides whether a member of a cluster accepts the peer that sent `hello`.
    fn accepts(&self, ours: &Cluster, hello: &Hello) -> Result<(), Refusal> {
        let (from, since) = (hello.from, Index(hello.since));
        // A peer without data under the number of a member has lost its data.
        let lost = hello.cluster.is_none();
        let admitted = match &*self.0.hub.borrow() {
            Some(hub) => hub.with_view(|view| {
                let member = view.configuration().member(from);
                let known = member.is_some_and(|it| it.replica != ReplicaId::NOT_STARTED);
                let admitted = view.admits(from, hello.replica.number(), since);
                admitted.map_err(|sentence| (sentence, known && lost))
            }),
            None if ours.has(from, &hello.replica) => Ok(()),
            None => {
                let sentence = format!("member {} has not started yet", hello.to);
                Err((sentence, lost && !hello.joins))
            }
        };
        match admitted {
            Ok(()) => {
                if self.with_view(|view| view.configuration_index() < since) == Some(true) {
                    self.add_members_of(hello);
                }
                Ok(())
            }
            Err((_, true)) => Err(refuse_lost_data(from)),
            Err((sentence, false)) => Err(Refusal::temporary(sentence)),
        }
    }
}

impl Cluster {
    pub(in crate::peer) fn has(&self, node: NodeId, replica: &RandomId) -> bool {
        self.members
            .iter()
            .any(|member| member.node == node && member.replica == *replica)
    }
}

fn refuse_lost_data(node: NodeId) -> Refusal {
    let sentence = format!(
        "member {node} has an empty data directory, so it has forgotten its votes and entries: run \
         `otterkeeper cluster replace {node}` (a server of version 0.1.1 or earlier must run with --join for that)"
    );
    Refusal {
        sentence,
        r#final: true,
    }
}
