//! `otterkeeper cluster raise-level`: ends an upgrade by turning on what older versions cannot handle.

use core::time::Duration;
use std::process::ExitCode;

use super::operator::{Failed, Operator};
use super::survey::{leader_of, no_leader, said, survey};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::remote::http::exchange_within;

/// More than the leader takes to ask all members and commit the entry.
const LIMIT: Duration = Duration::from_secs(15);

pub(super) fn raise(operator: &Operator) -> anyhow::Result<ExitCode> {
    operator.run(ask(operator))
}

async fn ask(operator: &Operator) -> Result<String, Failed> {
    let answers = survey(&operator.servers).await;
    let Some((leader, Ok(answer))) = leader_of(&answers).map(|it| (it, &answers[it])) else {
        return Err(Failed(UNREACHABLE, no_leader(&answers)));
    };
    let summary = &answer.status.summary;
    let Some(level) = summary.newest_feature_level else {
        let why = format!(
            "member {} runs an older version: upgrade it first",
            summary.id.unwrap_or_default()
        );
        return Err(Failed(1, why));
    };
    let request = ("POST", "/api/v1/feature-level");
    match exchange_within(LIMIT, &operator.servers.access, leader, request, &[]).await {
        Ok((204, _)) => Ok(format!("the cluster is at feature level {level}")),
        Ok((307, _)) => Err(Failed(1, "the leader has changed: try again".into())),
        Ok((_, why)) => Err(Failed(1, said(&why))),
        Err(why) => Err(Failed(UNREACHABLE, format!("{leader}: {why}"))),
    }
}
