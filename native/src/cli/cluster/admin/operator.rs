//! What the commands that change the cluster share: their servers, and the form of their outcome.

use core::time::Duration;
use std::io::{self, Write};
use std::process::ExitCode;

use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::survey::error_text;
use crate::cli::console::failure::{FAILED, UNREACHABLE};
use crate::cli::console::terminal::print_error;
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;

/// More than a server waits for the cluster.
const LIMIT: Duration = Duration::from_secs(15);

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
pub(in crate::cli::cluster) struct Failed(pub(super) u8, pub(super) String);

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

/// Asks the first server that is available.
pub(super) async fn ask(servers: &Servers, method: &str, path: &str) -> Result<String, Failed> {
    let mut reasons = Vec::new();
    for server in &servers.server {
        match exchange_within(LIMIT, &servers.access, server, (method, path), &[]).await {
            Ok((200..300, body)) => return Ok(body),
            Ok((503, body)) => reasons.push(format!("{server}: {}", error_text(&body))),
            Ok((_, body)) => return Err(Failed(FAILED, error_text(&body))),
            Err(why) => reasons.push(format!("{server}: {why}")),
        }
    }
    Err(Failed(UNREACHABLE, reasons.join("; ")))
}

/// Like [`ask`], for a reply in JSON.
pub(super) async fn ask_json<T: DeserializeOwned>(
    servers: &Servers,
    method: &str,
    path: &str,
) -> Result<T, Failed> {
    let body = ask(servers, method, path).await?;
    serde_json::from_str(&body).map_err(|_| Failed(FAILED, NOT_OTTERKEEPER.into()))
}
