//! `stat`: prints the Stat of a znode.

use otterkeeper_node::request::{Error, ReadKind, Response};

use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::{Freshness, Session};

/// Print a znode's metadata (Stat).
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Wait for the next change, print the event and exit. In the shell, set a one-time watch
    /// instead. The znode need not exist yet.
    #[arg(short = 'w', long)]
    watch: bool,
    #[command(flatten)]
    freshness: Freshness,
    #[arg(value_parser = present_znode)]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let Args {
        watch,
        freshness,
        path,
    } = args;
    match session
        .read_as(ReadKind::Exists, &path, watch, freshness)
        .await
    {
        Ok(Response::Stat(stat)) => session.print_stat(&stat)?,
        Ok(_) => {}
        // The watch is registered even if the znode does not exist.
        Err(failure) if failure.is(Error::NoNode) && watch => {
            session.print(format_args!("{path} does not exist"))?
        }
        Err(failure) => return Err(failure),
    }
    session.await_watch(watch).await
}
