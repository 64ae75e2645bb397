//! Two processes that claim to be one member: a number that was given twice, or a copy of a data directory that
//! runs beside its original. The one that is connected stays, and the other one is refused.

use core::net::SocketAddr;

use crate::peer::wire::handshake::Hello;
use crate::peer::{Peer, Peers};
use crate::storage::identity::RandomId;
use otterkeeper_node::lifecycle::{Process, Refusal};

impl Peers {
    /// Sets the address at which this process listens. Peers name it when another process claims to be the same
    /// member.
    pub fn listens_at(&self, address: SocketAddr) {
        let said = self.0.said.borrow();
        let address = match address.ip().is_unspecified() {
            true => said.address.clone(),
            false => address.to_string(),
        };
        let place = format!("{address} (process {})", std::process::id());
        // Without random bytes, this process is not told from others.
        let process = RandomId::draw().ok().map(|id| Process {
            id: id.uid(),
            place,
        });
        self.0.process.replace(process);
    }

    /// Refuses the process that sent `hello` if another one is connected as the same member.
    pub(in crate::peer) fn refuse_twin(&self, hello: &Hello) -> Result<(), Refusal> {
        let from = hello.from;
        let Some(peer) = self.peer(from) else {
            return Ok(());
        };
        let Some((present, other)) = peer.other_process(hello) else {
            return Ok(());
        };
        let is_copy = peer.replica.borrow().as_ref() == Some(&hello.replica);
        let remedy = match is_copy {
            true => "one uses a copy of the other's data directory. Stop the copy",
            false => "start one of them with a different --id",
        };
        Err(Refusal {
            sentence: format!("{present} and {other} both claim to be member {from}: {remedy}"),
            // A member that is started again may be faster than the end of its old connections. An empty server
            // under the number of a member waits in vain.
            r#final: !is_copy && self.0.identity.borrow().cluster.is_some(),
        })
    }
}

impl Peer {
    /// The places of the process that is connected and of the one that sent `hello`, if they are two.
    fn other_process(&self, hello: &Hello) -> Option<(String, String)> {
        let (present, other) = (self.process.borrow(), hello.process.as_ref()?);
        let present = present.as_ref()?;
        let is_connected = self.lanes.iter().any(|lane| lane.up.get());
        let are_two = is_connected && present.id != other.id;
        are_two.then(|| (present.place.clone(), other.place.clone()))
    }
}
