//! `otterkeeper serve`: collects the settings of one member from flags and files, and runs it.

mod check;
mod variables;

use core::net::SocketAddr;
use std::io::Write;
use std::path::Path;
use std::process::ExitCode;

use anyhow::ensure;
use clap::CommandFactory;
use otterkeeper_server::member::Launch;
use otterkeeper_server::member::preflight::review::Review;
use otterkeeper_server::migration::follower::Follower;
use otterkeeper_server::settings::{Settings, Setup};

use self::variables::unknown_variables;
use crate::cli::Cli;
use crate::cli::args::place::SettingsFiles;
use crate::cli::console::failure::MISUSED;
use crate::cli::console::terminal::{colours, print_error, stdout};

/// Run one member of a cluster.
#[derive(clap::Args, Clone)]
pub(crate) struct Args {
    #[command(flatten)]
    files: SettingsFiles,
    /// Validate the settings and the files they refer to, print what a start would do and the
    /// settings as TOML without secrets, and exit.
    #[arg(long)]
    pub(crate) check: bool,
    #[command(flatten)]
    review: Review,
    /// Set by `otterkeeper dev`: the proxy for all connections to other members.
    #[arg(long, hide = true, value_name = "ADDRESS")]
    peer_proxy: Option<SocketAddr>,
    #[command(flatten)]
    settings: Settings,
}

/// Runs a member. With a `follower`, its cluster mirrors a ZooKeeper until it takes over.
pub(crate) fn run(args: Args, follower: Option<Follower>) -> anyhow::Result<ExitCode> {
    let misused = |error: anyhow::Error| {
        print_error(&format!("{error:#}; see `otterkeeper serve --help`"));
        ExitCode::from(MISUSED)
    };
    if args.check {
        return match check::verdict(args, follower) {
            Ok(text) => {
                write!(stdout(), "{text}")?;
                Ok(ExitCode::SUCCESS)
            }
            Err(error) => Ok(misused(error)),
        };
    }
    let file = args.files.paths()[0].map(Path::to_owned);
    let read = move || args.files.below(args.settings.clone());
    match read().and_then(|(settings, cfg)| Launch::new(settings, cfg, follower)) {
        Ok(launch) => {
            let launch = launch.reloading(move || {
                // A pipe is empty by now, which would reset every setting.
                ensure!(
                    file.as_deref()
                        .is_none_or(|file| file.is_file() || !file.exists()),
                    "--config is not a regular file, so it cannot be read again"
                );
                Ok(read()?.0)
            });
            launch.run(&misspelt_variables(), colours(), args.peer_proxy)
        }
        Err(error) => Ok(misused(error)),
    }
}

/// The checked settings.
pub(crate) fn server_of(args: Args) -> anyhow::Result<Setup> {
    args.files.below(args.settings)?.0.into_setup()
}

/// Warnings about environment variables that are probably misspelt settings.
fn misspelt_variables() -> Vec<String> {
    let names = std::env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let warning = |(name, near)| format!("the variable {name} has no effect: did you mean {near}?");
    let unknown = unknown_variables(&Cli::command(), names);
    unknown.into_iter().map(warning).collect()
}
