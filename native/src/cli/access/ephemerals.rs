//! `getEphemerals`: lists ephemeral znodes. In a shell these are those of its session, as in zkCli.
//! A session of one command has none, so outside a shell it shows those of all sessions.

use otterkeeper_client::internal::Walk;
use otterkeeper_node::base::id::SessionId;
use otterkeeper_node::request::{Error, ReadKind, Reply, Response};

use crate::cli::args::values::session_id;
use crate::cli::console::failure::Failure;
use crate::cli::remote::Session;
use crate::cli::remote::listing::subtree;

/// List ephemeral znodes and their session IDs. In the shell, list only the current session's.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Show only the znodes of this session, such as 0x1f or 31.
    #[arg(long, value_name = "ID", value_parser = session_id)]
    session: Option<SessionId>,
    /// Show only znodes whose paths start with this prefix.
    #[arg(default_value = "/")]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if session.is_shell() && args.session.is_none() {
        let read = session.read(ReadKind::Ephemerals, &args.path, false);
        if let Response::Paths(paths) = read.await? {
            for path in paths {
                session.print(path)?;
            }
        }
        return Ok(());
    }
    // The JSON output has the same format as for the session's own znodes, which programs already
    // know.
    let (_, zxid) = session.latest(ReadKind::Exists, "/").await?;
    let mut paths = Vec::new();
    // The prefix may end within a name.
    let (parent, prefix) = args.path.rsplit_once('/').unwrap_or(("", &args.path));
    let parent = if parent.is_empty() { "/" } else { parent };
    let walk = Walk {
        prefix: prefix.into(),
        latest: false,
        ..Walk::ALL
    };
    let found = match subtree(session, parent, walk).await {
        Err(failure) if failure.is(Error::NoNode) => Vec::new(),
        found => found?,
    };
    for znode in found {
        let owner = znode.stat.ephemeral_owner;
        let is_wanted = args.session.is_none_or(|wanted| wanted == owner);
        if owner == SessionId(0) || !is_wanted || !znode.path.starts_with(&args.path) {
            continue;
        }
        session.print(format_args!("{} {:#x}", znode.path, owner.0))?;
        paths.push(znode.path);
    }
    let result = Ok(Response::Paths(paths));
    session.answered(&args.path, &Reply { zxid, result })?;
    Ok(())
}
