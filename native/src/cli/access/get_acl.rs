//! `getAcl` and `acl get`: print the ACL of a znode.

use otterkeeper_node::request::{ReadKind, Response};
use otterkeeper_node::service::acl;
use otterkeeper_server::os::quoting::without_line_ends;

use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Show the ACL of a znode.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also print the znode's metadata (Stat).
    #[arg(short = 's', long)]
    stat: bool,
    #[arg(value_parser = present_znode)]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    let read = session.read(ReadKind::Acl, &args.path, false);
    if let Response::Acl { acl, stat } = read.await? {
        for entry in acl.chunks(1) {
            session.print(without_line_ends(&acl::text(entry)))?;
        }
        if args.stat {
            session.print_stat(&stat)?;
        }
    }
    Ok(())
}
