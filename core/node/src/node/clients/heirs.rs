//! Methods of [`Clients`] for creates that inherit their ACL. Most get it at once, from this
//! member's tree. A create whose parent may be stale here is held until the parent's ACL is
//! certain.

use bytes::{Bytes, BytesMut};

use super::Clients;
use super::conn::Conn;
use crate::base::id::ConnId;
use crate::node::access::Identities;
use crate::node::replica::Replica;
use crate::request::Op;
use crate::service::acl::inheritance::{self, Parents};
use crate::service::command::WriteRequest;
use crate::service::tree::Tree;

/// A held write that still has to inherit its ACLs.
#[derive(Clone)]
pub(super) struct Heir {
    request: WriteRequest,
    ids: Identities,
    /// The last earlier write of its connection that may change a parent's ACL.
    after: u64,
    confirmation: u64,
}

impl WriteRequest {
    pub(super) fn inherits(&self) -> bool {
        self.operations().iter().any(inheritance::inherits)
    }

    /// Whether it may give another ACL to a znode that this tree has.
    pub(super) fn may_change_acl(&self, tree: &Tree) -> bool {
        self.operations().iter().any(|op| match op {
            Op::SetAcl { .. } => true,
            // An earlier write may delete the znode.
            Op::Create { path, mode, .. } => !mode.is_sequential() && tree.get(path).is_some(),
            _ => false,
        })
    }

    /// Chooses the ACLs. Returns whether the state machine is going to refuse one.
    pub(super) fn inherit(&mut self, ids: &Identities, replica: &Replica) -> bool {
        let (ops, tree) = (self.operations_mut(), replica.machine.tree());
        inheritance::resolve(ops, ids.all(), tree, replica.own_bytes())
    }
}

impl Conn {
    /// Whether this member's tree is certain enough for the ACLs of this request.
    pub(super) fn can_inherit_now(&self, request: &WriteRequest, tree: &Tree) -> bool {
        self.applied >= self.acl_changed_by
            && inheritance::parents(request.operations(), self.ids.all(), tree) == Parents::Known
    }
}

impl Heir {
    /// The command of write `number`, once the parents' ACLs are certain. Confirmations up to
    /// `passed` have arrived.
    pub(super) fn command(
        &mut self,
        (client, number): (&mut Conn, u64),
        passed: u64,
        replica: &Replica,
    ) -> Option<Bytes> {
        let (session, epoch) = client.state.attachment()?;
        let (ops, tree) = (self.request.operations(), replica.machine.tree());
        let is_confirmed = passed >= self.confirmation;
        let is_certain = match inheritance::parents(ops, self.ids.all(), tree) {
            Parents::Known => true,
            Parents::Open => is_confirmed,
            Parents::Missing => is_confirmed && client.applied + 1 == number,
        };
        if !is_certain || client.applied < self.after {
            return None;
        }
        if self.request.inherit(&self.ids, replica) {
            client.locked_out.push(number);
        }
        let id = (session, epoch, number);
        Some(self.request.encode(id, &self.ids, &mut BytesMut::new()))
    }
}

impl Clients {
    /// Prepares to hold a write. `after` is the last earlier one that may change an ACL.
    pub(super) fn heir(
        &mut self,
        conn: ConnId,
        request: WriteRequest,
        after: u64,
        replica: &mut Replica,
    ) -> Option<Heir> {
        Some(Heir {
            request,
            ids: self.conns.get(&conn)?.ids.clone(),
            after,
            confirmation: self.confirm(conn, replica),
        })
    }
}

#[cfg(test)]
mod tests;
