//! Forms a cluster from empty members, and contacts a member that is to be added. `peer` describes both.

use core::future::Future;
use core::pin::Pin;
use core::time::Duration;

use otterkeeper_core::base::id::{NodeId, ReplicaId};
use otterkeeper_core::config::FEATURE_LEVEL;
use tokio::time::{interval, timeout};

use super::Peers;
use super::credentials::End;
use super::handshake::{Handshake, receive_handshake, send_handshake};
use super::lane::LaneKind;
use super::link::{HANDSHAKE_LIMIT, listens};
use crate::driver::PeerProbe;
use crate::identity::{Cluster, Member, RandomId};

/// Time between two log lines about what this member waits for.
const REMIND_EVERY: Duration = Duration::from_secs(5);

impl Peers {
    /// Waits until this member belongs to a cluster. The member with the lowest number forms the cluster.
    ///
    /// # Errors
    /// Why the cluster refuses this member, for the operator.
    pub async fn formed(&self) -> Result<Cluster, String> {
        let mut reminder = interval(REMIND_EVERY);
        reminder.reset(); // The first tick would come at once.
        loop {
            if let Some(sentence) = self.0.refused.borrow_mut().take() {
                return Err(sentence);
            }
            if let Some(cluster) = &self.0.identity.borrow().cluster {
                return Ok(cluster.clone());
            }
            if let Some(members) = self.all_empty() {
                let id = RandomId::draw().map_err(|error| error.to_string())?;
                self.0.level.set(self.common_level());
                self.join(Cluster { id, members })?;
                continue;
            }
            tokio::select! {
                () = self.0.news.notified() => {}
                _ = reminder.tick() => {
                    self.look_for_missing().await;
                    if let Some(sentence) = self.waits_for() {
                        tracing::info!("{sentence}");
                    }
                }
            }
        }
    }

    /// Which members this one waits for before it belongs to a cluster.
    #[must_use]
    pub fn waits_for(&self) -> Option<String> {
        if self.0.identity.borrow().cluster.is_some() {
            return None;
        }
        if self.0.joins {
            return Some("waiting to be added to a cluster by `otterkeeper cluster add`".into());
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
                "the first start needs all members, and waits for {}",
                missing.join(" and ")
            )
        })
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
                Ok(()) => "it answers: see its log".to_owned(),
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
        let greet = async {
            let (mut socket, channel) = self.connect(id, address).await?;
            let proof = self.prove(&channel, End::Dials);
            let hello = self.hello(id, LaneKind::Control, proof);
            send_handshake(&mut socket, &Handshake::Meet(hello)).await?;
            Some((receive_handshake(&mut socket).await?, channel))
        };
        let hello = match timeout(HANDSHAKE_LIMIT, greet).await {
            Ok(Some((Handshake::Hello(hello), channel))) => {
                let recognised = self.recognise(&hello, &channel, End::Answers);
                recognised.map_err(|refusal| refusal.sentence)?;
                hello
            }
            Ok(Some((Handshake::Refused { sentence, .. }, _))) => return Err(sentence),
            _ => {
                return Err(format!(
                    "no server answers at {address}: check the address, and whether the server runs"
                ));
            }
        };
        if hello.from != id {
            return Err(format!(
                "member {} answers at {address}, not member {id}",
                hello.from
            ));
        }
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
                "member {id} belongs to another cluster: start it with --join and an empty data directory"
            ));
        }
        Ok(Member {
            node: id,
            replica: hello.replica,
            clients: hello.clients,
        })
    }

    /// All first members, if this one has the lowest number and every other one is connected and empty.
    fn all_empty(&self) -> Option<Vec<Member>> {
        if self.0.joins {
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

    /// Stores the cluster, then closes all connections, so that the next handshakes tell the peers.
    pub(super) fn join(&self, cluster: Cluster) -> Result<(), String> {
        let mut identity = self.0.identity.borrow().clone();
        tracing::info!(cluster = %cluster.id, "this member now belongs to a cluster");
        identity.cluster = Some(cluster);
        if self.0.joins {
            // The log does not hold the addresses of the members yet.
            identity.contacts = self.addresses().into_iter().collect();
        }
        self.0
            .data
            .store(&identity)
            .map_err(|error| format!("the identity cannot be stored: {error}"))?;
        *self.0.identity.borrow_mut() = identity;
        for lane in self.0.peers.borrow().values().flat_map(|peer| &peer.lanes) {
            lane.replace();
        }
        self.0.news.notify_one();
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
