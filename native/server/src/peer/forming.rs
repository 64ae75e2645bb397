//! The life of an empty server: it forms a cluster with other empty ones, or waits to be added. `peer` describes both.

use core::future::Future;
use core::pin::Pin;
use core::time::Duration;
use std::collections::BTreeMap;

use futures_util::future::join_all;
use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::config::FEATURE_LEVEL;
use tokio::time::{Instant, interval, sleep, sleep_until, timeout};

use super::Peers;
use super::link::{HANDSHAKE_LIMIT, listens};
use super::wire::credentials::End;
use super::wire::handshake::{Handshake, Hello, receive_handshake, send_handshake};
use super::wire::lane::LaneKind;
use crate::driver::PeerProbe;
use crate::storage::identity::{Cluster, Identity, Member, RandomId};
use crate::storage::import_rules::Record;

/// Time between two log lines about what this member waits for.
const REMIND_EVERY: Duration = Duration::from_secs(5);

/// Time between two rounds of greetings.
pub(super) const GREET_EVERY: Duration = Duration::from_millis(500);

/// How long a server with `auto-join` listens before it forms a cluster. Such clusters grow beyond the peer list, and only an
/// unlisted member can tell that the cluster exists if all listed ones have lost their disks.
const LISTEN_FIRST: Duration = Duration::from_secs(2);

impl Peers {
    /// Waits until this member belongs to a cluster. The member with the lowest number forms the cluster.
    ///
    /// # Errors
    /// Why cannot store the member's identity, or why this server must not join its cluster.
    pub async fn formed(&self) -> Result<Cluster, String> {
        let mut reminder = interval(REMIND_EVERY);
        reminder.reset(); // The first tick would come at once.
        let listens = self.0.auto_join.get().map(|_| LISTEN_FIRST);
        let may_form_at = Instant::now() + listens.unwrap_or_default();
        loop {
            let may_form = may_form_at <= Instant::now();
            if let Some(cluster) = &self.0.identity.borrow().cluster {
                return Ok(cluster.clone());
            }
            if let Some(sentence) = self.0.refused.take() {
                return Err(sentence);
            }
            if let Some(members) = self.all_empty().filter(|_| may_form) {
                let id = RandomId::draw().map_err(|error| error.to_string())?;
                self.0.level.set(self.common_level());
                self.join(Cluster { id, members }, None)?;
                continue;
            }
            tokio::select! {
                () = self.0.news.notified() => {}
                () = sleep_until(may_form_at), if !may_form => {}
                _ = reminder.tick() => {
                    if self.is_swapping() {
                        continue;
                    }
                    self.look_for_missing().await;
                    if let Some(sentence) = self.waits_for() {
                        tracing::info!("{sentence}");
                    }
                }
            }
        }
    }

    /// The replica id of this server, which an import replaces.
    pub(crate) fn replica(&self) -> ReplicaId {
        self.0.identity.borrow().replica.number()
    }

    /// What this server waits for before it belongs to a cluster, or before its provisional cluster serves.
    #[must_use]
    pub fn waits_for(&self) -> Option<String> {
        if self.0.identity.borrow().cluster.is_some() {
            return self.waits_for_majority();
        }
        if let Some(sentence) = self.waits_for_swap() {
            return Some(sentence);
        }
        if self.is_joining() {
            return Some(self.waits_to_be_added());
        }
        let peers = self.0.peers.borrow();
        let missing = peers
            .iter()
            .filter(|(_, peer)| peer.empty.borrow().is_none());
        let missing = missing.map(|(id, peer)| {
            let (address, trouble) = (peer.address.borrow(), peer.trouble.borrow());
            match trouble.is_empty() {
                true => format!("member {id} at {address}"),
                false => format!("member {id} at {address} ({trouble})"),
            }
        });
        let missing: Vec<String> = missing.collect();
        (!missing.is_empty()).then(|| {
            format!(
                "all members must be running to form the cluster: waiting for {}",
                missing.join(" and ")
            )
        })
    }

    fn waits_to_be_added(&self) -> String {
        let identity = self.0.identity.borrow();
        let own = identity.node;
        if let Some(advice) = &*self.0.newcomer.advice.borrow() {
            return advice.clone();
        }
        match &*self.0.why_it_joins.borrow() {
            _ if !identity.contacts.is_empty() => format!(
                "this server is empty and its cluster exists, so it waits for `otterkeeper cluster add`, or for `otterkeeper \
                 cluster replace {own}` if it has lost its disk. If a majority of the members have lost their disks, see `otterkeeper recover`"
            ),
            Some(why) => why.clone(),
            None => "waiting to be added to a cluster by `otterkeeper cluster add`".into(),
        }
    }

    /// Greets all known servers while this one is empty, and the listed ones while its cluster is provisional.
    pub(super) async fn keep_greeting(self) {
        while self.cluster().is_none() || self.is_provisional() {
            if self.is_swapping() {
                self.compare_once().await;
                continue;
            }
            let mut known = self.0.listed.clone();
            if self.cluster().is_none() {
                known = self.addresses().into_iter().chain(known).collect();
            }
            known.remove(&self.own_id());
            join_all(known.iter().map(|(id, at)| self.ask_for_report(*id, at))).await;
            self.0.rivals.has_looked.set(self.cluster().is_some());
            sleep(GREET_EVERY).await;
        }
    }

    /// Learns from the greeting of a recognised server, or from its reply to one.
    pub(super) fn greeted(&self, hello: &Hello) {
        self.note_rival(hello);
        self.note_greeter(hello);
        match (self.cluster(), &hello.cluster) {
            // Whether this server joins or waits shows in its identity.
            (None, Some(_)) => drop(self.check(hello)),
            (Some(_), None) if self.awaits_observer(hello.from) => {}
            (Some(_), None) if hello.to == self.own_id() => self.note_applicant(hello),
            _ => {}
        }
    }

    /// Joins the cluster of the member that sent `hello` if it names this replica. Otherwise this server remembers that the
    /// cluster exists, and never forms another one.
    pub(super) fn join_or_wait(&self, theirs: &Cluster, hello: &Hello) -> Result<(), String> {
        let mut identity = self.0.identity.borrow().clone();
        let (own, replica) = (identity.node, &identity.replica);
        let record = self.record_for(hello)?;
        self.add_members_of(hello);
        let is_founder = theirs.has(own, replica);
        if is_founder || hello.expected.as_ref() == Some(replica) {
            self.0.level.set(hello.level);
            self.inherit_awaited(hello)?;
            let (id, members) = (theirs.id.clone(), theirs.members.clone());
            let members = if is_founder { members } else { Vec::new() };
            return self.join(Cluster { id, members }, record);
        }
        // The leader adds the servers of a swapped ensemble by itself, unless they have lost their disks.
        let is_invited =
            hello.expected.is_none() && record.is_some_and(|it| it.import.includes(own));
        if identity.contacts.is_empty() && !is_invited {
            identity.contacts.insert(hello.from, hello.address.clone());
            identity.contacts.extend(self.addresses());
            self.store(identity)?;
            tracing::warn!("{}", self.waits_to_be_added());
        }
        Err(format!(
            "member {own} is waiting to be added to the cluster"
        ))
    }

    /// Finds out why members are missing.
    pub(super) async fn look_for_missing(&self) {
        let peers: Vec<_> = self.0.peers.borrow().values().cloned().collect();
        for peer in peers {
            if peer.empty.borrow().is_some() {
                continue;
            }
            let address = peer.address.borrow().clone();
            let trouble = match listens(&address).await {
                Ok(()) => "it is reachable: check its log".to_owned(),
                Err(error) => error,
            };
            peer.trouble.replace(trouble);
        }
    }

    /// Connects to the server at `address`, which is to become member `id`. Returns its replica id and its
    /// address for clients, and tells it the addresses of the members.
    ///
    /// # Errors
    /// Why the server cannot become a member.
    pub async fn meet(&self, id: NodeId, address: &str) -> Result<Member, String> {
        let hello = self.greet(id, address).await?;
        self.compare_levels(&hello)?;
        let identity = self.0.identity.borrow();
        let cluster =
            |cluster: &Option<Cluster>| cluster.as_ref().map(|cluster| cluster.id.clone());
        if !hello.joins && cluster(&hello.cluster).is_none() {
            return Err(format!(
                "member {id} was started to form a new cluster: start it with --join"
            ));
        }
        if hello.cluster.is_some() && cluster(&hello.cluster) != cluster(&identity.cluster) {
            return Err(format!(
                "member {id} belongs to another cluster: stop it, move its data directory aside, and start it again"
            ));
        }
        Ok(Member {
            node: id,
            replica: hello.replica,
            clients: hello.clients,
        })
    }

    /// Exchanges handshakes with the server at `address`, which must be member `id`.
    pub(super) async fn greet(&self, id: NodeId, address: &str) -> Result<Hello, String> {
        self.try_greet(id, address).await?.ok_or_else(|| {
            format!(
                "no server answers at {address}: check the address, and that the server is running"
            )
        })
    }

    /// As `greet`, but `None` if nothing answers in this protocol.
    pub(super) async fn try_greet(
        &self,
        id: NodeId,
        address: &str,
    ) -> Result<Option<Hello>, String> {
        let greet = async {
            let (mut socket, channel) = self.connect(id, address).await?;
            let proof = self.prove(&channel, End::Dials);
            let hello = self.hello(id, LaneKind::Control, proof);
            send_handshake(&mut socket, &Handshake::Meet(hello)).await?;
            Some((receive_handshake(&mut socket).await?, channel))
        };
        match timeout(HANDSHAKE_LIMIT, greet).await {
            Ok(Some((Handshake::Hello(hello), channel))) => {
                let recognised = self.recognise(&hello, &channel, End::Answers);
                recognised.map_err(|refusal| refusal.sentence)?;
                match hello.from {
                    from if from == id => Ok(Some(hello)),
                    from => Err(format!(
                        "member {from} answers at {address}, not member {id}"
                    )),
                }
            }
            Ok(Some((Handshake::Refused { sentence, .. }, _))) => Err(sentence),
            _ => Ok(None),
        }
    }

    /// All first members, if this one has the lowest number and every other one is connected and empty.
    fn all_empty(&self) -> Option<Vec<Member>> {
        if self.is_joining() {
            return None;
        }
        let identity = self.0.identity.borrow();
        let own = Member {
            node: identity.node,
            replica: identity.replica.clone(),
            clients: self.0.said.borrow().clients.clone(),
        };
        let mut members = vec![own];
        for (id, peer) in &*self.0.peers.borrow() {
            let member = peer
                .empty
                .borrow()
                .clone()
                .filter(|_| identity.node < *id)?;
            members.push(member);
        }
        Some(members)
    }

    /// The newest feature level that all first members support.
    fn common_level(&self) -> u32 {
        let peers = self.0.peers.borrow();
        let levels = peers.values().map(|peer| peer.supports.get());
        levels.fold(FEATURE_LEVEL, u32::min)
    }

    fn join(&self, cluster: Cluster, swap: Option<Record>) -> Result<(), String> {
        let mut identity = self.0.identity.borrow().clone();
        tracing::info!(cluster = %cluster.id, "this member now belongs to a cluster");
        identity.contacts = match cluster.members.is_empty() {
            // The log does not hold the addresses of the members yet.
            true => self.addresses().into_iter().collect(),
            false => BTreeMap::new(),
        };
        identity.cluster = Some(cluster);
        identity.swap = swap;
        self.store(identity)
    }

    /// Stores the identity, then closes all connections, so that the next handshakes tell the peers.
    fn store(&self, identity: Identity) -> Result<(), String> {
        self.0
            .data
            .store(&identity)
            .map_err(|error| format!("cannot store the member's identity: {error}"))?;
        *self.0.identity.borrow_mut() = identity;
        for peer in self.0.peers.borrow().values() {
            peer.disconnect();
        }
        self.0.news.notify_one();
        self.greet_now();
        Ok(())
    }
}

impl PeerProbe for Peers {
    fn meet(
        &self,
        id: NodeId,
        address: String,
    ) -> Pin<Box<dyn Future<Output = Option<ReplicaId>>>> {
        let peers = self.clone();
        Box::pin(async move {
            match Self::meet(&peers, id, &address).await {
                Ok(member) => Some(member.replica.number()),
                Err(sentence) => {
                    tracing::warn!(member = %id, "the server cannot become a member: {sentence}");
                    None
                }
            }
        })
    }
}
