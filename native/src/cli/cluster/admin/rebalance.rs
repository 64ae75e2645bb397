//! `otterkeeper cluster rebalance`: disconnects the excess clients of overloaded members.
//!
//! A client picks its next server itself, and may pick another full one. Later rounds therefore
//! move those clients on, and leave all others alone.

use core::time::Duration;
use std::collections::BTreeMap;
use std::process::ExitCode;

use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::members::{Disconnected, MOST_DISCONNECTS};
use otterkeeper_api::names::MemberRole;
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator, ask_json};
use crate::cli::console::failure::FAILED;
use crate::cli::console::print::errln;

const MOST_ROUNDS: u32 = 6;
/// The time between the start of a round and its first request. A client that has come straight
/// back is then too new for this round, even if a request is slow.
const MARGIN: Duration = Duration::from_secs(1);
/// How long disconnected clients may take to come back.
const RECONNECT_LIMIT: Duration = Duration::from_secs(5);
/// The number of batches into which one second's disconnections are divided.
const PORTIONS_PER_SECOND: u64 = 10;

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    operator: Operator,
    /// IDs of the members that share the clients. Defaults to all voters.
    #[arg(value_name = "MEMBER")]
    members: Vec<u64>,
    /// How many clients to disconnect per second.
    #[arg(long, value_name = "N", default_value_t = 100, value_parser = clap::value_parser!(u64).range(1..=PORTIONS_PER_SECOND * MOST_DISCONNECTS as u64))]
    rate: u64,
    /// Only print how many clients would see a reconnect.
    #[arg(long)]
    dry_run: bool,
}

pub(super) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    args.operator.run(async {
        let cluster = args.healthy_cluster().await?;
        let members = args.members_in(&cluster)?;
        let (before, moving) = (
            connections(&cluster, &members),
            total_excess(&cluster, &members),
        );
        if moving == 0 {
            return Ok(format!("the clients are balanced already ({before})"));
        }
        let plan =
            format!("about {moving} clients will see a reconnect, some more than once ({before})");
        if args.dry_run {
            return Ok(plan);
        }
        errln!("{plan}");
        let cluster = args.balance(cluster, &members).await?;
        let after = connections(&cluster, &members);
        if total_excess(&cluster, &members) == 0 {
            return Ok(format!("the clients are balanced ({after})"));
        }
        let why = format!(
            "the clients are still uneven ({after}): check that their connection strings list all \
             these members. Clients that always await a reply are not moved"
        );
        Err(Failed(FAILED, why))
    })
}

impl Args {
    /// The cluster as it is now, and not as an earlier survey saw it.
    async fn healthy_cluster(&self) -> Result<Cluster, Failed> {
        sleep(Cluster::REUSED_FOR).await;
        let cluster: Cluster = ask_json(&self.operator.servers, "GET", "/api/v1/cluster").await?;
        cluster.may_rebalance().map_err(|why| Failed(FAILED, why))?;
        Ok(cluster)
    }

    fn members_in(&self, cluster: &Cluster) -> Result<Vec<u64>, Failed> {
        if let Some(id) = self
            .members
            .iter()
            .find(|id| cluster.report(**id).is_none())
        {
            return Err(Failed(FAILED, format!("{id} is not a running member")));
        }
        let chosen = cluster.members.iter().filter(|member| {
            self.members.contains(&member.id)
                || self.members.is_empty() && member.role == MemberRole::Voter
        });
        Ok(chosen.map(|member| member.id).collect())
    }

    async fn balance(&self, mut cluster: Cluster, members: &[u64]) -> Result<Cluster, Failed> {
        let began = Instant::now();
        for round in 0..MOST_ROUNDS {
            let (excess, clients) = (total_excess(&cluster, members), total_connections(&cluster));
            let moved_since = (round > 0).then_some(began);
            self.disconnect(cluster.excess_connections(members), moved_since)
                .await?;
            let until = Instant::now() + RECONNECT_LIMIT;
            cluster = self.healthy_cluster().await?;
            while total_connections(&cluster) < clients && Instant::now() < until {
                cluster = self.healthy_cluster().await?;
            }
            // The first round may only shift the excess to another full member.
            let left = total_excess(&cluster, members);
            if left == 0 || round > 0 && left >= excess {
                break;
            }
        }
        Ok(cluster)
    }

    /// One round. With `moved_since`, it disconnects only clients that have connected since then.
    async fn disconnect(
        &self,
        mut excess: BTreeMap<u64, u64>,
        moved_since: Option<Instant>,
    ) -> Result<(), Failed> {
        let began = Instant::now();
        sleep(MARGIN).await;
        let portion = self.rate.div_ceil(PORTIONS_PER_SECOND);
        while let Some((id, left)) = excess.iter_mut().max_by_key(|(_, left)| **left)
            && *left > 0
        {
            let (count, min_age) = (portion.min(*left), began.elapsed().as_millis());
            let mut path =
                format!("/api/v1/members/{id}/disconnect?count={count}&min_age_ms={min_age}");
            if let Some(since) = moved_since {
                path += &format!("&max_age_ms={}", since.elapsed().as_millis());
            }
            let done: Disconnected = ask_json(&self.operator.servers, "POST", &path).await?;
            // A member that found too few clients has no more to disconnect in this round.
            *left = if done.count < count { 0 } else { *left - count };
            sleep(Duration::from_micros(done.count * 1_000_000 / self.rate)).await;
        }
        Ok(())
    }
}

fn total_excess(cluster: &Cluster, members: &[u64]) -> u64 {
    cluster.excess_connections(members).values().sum()
}

fn total_connections(cluster: &Cluster) -> u64 {
    cluster
        .reports()
        .map(|(id, _)| cluster.connections(id))
        .sum()
}

fn connections(cluster: &Cluster, members: &[u64]) -> String {
    let counts = members
        .iter()
        .map(|id| format!("{} at member {id}", cluster.connections(*id)));
    Vec::from_iter(counts).join(", ")
}
