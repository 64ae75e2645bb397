//! `delete` and `deleteall`: delete a znode, or a whole subtree.

use otterkeeper_node::request::{Error, Op, Request, Response};

use serde_json::json;

use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::{Session, first_failure};

/// Approximate size of one transaction in bytes. A request may have a mebibyte.
pub(crate) const BATCH_BYTES: usize = 256 << 10;

/// Number of znodes that are deleted in one transaction.
const BATCH: usize = 1_000;

/// Limit on new attempts if other clients change the subtree meanwhile.
const ATTEMPTS: u32 = 10;

/// Delete a znode that has no children.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also delete all descendants, like deleteall.
    #[arg(short = 'r', long, conflicts_with = "version")]
    recursive: bool,
    /// Succeed even if the znode does not exist.
    #[arg(long, alias = "ignore-not-found")]
    ignore_missing: bool,
    /// Delete the znode only if its data version matches.
    #[arg(short = 'v', long, value_name = "VERSION", default_value_t = -1, allow_negative_numbers = true)]
    version: i32,
    #[arg(value_parser = znode)]
    path: String,
}

/// Delete a znode and all its descendants.
#[derive(clap::Args)]
pub(crate) struct AllArgs {
    /// Maximum number of znodes to delete per transaction. Batches are smaller if paths are long.
    #[arg(short = 'b', long, value_name = "N", default_value_t = BATCH as u32, value_parser = clap::value_parser!(u32).range(1..=10_000))]
    batch: u32,
    /// Print the paths that would be deleted, without deleting them.
    #[arg(long)]
    pub(crate) dry_run: bool,
    #[arg(value_parser = znode)]
    path: String,
}

impl Args {
    /// The operation for a multi, in which each line is one change.
    pub(crate) fn single(self) -> Result<Op, Failure> {
        if self.recursive || self.ignore_missing {
            let why = "-r and --ignore-missing cannot be used in a multi, where each line must be a single operation";
            return Err(Failure::Usage(why.into()));
        }
        Ok(self.op())
    }

    fn op(self) -> Op {
        Op::delete(self.path, self.version)
    }
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let ignores_missing = args.ignore_missing;
    let outcome = match args.recursive {
        true => delete_all(session, &args.path, BATCH).await,
        false => session.change(args.op()).await.map(|_| ()),
    };
    match outcome {
        Err(failure) if failure.is(Error::NoNode) && ignores_missing => Ok(()),
        outcome => outcome,
    }
}

pub(crate) async fn run_all(args: AllArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let AllArgs {
        batch,
        dry_run,
        path,
    } = args;
    if !dry_run {
        return delete_all(session, &path, batch as usize).await;
    }
    for path in session.subtree(&path).await?.into_iter().rev() {
        session.print_or_json(&path, &json!({ "path": path }))?;
    }
    Ok(())
}

/// Deletes a znode and everything below it, at most `batch` znodes in one transaction.
async fn delete_all(session: &mut Session<'_>, path: &str, batch: usize) -> Result<(), Failure> {
    if path == "/" {
        return Err(Failure::Usage(
            "the root / cannot be deleted; specify a path under it".into(),
        ));
    }
    let mut attempts = 0;
    loop {
        let mut paths = session.subtree(path).await?;
        // Children are deleted before their parents.
        paths.reverse();
        let mut disturbed = None;
        for paths in batches(&paths, batch) {
            let delete = |path: &String| Op::delete(path.clone(), -1);
            let request = Request::Multi(paths.iter().map(delete).collect());
            if let Response::Multi(results) = session.request(path, request).await?
                && let Some((at, error)) = first_failure(&results)
                && let Some(path) = paths.get(at)
            {
                disturbed = Some((path.clone(), error));
                break;
            }
        }
        match disturbed {
            None => return Ok(()),
            // Another client creates or deletes znodes there. List the subtree again.
            Some((_, Error::NotEmpty | Error::NoNode)) if attempts < ATTEMPTS => attempts += 1,
            Some((path, error)) => return Err(Failure::Refused { error, path }),
        }
    }
}

/// Splits the paths into batches that one request can hold.
fn batches(paths: &[String], count: usize) -> impl Iterator<Item = &[String]> {
    let mut rest = paths;
    core::iter::from_fn(move || {
        let mut bytes = 0;
        let fits = rest.iter().take(count).take_while(|path| {
            bytes += path.len() + 16;
            bytes <= BATCH_BYTES
        });
        // A path that is longer than a batch is deleted alone.
        let length = fits.count().max(1).min(rest.len());
        let (batch, others) = rest.split_at(length);
        rest = others;
        (!batch.is_empty()).then_some(batch)
    })
}

#[cfg(test)]
mod tests {
    use super::{BATCH_BYTES, batches};

    #[test]
    fn batches_are_limited_by_number_and_by_bytes() {
        let sizes = |lengths: &[usize], count| {
            let paths = lengths.iter().map(|length| "x".repeat(*length));
            let paths: Vec<String> = paths.collect();
            let sizes = batches(&paths, count).map(<[String]>::len);
            sizes.collect::<Vec<_>>()
        };
        assert!(sizes(&[], 2).is_empty());
        assert_eq!(sizes(&[1; 5], 2), [2, 2, 1]);
        assert_eq!(sizes(&[BATCH_BYTES / 2; 3], 1_000), [1, 1, 1]);
        assert_eq!(sizes(&[1, 2 * BATCH_BYTES, 1, 1], 1_000), [1, 1, 2]);
        let long = sizes(&[1_200; 1_100], 1_000);
        assert_eq!((long.len(), long.iter().sum()), (6, 1_100));
    }
}
