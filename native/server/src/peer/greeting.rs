//! Greetings: one handshake each way, on a connection that is then closed.

use core::future::Future;
use core::pin::Pin;
use core::time::Duration;

use otterkeeper_node::base::id::{NodeId, ReplicaId};
use otterkeeper_node::lifecycle::{Greeting, NoReply};
use tokio::time::{Instant, timeout};

use super::Peers;
use super::link::HANDSHAKE_LIMIT;
use super::wire::credentials::End;
use super::wire::handshake::{Handshake, Hello, send_handshake};
use super::wire::lane::LaneKind;
use crate::driver::PeerProbe;
use crate::net::transport::Endpoint;
use crate::storage::identity::Member;

/// How long a server may take to store its identity: four syncs of the slowest supported disk.
const SLOW_DISK_LIMIT: Duration = Duration::from_secs(8);

impl Peers {
    /// Connects to the server at `address`, which is to become member `id`. Returns its replica ID
    /// and its address for clients, and tells it the addresses of the members.
    ///
    /// # Errors
    /// Why the server cannot become a member.
    pub async fn meet(&self, id: NodeId, address: &str) -> Result<Member, String> {
        let reply = self.exchange_hellos(&self.0.endpoint, id, address).await;
        Ok(self.vet(id, address, reply)?.0)
    }

    /// Like [`Self::meet`], but retries after a timeout, so that an operator need not ask twice.
    /// Also returns the enforced share of the server's memory budget.
    pub(crate) async fn meet_with_share(
        &self,
        id: NodeId,
        address: &str,
    ) -> Result<(Member, Option<u64>), String> {
        let started = Instant::now();
        loop {
            let asked = Instant::now();
            let reply = self.exchange_hellos(&self.0.endpoint, id, address).await;
            // The server stores what it learns from a first greeting before it replies.
            let is_late = reply.is_err() && asked.elapsed() >= HANDSHAKE_LIMIT;
            if !is_late || started.elapsed() >= SLOW_DISK_LIMIT {
                return self.vet(id, address, reply);
            }
        }
    }

    fn vet(
        &self,
        id: NodeId,
        address: &str,
        reply: Result<Hello, NoReply>,
    ) -> Result<(Member, Option<u64>), String> {
        let Hello {
            greeting, budget, ..
        } = reply.map_err(|why| why.explain(address))?;
        self.lifecycle()
            .look(|lifecycle, node| lifecycle.vet(&greeting, node))?;
        let member = Member {
            node: id,
            replica: greeting.replica.number().into(),
            clients: greeting.clients,
        };
        Ok((member, self.lifecycle().effective(budget).enforced_share()))
    }

    /// Exchanges handshakes with the server at `address`, which must be member `id`.
    pub(crate) async fn greet(&self, id: NodeId, address: &str) -> Result<Greeting, NoReply> {
        // Outside the time limit, or a slow disk here would look like a silent peer.
        self.lifecycle().stored().await;
        Ok(self
            .exchange_hellos(&self.0.endpoint, id, address)
            .await?
            .greeting)
    }

    /// Greets each connected member with the credentials of `new`.
    ///
    /// # Errors
    /// If that fails with a member which does answer with the current credentials.
    pub(crate) async fn try_credentials(&self, new: &Endpoint) -> Result<(), String> {
        for (id, address) in self.addresses() {
            if self.is_connected(id)
                && let Err(NoReply::Silent(why) | NoReply::Refused(why)) =
                    self.exchange_hellos(new, id, &address).await
                && self.greet(id, &address).await.is_ok()
                // The first failure may have been the network's.
                && self.exchange_hellos(new, id, &address).await.is_err()
            {
                return Err(format!(
                    "the link to member {id} could not reconnect ({why})"
                ));
            }
        }
        Ok(())
    }

    async fn exchange_hellos(
        &self,
        endpoint: &Endpoint,
        id: NodeId,
        address: &str,
    ) -> Result<Hello, NoReply> {
        self.resolve(id, address).await.map_err(NoReply::Silent)?;
        let exchange = async {
            let (mut socket, channel) = self
                .connect(endpoint, id, address)
                .await
                .map_err(NoReply::Silent)?;
            let hello = self
                .hello(
                    id,
                    address,
                    LaneKind::Control,
                    channel.prove(endpoint.security(), End::Dials),
                )
                .await;
            // If this fails, so does the next line.
            send_handshake(&mut socket.writer, &Handshake::Meet(hello)).await;
            let hello = match self.receive_handshake(&mut socket).await {
                Some(Handshake::Hello(hello)) => hello,
                Some(Handshake::Refused { message, .. }) => {
                    return Err(NoReply::Refused(message));
                }
                _ => return Err(NoReply::Silent("it closed the connection".into())),
            };
            let recognised = self.recognise(endpoint, &hello, &channel, End::Answers);
            recognised.map_err(NoReply::Refused)?;
            if hello.from != id {
                return Err(NoReply::Refused(format!(
                    "member {} answers at {address}, not member {id}",
                    hello.from
                )));
            }
            Ok(hello)
        };
        let late = |_| Err(NoReply::Silent("timed out waiting for a reply".into()));
        timeout(HANDSHAKE_LIMIT, exchange)
            .await
            .unwrap_or_else(late)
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
                Err(message) => {
                    tracing::warn!(member = %id, "the server cannot become a member: {message}");
                    None
                }
            }
        })
    }
}
