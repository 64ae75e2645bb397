//! Changes many znodes in pipelined transactions. A session can keep the reply to each, so the
//! client may repeat them on a new connection.

use alloc::string::String;
use alloc::vec::Vec;

use super::SubtreeEvent;
use super::escapes::Escapes;
use super::round::Round;
use crate::client::Outcome;
use crate::recipe::requests::{Answer, answer, first_failure, is_too_large, next_batch_bytes};
use crate::recipe::steps::Out;
use crate::request::{Acl, Error, Op, Request, Response};
use crate::service::path::parent;

/// The most transactions in flight.
const TRANSACTIONS: usize = 16;
/// The most bytes of one transaction.
const BATCH_BYTES: usize = 128 << 10;

/// What to do with every znode of a subtree.
#[derive(Clone, Debug)]
pub enum Edit {
    /// Deletes it, with at most this many znodes per transaction.
    Delete(usize),
    /// Replaces its ACL.
    SetAcl(Vec<Acl>),
}

impl Edit {
    /// Deletes it, in transactions of the usual size.
    pub const DELETE: Self = Self::Delete(1_000);

    fn op(&self, path: String) -> Op {
        match self {
            Self::Delete(_) => Op::delete(path, -1),
            Self::SetAcl(acl) => Op::SetAcl {
                path,
                acl: acl.clone(),
                version: -1,
            },
        }
    }

    /// The approximate encoded length of the operation.
    fn bytes(&self, path: &str) -> usize {
        let of_entry = |entry: &Acl| entry.scheme.len() + entry.id.len() + 4;
        match self {
            Self::Delete(_) => path.len() + 4,
            Self::SetAcl(acl) => path.len() + 4 + acl.iter().map(of_entry).sum::<usize>(),
        }
    }

    /// The most operations per transaction. Their results must fit into the small reply cache.
    fn batch(&self) -> usize {
        match self {
            Self::Delete(batch) => (*batch).clamp(1, 4_000),
            Self::SetAcl(_) => 300,
        }
    }
}

#[derive(Clone, Debug)]
pub(super) struct Editor {
    edit: Edit,
    /// The paths that are left, the next one last.
    paths: Vec<String>,
    batch: usize,
    /// The bytes of the longest transaction that has succeeded.
    accepted: usize,
    round: Round<Vec<String>>,
}

impl Editor {
    /// Starts with the last of these paths.
    pub(super) fn start(edit: Edit, paths: Vec<String>, out: &mut Out<SubtreeEvent>) -> Self {
        let mut editor = Self {
            batch: edit.batch(),
            edit,
            paths,
            accepted: 0,
            round: Round::new(),
        };
        editor.ask(out);
        editor
    }

    fn ask(&mut self, out: &mut Out<SubtreeEvent>) {
        let most = next_batch_bytes(self.accepted, BATCH_BYTES);
        while self.round.len() < TRANSACTIONS && !self.paths.is_empty() {
            let (mut paths, mut bytes) = (Vec::new(), 0);
            while paths.len() < self.batch
                && let Some(path) = self
                    .paths
                    .pop_if(|path| bytes == 0 || bytes + self.edit.bytes(path) <= most)
            {
                bytes += self.edit.bytes(&path);
                paths.push(path);
            }
            let ops = paths.iter().map(|path| self.edit.op(path.clone()));
            let request = Request::Multi(ops.collect());
            self.round.ask(paths, request, out);
        }
    }

    /// Takes an outcome. Returns the result once all paths are done, or a transaction has failed.
    pub(super) fn answered(
        &mut self,
        id: u64,
        outcome: &Outcome,
        escapes: &mut Escapes,
        out: &mut Out<SubtreeEvent>,
    ) -> Option<Result<(), (Error, String)>> {
        let (mut again, mut failure) = (Vec::new(), None);
        for (mut paths, outcome) in self.round.answered(id, outcome)? {
            let (position, error) = match answer(&outcome) {
                Answer::Yes(Response::Multi(results)) => match first_failure(results) {
                    Some(failed) => failed,
                    None => {
                        let bytes = paths.iter().map(|path| self.edit.bytes(path)).sum();
                        self.accepted = self.accepted.max(bytes);
                        for (path, result) in paths.iter().zip(results) {
                            if let Ok(Response::Stat(stat)) = result {
                                escapes.note_set(path, stat.pzxid);
                            }
                        }
                        if let Outcome::Answered(reply) = outcome {
                            out.emit(SubtreeEvent::Changed(reply));
                        }
                        continue;
                    }
                },
                Answer::No(error) if is_too_large(error) && paths.len() > 1 => {
                    self.batch = self.batch.min(paths.len().div_ceil(4));
                    again.append(&mut paths);
                    continue;
                }
                Answer::No(error) => (0, error),
                Answer::Yes(_) => (0, Error::Unimplemented),
                Answer::Not | Answer::Unknown => (0, Error::OutcomeUnknown),
            };
            let path = paths.remove(position.min(paths.len() - 1));
            match (&self.edit, error) {
                // Another client has deleted it.
                (Edit::SetAcl(_), Error::NoNode) => again.append(&mut paths),
                // Its children are in a transaction that will be repeated.
                (_, Error::NotEmpty) if !again.is_empty() => {
                    paths.insert(position.min(paths.len()), path);
                    again.append(&mut paths);
                }
                // The permission to delete comes from the parent's ACL.
                (Edit::Delete(_), Error::NoAuth) => {
                    failure = failure.or(Some((error, parent(&path).into())));
                }
                _ => failure = failure.or(Some((error, path))),
            }
        }
        if let Some(failure) = failure {
            return Some(Err(failure));
        }
        self.paths.extend(again.into_iter().rev());
        self.ask(out);
        (self.round.len() == 0).then_some(Ok(()))
    }
}
