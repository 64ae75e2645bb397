//! The commands of the README: `cargo xtask play`, `cargo xtask test`, `cargo xtask web`, `cargo xtask
//! dist`, `cargo xtask nemesis`, `cargo xtask versus`. Each works on a fresh machine: a missing program is installed, or named together with the command
//! that installs it.

#[cfg(windows)]
compile_error!(
    "Otterkeeper is built on Linux and macOS; on Windows, use the Windows Subsystem for Linux (WSL)"
);

#[path = "../../web/model/core_hash.rs"]
mod core_hash;
mod dist;
mod files;
mod http;
mod install;
mod nemesis;
mod page;
mod play;
mod screen;
mod server;
mod step;
mod test;
#[path = "../../web/model/texts.rs"]
mod texts;
mod toolchain;
mod versus;
mod web;

use std::path::{Path, PathBuf};
use std::process::ExitCode;

use clap::{Parser, Subcommand};

fn main() -> ExitCode {
    let arguments = Arguments::parse();
    let result = step::listen_for_signals().and_then(|()| match arguments.command {
        Command::Play(options) => play::play(&options),
        Command::Test(options) => test::test(&options),
        Command::Web {
            measure,
            picture,
            publish,
        } => web::web(measure, picture, publish.as_deref()),
        Command::Dist => dist::dist(),
        Command::Nemesis(args) => nemesis::nemesis(&args),
        Command::Versus(args) => versus::versus(&args, &dist::program()),
    });
    match result {
        Ok(code) => code,
        Err(error) => {
            eprintln!("\nxtask: {error:#}");
            ExitCode::FAILURE
        }
    }
}

/// Builds, plays and tests Otterkeeper on a fresh machine.
#[derive(Parser)]
#[command(name = "cargo xtask", bin_name = "cargo xtask")]
struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Builds the page and the server, starts three nodes on loopback and opens the playground
    Play(play::Options),
    /// Runs the tests: unit tests, random clusters, real processes and the main stories in a browser
    Test(test::Options),
    /// Builds the page into target/www and prints its size
    Web {
        /// Measures size, first picture, frames, seeks, speed and memory in headless Chromium; prints one JSON with
        /// each budget, and fails when one is not kept
        #[arg(long)]
        measure: bool,
        /// Takes the README's picture, web/screenshot.png, from the page
        #[arg(long, conflicts_with_all = ["measure", "publish"])]
        picture: bool,
        /// Puts the page into this folder, the site's, and keeps it there under its core's name too, beside those of
        /// earlier builds, so that their links still open
        #[arg(long, value_name = "FOLDER", conflicts_with = "measure")]
        publish: Option<PathBuf>,
    },
    /// Runs real clusters under load while members are killed, paused, cut off and replaced, and checks all that clients
    /// were told. Leaves a picture of each run in target/nemesis
    Nemesis(nemesis::Args),
    /// Packs the server with its page into target/dist: an archive, and a Debian package
    Dist,
    /// Measures the server beside ZooKeeper 3.9.5, three processes each
    Versus(versus::Args),
}

/// The folder of the workspace.
fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .parent()
        .expect("xtask lies in the workspace")
}

/// A path below the build folder.
fn target(path: &str) -> PathBuf {
    root().join("target").join(path)
}
