//! `otterkeeper cluster transfer`: transfers the leadership to another member, or cancels such a
//! transfer. The request goes to the leader.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::NextLeader;
use otterkeeper_server::diagnosis::answers::{Answers, statuses};
use serde_json::json;

use super::leader::at_leader;
use super::operator::Operator;
use crate::cli::console::print::errln;

const ROUTE: &str = "/api/v1/leader";
/// The timeout. It is longer than the leader waits for the outcome of an election on slow disks.
const LIMIT: Duration = Duration::from_secs(60);

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    operator: Operator,
    /// ID of the new leader. If omitted, the leader picks the member with the most up-to-date log.
    #[arg(value_name = "MEMBER")]
    to: Option<u64>,
    /// Cancel the transfer in progress.
    #[arg(long, conflicts_with = "to")]
    cancel: bool,
}

pub(super) fn run(args: Args) -> anyhow::Result<ExitCode> {
    at_leader(&args.operator, async |leader| {
        if args.cancel {
            leader.ask_within(LIMIT, "DELETE", ROUTE, "").await?;
            return Ok("cancelled".to_owned());
        }
        if let Some(to) = args.to.filter(|_| args.to == leader.id) {
            return Ok(format!("member {to} is already the leader"));
        }
        let body = json!(NextLeader { id: args.to }).to_string();
        leader.ask_within(LIMIT, "POST", ROUTE, &body).await?;
        if let Some(id) = preferred_voter(&leader.survey().await) {
            errln!(
                "warning: member {id} has a higher leader-priority, so leadership will move there \
                 once it is healthy, within seconds or, if it has just led, after a minute or more"
            );
        }
        Ok("transferred".to_owned())
    })
}

/// The voter to which the current leader would hand over by itself.
fn preferred_voter(answers: &Answers) -> Option<u64> {
    let leaders = answers.values().flatten().filter(|answer| answer.leads());
    let leader = &leaders.max_by_key(|answer| answer.status.term)?.status;
    let ranked = statuses(answers).filter_map(|(_, status)| status.leader_priority.zip(status.id));
    let (priority, id) = ranked
        .filter(|(_, id)| leader.voters().contains(id))
        .max()?;
    (priority > leader.leader_priority?).then_some(id)
}
