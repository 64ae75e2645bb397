//! Methods of [`Transaction`] for the operations that ZooKeeper lacks. They fail and succeed as in
//! ClickHouse Keeper.

use alloc::string::String;
use alloc::vec::Vec;

use super::Transaction;
use crate::request::{Acl, Batch, Error, Operation, Response};
use crate::service::path;
use crate::service::znode_write::AskedAcl;

/// Limit on the znodes that the recursive removals of one transaction delete. A short request could otherwise hold up every
/// member for seconds. All members must agree on it, so changing it needs a new feature level.
pub(in crate::service::machine) const MAX_REMOVED: u32 = 100_000;

impl Transaction<'_> {
    /// Runs a write that may contain any operation.
    pub(in crate::service::machine) fn operations(
        self,
        operations: &Batch<Operation>,
    ) -> Result<Response, Error> {
        let mut removable = MAX_REMOVED;
        let mut results = self.all(operations.parts(), |it, operation| {
            it.operation(operation, &mut removable)
        });
        match operations {
            Batch::One(_) => results.remove(0),
            Batch::Multi(_) => Ok(Response::Multi(results)),
        }
    }

    /// Runs one operation. `removable` is what this transaction has left of [`MAX_REMOVED`].
    fn operation(&mut self, operation: &Operation, removable: &mut u32) -> Result<Response, Error> {
        match operation {
            Operation::Standard(op) => self.op(op),
            Operation::CreateIfNotExists {
                path,
                data,
                acl,
                mode,
                stat,
            } if !mode.is_sequential() => {
                match self.create(path, data.as_deref(), &AskedAcl::of(acl), *mode, *stat) {
                    Err(Error::NodeExists) => Ok(Response::Created {
                        path: path.clone(),
                        stat: None,
                    }),
                    result => result,
                }
            }
            Operation::CheckNotExists { path, version } => match self.check(path, *version) {
                Ok(()) => Err(Error::NodeExists),
                Err(Error::NoNode | Error::BadVersion) => Ok(Response::Checked),
                Err(error) => Err(error),
            },
            &Operation::RemoveRecursive { ref path, limit } => {
                *removable -= self.remove_subtree(path, limit.min(*removable))?;
                Ok(Response::Deleted)
            }
            _ => Err(Error::BadArguments),
        }
    }

    /// Deletes a subtree of at most `limit` znodes, children first, and returns how many it had.
    fn remove_subtree(&mut self, root: &str, limit: u32) -> Result<u32, Error> {
        if !path::is_valid(root) || path::is_system(root) {
            return Err(Error::BadArguments);
        }
        if let Ok(parent) = self.facts(path::parent(root)) {
            self.permit(&parent, Acl::DELETE)?;
        }
        let Ok(facts) = self.facts(root) else {
            return Ok(0);
        };
        // Without this permission, a client must not learn the subtree's size.
        self.permit(&facts, Acl::DELETE)?;
        let count = u32::try_from(1 + self.tree.count_below(root)).ok();
        let count = count
            .filter(|count| *count <= limit)
            .ok_or(Error::NotEmpty)?;
        let mut paths = Vec::from([String::from(root)]);
        let mut visited = 0;
        while let Some(path) = paths.get(visited) {
            self.permit(&self.facts(path)?, Acl::DELETE)?;
            let children = self.tree.children(path);
            paths.extend(children.map(|child| child.to_path()));
            visited += 1;
        }
        for path in paths.iter().rev() {
            self.remove(path);
        }
        Ok(count)
    }
}
