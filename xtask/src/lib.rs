//! The commands of the README: `cargo xtask play`, `cargo xtask test`, `cargo xtask web`,
//! `cargo xtask dist`, `cargo xtask nemesis`, `cargo xtask versus`. Each works on a fresh machine:
//! a missing program is installed, or named together with the command that installs it.

#[cfg(windows)]
compile_error!(
    "Otterkeeper is built on Linux and macOS; on Windows, use the Windows Subsystem for Linux (WSL)"
);

#[path = "../../web/model/core_hash.rs"]
mod core_hash;
mod crates;
pub mod dist;
mod files;
pub mod http;
pub mod install;
mod nemesis;
mod notices;
pub mod npm;
mod page;
mod play;
pub mod screen;
pub mod server;
pub mod step;
mod test;
#[path = "../../web/model/texts.rs"]
mod texts;
mod toolchain;
mod versus;
mod web;

use std::ffi::OsString;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use clap::{Parser, Subcommand};

/// Runs the command that this process's arguments name.
#[must_use]
pub fn main() -> ExitCode {
    let arguments = Arguments::parse();
    run(|| match arguments.command {
        Command::Play(options) => play::play(&options),
        Command::Test(options) => test::test(&options),
        Command::Web { firefox: true, .. } => web::in_firefox(),
        Command::Web {
            measure,
            picture,
            publish,
            addresses,
            ..
        } => web::web(measure, picture, publish.as_deref(), &addresses),
        Command::Npm { measure, source } => npm::npm(measure, source.as_deref()),
        Command::Dist => dist::dist(),
        Command::Crates => crates::crates(),
        Command::Nemesis(args) => nemesis::nemesis(&args),
        Command::Versus { arguments } => versus::replace_process(&arguments),
    })
}

/// Runs a command so that a signal ends its steps too, and prints its error.
pub fn run(command: impl FnOnce() -> Result<ExitCode>) -> ExitCode {
    match step::listen_for_signals().and_then(|()| command()) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("\nxtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Builds, runs and tests Otterkeeper, installing any missing tools.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Builds and opens the playground, then builds the server and starts three nodes on loopback
    Play(play::Options),
    /// Runs the tests: unit tests, random clusters, real processes and the main browser tests
    Test(test::Options),
    /// Builds the page into target/www and prints its size
    Web {
        /// Measures size, time to first frame, frames, seeks, speed and memory in headless
        /// Chromium. Prints the results and their budgets as JSON, and fails if a budget is
        /// exceeded
        #[arg(long)]
        measure: bool,
        /// Regenerates the pictures of the README and the manual
        #[arg(long, conflicts_with_all = ["measure", "publish"])]
        picture: bool,
        /// Tests the first screen and one lesson of the draft page in Firefox
        #[arg(long, conflicts_with_all = ["measure", "picture", "publish"])]
        firefox: bool,
        /// Builds the site in this folder: the page and the manual. Also keeps the page under its
        /// core's hash, next to those of earlier builds, so that old links keep working
        #[arg(long, value_name = "FOLDER", conflicts_with = "measure")]
        publish: Option<PathBuf>,
        #[command(flatten)]
        addresses: web::Addresses,
    },
    /// Runs real clusters under load while members are killed, paused, partitioned and replaced,
    /// and checks every reply to the clients. Writes a timeline of each run to target/nemesis
    Nemesis(nemesis::Args),
    /// Builds the npm package into target/npm
    Npm {
        /// Also measures its size, its speed against node-zookeeper-client, and lock handovers
        #[arg(long)]
        measure: bool,
        /// The URL of the project's repository, which the package and its README then link to
        #[arg(long, value_name = "URL", value_parser = web::url)]
        source: Option<String>,
    },
    /// Packages the server and its page in target/dist, as an archive and a Debian package
    Dist,
    /// Packages the crates in target/package, and builds each one from its package
    Crates,
    /// Benchmarks the server against ZooKeeper 3.9.5, with three processes each
    #[command(disable_help_flag = true)]
    Versus {
        #[arg(trailing_var_arg = true, allow_hyphen_values = true)]
        arguments: Vec<OsString>,
    },
}

/// The folder of the workspace.
#[must_use]
pub fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("xtask is a folder of the workspace")
}

/// A path below the build folder.
#[must_use]
pub fn target(path: &str) -> PathBuf {
    root().join("target").join(path)
}
