//! `otterkeeper flight save`: gathers the flight recordings of all members into one file, for the
//! page.

use core::time::Duration;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::anyhow;
use axum::http::Request;
use otterkeeper_node::flight::collection::Collection;
use otterkeeper_node::wire::format::FLIGHT;
use otterkeeper_server::diagnosis::answers::Answer;
use tokio::time::timeout;

use super::admin::survey::survey;
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::progress::progress;
use crate::cli::console::terminal::print_error;
use crate::cli::console::whole_file::Output;
use crate::cli::remote::administrator::Administrator;
use crate::cli::remote::http::{NoStream, next_part, stream};

/// A member that sends nothing for this time counts as down.
const LIMIT: Duration = Duration::from_secs(20);

/// Save the members' flight recordings: the last few minutes of elections, messages and indexes.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Collect the recordings of all reachable members into one file that the web page can open.
    Save(Box<Save>),
}

#[derive(clap::Args)]
struct Save {
    /// File to write, which must not exist yet, or - for standard output.
    #[arg(value_name = "FILE")]
    file: PathBuf,
    /// Include one member's snapshot and log so that the web page can replay them. The file then
    /// contains the same data as a backup.
    #[arg(long)]
    with_data: bool,
    #[command(flatten)]
    administrator: Administrator,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let Command::Save(args) = &args.command;
    let mut output = Output::open(&args.file)?;
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let (saved, silent) = runtime.block_on(gather(args));
    for (server, why) in &silent {
        print_error(&format!("cannot get a recording from {server}: {why}"));
    }
    if saved.members.is_empty() {
        return Ok(ExitCode::from(UNREACHABLE));
    }
    let lines = saved.members.iter();
    let lines = lines.map(|(id, span)| format!("member {id}: the last {} s", span.as_ms() / 1_000));
    output.write(&saved.bytes)?;
    output.finish(&lines.collect::<Vec<_>>().join("\n"))?;
    Ok(ExitCode::SUCCESS)
}

/// Asks all members. Returns the recordings, and why the others gave none.
async fn gather(args: &Save) -> (Collection, Vec<(String, String)>) {
    let answers = survey(&args.administrator.servers).await;
    // The leader has the most complete log.
    let mut members: Vec<(&String, Option<bool>)> = answers
        .iter()
        .map(|(server, answer)| (server, answer.as_ref().ok().map(Answer::leads)))
        .collect();
    members.sort_by_key(|(_, leads)| *leads != Some(true));
    let (mut saved, mut silent) = (Collection::default(), Vec::new());
    let mut wants_data = args.with_data;
    for (server, _) in members {
        if let Err(why)
        | Ok(Answer {
            relayed: Some(why), ..
        }) = &answers[server]
        {
            silent.push((server.clone(), why.to_string()));
            continue;
        }
        let answer = recording_of(args, server, wants_data).await;
        let damaged = |error| anyhow!(FLIGHT.describe(error));
        match answer.and_then(|bytes| saved.add(&bytes).map_err(damaged)) {
            Ok(()) => wants_data = false,
            Err(why) => silent.push((server.clone(), format!("{why:#}"))),
        }
    }
    (saved, silent)
}

/// The answer of one member.
async fn recording_of(args: &Save, server: &str, with_data: bool) -> anyhow::Result<Vec<u8>> {
    let path = if with_data {
        "/api/v1/flight?data"
    } else {
        "/api/v1/flight"
    };
    let users = args.administrator.users();
    let request = stream(
        &args.administrator.servers.access,
        server,
        Request::get(path),
        users,
    );
    let late = || anyhow!("timed out waiting for a reply");
    let answer = timeout(LIMIT, request).await.map_err(|_| late())?;
    let mut body = answer.map_err(|no| match no {
        NoStream::Lost(why) => anyhow!(why),
        NoStream::Refused { message, .. } => anyhow!(message),
    })?;
    let bar = progress(None, "bytes saved");
    let mut bytes = Vec::new();
    while let Some(part) = timeout(LIMIT, next_part(&mut body))
        .await
        .map_err(|_| late())?
    {
        let part = part?;
        bytes.extend_from_slice(&part);
        bar.inc(part.len() as u64);
    }
    bar.finish_and_clear();
    Ok(bytes)
}
