//! A znode of an import: the operations that write it, and whether it exists.

use std::collections::HashMap;

use bytes::Bytes;
use otterkeeper_node::request::{Acl, Error, Op, Read, ReadKind, Request, Response, Stat};
use otterkeeper_server::os::quoting::inline;
use otterkeeper_server::storage::export_format::ZnodeLine;
use serde_json::json;

use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Number of znodes that one request looks up.
pub(super) const LOOKUPS: usize = 500;
/// The highest version that the creating transaction restores by itself.
const REWRITES: usize = 100;

/// A znode to create.
pub(super) struct Znode {
    pub(super) path: String,
    pub(super) line: Box<ZnodeLine>,
}

impl Znode {
    /// The data; `None` for null.
    pub(super) fn data(&self) -> Option<Bytes> {
        // The check of the file has decoded it before.
        self.line.data().unwrap_or_default().map(Bytes::from)
    }

    /// Approximate size of the znode's operations in bytes.
    pub(super) fn weight(&self) -> usize {
        let acl = self.line.acl.iter();
        let acl = acl.map(|acl| acl.scheme.len() + acl.id.len() + 8);
        let data = self.line.text.as_ref().or(self.line.base64.as_ref());
        128 + 2 * self.path.len() + data.map_or(0, String::len) + acl.sum::<usize>()
    }

    /// How often the transaction that creates the znode writes its data again, which restores the
    /// version. Only an ACL that lets every client write permits that.
    pub(super) fn rewrites(&self) -> usize {
        let ZnodeLine { version, acl, .. } = &*self.line;
        match usize::try_from(*version) {
            Ok(version) if version <= REWRITES && *acl == [Acl::open()] => version,
            _ => 0,
        }
    }

    /// Prints that the znode with this Stat stays as it is.
    pub(super) fn report_kept(&self, session: &Session<'_>, stat: &Stat) -> Result<(), Failure> {
        let state = match self.line.matches(stat) {
            _ if is_hidden(stat) => "unreadable",
            (true, true) => "same data",
            (true, false) => "changed since",
            (false, _) => "created again",
        };
        let text = format!("keeping {} ({state})", inline(&self.path));
        session.print_or_json(text, &json!({ "path": self.path, "kept": state }))
    }

    pub(super) fn raise_counter(&self) -> Op {
        let (path, next) = (self.path.clone(), self.line.children_made);
        Op::RaiseCounter { path, next }
    }

    pub(super) fn create(&self, stat: bool) -> Vec<Op> {
        let create = |data| Op::Create {
            path: self.path.clone(),
            data,
            acl: self.line.acl.clone(),
            mode: self.line.mode(),
            stat,
        };
        match self.rewrites() {
            0 => vec![create(self.data())],
            // Only the last write needs the data, because all of them are one transaction.
            writes => {
                let mut ops = vec![create(None)];
                ops.extend((1..writes).map(|_| self.set(None)));
                ops.push(self.set(self.data()));
                ops
            }
        }
    }

    /// The operations that replace data and ACL of an existing znode, if both have this version.
    pub(super) fn overwrite(&self, version: i32) -> Vec<Op> {
        let set = Op::set_data(self.path.clone(), self.data(), version);
        vec![set, self.set_acl(version)]
    }

    fn set(&self, data: Option<Bytes>) -> Op {
        Op::set_data(self.path.clone(), data, -1)
    }

    pub(super) fn set_acl(&self, version: i32) -> Op {
        Op::SetAcl {
            path: self.path.clone(),
            acl: self.line.acl.clone(),
            version,
        }
    }
}

/// Whether this stands for the Stat of a znode that its ACL hides.
pub(super) fn is_hidden(stat: &Stat) -> bool {
    *stat == Stat::default()
}

/// Looks up which of the paths exist.
pub(super) async fn existing<'a>(
    session: &Session<'_>,
    paths: &[&'a str],
) -> Result<HashMap<&'a str, Stat>, Failure> {
    let read = |path: &&str| Read::new(ReadKind::Exists, *path);
    let mut found = HashMap::new();
    for some in paths.chunks(LOOKUPS) {
        let reads = Request::MultiRead(some.iter().map(read).collect());
        let Response::Multi(results) = session.call("the import", reads).await? else {
            continue;
        };
        for (path, result) in some.iter().zip(results) {
            match result {
                Ok(Response::Stat(stat)) => drop(found.insert(*path, stat)),
                Err(Error::NoAuth) => drop(found.insert(*path, Stat::default())),
                _ => {}
            }
        }
    }
    Ok(found)
}
