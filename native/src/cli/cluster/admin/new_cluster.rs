//! `otterkeeper cluster init` and `cluster end-wait`, which let a new cluster serve.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::status::Status;
use otterkeeper_server::diagnosis::answers::{Answers, NoStatus, reachable, refusals, statuses};
use tokio::time::{Instant, sleep};

use super::leader::at_leader;
use super::operator::{Failed, Operator};
use super::survey::{error_text, survey};
use crate::cli::args::time_spans;
use crate::cli::console::failure::{FAILED, UNKNOWN, UNREACHABLE};
use crate::cli::remote::Servers;
use crate::cli::remote::http::send_json;

const POLL: Duration = Duration::from_millis(100);
/// How long a server may take to store its identity, and the new cluster to elect a leader.
const LIMIT: Duration = Duration::from_secs(15);

#[derive(clap::Args)]
pub(super) struct Init {
    #[command(flatten)]
    operator: Operator,
    /// How long to wait for servers that are still starting.
    #[arg(long, value_name = "TIME", default_value = "10s", value_parser = time_spans::or_seconds)]
    wait: Duration,
}

pub(super) fn init(Init { operator, wait }: &Init) -> anyhow::Result<ExitCode> {
    operator.run(async {
        let started = Instant::now();
        while let Attempt::NotYet(failed) = attempt(&operator.servers).await? {
            if started.elapsed() >= *wait {
                return Err(failed);
            }
            sleep(POLL).await;
        }
        Ok(match wait_until_serving(&operator.servers).await {
            Some(cluster) => format!("founded cluster {cluster}, which is serving"),
            None => {
                "founded the cluster, but it is not serving yet: see `otterkeeper doctor`".into()
            }
        })
    })
}

enum Attempt {
    Founded,
    NotYet(Failed),
}

async fn attempt(servers: &Servers) -> Result<Attempt, Failed> {
    let answers = survey(servers).await;
    if let Some((server, cluster)) =
        statuses(&answers).find_map(|(server, status)| Some((server, status.cluster.as_ref()?)))
    {
        let why =
            format!("nothing was changed, because {server} already belongs to cluster {cluster}");
        return Err(Failed(FAILED, why));
    }
    let mut obstacle = None;
    for (server, _) in reachable(&answers) {
        let refused = |body: &str| Failed(FAILED, format!("{server}: {}", error_text(body)));
        match send_json(LIMIT, &servers.access, server, ("POST", "/api/v1/init"), "").await {
            Ok((204, _)) => return Ok(Attempt::Founded),
            // One of the others is the founder.
            Ok((307, _)) => {}
            Ok((503, body)) => obstacle = obstacle.or(Some(refused(&body))),
            Ok((_, body)) => return Err(refused(&body)),
            Err(lost) if lost.may_have_changed => {
                let why = format!("{server}: {}; see `otterkeeper cluster status`", lost.why);
                return Err(Failed(UNKNOWN, why));
            }
            Err(_) => {}
        }
    }
    Ok(Attempt::NotYet(
        obstacle.unwrap_or_else(|| out_of_reach(&answers)),
    ))
}

fn out_of_reach(answers: &Answers) -> Failed {
    let why = refusals(answers).unwrap_or_else(|| {
        let down = answers.iter().filter_map(|(server, answer)| match answer {
            Err(NoStatus::Down(why)) => Some(format!("{server}: {why}")),
            _ => None,
        });
        let down = Vec::from_iter(down).join("; ");
        format!("the server with the lowest ID cannot be reached ({down})")
    });
    Failed(UNREACHABLE, why)
}

/// Returns the cluster's ID once every server that answers is serving.
async fn wait_until_serving(servers: &Servers) -> Option<String> {
    let serves = |status: &Status| {
        status.leader.is_some()
            && status.outage.is_none()
            && status.peers_reached + 1 >= status.members.len()
    };
    let started = Instant::now();
    while started.elapsed() < LIMIT {
        let answers = survey(servers).await;
        let all = Vec::from_iter(statuses(&answers).map(|(_, status)| status));
        if let Some(first) = all.first()
            && all.len() >= first.members.len()
            && all.iter().all(|status| serves(status))
        {
            return first.cluster.clone();
        }
        sleep(POLL).await;
    }
    None
}

pub(super) fn end_wait(operator: &Operator) -> anyhow::Result<ExitCode> {
    at_leader(operator, async |leader| {
        leader.ask("DELETE", "/api/v1/lock-wait").await?;
        Ok("the cluster no longer waits for old locks".into())
    })
}
