//! `whoami`: prints the identities of this client.

use otterkeeper_node::request::{Request, Response};
use otterkeeper_server::os::quoting::without_line_ends;

use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;

/// Print this client's authenticated identities, as used in ACLs.
#[derive(clap::Args)]
pub(crate) struct Args {}

pub(crate) async fn run(Args {}: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if let Response::Identities(ids) = session.request("/", Request::WhoAmI).await? {
        for id in ids {
            session.print(format_args!("{}: {}", id.scheme, without_line_ends(&id.id)))?;
        }
    }
    Ok(())
}
