//! What a node must know about a client's write to check its limits and turn it into a command.

use bytes::{Bytes, BytesMut};

use super::tree_limit::Growth;
use crate::base::id::{Index, SessionId};
use crate::node::access::Identities;
use crate::request::{Batch, Op, Operation};
use crate::service::command::{LogCommand, WriteRequest};
use crate::service::tree::Tree;
use crate::wire;

/// A client's write.
pub(super) trait Proposal {
    /// Whether it may leave more data behind than there was before.
    fn stores_data(&self) -> bool;
    fn creates_ephemeral(&self) -> bool;
    fn growth(&self, tree: &Tree) -> Growth;
    /// The bytes of znode data in it.
    fn data_len(&self) -> usize;
    /// The client's sequence number, if the write is safe to retry.
    fn once(&self) -> Option<u64> {
        None
    }
    fn closes_session(&self) -> bool {
        false
    }
    /// A write that the previous release cannot apply must wait for a later feature level.
    fn is_supported_at(&self, _level: u32) -> bool {
        true
    }
    /// The command for this session, epoch and number. `room` is spare memory.
    fn encode(&self, id: (SessionId, Index, u64), ids: &Identities, room: &mut BytesMut) -> Bytes;
}

impl Proposal for WriteRequest {
    fn stores_data(&self) -> bool {
        self.operations().iter().any(stores_data)
    }

    fn creates_ephemeral(&self) -> bool {
        self.operations().iter().any(creates_ephemeral)
    }

    fn growth(&self, tree: &Tree) -> Growth {
        let mut growth = Growth::default();
        for op in self.operations() {
            growth.add(op, tree);
        }
        growth
    }

    fn data_len(&self) -> usize {
        self.operations().iter().map(Op::data_len).sum()
    }

    fn once(&self) -> Option<u64> {
        match self {
            Self::Once(once) => Some(once.number),
            _ => None,
        }
    }

    fn closes_session(&self) -> bool {
        matches!(self, Self::Close)
    }

    fn encode(&self, id: (SessionId, Index, u64), ids: &Identities, room: &mut BytesMut) -> Bytes {
        wire::encode_write(id, ids.encoded(), self, room)
    }
}

impl Proposal for Batch<Operation> {
    fn stores_data(&self) -> bool {
        self.parts().iter().any(|operation| match operation {
            Operation::Standard(op) => stores_data(op),
            Operation::CheckNotExists { .. } | Operation::RemoveRecursive { .. } => false,
            _ => true,
        })
    }

    fn creates_ephemeral(&self) -> bool {
        self.parts().iter().any(|operation| match operation {
            Operation::Standard(op) => creates_ephemeral(op),
            Operation::CreateIfNotExists { mode, .. } => mode.is_ephemeral(),
            _ => false,
        })
    }

    fn growth(&self, tree: &Tree) -> Growth {
        let mut growth = Growth::default();
        for operation in self.parts() {
            match operation {
                Operation::Standard(op) => growth.add(op, tree),
                Operation::CreateIfNotExists {
                    path,
                    data,
                    acl,
                    mode,
                    ..
                } => {
                    growth.create(path, data.as_ref().map_or(0, Bytes::len), acl, *mode, tree);
                }
                _ => {}
            }
        }
        growth
    }

    fn data_len(&self) -> usize {
        let length = |operation: &Operation| match operation {
            Operation::Standard(op) => op.data_len(),
            Operation::CreateIfNotExists { data, .. } => data.as_ref().map_or(0, Bytes::len),
            _ => 0,
        };
        self.parts().iter().map(length).sum()
    }

    fn encode(&self, id: (SessionId, Index, u64), ids: &Identities, _: &mut BytesMut) -> Bytes {
        let (session, epoch, number) = id;
        wire::encode_log_command(&LogCommand::ExtendedWrite {
            session,
            epoch,
            number,
            ids: ids.all().to_vec(),
            operations: self.clone(),
        })
    }
}

fn stores_data(op: &Op) -> bool {
    !matches!(op, Op::Delete { .. } | Op::Check { .. })
}

fn creates_ephemeral(op: &Op) -> bool {
    matches!(op, Op::Create { mode, .. } if mode.is_ephemeral())
}
