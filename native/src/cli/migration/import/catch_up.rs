//! Restores versions, and the counters that could not be raised at once, by changes that leave
//! nothing else behind. Values that are too far ahead, or that the ACL protects, are only counted.

use std::collections::HashSet;

use futures_util::future::{try_join, try_join_all};
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Condition, CreateMode, Error, Op, Request, Stat};
use otterkeeper_node::service::path;
use otterkeeper_server::storage::export_format::{ZnodeLine, children_created};

use super::batch::BATCH_BYTES;
use super::progress::Progress;
use super::znode::{LOOKUPS, Znode, existing, is_hidden};
use super::{Existing, Import};
use crate::cli::console::failure::Failure;
use crate::cli::console::progress::progress;
use crate::cli::remote::Session;

/// Children created and deleted in one transaction to advance a counter.
const STEP: u32 = 1_000;
/// The maximum number of children created for one counter. Ten million take ten thousand
/// transactions.
pub(super) const MOST_MADE: u32 = 10_000_000;
/// The maximum number of writes for one version.
const MOST_SET: i32 = 100_000;

/// Restores the counters and versions of the znodes.
pub(super) async fn catch_up(
    session: &Session<'_>,
    import: &Import,
    done: &mut Progress,
) -> Result<(), Failure> {
    let bar = progress(Some(import.contents.znodes), "counters and versions");
    let Progress {
        tally,
        zxids,
        low_counters,
        ..
    } = done;
    let is_behind = |znode: &Znode| {
        let line = &znode.line;
        low_counters.contains_key(&znode.path) || line.version > 0 || line.acl_version > 0
    };
    let mut behind = import
        .znodes()?
        .inspect(|_| bar.inc(1))
        .filter(|znode| znode.as_ref().map_or(true, is_behind));
    loop {
        let some: Result<Vec<_>, _> = behind.by_ref().take(LOOKUPS).collect();
        let some = some?;
        if some.is_empty() {
            break;
        }
        let paths: Vec<&str> = some.iter().map(|znode| &*znode.path).collect();
        let stats = existing(session, &paths).await?;
        let restored = some.iter().map(|znode| {
            let stat = stats.get(&*znode.path).filter(|stat| !is_hidden(stat));
            try_join(
                count(session, znode, stat, low_counters.get(&znode.path).copied()),
                age(session, (import, zxids), znode, stat),
            )
        });
        for (counter, versions) in try_join_all(restored).await? {
            for (moved, kept, lost) in [
                (counter, &mut tally.counters, &mut tally.counters_lost),
                (versions, &mut tally.versions, &mut tally.versions_lost),
            ] {
                match moved {
                    Moved::No => {}
                    Moved::Yes => *kept += 1,
                    Moved::Late => tally.counters_late += 1,
                    Moved::Lost => *lost += 1,
                }
            }
        }
    }
    bar.finish_and_clear();
    Ok(())
}

/// Outcome for a counter or a version.
enum Moved {
    /// It has reached the old value already.
    No,
    /// It was restored.
    Yes,
    /// It was restored, but another client may have used a lower value.
    Late,
    /// It could not be restored.
    Lost,
}

/// Turns the outcome of a transaction into that of a counter or a version.
fn moved(outcome: Result<(), Failure>) -> Result<Moved, Failure> {
    match outcome {
        Ok(()) => Ok(Moved::Yes),
        Err(Failure::Refused {
            error: Error::NoAuth | Error::QuotaExceeded | Error::BadVersion | Error::NoNode,
            ..
        }) => Ok(Moved::Lost),
        Err(failure) => Err(failure),
    }
}

/// Creates and deletes children until the counter has its old value. It is at `expected`, unless
/// others have created children. There is no `stat` if the znode's ACL hides it.
async fn count(
    session: &Session<'_>,
    znode: &Znode,
    stat: Option<&Stat>,
    expected: Option<u32>,
) -> Result<Moved, Failure> {
    let Some(expected) = expected else {
        return Ok(Moved::No);
    };
    let (path, wanted) = (&*znode.path, znode.line.children_made);
    let created = stat.map_or(expected, children_created);
    let missing = wanted.saturating_sub(created);
    if missing > MOST_MADE {
        return Ok(Moved::Lost);
    }
    if let Moved::Lost = moved(make_and_delete(session, path, missing).await)? {
        return Ok(Moved::Lost);
    }
    let mut is_late = created > expected;
    if missing > 0 {
        let after = existing(session, &[path]).await?;
        is_late |= after.values().any(|stat| children_created(stat) > wanted);
    }
    Ok(match missing {
        _ if is_late => Moved::Late,
        0 => Moved::No,
        _ => Moved::Yes,
    })
}

async fn make_and_delete(session: &Session<'_>, at: &str, mut times: u32) -> Result<(), Failure> {
    let child = format!("{}otterkeeper-import", path::prefix(at));
    while times != 0 {
        let step = times.min(STEP);
        let pair = |_| {
            let create = Op::create(child.clone(), None, CreateMode::Persistent);
            let delete = Op::delete(child.clone(), -1);
            [create, delete]
        };
        let ops: Vec<Op> = (0..step).flat_map(pair).collect();
        session.multi(at, Request::Multi(ops)).await?;
        times -= step;
    }
    Ok(())
}

/// Writes ACL and data again until their versions have the old values.
async fn age(
    session: &Session<'_>,
    (import, zxids): (&Import, &HashSet<Index>),
    znode: &Znode,
    stat: Option<&Stat>,
) -> Result<Moved, Failure> {
    let is_root = znode.path == "/";
    let Some(stat) = stat.filter(|_| !(import.resets_versions || is_root && import.keeps_root))
    else {
        return Ok(Moved::No);
    };
    let is_ours = zxids.contains(&stat.czxid);
    if import.existing == Existing::Keep && !is_ours {
        return Ok(Moved::No);
    }
    let ZnodeLine {
        version,
        acl_version,
        ..
    } = *znode.line;
    let (sets, lists) = (
        version.saturating_sub(stat.version),
        acl_version.saturating_sub(stat.aversion),
    );
    if sets == 0 && lists == 0 {
        return Ok(Moved::No);
    }
    let possible = 0..=MOST_SET;
    // Another client may have changed the znode since the import has written it.
    let is_as_imported = if is_root {
        (stat.version, stat.aversion) == (1, 1)
    } else {
        is_ours && stat.mzxid == stat.czxid && stat.aversion == 0
    };
    if !possible.contains(&sets)
        || !possible.contains(&lists)
        || !(import.existing == Existing::Overwrite || is_as_imported)
    {
        return Ok(Moved::Lost);
    }
    let path = &znode.path;
    // The operations must fit into one request.
    let most = i32::try_from(BATCH_BYTES / znode.weight()).unwrap_or(1);
    let most = most.clamp(1, 500);
    let (mut sets, mut lists) = (sets, lists);
    while 0 < sets || 0 < lists {
        let (of_data, of_list) = (sets.min(500), lists.min(most));
        // Each write names the version before it, so that none replaces another client's.
        let (first_list, first_set) = (acl_version - lists, version - sets);
        let acl_versions = first_list..first_list + of_list;
        let mut ops = vec![Op::require(path, Condition::Czxid(stat.czxid))];
        ops.extend(acl_versions.map(|before| znode.set_acl(before)));
        for before in first_set..first_set + of_data {
            // Only the last write needs the data, because all of them are one transaction.
            let is_last = before == first_set + of_data - 1;
            let data = is_last.then(|| znode.data()).flatten();
            ops.push(Op::set_data(path.clone(), data, before));
        }
        if let Moved::Lost = moved(session.multi(path, Request::Multi(ops)).await)? {
            return Ok(Moved::Lost);
        }
        (sets, lists) = (sets - of_data, lists - of_list);
    }
    Ok(Moved::Yes)
}
