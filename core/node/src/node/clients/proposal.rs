//! What a node must know about a client's write to check its limits and turn it into a command.

use bytes::{Bytes, BytesMut};

use super::tree_limit::Growth;
use crate::base::id::{Index, SessionId};
use crate::node::access::Identities;
use crate::node::cause::{Failure, RefusalCause};
use crate::request::{Acl, Error, Op};
use crate::service::command::{LogCommand, WriteRequest};
use crate::service::tree::Tree;
use crate::wire;

impl WriteRequest {
    /// Whether it may increase the amount of stored data.
    pub(super) fn stores_data(&self) -> bool {
        self.operations().iter().any(|op| match op {
            Op::Create { .. }
            | Op::CreateIfNotExists { .. }
            | Op::SetData { .. }
            | Op::SetAcl { .. } => true,
            Op::Delete { .. }
            | Op::Check { .. }
            | Op::Require { .. }
            | Op::RaiseCounter { .. }
            | Op::CheckNotExists { .. }
            | Op::RemoveRecursive { .. }
            | Op::Invalid => false,
        })
    }

    pub(super) fn creates_ephemeral(&self) -> bool {
        self.operations().iter().any(|op| match op {
            Op::Create { mode, .. } | Op::CreateIfNotExists { mode, .. } => mode.is_ephemeral(),
            Op::SetData { .. }
            | Op::SetAcl { .. }
            | Op::Delete { .. }
            | Op::Check { .. }
            | Op::Require { .. }
            | Op::RaiseCounter { .. }
            | Op::CheckNotExists { .. }
            | Op::RemoveRecursive { .. }
            | Op::Invalid => false,
        })
    }

    /// The ACLs that it would store.
    pub(super) fn acls(&self) -> impl Iterator<Item = &[Acl]> {
        self.operations().iter().filter_map(|op| match op {
            Op::Create { acl, .. } | Op::CreateIfNotExists { acl, .. } | Op::SetAcl { acl, .. } => {
                Some(&acl[..])
            }
            Op::SetData { .. }
            | Op::Delete { .. }
            | Op::Check { .. }
            | Op::Require { .. }
            | Op::RaiseCounter { .. }
            | Op::CheckNotExists { .. }
            | Op::RemoveRecursive { .. }
            | Op::Invalid => None,
        })
    }

    pub(super) fn growth(&self, tree: &Tree) -> Growth {
        let mut growth = Growth::default();
        for op in self.operations() {
            growth.add(op, tree);
        }
        growth
    }

    /// The bytes of znode data in it.
    pub(super) fn data_len(&self) -> usize {
        self.operations().iter().map(Op::data_len).sum()
    }

    /// The client's sequence number, if the write is safe to retry.
    pub(super) const fn once(&self) -> Option<u64> {
        match self {
            Self::Once(once) => Some(once.number),
            _ => None,
        }
    }

    pub(super) const fn closes_session(&self) -> bool {
        matches!(self, Self::Close)
    }

    /// Whether a create asks for its parent's ACL.
    pub(super) fn inherits(&self) -> bool {
        self.operations().iter().any(inherits)
    }

    /// Leaves the choice of ACLs to the state machine. Returns whether the write needs version 5 of
    /// commands, for that or for a condition.
    pub(super) fn leave_acls_to_log(&mut self) -> bool {
        let mut is_needed = false;
        for op in self.operations_mut() {
            is_needed |= match op {
                // The log has only one spelling.
                Op::Create { acl, .. } if Acl::is_inherited(acl) => {
                    if acl.len() > 1 {
                        *acl = Acl::inherited();
                    }
                    true
                }
                Op::Create { acl, .. } => Acl::source(acl).is_some(),
                op => op.needs_level_7(),
            };
        }
        is_needed
    }

    /// Why no command can hold it, if none can.
    pub(super) fn check_encoding(&self, inherits: bool) -> Result<(), Failure> {
        if !inherits && self.needs_level_7() {
            Err(RefusalCause::OldLevel.into())
        } else if (inherits || self.once().is_some()) && self.has_extension() {
            Err(Error::Unimplemented.into())
        } else {
            Ok(())
        }
    }

    /// The command for this session, epoch and number. `room` is spare memory.
    pub(super) fn encode(
        &self,
        id: (SessionId, Index, u64),
        ids: &Identities,
        inherits: bool,
        room: &mut BytesMut,
    ) -> Bytes {
        if !self.has_extension() {
            return wire::encode_write(id, ids.encoded(), self, inherits, room);
        }
        let (session, epoch, number) = id;
        wire::encode_log_command(&LogCommand::Write {
            session,
            epoch,
            number,
            ids: ids.all().to_vec(),
            request: self.clone(),
            inherits,
        })
    }
}

pub(super) fn inherits(op: &Op) -> bool {
    matches!(op, Op::Create { acl, .. } if Acl::is_inherited(acl))
}
