//! The znodes of an import, and the transactions that create them.

use std::collections::HashMap;

use bytes::Bytes;
use otterkeeper_node::request::{Acl, Op, Read, ReadKind, Request, Response, Stat};
use otterkeeper_server::storage::export_format::ZnodeLine;
use serde::Serialize;

use crate::cli::console::failure::Failure;
use crate::cli::remote::{Session, first_failure};

/// Approximate size of one transaction in bytes. A request may have a mebibyte.
pub(super) const BATCH_BYTES: usize = 256 << 10;

/// The maximum number of operations in one transaction.
const BATCH: usize = 1_000;
/// Number of znodes that one request looks up.
pub(super) const LOOKUPS: usize = 500;
/// The highest version that the creating transaction restores by itself.
const REWRITES: usize = 100;

/// Result of the import, also as JSON.
#[derive(Default, Serialize)]
pub(super) struct Tally {
    pub(super) made: u64,
    pub(super) overwritten: u64,
    pub(super) quotas: u64,
    /// Sequence counters that were restored.
    pub(super) counters: u64,
    /// Znodes whose versions were restored.
    pub(super) versions: u64,
    /// Ephemeral znodes, which were skipped.
    pub(super) ephemeral: u64,
    /// Znodes below `/zookeeper`, which were skipped because the tree goes elsewhere.
    pub(super) of_system: u64,
    /// Counters that could not be restored, because they are too far ahead or the ACL does not
    /// permit it.
    pub(super) counters_lost: u64,
    /// Znodes whose versions could not be restored, for the same reasons.
    pub(super) versions_lost: u64,
    /// TTL znodes that existed with another type or TTL, which they keep.
    pub(super) ttls_lost: u64,
}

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
    fn rewrites(&self) -> usize {
        let ZnodeLine { version, acl, .. } = &*self.line;
        match usize::try_from(*version) {
            Ok(version) if version <= REWRITES && *acl == [Acl::open()] => version,
            _ => 0,
        }
    }

    fn create(&self) -> Vec<Op> {
        let create = |data| Op::Create {
            path: self.path.clone(),
            data,
            acl: self.line.acl.clone(),
            mode: self.line.mode(),
            stat: false,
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
    fn overwrite(&self, version: i32) -> Vec<Op> {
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
            if let Ok(Response::Stat(stat)) = result {
                found.insert(*path, stat);
            }
        }
    }
    Ok(found)
}

/// Znodes that are collected for one transaction.
#[derive(Default)]
pub(super) struct Batch {
    znodes: Vec<Znode>,
    ops: usize,
    bytes: usize,
}

impl Batch {
    pub(super) fn add(&mut self, znode: Znode) {
        let ops = 1 + znode.rewrites();
        self.ops += ops;
        self.bytes += znode.weight() + ops * (32 + znode.path.len());
        self.znodes.push(znode);
    }

    pub(super) const fn len(&self) -> u64 {
        self.znodes.len() as u64
    }

    pub(super) const fn is_full(&self) -> bool {
        BATCH <= self.ops || BATCH_BYTES <= self.bytes
    }

    /// Sends the transaction. With `overwrite`, some of the znodes may exist. Without it, only
    /// the root may, and nobody must have set it.
    pub(super) async fn send(
        &mut self,
        session: &Session<'_>,
        overwrite: bool,
        tally: &mut Tally,
    ) -> Result<(), Failure> {
        let Self { znodes, .. } = core::mem::take(self);
        let Some(first) = znodes.first() else {
            return Ok(());
        };
        let present = if overwrite {
            let paths: Vec<&str> = znodes.iter().map(|znode| &*znode.path).collect();
            existing(session, &paths).await?
        } else {
            HashMap::from([("/", Stat::default())])
        };
        let (mut ops, mut overwritten) = (Vec::new(), 0);
        for znode in &znodes {
            if present.contains_key(&*znode.path) {
                overwritten += 1;
                ops.extend(znode.overwrite(if overwrite { -1 } else { 0 }));
            } else {
                ops.extend(znode.create());
            }
        }
        let paths: Vec<String> = ops.iter().map(|op| op.path().to_owned()).collect();
        if let Response::Multi(results) = session.call(&first.path, Request::Multi(ops)).await?
            && let Some((at, error)) = first_failure(&results)
            && let Some(path) = paths.get(at)
        {
            let path = path.clone();
            return Err(Failure::Refused { error, path });
        }
        let is_new = |znode: &&Znode| !present.contains_key(&*znode.path);
        let restored = |znode: &&Znode| 0 < znode.rewrites();
        tally.versions += znodes.iter().filter(is_new).filter(restored).count() as u64;
        tally.made += znodes.len() as u64 - overwritten;
        tally.overwritten += overwritten;
        Ok(())
    }
}
