//! `otterkeeper watch`: prints the changes of a znode or of a whole subtree, by a persistent watch. After a
//! lost connection, the watch is registered again and reports the changes in between, or that some were
//! missed.

use std::ffi::OsString;
use std::process::{ExitCode, Stdio};

use bytes::Bytes;
use otterkeeper_client::SessionEvent;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::request::{Error, ReadKind, Request, Response, WatchEvent, WatchMode};
use otterkeeper_node::wire::json;
use serde_json::Value;
use tokio::io::AsyncWriteExt;

use crate::cli::args::payload::{in_json, shown};
use crate::cli::args::values::{present_znode, zxid};
use crate::cli::console::failure::Failure;
use crate::cli::console::signals::ended;
use crate::cli::console::terminal::print_error;
use crate::cli::coordination::job::{self, cannot_run};
use crate::cli::remote::{Remote, Session, name};

/// Print changes to a znode's data and children until Ctrl-C.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    remote: Remote,
    /// Also print changes to all descendants, each with its own path.
    #[arg(short = 'r', long, visible_short_alias = 'R')]
    recursive: bool,
    /// Start by replaying the changes after this zxid, taken from earlier output.
    #[arg(long, value_name = "ZXID", value_parser = zxid)]
    since: Option<Index>,
    /// Exit after this many events.
    #[arg(short = 'n', long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    count: Option<u64>,
    /// Also print the znode's data, read after the change.
    #[arg(long, conflicts_with = "command")]
    data: bool,
    /// Path of the znode, which need not exist yet.
    #[arg(value_parser = present_znode)]
    path: String,
    /// Command to run after each change, instead of printing it. It receives the znode's data on standard input, and
    /// the event in the environment variables OTTERKEEPER_EVENT, OTTERKEEPER_PATH and OTTERKEEPER_ZXID.
    #[arg(last = true, value_name = "COMMAND")]
    command: Vec<OsString>,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let Args {
        remote,
        recursive,
        since,
        count,
        data,
        path,
        command,
    } = args;
    let mode = match recursive {
        true => WatchMode::Recursive,
        false => WatchMode::Persistent,
    };
    remote.run(async |session| {
        let mut watch = PersistentWatch {
            path,
            mode,
            since,
            data,
            command,
        };
        tokio::select! {
            outcome = ended() => outcome,
            outcome = watch.follow(session, count.unwrap_or(u64::MAX)) => outcome,
        }
    })
}

struct PersistentWatch {
    path: String,
    mode: WatchMode,
    /// Zxid of the last event that was printed.
    since: Option<Index>,
    /// Whether the data is printed too.
    data: bool,
    /// The command that runs after each change, if there is one.
    command: Vec<OsString>,
}

impl PersistentWatch {
    async fn follow(&mut self, session: &mut Session<'_>, count: u64) -> Result<(), Failure> {
        self.leave(session).await?;
        let absent = match session.look_up(ReadKind::Exists, &self.path).await {
            Ok(_) => "",
            Err(_) => ", which does not exist yet",
        };
        eprintln!(
            "watching {}{absent} on {}",
            self.path,
            session.client.server()
        );
        let mut left = count;
        loop {
            match session.next().await? {
                SessionEvent::Watch(event) => {
                    self.since = Some(event.zxid);
                    self.report(session, &event).await?;
                    left -= 1;
                    if left == 0 {
                        return Ok(());
                    }
                }
                SessionEvent::WatchOverflow { path } => session.print_missed(&path)?,
                // The watch ended with the previous session.
                SessionEvent::Connected { resumed: false, .. } => {
                    eprintln!("opened a new session on {}", session.client.server());
                    self.leave(session).await?;
                }
                event => session.report_connection(&event),
            }
        }
    }

    /// Prints an event, or runs the command.
    async fn report(&self, session: &Session<'_>, event: &WatchEvent) -> Result<(), Failure> {
        if !self.data && self.command.is_empty() {
            return session.print_event(event);
        }
        let data = match session.look_up(ReadKind::Data, &event.path).await {
            Ok(Response::Data { data, .. }) => Some(data.unwrap_or_default()),
            Ok(_) => None,
            Err(failure) if failure.is(Error::NoNode) => None,
            Err(failure) => return Err(failure),
        };
        if !self.command.is_empty() {
            return run_after(&self.command, event, data.unwrap_or_default()).await;
        }
        let mut json: Value = serde_json::from_str(&json::encode_event(event)).unwrap_or_default();
        json["data"] = data.as_deref().map(in_json).into();
        let mut text = session.event_text(event);
        if let Some(data) = data {
            text.push_str(&format!("\n{}", shown(&data)));
        }
        session.print_or_json(text, &json)
    }

    /// Registers the watch.
    async fn leave(&self, session: &mut Session<'_>) -> Result<(), Failure> {
        let request = Request::AddWatch {
            path: self.path.clone(),
            mode: self.mode,
            since: self.since,
        };
        let answer = session.call(&self.path, request).await?;
        match answer {
            Response::Watching { complete: false } => session.print_missed(&self.path),
            _ => Ok(()),
        }
    }
}

/// Runs the command for one change, and waits until it has ended. A command that fails does not end the watch.
async fn run_after(words: &[OsString], event: &WatchEvent, data: Bytes) -> Result<(), Failure> {
    let mut command = job::command(words);
    command
        .env("OTTERKEEPER_EVENT", name(event.kind))
        .env("OTTERKEEPER_PATH", &event.path)
        .env("OTTERKEEPER_ZXID", event.zxid.0.to_string())
        .stdin(Stdio::piped())
        .kill_on_drop(true);
    let mut child = command.spawn().map_err(|error| cannot_run(words, &error))?;
    if let Some(mut input) = child.stdin.take() {
        // The command need not read its input.
        tokio::spawn(async move { input.write_all(&data).await });
    }
    let status = child.wait().await?;
    if !status.success() {
        print_error(&format!("{}: {status}", words[0].to_string_lossy()));
    }
    Ok(())
}
