//! The znodes of an import, and the transactions that create them.

use std::collections::{HashMap, HashSet};

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Acl, Error, Op, Read, ReadKind, Request, Response, Stat};
use otterkeeper_node::service::path;
use otterkeeper_server::os::quoting::inline;
use otterkeeper_server::storage::export_format::{ZnodeLine, children_created};
use serde::Serialize;
use serde_json::json;

use super::{Existing, Import};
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
/// How often a transaction is prepared, if other clients keep creating or deleting its znodes.
const ATTEMPTS: usize = 10;

/// What the import has done so far.
#[derive(Default)]
pub(super) struct Progress {
    pub(super) tally: Tally,
    /// The zxids of the transactions that have created znodes.
    pub(super) zxids: HashSet<Index>,
    /// The counters that are still to be restored, with their values if nobody else has used them.
    pub(super) low_counters: HashMap<String, u32>,
    /// Of the parents that were created again, the one with the highest counter in the file.
    pub(super) recreated: Option<(u32, String)>,
}

/// Result of the import, also as JSON.
#[derive(Default, Serialize)]
pub(super) struct Tally {
    pub(super) made: u64,
    pub(super) overwritten: u64,
    pub(super) kept: u64,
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
    /// Counters that another client may have used before they were restored.
    pub(super) counters_late: u64,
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

    fn raise_counter(&self) -> Op {
        let (path, next) = (self.path.clone(), self.line.children_made);
        Op::RaiseCounter { path, next }
    }

    fn create(&self, stat: bool) -> Vec<Op> {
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

/// Znodes that are collected for one transaction.
#[derive(Default)]
pub(super) struct Batch {
    znodes: Vec<Znode>,
    ops: usize,
    bytes: usize,
}

impl Batch {
    pub(super) fn add(&mut self, znode: Znode) {
        let ops = 1 + znode.rewrites() + usize::from(znode.line.children_made > 0);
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

    /// Sends the transaction, and prepares it again if another client has got in its way.
    pub(super) async fn send(
        &mut self,
        session: &Session<'_>,
        import: &Import,
        done: &mut Progress,
    ) -> Result<(), Failure> {
        let Self { znodes, .. } = core::mem::take(self);
        let paths = znodes.iter().map(|znode| &*znode.path);
        let may_exist = |path: &&str| import.existing != Existing::Refuse || *path == "/";
        let paths = Vec::from_iter(paths.filter(may_exist));
        let (mut raises, mut attempts) = (import.raises_counters, 0);
        loop {
            let present = existing(session, &paths).await?;
            let plan = Plan {
                import,
                znodes: &znodes,
                present,
                raises,
            };
            attempts += 1;
            let (op, error) = match commit(session, plan.ops()).await? {
                Ok(zxid) => {
                    done.zxids.extend(zxid);
                    return plan.record(session, done);
                }
                Err(failure) => failure,
            };
            let is_race = matches!(error, Error::NodeExists | Error::NoNode) && !paths.is_empty();
            if matches!(op, Op::RaiseCounter { .. }) && error == Error::NoAuth {
                // The children may yet bring the counter to its value.
                raises = false;
            } else if is_race && attempts < ATTEMPTS {
                // Otherwise, a producer could take the next of these names again and again.
                let behind = plan
                    .behind()
                    .filter(|(znode, _)| raises && plan.stat(znode).is_some());
                let ops = Vec::from_iter(behind.map(|(znode, _)| znode.raise_counter()));
                let count = ops.len() as u64;
                if commit(session, ops).await?.is_ok() {
                    done.tally.counters += count;
                }
            } else {
                let path = op.path().into();
                return Err(Failure::Refused { error, path });
            }
        }
    }
}

/// Runs a transaction. Returns its zxid if it has a create with a Stat, or else what has failed.
async fn commit(
    session: &Session<'_>,
    mut ops: Vec<Op>,
) -> Result<Result<Option<Index>, (Op, Error)>, Failure> {
    let Some(first) = ops.first() else {
        return Ok(Ok(None));
    };
    let response = session
        .call(first.path(), Request::Multi(ops.clone()))
        .await?;
    let Response::Multi(results) = response else {
        return Ok(Ok(None));
    };
    if let Some((at, error)) = first_failure(&results) {
        return Ok(Err((ops.swap_remove(at), error)));
    }
    Ok(Ok(results.iter().find_map(|result| match result {
        Ok(Response::Created { stat, .. }) => Some(stat.as_ref()?.czxid),
        _ => None,
    })))
}

/// One attempt at a batch.
struct Plan<'a> {
    import: &'a Import,
    znodes: &'a [Znode],
    present: HashMap<&'a str, Stat>,
    /// Whether the transaction raises the counters.
    raises: bool,
}

impl Plan<'_> {
    fn stat(&self, znode: &Znode) -> Option<&Stat> {
        self.present.get(&*znode.path)
    }

    /// The znodes whose counters are too low, with their present values.
    fn behind(&self) -> impl Iterator<Item = (&Znode, u32)> {
        let znodes = self.znodes.iter();
        let counters = znodes.map(|znode| (znode, self.stat(znode).map_or(0, children_created)));
        counters.filter(|(znode, counter)| *counter < znode.line.children_made)
    }

    fn ops(&self) -> Vec<Op> {
        let (mut ops, mut is_first) = (Vec::new(), true);
        for znode in self.znodes {
            match (self.stat(znode), self.import.existing) {
                (None, _) => ops.extend(znode.create(core::mem::take(&mut is_first))),
                (Some(_), Existing::Overwrite) => ops.extend(znode.overwrite(-1)),
                // Only `/` gets here, and nobody must have set it.
                (Some(_), Existing::Refuse) if !self.import.keeps_root => {
                    ops.extend(znode.overwrite(0));
                }
                (Some(_), _) => {}
            }
        }
        // They come last, because each create advances a counter too.
        let behind = self.behind().filter(|_| self.raises);
        ops.extend(behind.map(|(znode, _)| znode.raise_counter()));
        ops
    }

    /// Counts what the transaction has done.
    fn record(&self, session: &Session<'_>, done: &mut Progress) -> Result<(), Failure> {
        for (znode, counter) in self.behind() {
            if self.raises {
                done.tally.counters += 1;
            } else {
                done.low_counters.insert(znode.path.clone(), counter);
            }
        }
        for znode in self.znodes {
            let is_reused = |stat| !znode.line.matches(stat).0 && children_created(stat) > 0;
            if znode.line.children_made > 0 && self.stat(znode).is_some_and(is_reused) {
                let parent = Some((znode.line.children_made, znode.path.clone()));
                done.recreated = done.recreated.take().max(parent);
            }
            match (self.stat(znode), self.import.existing) {
                (None, _) => {
                    done.tally.made += 1;
                    done.tally.versions += u64::from(znode.rewrites() > 0);
                    if let Some(counter) = done.low_counters.get_mut(path::parent(&znode.path)) {
                        *counter += 1;
                    }
                }
                (Some(stat), Existing::Keep) => {
                    done.tally.kept += 1;
                    znode.report_kept(session, stat)?;
                }
                (Some(_), _) => done.tally.overwritten += u64::from(!self.import.keeps_root),
            }
        }
        Ok(())
    }
}
