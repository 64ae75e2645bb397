//! `ls` and `getAllChildrenNumber`: list the children of a znode, and count everything below it.

use core::time::Duration;
use std::time::UNIX_EPOCH;

use otterkeeper_node::base::id::SessionId;
use otterkeeper_node::request::{Error, Listed, ReadKind, Response};
use serde_json::json;

use crate::cli::args::values::present_znode;
use crate::cli::console::failure::Failure;
use crate::cli::remote::listing::{children_as, subtree, whole};
use crate::cli::remote::{Freshness, Session};

/// List a znode's children, one per line.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Also print the znode's metadata (Stat).
    #[arg(short = 's', long)]
    stat: bool,
    /// Wait for the list of children to change, print the event and exit. In the shell, set a
    /// one-time watch instead.
    #[arg(short = 'w', long)]
    watch: bool,
    /// List the whole subtree, with full paths.
    #[arg(short = 'R', long, conflicts_with_all = ["stat", "watch"])]
    recursive: bool,
    /// Show each child's data size, version and modification time.
    #[arg(short = 'l', long, conflicts_with_all = ["stat", "watch", "recursive"])]
    long: bool,
    #[command(flatten)]
    freshness: Freshness,
    #[arg(value_parser = present_znode, default_value = "/")]
    path: String,
}

/// Count all descendants of a znode.
#[derive(clap::Args)]
pub(crate) struct CountArgs {
    #[arg(value_parser = present_znode)]
    path: String,
}

pub(crate) async fn run(args: Args, session: &mut Session<'_>) -> Result<(), Failure> {
    if args.recursive {
        let found = subtree(session, &args.path, whole(session, args.freshness)).await?;
        session.print_each(
            &found,
            |znode| &znode.path,
            |znode| json!({ "path": znode.path }),
        )?;
        let mut outcome = Ok(());
        for znode in found.iter().filter(|znode| znode.is_closed) {
            let why = session.explain(Error::NoAuth, &znode.path);
            outcome = Err(session.refuse(Error::NoAuth, &why));
        }
        return outcome;
    }
    if args.long {
        let children = children_as(session, &args.path, false, usize::MAX, args.freshness).await?;
        return session.print_each(&children, line, in_json);
    }
    let read = session.read_as(ReadKind::Children, &args.path, args.watch, args.freshness);
    if let Response::Children { names, stat } = read.await? {
        if !names.is_empty() {
            session.print(names.join("\n"))?;
        }
        if args.stat {
            session.print_stat(&stat)?;
        }
    }
    session.await_watch(args.watch).await
}

/// A child and its metadata, in columns.
fn line(child: &Listed) -> String {
    let stat = &child.stat;
    let changed = UNIX_EPOCH + Duration::from_millis(stat.mtime_ms);
    let kind = match stat.ephemeral_owner {
        SessionId(0) => "",
        _ => "  (ephemeral)",
    };
    format!(
        "{:>9} B  version {:<5} {}  {}{kind}",
        stat.data_length,
        stat.version,
        humantime::format_rfc3339_seconds(changed),
        child.name
    )
}

fn in_json(child: &Listed) -> serde_json::Value {
    let stat = &child.stat;
    json!({
        "name": child.name,
        "data_length": stat.data_length,
        "version": stat.version,
        "mtime_ms": stat.mtime_ms,
        "num_children": stat.num_children,
        "ephemeral_owner": stat.ephemeral_owner.0.to_string(),
    })
}

pub(crate) async fn run_count(args: CountArgs, session: &mut Session<'_>) -> Result<(), Failure> {
    let read = session.read(ReadKind::Descendants, &args.path, false);
    if let Response::Count(count) = read.await? {
        session.print(count)?;
    }
    Ok(())
}
