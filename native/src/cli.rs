//! The command line. This file lists the commands and turns their outcomes into exit codes; each
//! command has a file of its own, in the folder of its group in `--help`. `args`, `console` and
//! `remote` hold what they share.

mod access;
mod args;
mod cluster;
mod console;
mod coordination;
mod data;
mod help;
#[cfg(target_os = "linux")]
pub mod huge_pages;
mod migration;
mod remote;
mod session_command;
mod shell;
mod tools;

use std::process::ExitCode;

use clap::builder::Resettable;
use clap::error::ErrorKind;
use clap::{Arg, CommandFactory, FromArgMatches, Parser, Subcommand};

use self::access::{acl, quota};
use self::args::misused;
use self::args::payload::StandardInput;
use self::args::secrets::hide_secrets;
use self::cluster::{admin, dev, doctor, flight, recover, serve, zk_server};
use self::console::print::{self, outln, output_error};
use self::console::terminal::print_error;
use self::coordination::{elect, group, leader, lock, queue, service, settings};
use self::data::watch;
use self::help::with_help;
use self::migration::{backup, import_zookeeper, mirror, restore};
use self::session_command::{Online, behind_the_command, with_dashes};
use self::tools::{bench, completions, man, replay, sim};

/// A ZooKeeper-compatible coordination service, built on Raft.
#[derive(Parser)]
#[command(name = "otterkeeper", version)]
struct Cli {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    Serve(Box<serve::Args>),
    Dev(dev::Args),
    ZkServer(Box<zk_server::Args>),
    Backup(Box<backup::Args>),
    Restore(restore::Args),
    Flight(Box<flight::Args>),
    Recover(recover::Args),
    ImportZookeeper(import_zookeeper::Args),
    Mirror(Box<mirror::Args>),
    #[cfg(feature = "tls")]
    Certificate(cluster::certificate::Args),
    #[command(flatten)]
    Session(Box<Online>),
    Shell(shell::Args),
    Watch(watch::Args),
    Lock(lock::Args),
    Elect(elect::Args),
    Leader(leader::Args),
    Queue(queue::Args),
    Group(group::Args),
    Service(service::Args),
    Settings(settings::Args),
    Acl(acl::Args),
    Quota(quota::Args),
    Cluster(admin::Args),
    Doctor(doctor::Args),
    Sim(sim::Args),
    Replay(replay::Args),
    Bench(bench::Args),
    Completions(completions::Args),
    Man(man::Args),
    /// Same as `cluster status`.
    #[command(hide = true)]
    Status(admin::Status),
    /// Same as `--version`.
    #[command(hide = true)]
    Version,
}

/// Runs the command of this process, and returns its exit code.
// See docs/cli.md#exit-codes.
pub fn main() -> ExitCode {
    if let Some(code) = coordination::job::guardian::run_if_chosen() {
        return code;
    }
    completions::answer(Cli::command);
    // Arguments that are not valid UTF-8 go to clap, which reports the first of them.
    let words = std::env::args_os().map(std::ffi::OsString::into_string);
    let parsed = match words.collect::<Result<Vec<_>, _>>() {
        Ok(words) => parse(words),
        Err(_) => Cli::try_parse(),
    };
    let cli = match parsed {
        Ok(cli) => cli,
        Err(error) => return misused(&error),
    };
    otterkeeper_server::os::restart::keep_arguments();
    hide_secrets();
    let outcome = match cli.command {
        Command::Serve(args) => serve::run(*args, None),
        Command::Dev(args) => dev::run(args),
        Command::ZkServer(args) => zk_server::run(&args),
        Command::Backup(args) => backup::run(&args),
        Command::Restore(args) => restore::run(&args),
        Command::Flight(args) => flight::run(&args),
        Command::Recover(args) => recover::run(args),
        Command::ImportZookeeper(args) => import_zookeeper::run(&args),
        Command::Mirror(args) => mirror::run(*args),
        #[cfg(feature = "tls")]
        Command::Certificate(args) => cluster::certificate::run(&args),
        Command::Session(online) => {
            let Online {
                mut remote,
                command,
            } = *online;
            remote.may_read_old = command.only_reads();
            if command.is_listing() {
                remote = remote.for_listing();
            }
            let command = command.prepare(StandardInput::Data);
            remote.run_with(command, async |session, command| command.run(session).await)
        }
        Command::Shell(args) => shell::run(args),
        Command::Watch(args) => watch::run(args),
        Command::Acl(args) => acl::run(args),
        Command::Quota(args) => quota::run(args),
        Command::Lock(args) => lock::run(args),
        Command::Elect(args) => elect::run(args),
        Command::Leader(args) => leader::run(args),
        Command::Queue(args) => queue::run(args),
        Command::Group(args) => group::run(args),
        Command::Service(args) => service::run(args),
        Command::Settings(args) => settings::run(args),
        Command::Cluster(args) => admin::run(args),
        Command::Doctor(args) => doctor::run(args),
        Command::Sim(args) => sim::run(args),
        Command::Replay(args) => replay::run(args),
        Command::Bench(args) => bench::run(&args),
        Command::Completions(args) => completions::run(&args),
        Command::Man(args) => man::run(&args, with_help(Cli::command())),
        Command::Status(args) => admin::status(args),
        Command::Version => {
            outln!("otterkeeper {}", env!("CARGO_PKG_VERSION"));
            Ok(ExitCode::SUCCESS)
        }
    };
    let code = match outcome {
        Ok(ExitCode::SUCCESS) if let Some((error, code)) = output_error() => {
            print_error(&format!("cannot write to standard output: {error}"));
            ExitCode::from(*code)
        }
        Ok(code) => code,
        Err(error) => {
            print_error(&format!("{error:#}"));
            ExitCode::FAILURE
        }
    };
    print::flush();
    code
}

fn parse(words: Vec<String>) -> Result<Cli, clap::Error> {
    // Building the parser of every command takes longer than a whole `get`.
    let parser = match words.get(1).and_then(|name| Online::find(name)) {
        Some(command) => clap::Command::new("otterkeeper").subcommand(command),
        None => Cli::command(),
    };
    let words = behind_the_command(with_dashes(words), &parser);
    let matches = with_help(without_empty_variables(parser)).try_get_matches_from(words)?;
    Cli::from_arg_matches(&matches)
}

/// Treats empty environment variables as unset, because container templates often leave variables
/// empty.
fn without_empty_variables(command: clap::Command) -> clap::Command {
    let names_nothing = |arg: &Arg| {
        let value = arg.get_env().and_then(std::env::var_os);
        value.is_some_and(|value| value.is_empty())
    };
    command
        .mut_args(|arg| {
            if names_nothing(&arg) {
                arg.env(Resettable::Reset)
            } else {
                arg
            }
        })
        .mut_subcommands(without_empty_variables)
}

/// Prints help or the version if the arguments ask for it. Otherwise reports in one line what is
/// wrong with them.
fn misused(error: &clap::Error) -> ExitCode {
    if !error.use_stderr() || error.kind() == ErrorKind::DisplayHelpOnMissingArgumentOrSubcommand {
        // If the output is closed, there is nothing left to do.
        let _ = error.print();
        return ExitCode::from(u8::from(error.use_stderr()) * 2);
    }
    print_error(&misused::in_a_line(error, &Cli::command(), |words| {
        format!("see `otterkeeper {words}--help`")
    }));
    ExitCode::from(2)
}
