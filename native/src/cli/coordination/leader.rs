//! `otterkeeper leader`: shows who leads an election, without taking part in it.

use std::process::ExitCode;

use otterkeeper_client::Leader;
use otterkeeper_node::request::Error;
use otterkeeper_server::os::quoting::without_line_ends;
use serde_json::json;

use super::lock::place;
use crate::cli::console::failure::Failure;
use crate::cli::console::signals::ended;
use crate::cli::remote::{Remote, Session};

/// Print the fencing token and the name of an election's leader.
///
/// Exits with 1 if there is none. For the leader of the servers, run `otterkeeper cluster status`.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: Remote,
    /// Print the leader again after each change, until Ctrl-C.
    #[arg(short, long)]
    follow: bool,
    /// Election name (under /elections) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/elections", text))]
    path: String,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let path = args.path;
    args.remote.for_listing().run(async |session| {
        if args.follow {
            return tokio::select! {
                outcome = ended() => outcome,
                outcome = follow(session, &path) => outcome,
            };
        }
        match session.client.leader(&path).await? {
            None => Err(session.refuse(Error::NoNode, &format!("{path} has no leader"))),
            leader => show(session, leader),
        }
    })
}

async fn follow(session: &mut Session<'_>, path: &str) -> Result<(), Failure> {
    let mut election = session.client.watch_leader(path);
    loop {
        tokio::select! {
            biased;
            leader = election.next_event() => show(session, leader?)?,
            event = session.next() => session.report_connection(&event?),
        }
    }
}

fn show(session: &Session<'_>, leader: Option<Leader>) -> Result<(), Failure> {
    match leader {
        Some(Leader { name, token, .. }) => session.print_or_json(
            format_args!("{token} {}", without_line_ends(&name)),
            &json!({ "token": token.to_string(), "name": name }),
        ),
        None => session.print_or_json("-- no leader", &json!({ "token": null, "name": null })),
    }
}
