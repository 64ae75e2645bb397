//! `otterkeeper man`: writes the manual pages, from the same description of the commands as `--help`.

use std::path::PathBuf;
use std::process::ExitCode;

use anyhow::Context;
use clap::Command;

/// Write a manual page for each command into a directory.
///
/// `man` finds them in a directory such as ~/.local/share/man/man1.
#[derive(clap::Args)]
pub(crate) struct Args {
    /// The directory, which is created if it is absent.
    directory: PathBuf,
}

pub(crate) fn run(args: &Args, commands: Command) -> anyhow::Result<ExitCode> {
    let directory = &args.directory;
    std::fs::create_dir_all(directory)
        .and_then(|()| clap_mangen::generate_to(commands, directory))
        .with_context(|| format!("cannot write into {}", directory.display()))?;
    eprintln!(
        "see `man -M DIRECTORY otterkeeper`, with the directory above {}",
        directory.display()
    );
    Ok(ExitCode::SUCCESS)
}
