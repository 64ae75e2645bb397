//! `otterkeeper queue retry`: moves the entries that were set aside back into their queue.

use std::process::ExitCode;

use otterkeeper_client::internal::{Retry, RetryEvent};
use otterkeeper_client::unique;
use otterkeeper_node::request::Error;
use serde_json::json;

use crate::cli::console::failure::Failure;
use crate::cli::coordination::lock::place;
use crate::cli::coordination::options::RecipeRemote;
use crate::cli::remote::Session;

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    remote: RecipeRemote,
    /// Queue name (under /queues) or absolute path.
    #[arg(value_name = "NAME", value_parser = |text: &str| place("/queues", text))]
    path: String,
}

pub(super) fn run(args: Args) -> anyhow::Result<ExitCode> {
    args.remote
        .run(async |session| retry(session, &args.path).await)
}

async fn retry(session: &Session<'_>, path: &str) -> Result<(), Failure> {
    let mut recipe = session.client.start(Retry::new(path, unique()));
    recipe.send(Retry::start);
    let (mut moved, mut claimed) = (0_u64, 0_u64);
    loop {
        match recipe.next_event().await {
            Some(RetryEvent::Moved) => moved += 1,
            Some(RetryEvent::Claimed) => claimed += 1,
            Some(RetryEvent::Done) => break,
            Some(RetryEvent::Failed(error, culprit)) => {
                let cause = session.explain(error, &culprit);
                let why = format!("{cause}; moved {moved} back before that, and lost none");
                return Err(session.refuse(error, &why));
            }
            None => return Err(session.client.closed().into()),
        }
    }
    // Otherwise a misspelt name would look like success.
    if moved == 0 && session.client.exists(path).await == Ok(None) {
        let (error, path) = (Error::NoNode, path.into());
        return Err(Failure::Refused { error, path });
    }
    let mut line = format!("Moved {moved} back to {path}");
    if claimed > 0 {
        line += &format!("; skipped {claimed} that a consumer of {path}/failed has claimed");
    }
    session.print_or_json(line, &json!({ "moved": moved, "claimed": claimed }))
}
