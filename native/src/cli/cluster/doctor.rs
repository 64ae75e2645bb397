//! `doctor`: says what is wrong with a cluster or will be, and what to do.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::clients::Sessions;
use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::doctor::Level;
use otterkeeper_api::names::{Role, State};
use otterkeeper_api::top::{LONGEST_TOP, Order};
use otterkeeper_server::diagnosis::answers::{Answers, reachable};
use otterkeeper_server::diagnosis::{Finding, clients, examine, plain, settled_cluster};
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use serde_json::json;

use super::admin::survey::{cluster_of, error_text, survey};
use super::admin::top;
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::console::print::outln;
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// The timeout. It is longer than a server waits for the other members.
const LIST_LIMIT: Duration = Duration::from_secs(5);

/// Diagnose the cluster and suggest how to fix any problems.
///
/// The exit code is 1 if clients are affected, and 3 if no server can be reached.
#[derive(clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    servers: Servers,
    /// Print one line of JSON for each finding.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: Args) -> anyhow::Result<ExitCode> {
    let runtime = tokio::runtime::LocalRuntime::new()?;
    let answers = runtime.block_on(survey(&args.servers));
    let findings = runtime.block_on(diagnose(&args.servers.access, &answers));
    for (level, text) in &findings {
        if args.json {
            outln!("{}", json!({ "level": level, "message": text }));
        } else {
            outln!("{:<9}{text}", level.as_str());
        }
    }
    Ok(if answers.values().all(Result::is_err) {
        ExitCode::from(UNREACHABLE)
    } else if findings.iter().any(|(level, _)| *level == Level::Problem) {
        ExitCode::FAILURE
    } else {
        ExitCode::SUCCESS
    })
}

async fn diagnose(access: &Access, answers: &Answers) -> Vec<Finding> {
    let cluster = reports(access, answers).await;
    let mut findings = examine(answers, &cluster);
    // This request is written to the audit log, so it is not sent without a reason.
    if clients::is_busy(&cluster) {
        let servers = Servers {
            server: reachable(answers)
                .map(|(server, _)| server.clone())
                .collect(),
            access: access.clone(),
        };
        let top = top::fetch(&servers, LONGEST_TOP, Order::Either).await;
        findings.extend(top.iter().flat_map(clients::findings));
    }
    if let Some(server) = plain::allowed_at(answers) {
        findings.extend(plain::examine(server, plain_sessions(access, server).await));
    }
    findings
}

/// The members' reports, from the leader if possible; empty if no server has them.
async fn reports(access: &Access, answers: &Answers) -> Cluster {
    let running = reachable(answers).filter(|(_, status)| status.state == State::Running);
    let Some((server, asked)) = running.min_by_key(|(_, status)| status.role != Role::Leader)
    else {
        return Cluster::default();
    };
    let look = || async { cluster_of(access, server).await.ok() };
    settled_cluster(asked, answers, look).await
}

async fn plain_sessions(access: &Access, server: &str) -> Result<Sessions, String> {
    let path = format!("/api/v1/sessions?plain&limit={}", plain::NAMED);
    match exchange_within(LIST_LIMIT, access, server, ("GET", &path), &[]).await? {
        (200, body) => serde_json::from_str(&body).map_err(|_| NOT_OTTERKEEPER.to_owned()),
        (_, body) => Err(error_text(&body)),
    }
}
