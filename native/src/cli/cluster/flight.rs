//! `otterkeeper flight save`: gathers the flight recordings of all members into one file, for the page.

use core::time::Duration;
use std::io::Write;
use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::anyhow;
use axum::http::Request;
use otterkeeper_node::base::time::Time;
use otterkeeper_node::flight::wire::{Pieces, Records, begin};
use otterkeeper_node::flight::{Piece, Recorder};
use otterkeeper_node::wire::format::FLIGHT;
use tokio::time::timeout;

use super::admin::survey::{Answer, survey};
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
    /// Include one member's snapshot and log so that the web page can replay them. The file then contains the same
    /// data as a backup.
    #[arg(long)]
    with_data: bool,
    #[command(flatten)]
    administrator: Administrator,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let Command::Save(args) = &args.command;
    let mut output = Output::open(&args.file)?;
    let mut bytes = Vec::new();
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let (saved, silent) = runtime.block_on(gather(args, &mut bytes))?;
    for (server, why) in &silent {
        print_error(&format!("cannot get a recording from {server}: {why}"));
    }
    if saved.is_empty() {
        return Ok(ExitCode::from(UNREACHABLE));
    }
    let lines = saved.iter().map(|Saved { recorder, first }| {
        let seconds = recorder.saved.since(*first).as_ms() / 1_000;
        format!("member {}: the last {seconds} s", recorder.id)
    });
    output.write(&bytes)?;
    output.finish(&lines.collect::<Vec<_>>().join("\n"))?;
    Ok(ExitCode::SUCCESS)
}

/// A recording that was saved.
struct Saved {
    recorder: Recorder,
    /// The time of its first record.
    first: Time,
}

/// Asks all members, and writes what they answer. Returns the recordings, and why the others gave none.
async fn gather(
    args: &Save,
    out: &mut impl Write,
) -> anyhow::Result<(Vec<Saved>, Vec<(String, String)>)> {
    let answers = survey(&args.administrator.servers).await;
    // The leader has the most of the log.
    let mut members: Vec<(&String, Option<bool>)> = answers
        .iter()
        .map(|(server, answer)| (server, answer.as_ref().ok().map(Answer::leads)))
        .collect();
    members.sort_by_key(|(_, leads)| *leads != Some(true));
    let (mut saved, mut silent) = (Vec::new(), Vec::new());
    let mut wants_data = args.with_data;
    out.write_all(&begin())?;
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
        match answer.and_then(|bytes| Ok((check(&bytes)?, bytes))) {
            Ok((recording, bytes)) => {
                out.write_all(&bytes[begin().len()..])?;
                saved.push(recording);
                wants_data = false;
            }
            Err(why) => silent.push((server.clone(), format!("{why:#}"))),
        }
    }
    Ok((saved, silent))
}

/// The answer of one member.
async fn recording_of(args: &Save, server: &str, with_data: bool) -> anyhow::Result<Vec<u8>> {
    let path = match with_data {
        true => "/api/v1/flight?data",
        false => "/api/v1/flight",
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

/// Makes sure that an answer is whole.
fn check(bytes: &[u8]) -> anyhow::Result<Saved> {
    let wrong = |error| anyhow!(FLIGHT.describe(error));
    let mut recorder = None;
    let mut first = Time::NEVER;
    let mut is_whole = false;
    for piece in Pieces::new(bytes).map_err(wrong)? {
        let piece = piece.map_err(wrong)?;
        is_whole = piece == Piece::End;
        match piece {
            Piece::Recorder(one) => recorder = Some(one),
            Piece::Rare(block) | Piece::Common(block) => {
                let record = Records::new(&block).next().transpose().map_err(wrong)?;
                first = record.map_or(first, |record| first.min(record.time));
            }
            _ => {}
        }
    }
    match recorder.filter(|_| is_whole) {
        Some(recorder) => Ok(Saved { recorder, first }),
        None => Err(anyhow!("the response was truncated")),
    }
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::base::id::NodeId;
    use otterkeeper_node::base::time::Span;
    use otterkeeper_node::flight::wire::put_piece;

    use super::*;

    #[test]
    fn half_an_answer_is_refused() {
        let recorder = Recorder {
            id: NodeId(1),
            version: "1".to_owned(),
            members: vec![NodeId(1)],
            started: Time(8),
            saved: Time(9),
            election: (Span(1), Span(2)),
            heartbeat: Span(1),
        };
        let mut bytes = begin();
        put_piece(&Piece::Recorder(recorder), &mut bytes);
        let half = bytes.len();
        put_piece(&Piece::End, &mut bytes);
        assert!(check(&bytes).is_ok());
        for end in 0..half + 1 {
            assert!(check(&bytes[..end]).is_err(), "{end}");
        }
    }
}
