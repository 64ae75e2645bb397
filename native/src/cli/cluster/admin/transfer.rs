//! `otterkeeper cluster transfer`: transfers the leadership to another member, or cancels such a transfer.
//! The request goes to the leader.

use core::time::Duration;
use std::process::ExitCode;

use super::operator::{Failed, Operator};
use super::survey::{leader_of, no_leader, said, survey};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::remote::http::exchange_within;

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
    args.operator.run(ask(&args.operator, args.to, args.cancel))
}

async fn ask(operator: &Operator, to: Option<u64>, cancel: bool) -> Result<String, Failed> {
    let answers = survey(&operator.servers).await;
    let Some(leader) = leader_of(&answers) else {
        return Err(Failed(UNREACHABLE, no_leader(&answers)));
    };
    let answer = answers[leader].as_ref().ok();
    if let Some(to) = to
        && answer.is_some_and(|answer| answer.status.summary.id == Some(to))
    {
        return Ok(format!("member {to} is already the leader"));
    }
    let path = match to {
        Some(to) => format!("/api/transfer?to={to}"),
        None => "/api/transfer".to_owned(),
    };
    let (method, done) = match cancel {
        true => ("DELETE", "cancelled"),
        false => ("POST", "transferred"),
    };
    match exchange_within(
        LIMIT,
        &operator.servers.access,
        leader,
        (method, &path),
        &[],
    )
    .await
    {
        Ok((200, _)) => Ok(done.to_owned()),
        Ok((_, why)) => Err(Failed(1, said(&why))),
        Err(why) => Err(Failed(UNREACHABLE, format!("{leader}: {why}"))),
    }
}
