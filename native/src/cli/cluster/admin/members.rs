//! `otterkeeper cluster add`, `replace`, `promote` and `remove`: change the members.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::Applicant;
use tokio::time::{Instant, sleep};

use super::leader::{Leader, at_leader};
use super::operator::{Failed, Operator};
use crate::cli::console::failure::MISUSED;

/// An empty server greets the members twice a second, so those that run have been noticed after this time.
const ALL_HAVE_GREETED: Duration = Duration::from_millis(1_200);
/// How long `add` waits for a server that is still starting, if there is no other.
const PATIENCE: Duration = Duration::from_secs(5);
const ASK_EVERY: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(super) struct Add {
    #[command(flatten)]
    operator: Operator,
    /// ID of the new member. If omitted, all waiting servers are added.
    #[arg(value_name = "MEMBER")]
    id: Option<u64>,
    /// Peer address of the new member, as ws://HOST:PORT. Defaults to the address it advertises.
    #[arg(value_name = "URL")]
    url: Option<String>,
    /// Add a learner, which receives the log but does not vote. Not needed if the server itself asks to be a learner.
    #[arg(long)]
    learner: bool,
    #[command(flatten)]
    force: Force,
}

#[derive(clap::Args)]
struct Force {
    /// Make the change even if a majority of the resulting voters is unreachable. The cluster cannot serve
    /// clients until they are back.
    #[arg(long)]
    force: bool,
}

#[derive(clap::Args)]
pub(super) struct One {
    #[command(flatten)]
    operator: Operator,
    /// Member ID.
    #[arg(value_name = "MEMBER")]
    id: u64,
    #[command(flatten)]
    force: Force,
}

#[derive(clap::Args)]
pub(super) struct Replace {
    #[command(flatten)]
    operator: Operator,
    /// Member ID.
    #[arg(value_name = "MEMBER")]
    id: u64,
}

pub(super) fn add(args: Add) -> anyhow::Result<ExitCode> {
    // These characters would end the value in a query. Valid URLs do not contain them.
    if let Some(url) = args
        .url
        .as_ref()
        .filter(|url| url.contains(['&', '#', ' ']))
    {
        return args
            .operator
            .failed(MISUSED, &format!("{url} is not of the form ws://HOST:PORT"));
    }
    at_leader(&args.operator, async |leader| match (args.id, &args.url) {
        (Some(id), Some(url)) => {
            let waiting = leader.members().await.map(|it| it.waiting);
            // The leader may be of a version that lists no servers that wait.
            let learner = waiting.is_ok_and(|all| all.iter().any(|it| it.id == id && it.learner));
            args.add_one(leader, id, url, learner).await
        }
        _ => args.add_waiting(leader).await,
    })
}

impl Add {
    async fn add_one(
        &self,
        leader: &Leader<'_>,
        id: u64,
        url: &str,
        learner: bool,
    ) -> Result<String, Failed> {
        let (learner, force) = (self.learner || learner, self.force.force);
        let path = format!("/api/members/{id}?url={url}&learner={learner}&force={force}");
        leader.ask("POST", &path).await?;
        let role = if learner { "learner" } else { "voter" };
        Ok(format!("member {id} is a {role}"))
    }

    /// Adds the servers that wait, one at a time.
    async fn add_waiting(&self, leader: &Leader<'_>) -> Result<String, Failed> {
        let (begun, mut done) = (Instant::now(), Vec::new());
        let with_done = |done: &[String], why: String| [done, &[why]].concat().join("\n");
        loop {
            let mut waiting = leader.members().await?.waiting;
            waiting.retain(|it| self.id.is_none_or(|id| id == it.id));
            let has_heard_all = ALL_HAVE_GREETED <= begun.elapsed();
            let next = waiting.iter().find(|it| obstacle(it, &waiting).is_none());
            match next.filter(|_| has_heard_all) {
                Some(next) => match self
                    .add_one(
                        leader,
                        next.id,
                        &format!("ws://{}", next.address),
                        next.learner,
                    )
                    .await
                {
                    Ok(added) => done.push(added),
                    Err(Failed(code, why)) => return Err(Failed(code, with_done(&done, why))),
                },
                None if !has_heard_all => sleep(ASK_EVERY).await,
                None => match waiting.iter().find_map(|it| obstacle(it, &waiting)) {
                    Some(why) => return Err(Failed(1, with_done(&done, why))),
                    None if !done.is_empty() => return Ok(done.join("\n")),
                    None if begun.elapsed() < PATIENCE => sleep(ASK_EVERY).await,
                    None => return Err(Failed(1, self.nobody_waits(leader))),
                },
            }
        }
    }

    fn nobody_waits(&self, leader: &Leader<'_>) -> String {
        let who = self
            .id
            .map_or_else(String::new, |id| format!(" with ID {id}"));
        let advice = leader.waits_for.as_deref().unwrap_or(
            "start one with an empty data directory and this cluster's --peer list, or specify its ID and address",
        );
        format!("no server{who} is waiting to be added: {advice}")
    }
}

/// Why a server that waits cannot simply be added.
fn obstacle(
    Applicant {
        id,
        address,
        replaces,
        ..
    }: &Applicant,
    all: &[Applicant],
) -> Option<String> {
    if *replaces {
        Some(format!(
            "server {id} has the ID of an existing member: if that member lost its disk, run `otterkeeper cluster replace {id}`"
        ))
    } else if 1 < all.iter().filter(|other| other.id == *id).count() {
        Some(format!(
            "several servers are waiting with ID {id}: stop all but one"
        ))
    } else {
        let why = || {
            format!(
                "server {id} advertises no address: run `otterkeeper cluster add {id} ws://HOST:PORT`"
            )
        };
        address.is_empty().then(why)
    }
}

pub(super) fn replace(Replace { operator, id }: &Replace) -> anyhow::Result<ExitCode> {
    at_leader(operator, async |leader| {
        // The new server may have another address, which the leader knows only from its greeting.
        let begun = Instant::now();
        while begun.elapsed() < ALL_HAVE_GREETED
            && leader
                .members()
                .await?
                .waiting
                .iter()
                .all(|it| it.id != *id)
        {
            sleep(ASK_EVERY).await;
        }
        leader
            .ask("POST", &format!("/api/v1/members/{id}/replace"))
            .await?;
        Ok(format!("member {id} is replaced"))
    })
}

pub(super) fn promote(
    One {
        operator,
        id,
        force,
    }: One,
) -> anyhow::Result<ExitCode> {
    at_leader(&operator, async |leader| {
        leader
            .ask("POST", &format!("/api/members/{id}?force={}", force.force))
            .await?;
        Ok(format!("member {id} is a voter"))
    })
}

pub(super) fn remove(
    One {
        operator,
        id,
        force,
    }: One,
) -> anyhow::Result<ExitCode> {
    at_leader(&operator, async |leader| {
        leader
            .ask(
                "DELETE",
                &format!("/api/members/{id}?force={}", force.force),
            )
            .await?;
        Ok(format!("member {id} is removed"))
    })
}
