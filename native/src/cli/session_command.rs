//! The commands that the command line and the shell share: those of zkCli with the same flags, and
//! a few more. Each has a file of its own.

use clap::builder::{Resettable, StyledStr};
use clap::{ArgMatches, Args, Command, FromArgMatches, Subcommand};

use super::access::{ephemerals, get_acl, quota, set_acl, whoami};
use super::args::payload::StandardInput;
use super::cluster::{config, reconfig};
use super::console::failure::Failure;
use super::data::{create, delete, edit, explain, get, ls, multi, set, stat, tree};
use super::migration::{diff, export, import};
use super::remote::{Remote, Session};
use super::tools::sync;

/// The commands, spelled as in zkCli.
#[derive(Subcommand)]
pub(crate) enum SessionCommand {
    #[command(alias = "cat")]
    Get(get::Args),
    Set(set::Args),
    Put(create::PutArgs),
    #[command(alias = "mkdir")]
    Create(create::Args),
    #[command(aliases = ["rm", "del"])]
    Delete(delete::Args),
    Deleteall(delete::AllArgs),
    Ls(ls::Args),
    Tree(tree::Args),
    Edit(edit::Args),
    Diff(diff::Args),
    Stat(stat::Args),
    #[command(name = "getAcl", alias = "getacl", hide = true)]
    GetAcl(get_acl::Args),
    #[command(name = "setAcl", alias = "setacl", hide = true)]
    SetAcl(set_acl::Args),
    #[command(name = "count", aliases = ["getAllChildrenNumber", "getallchildrennumber"])]
    GetAllChildrenNumber(ls::CountArgs),
    #[command(name = "getEphemerals", alias = "getephemerals")]
    GetEphemerals(ephemerals::Args),
    #[command(hide = true)]
    Listquota(quota::ListArgs),
    #[command(hide = true)]
    Setquota(quota::SetArgs),
    #[command(hide = true)]
    Delquota(quota::DeleteArgs),
    #[command(hide = true)]
    Config(config::Args),
    Reconfig(reconfig::Args),
    Multi(multi::Args),
    Export(export::Args),
    Import(import::Args),
    #[command(alias = "blame")]
    Explain(explain::Args),
    Sync(sync::Args),
    Whoami(whoami::Args),
}

impl SessionCommand {
    /// Whether the command is useful without a leader, on a read-only server.
    pub(crate) const fn only_reads(&self) -> bool {
        matches!(
            self,
            Self::Get(_)
                | Self::Ls(_)
                | Self::Tree(_)
                | Self::Stat(_)
                | Self::Export(_)
                | Self::Diff(_)
                | Self::GetAcl(_)
                | Self::Listquota(_)
        )
    }

    /// Whether the command only prints, so that its reader may leave early.
    pub(crate) const fn is_listing(&self) -> bool {
        match self {
            // Its exit code is a result too.
            Self::Diff(_) => false,
            Self::Deleteall(delete::AllArgs { dry_run, .. })
            | Self::Import(import::Args { dry_run, .. })
            | Self::Multi(multi::Args { dry_run, .. }) => *dry_run,
            Self::GetAllChildrenNumber(_)
            | Self::GetEphemerals(_)
            | Self::Config(_)
            | Self::Explain(_)
            | Self::Whoami(_) => true,
            _ => self.only_reads(),
        }
    }

    /// Reads the command's files and standard input. That can block for longer than a session
    /// lasts, so it must not happen on the thread of one.
    pub(crate) fn prepare(mut self, input: StandardInput) -> Result<Prepared, Failure> {
        match &mut self {
            Self::Set(args) => args.source.read(input)?,
            Self::Put(args) => args.source.read(input)?,
            Self::Create(args) => args.source.read(input)?,
            Self::Diff(args) => args.read_input(input)?,
            Self::Reconfig(args) => args.read_input(input)?,
            Self::Multi(args) => args.read_input(input)?,
            Self::Import(args) => args.read_input(input)?,
            _ => {}
        }
        Ok(Prepared(self))
    }

    async fn run(self, session: &mut Session<'_>) -> Result<(), Failure> {
        match self {
            Self::Get(args) => get::run(args, session).await,
            Self::Set(args) => set::run(args, session).await,
            Self::Put(args) => create::put(args, session).await,
            Self::Create(args) => create::run(args, session).await,
            Self::Delete(args) => delete::run(args, session).await,
            Self::Deleteall(args) => delete::run_all(args, session).await,
            Self::Ls(args) => ls::run(args, session).await,
            Self::Tree(args) => tree::run(args, session).await,
            Self::Edit(args) => edit::run(args, session).await,
            Self::Diff(args) => diff::run(args, session).await,
            Self::Stat(args) => stat::run(args, session).await,
            Self::GetAcl(args) => get_acl::run(args, session).await,
            Self::SetAcl(args) => set_acl::run(args, session).await,
            Self::GetAllChildrenNumber(args) => ls::run_count(args, session).await,
            Self::GetEphemerals(args) => ephemerals::run(args, session).await,
            Self::Listquota(args) => quota::list(args, session).await,
            Self::Setquota(args) => quota::set(args, session).await,
            Self::Delquota(args) => quota::delete(args, session).await,
            Self::Config(args) => config::run(args, session).await,
            Self::Reconfig(args) => reconfig::run(args, session).await,
            Self::Multi(args) => multi::run(args, session).await,
            Self::Export(args) => export::run(args, session).await,
            Self::Import(args) => import::run(args, session).await,
            Self::Explain(args) => explain::run(args, session).await,
            Self::Sync(args) => sync::run(args, session).await,
            Self::Whoami(args) => whoami::run(args, session).await,
        }
    }
}

/// A command that has read its input.
pub(crate) struct Prepared(SessionCommand);

impl Prepared {
    /// Runs the command and prints its results.
    pub(crate) async fn run(self, session: &mut Session<'_>) -> Result<(), Failure> {
        self.0.run(session).await
    }
}

/// A command on the command line, where it has the options for the connection too. The shell has a
/// connection already.
pub(crate) struct Online {
    /// Options for the connection and the output.
    pub(crate) remote: Remote,
    /// The command with its arguments.
    pub(crate) command: SessionCommand,
}

impl Online {
    /// The command with this name or alias, without the cost of adding options to all the others.
    pub(crate) fn find(name: &str) -> Option<Command> {
        session_commands().find_subcommand(name).map(with_remote)
    }
}

fn session_commands() -> Command {
    SessionCommand::augment_subcommands(Command::new("commands"))
}

/// Adds the options for the connection and the output.
fn with_remote(command: &Command) -> Command {
    // The help text is the command's, not that of `Remote`.
    let own = |text: Option<&StyledStr>| match text {
        Some(text) => Resettable::Value(text.clone()),
        None => Resettable::Reset,
    };
    let online = Remote::augment_args(command.clone())
        .about(own(command.get_about()))
        .long_about(own(command.get_long_about()));
    if command.get_name() == "export" {
        // Its -o names a file.
        online.mut_arg("format", |format| format.short(None))
    } else {
        online
    }
}

impl Subcommand for Online {
    fn augment_subcommands(cmd: Command) -> Command {
        cmd.subcommands(session_commands().get_subcommands().map(with_remote))
    }

    fn augment_subcommands_for_update(cmd: Command) -> Command {
        Self::augment_subcommands(cmd)
    }

    fn has_subcommand(name: &str) -> bool {
        SessionCommand::has_subcommand(name)
    }
}

impl FromArgMatches for Online {
    fn from_arg_matches(matches: &ArgMatches) -> Result<Self, clap::Error> {
        let none = || clap::Error::new(clap::error::ErrorKind::MissingSubcommand);
        let (_, of_command) = matches.subcommand().ok_or_else(none)?;
        Ok(Self {
            remote: Remote::from_arg_matches(of_command)?,
            command: SessionCommand::from_arg_matches(matches)?,
        })
    }

    fn update_from_arg_matches(&mut self, matches: &ArgMatches) -> Result<(), clap::Error> {
        *self = Self::from_arg_matches(matches)?;
        Ok(())
    }
}

/// Moves connection options that precede the command, like zkCli's `-server`, to after it.
pub(crate) fn behind_the_command(mut words: Vec<String>, cli: &Command) -> Vec<String> {
    let mut at = 1;
    while let Some(word) = words.get(at) {
        let (option, has_value) = match word.split_once('=') {
            Some((option, _)) => (option, true),
            None => (word.as_str(), false),
        };
        at += match option {
            "--json" => 1,
            "--server" | "--session-timeout" | "--auth" | "--format" | "-o" | "-server"
            | "-timeout" => 1 + usize::from(!has_value),
            _ => break,
        };
    }
    let mut early: Vec<String> = words.drain(1..at.min(words.len())).collect();
    for word in &mut early {
        if word.starts_with("-server") {
            word.insert(0, '-');
        } else if word.starts_with("-timeout") {
            word.insert_str(0, "--session");
        }
    }
    // `cluster status` takes the options after its second word.
    let (mut command, mut place) = (cli, 1);
    while let Some(inner) = words
        .get(place)
        .and_then(|word| command.find_subcommand(word))
    {
        (command, place) = (inner, place + 1);
    }
    words.splice(place..place, early);
    words
}

/// Adds a dash to the long flags of reconfig, which have only one in zkCli.
pub(crate) fn with_dashes(mut words: Vec<String>) -> Vec<String> {
    if words.iter().any(|word| word == "reconfig") {
        for word in &mut words {
            if matches!(&**word, "-add" | "-remove" | "-members" | "-file") {
                word.insert(0, '-');
            }
        }
    }
    words
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory;

    use super::behind_the_command;
    use crate::cli::Cli;

    #[test]
    fn options_may_come_first() {
        let cli = Cli::command();
        for (typed, expected) in [
            ("get /a --json", "get /a --json"),
            ("--json get /a", "get --json /a"),
            ("--server a:1 --auth=x:y ls", "ls --server a:1 --auth=x:y"),
            ("-server a:1 ls /", "ls --server a:1 /"),
            (
                "--server a:1 cluster add 4 u",
                "cluster add --server a:1 4 u",
            ),
            (
                "-timeout 5 lock x -- cat",
                "lock --session-timeout 5 x -- cat",
            ),
            ("--server", "--server"),
            ("--bogus get /a", "--bogus get /a"),
            ("", ""),
        ] {
            let words = |line: &str| {
                let words = line.split_whitespace().map(str::to_owned);
                core::iter::once("otterkeeper".to_owned())
                    .chain(words)
                    .collect::<Vec<_>>()
            };
            assert_eq!(behind_the_command(words(typed), &cli), words(expected));
        }
    }
}
