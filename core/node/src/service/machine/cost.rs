//! Estimates how long a command takes to apply.

use super::Machine;
use super::transaction::MAX_REMOVED;
use crate::request::Operation;
use crate::service::command::{LogCommand, WriteRequest};

impl Machine {
    /// The work of a command, where 1 stands for changing a znode in a tree without quotas.
    pub(crate) fn cost(&self, command: &LogCommand) -> u64 {
        self.touched_znodes(command).max(1) * self.cost_per_znode()
    }

    /// With quotas, each change also searches its ancestors for one, and updates the usage.
    pub(crate) const fn cost_per_znode(&self) -> u64 {
        if self.tree.has_quotas() { 4 } else { 1 }
    }

    /// At most how many znodes a command touches. Those of a recursive removal count three times,
    /// because each is also checked and can be undone.
    fn touched_znodes(&self, command: &LogCommand) -> u64 {
        let owned = |session| self.tree.ephemeral_count_of(session) as u64;
        let below = |operation: &Operation| match operation {
            Operation::RemoveRecursive { path, limit } => {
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
            LogCommand::Write { request, .. } => request.operations().len() as u64,
            LogCommand::ExtendedWrite { operations, .. } => {
                let removed: u64 = operations.parts().iter().map(below).sum();
                operations.parts().len() as u64 + removed.min(3 * u64::from(MAX_REMOVED))
            }
            _ => 0,
        }
    }
}
