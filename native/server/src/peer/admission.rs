//! The parts of a handshake other than the lifecycle's greeting, and what the lifecycle needs to
//! check one.

use core::net::SocketAddr;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::lifecycle::{Connected, Process};

use super::wire::handshake::{Hello, Proofs, VERSION};
use super::wire::lane::LaneKind;
use super::{Peer, Peers};
use crate::storage::identity::RandomId;

impl Peers {
    /// `via` is the address at which `to` was dialled for a greeting, or empty.
    pub(super) async fn hello(
        &self,
        to: NodeId,
        via: &str,
        lane: LaneKind,
        proofs: Proofs,
    ) -> Hello {
        self.lifecycle().stored().await;
        let mut greeting = self
            .lifecycle()
            .look(|lifecycle, node| lifecycle.greeting(to, via, node));
        greeting.process.clone_from(&self.0.process.borrow());
        Hello {
            version: VERSION,
            lane,
            has_new_clients: self.0.advertised.borrow().has_new_clients,
            budget: self.0.budget.get(),
            proofs,
            greeting,
        }
    }

    /// Decides whether the peer that sent `hello` may connect, and waits until what the lifecycle
    /// has learnt from it is durable.
    pub(super) async fn check(&self, hello: &Hello) -> Result<(), String> {
        loop {
            self.lifecycle().stored().await;
            let connected = self.peer(hello.from).and_then(|peer| peer.connected());
            let verdict = self.lifecycle().update(|lifecycle, now, node| {
                lifecycle.admit(now, hello, connected.as_ref(), node)
            });
            if !self.lifecycle().is_storing() {
                return verdict;
            }
            self.lifecycle().stored().await;
            // A running node may have removed the peer meanwhile, so it is asked again.
            if verdict.is_err() || self.lifecycle().node().is_none() {
                return verdict;
            }
        }
    }

    /// Sets the address at which this process listens. Peers name it when another process claims to
    /// be the same member.
    pub fn listens_at(&self, address: SocketAddr) {
        let address = if address.ip().is_unspecified() {
            self.0.advertised.borrow().address.clone()
        } else {
            address.to_string()
        };
        let place = format!("{address} (process {})", std::process::id());
        // Without random bytes, this process cannot be distinguished from others.
        let process = RandomId::draw().ok().map(|id| Process {
            id: id.uid(),
            place,
        });
        self.0.process.replace(process);
    }
}

impl Peer {
    fn connected(&self) -> Option<Connected> {
        if !self.lanes.iter().any(|lane| lane.up.get()) {
            return None;
        }
        Some(Connected {
            process: self.process.borrow().clone()?,
            replica: (*self.replica.borrow())?,
        })
    }
}
