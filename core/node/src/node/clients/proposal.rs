//! What a node must know about a client's write to check its limits and turn it into a command.

use bytes::{Bytes, BytesMut};

use super::tree_limit::Growth;
use crate::base::id::{Index, SessionId};
use crate::node::access::Identities;
use crate::request::{Acl, Op};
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

    /// Whether the log of a cluster at this feature level can hold it. No level has a stored form
    /// for an extension in a `Once`.
    pub(super) fn is_supported_at(&self, _level: u32) -> bool {
        self.once().is_none() || !self.has_extension()
    }

    /// The command for this session, epoch and number. `room` is spare memory.
    pub(super) fn encode(
        &self,
        id: (SessionId, Index, u64),
        ids: &Identities,
        room: &mut BytesMut,
    ) -> Bytes {
        if !self.has_extension() {
            return wire::encode_write(id, ids.encoded(), self, room);
        }
        let (session, epoch, number) = id;
        wire::encode_log_command(&LogCommand::Write {
            session,
            epoch,
            number,
            ids: ids.all().to_vec(),
            request: self.clone(),
        })
    }
}
