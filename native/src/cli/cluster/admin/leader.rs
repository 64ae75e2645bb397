//! Requests to the leader. Changes of the members go there, because it stays in the cluster until they are complete.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::Members;
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator};
use super::survey::{Answers, leader_of, no_leader, said, several_clusters, statuses, survey};
use crate::cli::console::failure::UNREACHABLE;
use crate::cli::remote::Servers;
use crate::cli::remote::http::exchange_within;
use crate::cli::remote::protection::Access;

/// Time limit for a request that copies no data.
const LIMIT: Duration = Duration::from_secs(90);
/// How long running servers have to elect a leader. They may have been started a moment ago.
const ELECTION: Duration = Duration::from_secs(6);

#[derive(Clone)]
pub(super) struct Leader<'a> {
    access: &'a Access,
    server: String,
    pub(super) id: Option<u64>,
    /// All servers that were found with it.
    known: Vec<String>,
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
            if let Some(leader) = Self::among(&answers, &operator.servers.access) {
                return Ok(leader);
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

    fn among(answers: &Answers, access: &'a Access) -> Option<Self> {
        let server = leader_of(answers)?;
        let status = &answers[server].as_ref().ok()?.status;
        Some(Self {
            access,
            server: server.clone(),
            id: status.summary.id,
            known: answers.keys().cloned().collect(),
            waits_for: status.waits_for.clone(),
        })
    }

    pub(super) async fn survey(&self) -> Answers {
        survey(&Servers {
            server: self.known.clone(),
            access: self.access.clone(),
        })
        .await
    }

    pub(super) async fn successor(&self) -> Option<Self> {
        Self::among(&self.survey().await, self.access)
    }

    /// Sends a request, and returns the body of a reply that means success.
    pub(super) async fn ask(&self, method: &str, path: &str) -> Result<String, Failed> {
        self.ask_within(LIMIT, method, path).await
    }

    pub(super) async fn ask_within(
        &self,
        limit: Duration,
        method: &str,
        path: &str,
    ) -> Result<String, Failed> {
        match exchange_within(limit, self.access, &self.server, (method, path), &[]).await {
            Ok((200 | 204, body)) => Ok(body),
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
