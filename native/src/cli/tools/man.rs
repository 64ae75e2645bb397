//! `otterkeeper man`: writes the manual pages, from the same description of the commands as
//! `--help`.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::Command;

use crate::cli::console::print::errln;

/// Write a manual page for each command into a directory.
///
/// `man` finds them in a directory such as ~/.local/share/man/man1.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// Output directory. It is created if it does not exist.
    directory: PathBuf,
}

pub(crate) fn run(args: &Args, commands: Command) -> anyhow::Result<ExitCode> {
    let directory = &args.directory;
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(commands, directory))
        .with_context(|| format!("cannot write to {}", directory.display()))?;
    errln!(
        "to read them, run `man -M DIRECTORY otterkeeper`, where DIRECTORY is the parent of {}",
        directory.display()
    );
    Ok(ExitCode::SUCCESS)
}
