//! `otterkeeper cluster raise-level`: ends an upgrade by turning on what older versions cannot
//! handle.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_node::config::FEATURE_LEVEL;

use super::leader::at_leader;
use super::operator::Operator;

/// The timeout. It is longer than the leader takes to ask all members and commit the entry.
const LIMIT: Duration = Duration::from_secs(15);

pub(super) fn raise(operator: &Operator) -> anyhow::Result<ExitCode> {
    at_leader(operator, async |leader| {
        leader
            .ask_within(LIMIT, "POST", "/api/v1/feature-level", "")
            .await?;
        let level = leader.newest_level;
        let limit = if level < FEATURE_LEVEL {
            ", the highest that its leader supports"
        } else {
            ""
        };
        Ok(format!("the cluster is at feature level {level}{limit}"))
    })
}
