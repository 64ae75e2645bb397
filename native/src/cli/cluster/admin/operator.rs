//! What the commands that change the cluster share: their servers, and the form of their outcome.

use std::io::{self, Write};
use std::process::ExitCode;

use serde_json::json;

use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::terminal::print_error;
use crate::cli::remote::Servers;

/// Options of the commands that change the cluster.
#[derive(clap::Args)]
pub(super) struct Operator {
    #[command(flatten)]
    pub(super) servers: Servers,
    /// Print the result as one JSON object.
    #[arg(long)]
    pub(super) json: bool,
}

/// The exit code and the message of a command that has failed.
pub(super) struct Failed(pub(super) u8, pub(super) String);

impl Operator {
    /// Runs a command, and prints what it has done or why it has failed.
    pub(super) fn run(
        &self,
        work: impl Future<Output = Result<String, Failed>>,
    ) -> anyhow::Result<ExitCode> {
        let runtime = tokio::runtime::LocalRuntime::new()?;
        match runtime.block_on(work) {
            Ok(done) => self.done(&done),
            Err(Failed(code, why)) => self.failed(code, &why),
        }
    }

    /// Prints what was done.
    fn done(&self, text: &str) -> anyhow::Result<ExitCode> {
        match self.json {
            true => writeln!(io::stdout(), "{}", json!({ "done": text }))?,
            false => writeln!(io::stdout(), "{text}")?,
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Prints why nothing was done. The exit code says whether a member has refused it or none was reached.
    pub(super) fn failed(&self, code: u8, why: &str) -> anyhow::Result<ExitCode> {
        match self.json {
            true => {
                let error = if code == UNREACHABLE {
                    "UNREACHABLE"
                } else {
                    "REFUSED"
                };
                writeln!(
                    io::stdout(),
                    "{}",
                    json!({ "error": error, "message": why })
                )?;
            }
            false => print_error(why),
        }
        Ok(ExitCode::from(code))
    }
}
