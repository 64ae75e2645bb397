//! `otterkeeper group`: shows the members of a group, and can join it. The znodes are those of
//! kazoo's `Party`.

use core::pin::pin;
use std::ffi::OsString;
use std::process::ExitCode;

use bytes::Bytes;
use otterkeeper_client::unique;
use otterkeeper_node::recipe::group::{GroupEvent, GroupWatcher, Member, MemberEvent};
use serde_json::json;

use super::job::JobOptions;
use super::lock::place;
use super::options::RecipeRemote;
use super::service::register;
use crate::cli::args::payload::{in_json, shown};
use crate::cli::console::failure::Failure;
use crate::cli::console::print::errln;
use crate::cli::console::signals::ended;
use crate::cli::remote::Remote;

/// List the members of a group, or join it.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(subcommand)]
    command: Command,
}

#[derive(clap::Subcommand)]
enum Command {
    /// Print the members of a group.
    List {
        #[command(flatten)]
        remote: Remote,
        /// Print the members again after each change, until Ctrl-C.
        #[arg(short, long)]
        follow: bool,
        /// Group name (under /groups) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/groups", text))]
        path: String,
    },
    /// Join a group until Ctrl-C, and print its members after each change.
    ///
    /// With a command, this is the same as `service register`, which uses the same kind of znodes.
    Join {
        #[command(flatten)]
        remote: RecipeRemote,
        #[command(flatten)]
        job: JobOptions,
        /// Group name (under /groups) or absolute path.
        #[arg(value_name = "NAME", value_parser = |text: &str| place("/groups", text))]
        path: String,
        /// Data to show to the other members, such as an address.
        text: String,
        /// Command to run while in the group, instead of printing the members.
        #[arg(last = true, value_name = "COMMAND")]
        command: Vec<OsString>,
    },
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    match args.command {
        Command::List {
            remote,
            follow,
            path,
        } => show(remote.for_listing(), path, follow, None),
        Command::Join {
            remote,
            job,
            path,
            text,
            command,
        } => {
            if command.is_empty() {
                show(remote.into_remote(), path, true, Some(text))
            } else {
                remote.run(async |session| register(session, &path, &text, &command, job).await)
            }
        }
    }
}

/// Prints the members of a group, and joins it with a string.
fn show(
    remote: Remote,
    path: String,
    follow: bool,
    join: Option<String>,
) -> anyhow::Result<ExitCode> {
    remote.run(async |session| {
        let mut group = session.client.start(GroupWatcher::new(&path));
        group.send(GroupWatcher::call);
        let data = Bytes::from(join.clone().unwrap_or_default());
        let mut member = session.client.start(Member::new(&path, unique(), data));
        if join.is_some() {
            member.send(Member::join);
        }
        let mut ended = pin!(ended());
        loop {
            tokio::select! {
                biased;
                event = group.next_event() => match event {
                    Some(GroupEvent::Present(members)) => {
                        for member in &members {
                            let line = format!("{} {}", member.token, shown(&member.data));
                            let json = json!({
                                "token": member.token.to_string(),
                                "name": member.name,
                                "data": in_json(&member.data),
                            });
                            session.print_or_json(line, &json)?;
                        }
                        if !follow {
                            return Ok(());
                        }
                        session.print(format_args!("-- {} members", members.len()))?;
                    }
                    Some(GroupEvent::Failed(error)) => return Err(Failure::Refused { error, path }),
                    None => return Err(session.client.closed().into()),
                },
                event = member.next_event() => match event {
                    Some(MemberEvent::Failed(error)) => return Err(Failure::Refused { error, path }),
                    Some(MemberEvent::Lost) => errln!("the session has expired, or the znode was deleted; rejoining the group"),
                    Some(_) => {}
                    None => return Err(session.client.closed().into()),
                },
                event = session.next() => {
                    let event = event?;
                    session.report_connection(&event);
                }
                outcome = &mut ended => return outcome,
            }
        }
    })
}
