//! `otterkeeper cluster transfer`: transfers the leadership to another member, or cancels such a transfer.
//! The request goes to the leader.

use core::time::Duration;
use std::process::ExitCode;

use super::leader::at_leader;
use super::operator::Operator;
use super::survey::{Answers, statuses};
use crate::cli::console::print::errln;

/// More than the leader waits for the outcome of an election on slow disks.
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
        let path = match args.to {
            Some(to) if leader.id == args.to => {
                return Ok(format!("member {to} is already the leader"));
            }
            Some(to) => format!("/api/transfer?to={to}"),
            None => "/api/transfer".to_owned(),
        };
        let (method, done) = if args.cancel {
            ("DELETE", "cancelled")
        } else {
            ("POST", "transferred")
        };
        leader.ask_within(LIMIT, method, &path).await?;
        if !args.cancel
            && let Some(id) = preferred_voter(&leader.survey().await)
        {
            errln!(
                "warning: member {id} has a higher leader-priority, so leadership will move there \
                 once it is healthy, within seconds or, if it has just led, after a minute or more"
            );
        }
        Ok(done.to_owned())
    })
}

/// The voter to which the current leader would hand over by itself.
fn preferred_voter(answers: &Answers) -> Option<u64> {
    let leaders = answers.values().flatten().filter(|answer| answer.leads());
    let leader = &leaders.max_by_key(|answer| answer.status.term.0)?.status;
    let ranked = statuses(answers)
        .filter_map(|(_, status)| status.summary.leader_priority.zip(status.summary.id));
    let (priority, id) = ranked.filter(|(_, id)| leader.voters.contains(id)).max()?;
    (priority > leader.summary.leader_priority?).then_some(id)
}
