//! `otterkeeper cluster add`, `replace`, `promote` and `remove`: change the members.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::members::{Applicant, NewMember};
use otterkeeper_api::names::MemberRole;
use otterkeeper_api::status::Warning;
use otterkeeper_server::diagnosis::answers::statuses;
use serde_json::json;
use tokio::time::{Instant, sleep};

use super::leader::{Leader, at_leader};
use super::operator::{Failed, Operator};
use super::outcome::Goal;
use super::pending;
use crate::cli::console::print::errln;

/// An empty server greets the members twice per second, so those that run have been noticed after
/// this time.
const ALL_HAVE_GREETED: Duration = Duration::from_millis(1_200);
/// How long `add` waits for a server that is still starting, if there is no other.
const TIMEOUT: Duration = Duration::from_secs(5);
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
    /// Add a learner, which receives the log but does not vote. Not needed if the server itself
    /// asks to be a learner.
    #[arg(long)]
    learner: bool,
    #[command(flatten)]
    force: Force,
}

#[derive(clap::Args)]
struct Force {
    /// Make the change even if a majority of the resulting voters is unreachable. The cluster
    /// cannot serve clients until they are back. Also removes a live voter while a promotion is
    /// pending, and adds a voter with too little memory for the tree.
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
pub(super) struct ById {
    #[command(flatten)]
    operator: Operator,
    /// Member ID.
    #[arg(value_name = "MEMBER")]
    id: u64,
}

pub(super) fn add(args: Add) -> anyhow::Result<ExitCode> {
    at_leader(&args.operator, async |leader| {
        let done = args.add(leader).await?;
        warn_of_founding_risk(leader).await;
        Ok(done)
    })
}

/// A cluster that has outgrown a peer list needs its ID in the settings, unless its members can
/// remember it.
async fn warn_of_founding_risk(leader: &Leader<'_>) {
    let answers = leader.survey().await;
    let warnings = statuses(&answers).flat_map(|(_, status)| &status.warnings);
    for warning in warnings.filter(|warning| warning.kind == Warning::COULD_FOUND_RIVAL) {
        errln!("warning: {}", warning.message);
    }
}

impl Add {
    async fn add(&self, leader: &Leader<'_>) -> Result<String, Failed> {
        let members = leader.members().await?;
        let pending = members
            .pending
            .iter()
            .find(|change| change.role.is_some() && members.waiting.is_empty());
        if let Some(id) = self
            .id
            .or(pending.map(|change| change.id))
            .filter(|_| !self.learner)
            && let Some(outcome) = pending::resume(leader, id).await
        {
            return outcome.map(|()| format!("member {id} is a voter"));
        }
        let (Some(id), Some(url)) = (self.id, &self.url) else {
            return self.add_waiting(leader).await;
        };
        let learner = members
            .waiting
            .iter()
            .any(|server| server.id == id && server.learner);
        self.add_one(leader, id, url, learner).await
    }

    async fn add_one(
        &self,
        leader: &Leader<'_>,
        id: u64,
        url: &str,
        learner: bool,
    ) -> Result<String, Failed> {
        let (learner, force) = (self.learner || learner, self.force.force);
        let (path, url) = (format!("/api/v1/members/{id}"), url.to_owned());
        let body = json!(NewMember {
            url,
            learner,
            force
        })
        .to_string();
        let role = if learner {
            MemberRole::Learner
        } else {
            MemberRole::Voter
        };
        pending::change(leader, id, Goal::Role(role), ("PUT", &path), &body).await?;
        Ok(format!("member {id} is a {role}"))
    }

    /// Adds the servers that wait, one at a time.
    async fn add_waiting(&self, leader: &Leader<'_>) -> Result<String, Failed> {
        let (begun, mut done) = (Instant::now(), Vec::new());
        let leader = &mut leader.clone();
        let with_done = |done: &[String], why: String| [done, &[why]].concat().join("\n");
        loop {
            let mut waiting = leader.members().await?.waiting;
            waiting.retain(|applicant| self.id.is_none_or(|id| id == applicant.id));
            let has_heard_all = ALL_HAVE_GREETED <= begun.elapsed();
            let next = waiting
                .iter()
                .find(|applicant| obstacle(applicant, &waiting).is_none());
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
                    Ok(added) => {
                        done.push(added);
                        // A long copy can outlast its leader.
                        if leader.members().await.is_err()
                            && let Some(next) = leader.successor().await
                        {
                            *leader = next;
                        }
                    }
                    Err(Failed(code, why)) => return Err(Failed(code, with_done(&done, why))),
                },
                None if !has_heard_all => sleep(ASK_EVERY).await,
                None => match waiting
                    .iter()
                    .find_map(|applicant| obstacle(applicant, &waiting))
                {
                    Some(why) => return Err(Failed(1, with_done(&done, why))),
                    None if !done.is_empty() => return Ok(done.join("\n")),
                    None if begun.elapsed() < TIMEOUT => sleep(ASK_EVERY).await,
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
            "start one with an empty data directory and this cluster's --peer list, or \
             specify its ID and address. To make a learner a voter, use `cluster promote`",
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

pub(super) fn replace(ById { operator, id }: &ById) -> anyhow::Result<ExitCode> {
    at_leader(operator, async |leader| {
        // The new server may have another address, which the leader knows only from its greeting.
        let until = Instant::now() + ALL_HAVE_GREETED;
        let address = loop {
            let waiting = leader.members().await?.waiting;
            let new = waiting.into_iter().find(|applicant| applicant.id == *id);
            if new.is_some() || Instant::now() >= until {
                break new
                    .map(|applicant| applicant.address)
                    .filter(|address| !address.is_empty());
            }
            sleep(ASK_EVERY).await;
        };
        match pending::resume(leader, *id).await {
            Some(outcome) => outcome?,
            None => {
                let (goal, path) = (
                    Goal::Replacement(address),
                    format!("/api/v1/members/{id}/replace"),
                );
                pending::change(leader, *id, goal, ("POST", &path), "").await?;
            }
        }
        Ok(format!("member {id} is replaced"))
    })
}

pub(super) fn cancel(ById { operator, id }: &ById) -> anyhow::Result<ExitCode> {
    at_leader(operator, async |leader| {
        let leader = pending::cancel(leader, *id).await?;
        let members = leader.members().await?.members;
        let role = members
            .iter()
            .find(|member| member.id == *id)
            .map_or("not a member".into(), |member| format!("a {}", member.role));
        Ok(format!("cancelled: server {id} is {role}"))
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
        let path = format!("/api/v1/members/{id}/promote?force={}", force.force);
        let goal = Goal::Role(MemberRole::Voter);
        pending::change(leader, id, goal, ("POST", &path), "").await?;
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
        let path = format!("/api/v1/members/{id}?force={}", force.force);
        pending::change(leader, id, Goal::Removal, ("DELETE", &path), "").await?;
        Ok(format!("member {id} is removed"))
    })
}
