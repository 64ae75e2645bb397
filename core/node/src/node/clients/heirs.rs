//! Creates that inherit their ACL below feature level 7, where the log holds only explicit ones.
//! The member holds such a write until it has confirmed that its tree is up to date, and then
//! copies the parent's ACL. A change that is committed after the confirmation is missed.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::String;
use alloc::vec::Vec;
use alloc::{format, vec};

use bytes::{Bytes, BytesMut};

use super::Clients;
use super::conn::Conn;
use super::proposal::inherits;
use crate::base::id::ConnId;
use crate::node::access::Identities;
use crate::node::replica::Replica;
use crate::request::{Acl, Identity, Op};
use crate::service::acl::{self, inheritance};
use crate::service::command::WriteRequest;
use crate::service::path;
use crate::service::tree::Tree;

/// The bytes of ACLs that one write may inherit although too many writes are pending.
const LEAST_ROOM: usize = 4 << 10;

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
    /// Whether it may give another ACL to a znode that this tree has.
    pub(super) fn may_change_acl(&self, tree: &Tree) -> bool {
        self.operations().iter().any(|op| match op {
            Op::SetAcl { .. } => true,
            // An earlier write may delete the znode.
            Op::Create { path, mode, .. } => !mode.is_sequential() && tree.get(path).is_some(),
            _ => false,
        })
    }

    /// Chooses the ACLs, given `pending` bytes of other commands. Returns whether the state machine
    /// does that instead.
    pub(super) fn inherit(&mut self, ids: &Identities, pending: u64, replica: &Replica) -> bool {
        if replica.machine.has_conditions() {
            return self.leave_acls_to_log();
        }
        let left = replica.config.pending_bytes.saturating_sub(pending);
        let room = (left.min(replica.own_bytes() as u64) as usize).max(LEAST_ROOM);
        resolve(
            self.operations_mut(),
            ids.all(),
            replica.machine.tree(),
            room,
        );
        false
    }
}

impl Heir {
    /// The command of write `number`, once this member's tree is recent enough. Confirmations up to
    /// `passed` have arrived, and `pending` bytes of other commands wait.
    pub(super) fn command(
        &mut self,
        (client, number): (&Conn, u64),
        (passed, pending): (u64, u64),
        replica: &Replica,
    ) -> Option<Bytes> {
        let (session, epoch) = client.state.attachment()?;
        let (ops, tree) = (self.request.operations(), replica.machine.tree());
        // An earlier write may create the parent.
        let must_wait = passed < self.confirmation
            || client.applied < self.after
            || client.applied + 1 < number && lacks_parent(ops, tree);
        if must_wait {
            return None;
        }
        let inherits = self.request.inherit(&self.ids, pending, replica);
        let id = (session, epoch, number);
        Some(
            self.request
                .encode(id, &self.ids, inherits, &mut BytesMut::new()),
        )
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

/// Whether a create inherits from a znode that is neither in the tree nor created before it.
fn lacks_parent(ops: &[Op], tree: &Tree) -> bool {
    let mut created = BTreeSet::new();
    ops.iter().any(|op| {
        let parent = path::parent(op.path());
        let is_missing = inherits(op) && !created.contains(parent) && tree.get(parent).is_none();
        if ops.len() > 1 && matches!(op, Op::Create { mode, .. } if !mode.is_sequential()) {
            created.insert(op.path());
        }
        is_missing
    })
}

/// Gives each operation that inherits its ACL. It stops at the first that must fail, such as one
/// whose list does not fit into `room` bytes, and leaves it a list that the state machine refuses.
fn resolve(ops: &mut [Op], ids: &[Identity], tree: &Tree, mut room: usize) {
    let mut earlier = BTreeMap::<String, Vec<Acl>>::new();
    // The earlier sequential znodes, by their paths without the numbers.
    let mut sequential = BTreeMap::<String, Vec<Acl>>::new();
    let is_multi = ops.len() > 1;
    for op in ops {
        if let Op::Create { path, acl, .. } = op
            && Acl::is_inherited(acl)
        {
            let parent = path::parent(path);
            let of_parent = earlier.get(parent).map(Vec::as_slice);
            let of_numbered = || sequential.get(without_number(parent)?).map(Vec::as_slice);
            let of_parent = of_parent.or_else(|| acl_at(parent, tree));
            let Some(of_parent) = of_parent.or_else(of_numbered) else {
                // The parent may be created before this write is applied, so make the write fail:
                // rewrite the path to one that no znode can have.
                if path::is_plausible(path) {
                    *path = format!("{parent}/./{}", path::name(path));
                }
                *acl = vec![Acl::open()];
                return;
            };
            let inherited = inheritance::below(of_parent, ids);
            let list = inherited.as_deref().unwrap_or(of_parent);
            if !acl::is_open(of_parent) && !of_parent.is_empty() {
                room = room.saturating_sub(acl::text_bytes(list).max(acl::text_bytes(of_parent)));
            }
            // In these cases, the state machine returns a more accurate error.
            let fails = || tree.get(path).is_some() || !acl::permits(of_parent, ids, Acl::CREATE);
            if room == 0 || inherited.is_err() && !fails() {
                *acl = Acl::inherited();
                return;
            }
            *acl = list.to_vec();
        }
        let is_sequential = matches!(op, Op::Create { mode, .. } if mode.is_sequential());
        if is_multi
            && let Op::Create { path, acl, .. } | Op::SetAcl { path, acl, .. } = op
            && let Ok(list) = acl::stored(acl, ids)
        {
            if !is_sequential {
                earlier.insert(path.clone(), list);
            } else if sequential.get(path).is_none_or(|first| acl::is_open(first)) {
                sequential.insert(path.clone(), list);
            }
        }
    }
}

fn without_number(path: &str) -> Option<&str> {
    let (prefix, number) = path.split_at_checked(path.len().checked_sub(10)?)?;
    number.parse::<u32>().is_ok().then_some(prefix)
}

/// An empty list is the open one.
fn acl_at<'a>(path: &str, tree: &'a Tree) -> Option<&'a [Acl]> {
    let (facts, _) = tree.get(path)?.open();
    Some(tree.acl(facts.acl).map_or(&[], |list| list))
}

#[cfg(test)]
mod tests;
