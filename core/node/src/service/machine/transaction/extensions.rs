//! Methods of [`Transaction`] for the operations that ZooKeeper lacks. They fail and succeed as in
//! ClickHouse Keeper.

use alloc::string::String;
use alloc::vec::Vec;

use super::Transaction;
use crate::request::{Acl, CreateMode, Error, Response};
use crate::service::path;
use crate::service::znode_write::AskedAcl;

/// Limit on the znodes that the recursive removals of one transaction delete. A short request could
/// otherwise hold up every member for seconds. All members must agree on it, so changing it needs a
/// new feature level.
pub(in crate::service::machine) const MAX_REMOVED: u32 = 100_000;

impl Transaction<'_> {
    pub(super) fn create_if_not_exists(
        &mut self,
        path: &str,
        data: Option<&[u8]>,
        acl: &AskedAcl<'_>,
        mode: CreateMode,
        stat: bool,
    ) -> Result<Response, Error> {
        if mode.is_sequential() {
            return Err(Error::BadArguments);
        }
        match self.create(path, data, acl, mode, stat) {
            Err(Error::NodeExists) => Ok(Response::Created {
                path: path.into(),
                stat: None,
            }),
            result => result,
        }
    }

    pub(super) fn check_not_exists(&self, path: &str, version: i32) -> Result<Response, Error> {
        match self.check(path, version) {
            Ok(()) => Err(Error::NodeExists),
            Err(Error::NoNode | Error::BadVersion) => Ok(Response::Checked),
            Err(error) => Err(error),
        }
    }

    /// Deletes a subtree of at most `limit` znodes, children first, and returns how many it had.
    pub(super) fn remove_subtree(&mut self, root: &str, limit: u32) -> Result<u32, Error> {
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
