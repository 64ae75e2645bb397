//! Starts the benchmarks. They are a package of their own, so that no other command compiles them.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result};

use crate::step::Step;

/// Returns only if the benchmarks cannot be started.
pub(crate) fn replace_process(arguments: &[OsString]) -> Result<ExitCode> {
    Err(Command::new(build()?).args(arguments).exec()).context("cannot start the benchmarks")
}

/// Lets a server serve all loads and lose a leader, so that its compiler can learn from it.
pub(crate) fn exercise(server: &Path) -> Result<()> {
    Step::new("profile the server", build()?)
        .args(&["--exercise", "--program"])
        .args(&[server])
        .run()
        .map(drop)
}

fn build() -> Result<PathBuf> {
    let arguments = ["build", "--profile=fresh", "-p=versus"];
    Step::cargo("build the benchmarks", &arguments).run()?;
    Ok(crate::target("fresh/versus"))
}
