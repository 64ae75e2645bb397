//! Requests to the leader. Membership changes go there, because it stays in the cluster until they
//! are complete.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::Members;
use otterkeeper_api::status::Status;
use otterkeeper_node::internal::is_outcome_unknown;
use otterkeeper_server::diagnosis::answers::{Answer, Answers, reachable, several_clusters};
use otterkeeper_server::net::http_client::NOT_OTTERKEEPER;
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator};
use super::survey::{error_text, leader_of, may_have_leader_soon, no_leader, status_of, survey};
use crate::cli::console::failure::{UNKNOWN, UNREACHABLE};
use crate::cli::remote::Servers;
use crate::cli::remote::http::{NoReply, send_json};
use crate::cli::remote::protection::Access;

/// Time limit for a request that copies no data.
const LIMIT: Duration = Duration::from_secs(90);
/// How long running servers have to elect a leader and reply. They may have just started, or stall.
const ELECTION: Duration = Duration::from_secs(6);
/// How often an address is asked to find out whether it is a load balancer.
const PROBES: usize = 8;

#[derive(Clone)]
pub(super) struct Leader<'a> {
    access: &'a Access,
    server: String,
    pub(super) id: Option<u64>,
    cluster: Option<String>,
    pub(super) newest_level: u32,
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
            if let Some(leader) = Self::among(&answers, &operator.servers.access).await {
                return leader;
            }
            if let Some(why) = several_clusters(&answers) {
                return Err(Failed(1, why));
            }
            if !may_have_leader_soon(&answers) || until < Instant::now() {
                return Err(Failed(UNREACHABLE, no_leader(&answers)));
            }
            sleep(Duration::from_millis(100)).await;
        }
    }

    /// `None` if there is no leader, and an error if it cannot be reached.
    async fn among(answers: &Answers, access: &'a Access) -> Option<Result<Self, Failed>> {
        let found = leader_of(answers)?;
        let Answer {
            status, relayed, ..
        } = answers[found].as_ref().ok()?;
        let server = match relayed {
            Some(why) => Err(format!("{found}: {why}")),
            None => own_address(found, status, access).await,
        };
        let leader = server.map(|server| Self {
            access,
            server,
            id: status.id,
            cluster: status.cluster.clone(),
            newest_level: status.newest_feature_level.unwrap_or_default(),
            known: reachable(answers).map(|(at, _)| at.clone()).collect(),
            waits_for: status.obstacle().map(str::to_owned),
        });
        Some(leader.map_err(|why| {
            let why = format!(
                "member {} is the leader, but it is out of reach ({why}): run this command on a \
                 member's machine, or in its pod with `kubectl exec`",
                status.id.unwrap_or_default()
            );
            Failed(UNREACHABLE, why)
        }))
    }

    pub(super) async fn survey(&self) -> Answers {
        survey(&Servers {
            server: self.known.clone(),
            access: self.access.clone(),
        })
        .await
    }

    pub(super) async fn status(&self) -> Option<Status> {
        let answer = status_of(self.access, &self.server).await;
        Some(answer.and_then(Answer::read).ok()?.status)
    }

    pub(super) async fn successor(&self) -> Option<Self> {
        let next = Self::among(&self.survey().await, self.access).await?;
        next.ok().filter(|status| status.cluster == self.cluster)
    }

    /// Sends a request, and returns the body of a reply that means success.
    pub(super) async fn ask(&self, method: &str, path: &str) -> Result<String, Failed> {
        self.ask_within(LIMIT, method, path, "").await
    }

    /// Like [`Self::ask`], with a time limit and a JSON body, which may be empty.
    pub(super) async fn ask_within(
        &self,
        limit: Duration,
        method: &str,
        path: &str,
        body: &str,
    ) -> Result<String, Failed> {
        let mut access = self.access.clone();
        access.cluster.clone_from(&self.cluster);
        match send_json(limit, &access, &self.server, (method, path), body).await {
            Ok((200 | 204, body)) => Ok(body),
            Ok((307, _)) => Err(Failed(1, "the leader has changed: try again".into())),
            Ok((_, why)) if is_outcome_unknown(&error_text(&why)) => Err(Failed(
                UNKNOWN,
                format!("{}; see `otterkeeper cluster status`", error_text(&why)),
            )),
            Ok((_, why)) => Err(Failed(1, error_text(&why))),
            Err(NoReply {
                why,
                may_have_changed: false,
            }) => Err(Failed(UNREACHABLE, format!("{}: {why}", self.server))),
            Err(NoReply { why, .. }) => Err(Failed(
                UNKNOWN,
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

/// An address that stays with the member which has answered at `found`.
async fn own_address(found: &str, status: &Status, access: &Access) -> Result<String, String> {
    let own = status
        .members
        .iter()
        .find(|member| Some(member.id) == status.id);
    let Some(own) = own
        .map(|member| &member.address)
        .filter(|address| *address != found)
    else {
        return Ok(found.into());
    };
    let is_at = async |address: &str| {
        let other = status_of(access, address)
            .await
            .and_then(Answer::read)
            .ok()?
            .status;
        Some(other.id == status.id && other.cluster == status.cluster)
    };
    for _ in 0..PROBES {
        match is_at(found).await {
            Some(true) => {}
            Some(false) if is_at(own).await == Some(true) => return Ok(own.clone()),
            Some(false) => {
                return Err(format!(
                    "{found} is a load balancer, and {own} does not lead to it"
                ));
            }
            None => break,
        }
    }
    Ok(found.into())
}
