//! Completion for shells. What a shell loads is short: for each word it asks this program, which
//! knows the commands by their own description, and the znodes from the cluster.

use core::time::Duration;
use std::ffi::OsStr;
use std::io::{self, Write};
use std::process::ExitCode;

use clap::{Arg, Args as _, Command, FromArgMatches};
use clap_complete::CompleteEnv;
use clap_complete::engine::{ArgValueCompleter, CompletionCandidate};
use clap_complete::env::Shells;
use otterkeeper_api::znodes::Znode;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// The variable by which a shell asks for completions.
const VARIABLE: &str = "OTTERKEEPER_COMPLETE";
/// The longest that a shell is kept waiting for the names of znodes.
const LIMIT: Duration = Duration::from_secs(1);
/// The bytes of a path that need no escaping in a URL.
const PLAIN: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'/')
    .remove(b'-')
    .remove(b'_')
    .remove(b'.');

/// The commands whose recipe names are relative to a znode, and that znode.
const PLACES: [(&str, &str); 7] = [
    ("lock", "/locks"),
    ("elect", "/elections"),
    ("leader", "/elections"),
    ("queue", "/queues"),
    ("group", "/groups"),
    ("service", "/services"),
    ("settings", "/config"),
];

/// Print a shell completion script for commands, options and znode paths.
///
/// For bash, add `source <(otterkeeper completions bash)` to ~/.bashrc. For zsh, add the same line
/// with `zsh` to ~/.zshrc, after `compinit`. For fish, write the output to
/// ~/.config/fish/completions/otterkeeper.fish.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[arg(value_parser = ["bash", "zsh", "fish"])]
    shell: String,
}

pub(crate) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    let program = std::env::current_exe()?;
    let program = program.to_string_lossy();
    let shells = Shells::builtins();
    let shell = shells.completer(&args.shell);
    let mut script = Vec::new();
    if let Some(shell) = shell {
        let name = "otterkeeper";
        shell.write_registration(VARIABLE, name, name, &program, &mut script)?;
    }
    if args.shell == "bash" {
        script.extend(include_bytes!("completions.bash"));
    }
    io::stdout().write_all(&script)?;
    Ok(ExitCode::SUCCESS)
}

/// Answers a shell and ends the process, if one asks.
pub(crate) fn answer(commands: fn() -> Command) {
    let factory = || with_znodes(commands(), "");
    CompleteEnv::with_factory(factory).var(VARIABLE).complete();
}

/// Makes the arguments that name znodes complete from the cluster. `place` is the parent znode of
/// recipe names.
fn with_znodes(command: Command, place: &'static str) -> Command {
    let own = PLACES.iter().find(|(name, _)| *name == command.get_name());
    let place = own.map_or(place, |(_, place)| place);
    let completed = move |arg: Arg| match arg.get_id().as_str() {
        "path" => arg.add(ArgValueCompleter::new(move |typed: &OsStr| {
            names(&unquoted(&typed.to_string_lossy()), place)
        })),
        _ => arg,
    };
    command
        .mut_args(completed)
        .mut_subcommands(move |inner| with_znodes(inner, place))
}

/// A word as its shell will read it. Its last quote may still be open.
fn unquoted(typed: &str) -> String {
    let closed = ["", "'", "\""].map(|quote| format!("{typed}{quote}"));
    match closed.iter().find_map(|word| shlex::split(word)).as_deref() {
        Some([word]) => word.clone(),
        _ => typed.to_owned(),
    }
}

/// The znodes whose paths begin with what was typed: whole paths, or names below `place`.
fn names(typed: &str, place: &str) -> Vec<CompletionCandidate> {
    let (parent, shown, name) = match typed.rsplit_once('/') {
        Some((parent, name)) if typed.starts_with('/') => (parent, format!("{parent}/"), name),
        None if !place.is_empty() => (place, String::new(), typed),
        None if typed.is_empty() => ("", "/".to_owned(), ""),
        _ => return Vec::new(),
    };
    let children = children(parent).unwrap_or_default();
    let children = children.iter().filter(|child| child.starts_with(name));
    children
        .map(|child| CompletionCandidate::new(format!("{shown}{child}")))
        .collect()
}

/// How to reach protected servers, as far as environment variables specify it.
fn access() -> Access {
    let command = Access::augment_args(Command::new(""));
    let matches = command.try_get_matches_from([""]).ok();
    let access = matches.and_then(|matches| Access::from_arg_matches(&matches).ok());
    access.unwrap_or_default()
}

/// The names of the children of a znode, from the first server that answers.
fn children(parent: &str) -> Option<Vec<String>> {
    let words: Vec<String> = std::env::args().collect();
    let given = |option: &str, variable: &str| {
        let typed = words.iter().enumerate().find_map(|(at, word)| {
            match word.strip_prefix(option)?.strip_prefix('=') {
                Some(value) => Some(value.to_owned()),
                None => words.get(at + 1).cloned(),
            }
        });
        typed.or_else(|| std::env::var(variable).ok())
    };
    let servers = given("--server", "OTTERKEEPER_SERVER").filter(|servers| !servers.is_empty());
    let servers = servers.unwrap_or_else(|| "127.0.0.1:8080".to_owned());
    let user = given("--auth", "OTTERKEEPER_AUTH");
    let user = user.and_then(|user| Some(user.strip_prefix("digest:")?.to_owned()));
    let users: Vec<String> = user.into_iter().collect();
    let access = access();
    let path = format!(
        "/api/v1/znodes{}?children",
        utf8_percent_encode(parent, PLAIN)
    );
    let runtime = tokio::runtime::LocalRuntime::new().ok()?;
    let ask = async {
        for server in servers.split(',') {
            if let Ok((200, body)) =
                exchange_within(LIMIT, &access, server, ("GET", &path), &users).await
            {
                return serde_json::from_str::<Znode>(&body).ok()?.names;
            }
        }
        None
    };
    runtime.block_on(async { tokio::time::timeout(LIMIT, ask).await.ok()? })
}
