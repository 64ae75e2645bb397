//! Requests to the leader. Changes of the members go there, because it stays in the cluster until they are complete.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::Members;
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator};
use super::survey::{leader_of, no_leader, said, several_clusters, statuses, survey};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// Time limit for a change. The leader gives up a change after a minute.
const LIMIT: Duration = Duration::from_secs(90);
/// How long running servers have to elect a leader. They may have been started a moment ago.
const ELECTION: Duration = Duration::from_secs(6);

pub(super) struct Leader<'a> {
    access: &'a Access,
    server: String,
    /// What its cluster waits for before it serves.
    pub(super) waits_for: Option<String>,
}

/// Finds the leader, does something there, and prints the outcome.
pub(super) fn at_leader(
    operator: &Operator,
    work: impl AsyncFnOnce(&Leader<'_>) -> Result<String, Failed>,
) -> anyhow::Result<ExitCode> {
    operator.run(async { work(&Leader::find(operator).await?).await })
}

impl<'a> Leader<'a> {
    async fn find(operator: &'a Operator) -> Result<Self, Failed> {
        let until = Instant::now() + ELECTION;
        loop {
            let answers = survey(&operator.servers).await;
            if let Some(server) = leader_of(&answers) {
                let status = statuses(&answers).find(|(other, _)| *other == server);
                return Ok(Self {
                    access: &operator.servers.access,
                    server: server.clone(),
                    waits_for: status.and_then(|(_, status)| status.waits_for.clone()),
                });
            }
            if let Some(why) = several_clusters(&answers) {
                return Err(Failed(1, why));
            }
            if statuses(&answers).next().is_none() || until < Instant::now() {
                return Err(Failed(UNREACHABLE, no_leader(&answers)));
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// Sends a request, and returns the body of a reply that means success.
    pub(super) async fn ask(&self, method: &str, path: &str) -> Result<String, Failed> {
        match exchange_within(LIMIT, self.access, &self.server, (method, path), &[]).await {
            Ok((200, body)) => Ok(body),
            Ok((_, why)) => Err(Failed(1, said(&why))),
            Err(why) => Err(Failed(
                UNREACHABLE,
                format!(
                    "{}: {why}; `otterkeeper cluster status` shows whether the change was made",
                    self.server
                ),
            )),
        }
    }

    pub(super) async fn members(&self) -> Result<Members, Failed> {
        let body = self.ask("GET", "/api/v1/members").await?;
        serde_json::from_str(&body).map_err(|_| Failed(1, NOT_OTTERKEEPER.into()))
    }
}
