//! What a handshake has beside the lifecycle's greeting, and the checks that need the connections.

use otterkeeper_node::base::id::{Index, NodeId};
use otterkeeper_node::lifecycle::Refusal;
use otterkeeper_node::members::Member as Configured;
use otterkeeper_node::raft::halt::Halt;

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
        Hello {
            version: VERSION,
            lane,
            has_new_clients: self.0.said.borrow().has_new_clients,
            answers: true,
            proof,
            acknowledged: self.acknowledged_by(self.0.members.borrow().member(to)).0,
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
        self.update(|life, now, node| life.admit(now, hello, node))?;
        self.compare_log(hello)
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
}
