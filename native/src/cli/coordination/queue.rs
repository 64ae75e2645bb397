//! `otterkeeper queue`: adds entries to a queue and takes them out. The znodes are those of kazoo's
//! queue.

mod list;
mod retry;
mod take;

use std::process::ExitCode;

use otterkeeper_node::recipe::queue::{LAST_PRIORITY, Producer, ProducerEvent};
use otterkeeper_node::request::Error;
use serde_json::json;

use self::list::entries;
use self::take::show;
use super::lock::place;
use super::options::RecipeRemote;
use crate::cli::args::payload::{Source, StandardInput};
use crate::cli::console::failure::Failure;
use crate::cli::remote::Remote;

/// Add entries to a queue, or consume them.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: QueueCommand,
}

#[derive(clap::Subcommand)]
enum QueueCommand {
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
    List(list::Args),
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
    /// If a command is given, it receives the entry on standard input, and the entry is deleted
    /// once the command succeeds. If the command or this machine fails, another consumer takes the
    /// entry. After SIGTERM or Ctrl-C, the entry returns to the queue, whatever the command's exit
    /// code. If the claim on the entry may have been lost, the command is stopped.
    ///
    /// Exits with the command's exit code, with 1 instead of 0 if the command was interrupted, or
    /// with 125 if it was stopped because of a lost claim.
    Take(take::Args),
    /// Move the entries that were set aside back into the queue, with their priorities.
    ///
    /// Each move is atomic, so it is safe to interrupt or repeat this command. Entries that are set
    /// aside while it runs stay in NAME/failed, as do those that a consumer has claimed there.
    Retry(retry::Args),
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        QueueCommand::Put {
            remote,
            priority,
            path,
            quiet,
            mut source,
            value,
        } => {
            let value = source
                .read(StandardInput::Data)
                .and_then(|()| source.data(value));
            remote
                .into_remote()
                .run_with(value, async |session, value| {
                    let value = value.unwrap_or_default();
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
                        None => Err(session.client.closed().into()),
                    }
                })
        }
        QueueCommand::List(args) => list::run(args),
        QueueCommand::Peek { remote, path } => remote.for_listing().run(async |session| {
            match entries(session, &path, 1).await?.pop() {
                Some((name, data)) => show(session, &data, json!({ "name": name })),
                None => Err(session.refuse(Error::NoNode, &format!("{path} has no entries"))),
            }
        }),
        QueueCommand::Take(args) => take::run(args),
        QueueCommand::Retry(args) => retry::run(args),
    }
}
