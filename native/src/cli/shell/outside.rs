//! Commands that have a session of their own. The shell runs them as further processes of this
//! program.

use std::io::{self, IsTerminal};
use std::process::Stdio;

use tokio::process::Command;

use crate::cli::console::failure::Failure;
use crate::cli::console::signals::leave_interrupts_to_children;
use crate::cli::remote::Session;

/// The names of these commands.
pub(super) const COMMANDS: [&str; 12] = [
    "acl", "cluster", "doctor", "elect", "group", "leader", "lock", "queue", "quota", "service",
    "settings", "watch",
];

/// Runs a command at the server of the shell's session, with its logins.
pub(super) async fn run(session: &Session<'_>, words: &[String]) -> Result<(), Failure> {
    session.require_open()?;
    let mut command = Command::from(otterkeeper_server::os::restart::own_program()?);
    session.pass_to(command.args(words).as_std_mut());
    if !io::stdin().is_terminal() {
        // If the input is a pipe, it holds the shell's further lines, which the command must not
        // consume.
        command.stdin(Stdio::null());
    }
    let _interrupts = leave_interrupts_to_children();
    match command.status().await?.code() {
        Some(0) => Ok(()),
        code => Err(Failure::Reported(
            code.and_then(|code| code.try_into().ok()).unwrap_or(1),
        )),
    }
}
