//! `delete` and `deleteall`: delete a znode, or a whole subtree.

use otterkeeper_client::internal::Edit;
use otterkeeper_node::request::{Error, Op};
use serde_json::json;

use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;
use crate::cli::remote::listing::{all_paths, edit_subtree};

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
    #[arg(short = 'b', long, value_name = "N", default_value_t = 1_000, value_parser = clap::value_parser!(u32).range(1..=10_000))]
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
    let outcome = if args.recursive {
        delete_all(session, &args.path, Edit::DELETE).await
    } else {
        session.change(args.op()).await.map(drop)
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
        return delete_all(session, &path, Edit::Delete(batch as usize)).await;
    }
    let paths = all_paths(session, &path).await?;
    session.print_each(
        paths.iter().rev(),
        |path| path,
        |path| json!({ "path": path }),
    )
}

async fn delete_all(session: &mut Session<'_>, path: &str, edit: Edit) -> Result<(), Failure> {
    if path == "/" {
        return Err(Failure::Usage(
            "the root / cannot be deleted; specify a path under it".into(),
        ));
    }
    edit_subtree(session, path, edit, |session, reply| {
        session.answered(path, &reply).map(drop)
    })
    .await
}
