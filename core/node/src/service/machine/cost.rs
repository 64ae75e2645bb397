//! Finds the commands that are short, but take long to apply.

use super::Machine;
use super::transaction::MAX_REMOVED;
use crate::request::Operation;
use crate::service::command::{LogCommand, WriteRequest};

impl Machine {
    /// At most how many znodes a command deletes without naming them. Those of a recursive removal
    /// count three times, because each is also checked and can be undone.
    pub(crate) fn implied_deletions(&self, command: &LogCommand) -> u64 {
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
            LogCommand::ExtendedWrite { operations, .. } => operations
                .parts()
                .iter()
                .map(below)
                .sum::<u64>()
                .min(3 * u64::from(MAX_REMOVED)),
            _ => 0,
        }
    }
}
