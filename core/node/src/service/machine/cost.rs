//! Estimates how long a command takes to apply.

use super::Machine;
use super::transaction::MAX_REMOVED;
use crate::base::id::SessionId;
use crate::request::Op;
use crate::service::command::{LogCommand, WriteRequest};
use crate::service::path;
use crate::service::znode_write::ZnodeOp;

/// Hashing this many bytes counts as much as changing a znode.
const BYTES_PER_COST: u64 = 16 << 10;
/// The parents of at most this many znodes are looked up, to estimate those of a whole command.
const SAMPLE: usize = 1_000;
/// A command with fewer znodes cannot stall a member, even if their parents are large.
const FEW: usize = 8;

impl Machine {
    /// The work of a command, where 1 stands for changing a znode in a tree without quotas.
    pub(crate) fn cost(&self, command: &LogCommand) -> u64 {
        self.touched_znodes(command).max(1) * self.cost_per_znode()
    }

    /// Like [`Self::cost`], for a write of these operations.
    pub(crate) fn cost_of_ops(&self, ops: &[ZnodeOp<'_>]) -> u64 {
        let touched = self.with_parents(ops.len(), ops.iter().filter_map(ZnodeOp::child));
        touched.max(1) * self.cost_per_znode()
    }

    /// With quotas, each change also searches its ancestors for one, and updates the usage.
    pub(crate) const fn cost_per_znode(&self) -> u64 {
        if self.tree.has_quotas() { 4 } else { 1 }
    }

    /// The work of all hashing so far. A change hashes the whole record, so a child costs as much
    /// as its parent's data.
    pub(crate) const fn hashing_cost(&self) -> u64 {
        self.tree.hashed_bytes() / BYTES_PER_COST
    }

    /// The work of changing `count` znodes. The parent of each of `children` is hashed twice.
    fn with_parents<'a>(&self, count: usize, children: impl Iterator<Item = &'a str>) -> u64 {
        if count < FEW {
            return count as u64;
        }
        let (mut bytes, mut sampled, mut last) = (0, 0, ("", 0));
        for parent in children.take(SAMPLE).map(path::parent) {
            if parent != last.0 {
                let data = self.tree.get(parent).and_then(|it| it.data());
                last = (parent, data.map_or(0, |it| it.len() as u64));
            }
            bytes += 2 * last.1;
            sampled += 1;
        }
        if sampled == SAMPLE {
            bytes = bytes / SAMPLE as u64 * count as u64;
        }
        count as u64 + bytes / BYTES_PER_COST
    }

    /// At most how many znodes a command touches. Those of a recursive removal count three times,
    /// because each is also checked and can be undone.
    fn touched_znodes(&self, command: &LogCommand) -> u64 {
        let owned = |session: SessionId| {
            self.with_parents(
                self.tree.ephemeral_count_of(session),
                self.tree.ephemerals(session),
            )
        };
        let below = |op: &Op| match op {
            Op::RemoveRecursive { path, limit } => {
                3 * self.tree.count_below(path).min((*limit).into())
            }
            _ => 0,
        };
        match command {
            LogCommand::Write {
                session,
                request: WriteRequest::Close,
                ..
            }
            | LogCommand::Open {
                replaces: Some((session, _)),
                ..
            }
            | LogCommand::EndSession {
                session,
                at_once: true,
                ..
            } => owned(*session),
            LogCommand::Expire { sessions, .. } => {
                sessions.iter().map(|it| owned(it.session)).sum()
            }
            LogCommand::Clean { znodes } => znodes.len() as u64,
            LogCommand::Write { request, .. } => {
                let ops = request.operations();
                let removed: u64 = ops.iter().map(below).sum();
                self.with_parents(ops.len(), ops.iter().filter_map(child))
                    + removed.min(3 * u64::from(MAX_REMOVED))
            }
            _ => 0,
        }
    }
}

/// The path of an operation that changes its parent too.
fn child(op: &Op) -> Option<&str> {
    matches!(
        op,
        Op::Create { .. } | Op::CreateIfNotExists { .. } | Op::Delete { .. }
    )
    .then(|| op.path())
}
