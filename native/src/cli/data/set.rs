//! `set`: replaces the data of a znode.

use otterkeeper_node::request::{Op, Response};

use crate::cli::args::payload::Source;
use crate::cli::args::values::znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Replace the data of an existing znode.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Print the znode's metadata (Stat) after the change.
    #[arg(short = 's', long)]
    stat: bool,
    /// Replace the data only if its version matches.
    #[arg(short = 'v', long, value_name = "VERSION", default_value_t = -1, allow_negative_numbers = true)]
    version: i32,
    #[command(flatten)]
    pub(crate) source: Source,
    #[arg(value_parser = znode)]
    path: String,
    /// The new data.
    #[arg(required_unless_present = "file", conflicts_with = "file")]
    data: Option<String>,
}

impl Args {
    /// The operation, also for use in a multi.
    pub(crate) fn op(self) -> Result<Op, Failure> {
        Ok(Op::set_data(
            self.path,
            self.source.data(self.data)?,
            self.version,
        ))
    }
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let with_stat = args.stat;
    match session.change(args.op()?).await? {
        Response::Stat(stat) if with_stat => session.print_stat(&stat),
        _ => Ok(()),
    }
}
