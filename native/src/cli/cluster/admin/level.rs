//! `otterkeeper cluster raise-level`: ends an upgrade by turning on what older versions cannot handle.

use core::time::Duration;
use std::process::ExitCode;

use super::operator::Operator;
use super::survey::{leader_of, no_leader, said, survey};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::remote::http::exchange_within;

/// More than the leader takes to ask all members and commit the entry.
const LIMIT: Duration = Duration::from_secs(15);

pub(super) fn raise(operator: &Operator) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::LocalRuntime::new()?;
    runtime.block_on(ask(operator))
}

async fn ask(operator: &Operator) -> anyhow::Result<ExitCode> {
    let answers = survey(&operator.servers).await;
    let Some((leader, Ok(answer))) = leader_of(&answers).map(|it| (it, &answers[it])) else {
        return operator.failed(UNREACHABLE, &no_leader(&answers));
    };
    let summary = &answer.status.summary;
    let Some(level) = summary.newest_feature_level else {
        let why = format!(
            "member {} runs an older version: upgrade it first",
            summary.id.unwrap_or_default()
        );
        return operator.failed(1, &why);
    };
    let request = ("POST", "/api/v1/feature-level");
    match exchange_within(LIMIT, &operator.servers.access, leader, request, &[]).await {
        Ok((204, _)) => operator.done(&format!("the cluster is at feature level {level}")),
        Ok((307, _)) => operator.failed(1, "the leader has changed: try again"),
        Ok((_, why)) => operator.failed(1, &said(&why)),
        Err(why) => operator.failed(UNREACHABLE, &format!("{leader}: {why}")),
    }
}
