//! `otterkeeper queue list`: a queue's entries, which of them are claimed, and how many there are.

use std::collections::HashSet;
use std::process::ExitCode;

use bytes::Bytes;
use otterkeeper_node::request::{Error, Listed, ReadKind, Response};
use serde_json::json;

use crate::cli::args::payload::{in_json, shown};
use crate::cli::console::failure::Failure;
use crate::cli::coordination::lock::place;
use crate::cli::remote::listing::children;
use crate::cli::remote::{Remote, Session};

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    remote: Remote,
    /// Mark each entry as claimed or waiting, and end with the total. This is the default on a
    /// terminal.
    #[arg(short, long)]
    long: bool,
    /// Print only the number of entries.
    #[arg(long, conflicts_with = "long")]
    count: bool,
    /// Queue name (under /queues) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
    path: String,
}

pub(super) fn run(args: Args) -> anyhow::Result<ExitCode> {
    args.remote.for_listing().run(async |session| {
        if args.count {
            count(session, &args.path).await
        } else {
            list(session, &args.path, args.long || session.shows_text()).await
        }
    })
}

async fn count(session: &Session<'_>, path: &str) -> Result<(), Failure> {
    let parent = session
        .look_up(ReadKind::Exists, &format!("{path}/entries"))
        .await;
    match parent.map_err(|failure| blame_queue(failure, path))? {
        Response::Stat(stat) => {
            session.print_or_json(stat.num_children, &json!({ "total": stat.num_children }))
        }
        _ => Ok(()),
    }
}

async fn list(session: &Session<'_>, path: &str, is_long: bool) -> Result<(), Failure> {
    let entries = entries(session, path, usize::MAX).await?;
    let claims = match children(session, &format!("{path}/taken"), false, usize::MAX).await {
        Ok(claims) => Some(HashSet::from_iter(
            claims.into_iter().map(|claim| claim.name),
        )),
        Err(failure) if failure.is(Error::NoNode) => Some(HashSet::<String>::new()),
        // A client that may read only the entries can still list them.
        Err(Failure::Refused { .. }) => None,
        Err(failure) => return Err(failure),
    };
    let mut claimed = 0;
    for (name, data) in &entries {
        let is_claimed = claims.as_ref().map(|claims| claims.contains(name));
        claimed += usize::from(is_claimed == Some(true));
        let mark = match is_claimed.filter(|_| is_long) {
            Some(true) => "claimed ",
            Some(false) => "waiting ",
            None => "",
        };
        let json = json!({ "name": name, "data": in_json(data), "claimed": is_claimed });
        session.print_or_json(format_args!("{name} {mark}{}", shown(data)), &json)?;
    }
    if is_long {
        let (total, claimed) = (entries.len(), claims.map(|_| claimed));
        let detail = claimed.map_or("claims unreadable".into(), |count| {
            format!("{count} claimed")
        });
        let json = json!({ "total": total, "claimed": claimed });
        session.print_or_json(format_args!("-- {total} in total, {detail}"), &json)?;
    }
    Ok(())
}

/// The names and data of the first entries, in the order in which they are taken.
pub(super) async fn entries(
    session: &Session<'_>,
    path: &str,
    count: usize,
) -> Result<Vec<(String, Bytes)>, Failure> {
    let listed = children(session, &format!("{path}/entries"), true, count).await;
    let listed = listed.map_err(|failure| blame_queue(failure, path))?;
    let entry = |znode: Listed| (znode.name, znode.data.unwrap_or_default());
    Ok(listed.into_iter().map(entry).collect())
}

/// Makes a refusal name the queue, which the user knows, instead of a znode below it.
fn blame_queue(failure: Failure, path: &str) -> Failure {
    match failure {
        Failure::Refused { error, .. } => Failure::Refused {
            error,
            path: path.to_owned(),
        },
        failure => failure,
    }
}
