//! The transactions that create the znodes of an import.

use std::collections::HashMap;

use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Error, Op, Request, Response, Stat};
use otterkeeper_node::service::path;
use otterkeeper_server::storage::export_format::children_created;

use super::progress::Progress;
use super::znode::{Znode, existing};
use super::{Existing, Import};
use crate::cli::console::failure::Failure;
use crate::cli::remote::{Session, first_failure};

/// Approximate size of one transaction in bytes. A request may have a mebibyte.
pub(super) const BATCH_BYTES: usize = 256 << 10;

/// The maximum number of operations in one transaction.
const BATCH: usize = 1_000;
/// How often a transaction is prepared, if other clients keep creating or deleting its znodes.
const ATTEMPTS: usize = 10;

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
