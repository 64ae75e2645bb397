//! What a handshake has beside the lifecycle's greeting, and the checks that need the connections.

use otterkeeper_node::base::id::{Index, NodeId};
use otterkeeper_node::lifecycle::{Refusal, Uid};

use crate::peer::Peers;
use crate::peer::wire::handshake::{Hello, SecretProof, VERSION};
use crate::peer::wire::lane::LaneKind;
use crate::peer::wire::pulse::Mark;

impl Peers {
    /// `via` is the address at which `to` was dialled for a greeting, or empty.
    pub(in crate::peer) fn hello(
        &self,
        to: NodeId,
        via: &str,
        lane: LaneKind,
        proof: SecretProof,
    ) -> Hello {
        let mut greeting = self.life(|life, node| life.greeting(to, via, node));
        greeting.process.clone_from(&self.0.process.borrow());
        greeting.acknowledged = self.acknowledged_by(greeting.expected).0;
        Hello {
            version: VERSION,
            lane,
            has_new_clients: self.0.said.borrow().has_new_clients,
            answers: true,
            proof,
            greeting,
        }
    }

    /// Decides whether the peer that sent `hello` may connect.
    pub(in crate::peer) fn check(&self, hello: &Hello) -> Result<(), Refusal> {
        let ours = self.0.life.borrow().cluster();
        // A member of another cluster is no twin, whatever its ID.
        if hello.to == self.own_id()
            && hello
                .cluster
                .as_ref()
                .is_none_or(|theirs| Some(theirs.id) == ours)
        {
            self.refuse_twin(hello)?;
        }
        self.update(|life, now, node| life.admit(now, hello, node))
    }

    /// The last committed entry that a replica has acknowledged, as far as this member has heard.
    fn acknowledged_by(&self, replica: Option<Uid>) -> Index {
        let acknowledged = self.0.acknowledged.borrow();
        let index = replica.and_then(|it| acknowledged.get(&Mark::of(it.number())));
        index.copied().unwrap_or_default()
    }
}
