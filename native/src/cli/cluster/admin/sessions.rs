//! `otterkeeper cluster sessions` and `cluster end-session`.

use std::process::ExitCode;

use comfy_table::{Table, presets};
use otterkeeper_api::clients::{LONGEST_LIST, Sessions};

use super::operator::{Failed, Operator, ask};
use crate::cli::args::values::session_id;
use crate::cli::console::print::outln;

#[derive(clap::Args)]
pub(super) struct End {
    #[command(flatten)]
    operator: Operator,
    /// Session ID, as `cluster sessions` or `stat` prints it.
    #[arg(value_parser = session_id)]
    session: otterkeeper_client::SessionId,
}

pub(super) fn end(End { operator, session }: &End) -> anyhow::Result<ExitCode> {
    let session = session.0;
    operator.run(async {
        ask(
            &operator.servers,
            "DELETE",
            &format!("/api/v1/sessions/{session}"),
        )
        .await?;
        Ok(format!(
            "session {session:#x} is disconnected, and expires when its timeout has passed"
        ))
    })
}

pub(super) fn list(operator: &Operator) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let mut all = Sessions::default();
    let mut next = Some("0".to_owned());
    while let Some(after) = next {
        let path = format!("/api/v1/sessions?limit={LONGEST_LIST}&after={after}");
        let page: Sessions = match runtime.block_on(ask(&operator.servers, "GET", &path)) {
            Ok(body) => serde_json::from_str(&body)?,
            Err(Failed(code, why)) => return Ok(operator.failed(code, &why)),
        };
        all.sessions.extend(page.sessions);
        (all.missing, next) = (page.missing, page.next);
    }
    let text = if operator.json {
        serde_json::to_string(&all)?
    } else {
        table(&all)
    };
    outln!("{text}");
    Ok(ExitCode::SUCCESS)
}

fn table(all: &Sessions) -> String {
    let cell = |number: Option<u64>| number.map_or("-".into(), |number| number.to_string());
    let mut table = Table::new();
    table.load_preset(presets::NOTHING);
    table.set_header([
        "ID",
        "ADDRESS",
        "MEMBER",
        "TIMEOUT",
        "EPHEMERALS",
        "WATCHES",
    ]);
    for it in &all.sessions {
        table.add_row([
            format!("{:#x}", it.id.0),
            it.address.as_deref().unwrap_or("-").to_owned(),
            cell(it.member),
            format!("{} ms", it.timeout_ms),
            it.ephemerals.to_string(),
            cell(it.watches),
        ]);
    }
    table.trim_fmt()
}
