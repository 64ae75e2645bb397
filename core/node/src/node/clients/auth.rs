//! Methods of [`Clients`] for authentication.

use super::Clients;
use super::reply_queue::PendingReply;
use crate::base::id::ConnId;
use crate::node::cause::CloseCause;
use crate::node::replica::Replica;
use crate::request::{Error, Response};

impl Clients {
    /// Handles an auth request. Its reply stays in request order, but the identity applies to later
    /// requests immediately.
    pub(super) fn prove(
        &mut self,
        conn: ConnId,
        tag: u64,
        scheme: &str,
        proof: &[u8],
        replica: &mut Replica,
    ) {
        let Some(client) = self.conns.get_mut(&conn) else {
            return;
        };
        let result = client.ids.prove(scheme, proof, &replica.config);
        if result.is_err() {
            client.part(CloseCause::AuthFailed);
        }
        let result = result.map(|()| Response::Authenticated);
        self.wait(
            conn,
            tag,
            PendingReply::Known(result.map_err(Into::into)),
            replica,
        );
    }

    /// Refuses a request of a client that must prove an identity first, and closes the connection
    /// after the reply.
    pub(super) fn refuse_unproved(&mut self, conn: ConnId, tag: u64, replica: &mut Replica) {
        if let Some(client) = self.conns.get_mut(&conn) {
            client.part(CloseCause::AuthFailed);
            let refused = Err(Error::SessionClosedRequireSaslAuth.into());
            self.wait(conn, tag, PendingReply::Known(refused), replica);
        }
    }
}
