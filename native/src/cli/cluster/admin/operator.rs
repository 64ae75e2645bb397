//! What the commands that change the cluster share: their servers, and the form of their outcome.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::survey::error_text;
use crate::cli::console::failure::{FAILED, UNKNOWN, UNREACHABLE};
use crate::cli::console::print::{doneln, outln};
use crate::cli::console::terminal::print_error;
use crate::cli::remote::Servers;
use crate::cli::remote::http::{NoReply, send_json};

/// The timeout. It is longer than a server waits for the cluster.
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
            Ok(done) if self.json => doneln!("{}", json!({ "done": done })),
            Ok(done) => doneln!("{done}"),
            Err(Failed(code, why)) => return Ok(self.failed(code, &why)),
        }
        Ok(ExitCode::SUCCESS)
    }

    /// Prints why the command has failed.
    pub(super) fn failed(&self, code: u8, why: &str) -> ExitCode {
        if self.json {
            let error = match code {
                UNREACHABLE => "UNREACHABLE",
                UNKNOWN => "OUTCOME_UNKNOWN",
                _ => "REFUSED",
            };
            outln!("{}", json!({ "error": error, "message": why }));
        } else {
            print_error(why);
        }
        ExitCode::from(code)
    }
}

/// Asks the first server that is available.
pub(super) async fn ask(servers: &Servers, method: &str, path: &str) -> Result<String, Failed> {
    let (mut reasons, mut may_be_made) = (Vec::new(), false);
    for server in &servers.server {
        let why = match send_json(LIMIT, &servers.access, server, (method, path), "").await {
            Ok((200..300, body)) => return Ok(body),
            Ok((503, body)) => {
                may_be_made |= is_outcome_unknown(&error_text(&body));
                error_text(&body)
            }
            Ok((_, body)) => return Err(Failed(FAILED, error_text(&body))),
            Err(NoReply {
                why,
                may_have_changed,
            }) => {
                may_be_made |= may_have_changed;
                why
            }
        };
        reasons.push(format!("{server}: {why}"));
    }
    let code = if may_be_made { UNKNOWN } else { UNREACHABLE };
    Err(Failed(code, reasons.join("; ")))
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
