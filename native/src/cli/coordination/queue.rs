//! `otterkeeper queue`: adds entries to a queue and takes them out. The znodes are those of kazoo's queue.

use core::pin::pin;
use core::time::Duration;
use std::ffi::OsString;
use std::process::{ExitCode, Stdio};

use bytes::Bytes;
use otterkeeper_client::EntryGuard;
use otterkeeper_client::internal::closed;
use otterkeeper_node::recipe::queue::{LAST_PRIORITY, Producer, ProducerEvent};
use otterkeeper_node::request::{Error, Listed};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, sleep_until, timeout};

use super::job::{self, Job, exit_code, not_started};
use super::lock::{REPLY_TIME, name, place};
use super::options::RecipeRemote;
use crate::cli::args::payload::{Source, StandardInput, in_json, shown};
use crate::cli::args::time_spans::or_seconds;
use crate::cli::console::failure::Failure;
use crate::cli::console::signals::Signals;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::listing::children;
use crate::cli::remote::{Remote, Session};

/// Add entries to a queue, or consume them.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Verb,
}

#[derive(clap::Subcommand)]
enum Verb {
    /// Append an entry to a queue.
    Put {
        #[command(flatten)]
        remote: RecipeRemote,
        /// Priority of the entry. Lower numbers are taken first.
        #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u16).range(0..=i64::from(LAST_PRIORITY)))]
        priority: u16,
        /// Queue name (under /queues) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
        path: String,
        /// Print only the entry's name.
        #[arg(short = 'q', long)]
        quiet: bool,
        #[command(flatten)]
        source: Source,
        /// Data to store in the entry.
        #[arg(required_unless_present = "file", conflicts_with = "file")]
        value: Option<String>,
    },
    /// List all entries and their names, in the order they will be taken.
    List {
        #[command(flatten)]
        remote: Remote,
        /// Queue name (under /queues) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
        path: String,
    },
    /// Print the first entry without removing it.
    Peek {
        #[command(flatten)]
        remote: Remote,
        /// Queue name (under /queues) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
        path: String,
    },
    /// Take the first entry and print it. Waits if the queue is empty.
    ///
    /// If a command is given, it receives the entry on standard input, and the entry is deleted once the command
    /// succeeds. If the command or this machine fails, another consumer takes the entry. SIGTERM and Ctrl-C stop the
    /// command and return the entry to the queue. Exits with the command's exit code.
    Take {
        #[command(flatten)]
        remote: RecipeRemote,
        /// Give up if no entry arrives within this time, such as 10s. A plain number is in seconds.
        #[arg(long, value_name = "TIME", value_parser = or_seconds)]
        wait: Option<Duration>,
        /// If the command fails, move the entry to the queue NAME/failed, so that others can run.
        #[arg(long, requires = "command")]
        set_aside: bool,
        /// Queue name (under /queues) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
        path: String,
        /// Command that processes the entry. It receives the fencing token in the environment variable
        /// OTTERKEEPER_TOKEN, and the entry's name in OTTERKEEPER_ENTRY.
        #[arg(last = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        Verb::Put {
            remote,
            priority,
            path,
            quiet,
            source,
            value,
        } => remote.run(async |session| {
            let value = source.read(value, StandardInput::Data)?.unwrap_or_default();
            let mut producer = session.client.start(Producer::new(&path));
            producer.send(|producer, out| producer.put(priority, value, out));
            match producer.next_event().await {
                Some(ProducerEvent::Stored { name }) => {
                    let line = if quiet {
                        name.clone()
                    } else {
                        format!("Put {name}")
                    };
                    session.print_or_json(line, &json!({ "name": name }))
                }
                Some(ProducerEvent::Failed(error)) => Err(Failure::Refused { error, path }),
                None => Err(closed(&session.client).into()),
            }
        }),
        Verb::List { remote, path } => remote.run(async |session| {
            for (name, data) in entries(session, &path, usize::MAX).await? {
                let line = format!("{name} {}", shown(&data));
                session.print_or_json(line, &json!({ "name": name, "data": in_json(&data) }))?;
            }
            Ok(())
        }),
        Verb::Peek { remote, path } => {
            remote.run(
                async |session| match entries(session, &path, 1).await?.pop() {
                    Some((name, data)) => show(session, &data, json!({ "name": name })),
                    None => Err(session.refuse(Error::NoNode, &format!("{path} has no entries"))),
                },
            )
        }
        Verb::Take {
            remote,
            wait,
            set_aside,
            path,
            command,
        } => remote.run(async |session| {
            let mut signals = Signals::listen();
            let mut entry = take(session, &path, wait, &mut signals).await?;
            if command.is_empty() {
                let about = json!({ "name": entry.name(), "token": entry.token().to_string() });
                show(session, entry.value(), about)?;
            } else if let Err(undone) = work(&command, &mut entry, &mut signals).await {
                let fate = put_back(entry, set_aside && undone.has_failed).await?;
                let program = command[0].to_string_lossy();
                print_error(&format!("{program}: {}; the entry {fate}", undone.why));
                return Err(Failure::Reported(undone.code));
            }
            finish(entry, &mut signals).await
        }),
    }
}

async fn take(
    session: &mut Session<'_>,
    path: &str,
    wait: Option<Duration>,
    signals: &mut Signals,
) -> Result<EntryGuard, Failure> {
    let limit = wait.and_then(|wait| Instant::now().checked_add(wait));
    let client = session.client.clone();
    let name = String::from_utf8_lossy(&name()).into_owned();
    let mut taking = pin!(client.take(path, &name));
    loop {
        tokio::select! {
            biased;
            entry = &mut taking => return Ok(entry?),
            event = session.next() => {
                let event = event?;
                session.report_connection(&event);
            }
            () = sleep_until(limit.unwrap_or_else(Instant::now)), if limit.is_some() => {
                return Err(session.refuse(Error::NoNode, &format!("{path} has no entries")));
            }
            // A claim on an entry ends with the session.
            _ = signals.next() => return Err(signals.failure()),
        }
    }
}

/// The names and data of the first entries, in the order in which they are taken.
async fn entries(
    session: &Session<'_>,
    path: &str,
    count: usize,
) -> Result<Vec<(String, Bytes)>, Failure> {
    let listed = children(session, &format!("{path}/entries"), true, count).await;
    let listed = listed.map_err(|failure| match failure {
        Failure::Refused { error, .. } => Failure::Refused {
            error,
            path: path.to_owned(),
        },
        failure => failure,
    })?;
    let entry = |znode: Listed| (znode.name, znode.data.unwrap_or_default());
    Ok(listed.into_iter().map(entry).collect())
}

/// Prints an entry: its data as it is, or in JSON with what `about` says of it.
fn show(session: &Session<'_>, data: &[u8], mut about: Value) -> Result<(), Failure> {
    about["data"] = in_json(data);
    session.print_bytes(data)?;
    session.print_or_json("", &about)
}

/// Why a job is not done.
struct Undone {
    why: String,
    code: u8,
    /// Whether the command ran to its end, so that the entry may be to blame.
    has_failed: bool,
}

/// Runs a command with the entry as its input.
async fn work(
    words: &[OsString],
    entry: &mut EntryGuard,
    signals: &mut Signals,
) -> Result<(), Undone> {
    let cut_short = |why, code| Undone {
        why,
        code,
        has_failed: false,
    };
    let mut command = job::command(words);
    command
        .env("OTTERKEEPER_TOKEN", entry.token().to_string())
        .env("OTTERKEEPER_ENTRY", entry.name())
        .stdin(Stdio::piped());
    let mut job = Job::start(&mut command)
        .map_err(|error| cut_short(error.to_string(), not_started(&error)))?;
    if let Some(mut input) = job.take_input() {
        let value = entry.value().clone();
        // The command need not read its input.
        tokio::spawn(async move { input.write_all(&value).await });
    }
    let warn = async {
        entry.lost().await;
        print_error("may have lost the claim on the entry; another consumer may take it again");
        core::future::pending().await
    };
    let ended = tokio::select! {
        biased;
        never = warn => never,
        ended = job.ended(signals) => ended,
    };
    match ended {
        // Many programs exit with 0 when they are asked to end.
        Ok(status) if job.is_ending() => {
            let why = "interrupted before it finished";
            Err(cut_short(why.into(), exit_code(status).max(1)))
        }
        Ok(status) if status.success() => Ok(()),
        Ok(status) => Err(Undone {
            why: status.to_string(),
            code: exit_code(status),
            has_failed: true,
        }),
        Err(error) => Err(cut_short(error.to_string(), 1)),
    }
}

/// Returns what became of the entry. Without a reply, the claim ends with the session.
async fn put_back(entry: EntryGuard, sets_aside: bool) -> Result<&'static str, Failure> {
    if !sets_aside {
        let _ = timeout(REPLY_TIME, entry.give_back()).await;
        return Ok("stays in the queue");
    }
    let moved = timeout(REPLY_TIME, entry.set_aside()).await;
    if moved.unwrap_or(Ok(false))? {
        Ok("was set aside")
    } else {
        Ok("may still be in the queue")
    }
}

/// Deletes the entry, whose work is done.
async fn finish(entry: EntryGuard, signals: &mut Signals) -> Result<(), Failure> {
    let why = tokio::select! {
        biased;
        is_finished = entry.finish() => {
            if is_finished? {
                return Ok(());
            }
            "the session expired, or the claim was deleted,"
        }
        _ = signals.next() => "this command was interrupted",
    };
    print_error(&format!(
        "{why} before the entry was deleted; another consumer may take it again"
    ));
    Err(Failure::Reported(1))
}
