//! `sync`: waits until the server has caught up.

use otterkeeper_node::request::Request;

use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Wait until the server has applied everything committed so far.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[arg(value_parser = present_znode, default_value = "/")]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let path = args.path.clone();
    session.request(&args.path, Request::Sync { path }).await?;
    Ok(())
}
