//! The command that `watch` and `settings watch` run after each change.

use std::ffi::OsString;

use bytes::Bytes;

use super::job::{self, cannot_run};
use crate::cli::console::failure::Failure;
use crate::cli::console::terminal::print_error;

/// Runs the command, and waits until it has ended. A command that fails does not end the watch.
pub(crate) async fn run(
    words: &[OsString],
    variables: &[(&str, &str)],
    input: Bytes,
) -> Result<(), Failure> {
    let mut command = job::command(words);
    let child = job::spawn(command.envs(variables.iter().copied()), Some(input));
    let status = child
        .map_err(|error| cannot_run(words, &error))?
        .wait()
        .await?;
    if !status.success() {
        print_error(&format!("{}: {status}", words[0].to_string_lossy()));
    }
    Ok(())
}
