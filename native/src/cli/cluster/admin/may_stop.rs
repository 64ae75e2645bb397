//! `otterkeeper cluster may-stop`: says whether the cluster can do without a member now.

use core::time::Duration;
use std::process::ExitCode;

use otterkeeper_api::cluster::Cluster;
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator};
use super::survey::cluster_of;
use crate::cli::args::time_spans;
use crate::cli::console::failure::{FAILED, UNREACHABLE};
use crate::cli::console::print::errln;

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    operator: Operator,
    /// Member ID. If omitted, the answer is yes only if any one member may stop.
    member: Option<u64>,
    /// Keep asking for this long until the answer is yes, such as 2m.
    #[arg(long, value_name = "TIME", value_parser = time_spans::or_seconds)]
    wait: Option<Duration>,
}

pub(super) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    args.operator.run(async {
        let begun = Instant::now();
        loop {
            sleep(Cluster::REUSED_FOR).await;
            let answer = args.ask().await;
            if answer.is_ok() || begun.elapsed() >= args.wait.unwrap_or_default() {
                return answer;
            }
        }
    })
}

impl Args {
    async fn ask(&self) -> Result<String, Failed> {
        let (servers, mut reasons) = (&self.operator.servers, Vec::new());
        for server in &servers.server {
            match cluster_of(&servers.access, server).await {
                Ok(cluster) => return self.judge(&cluster).map_err(|why| Failed(FAILED, why)),
                Err(why) => reasons.push(format!("{server}: {why}")),
            }
        }
        Err(Failed(
            UNREACHABLE,
            format!("no member answers ({})", reasons.join("; ")),
        ))
    }

    fn judge(&self, cluster: &Cluster) -> Result<String, String> {
        if let Some(id) = self.member {
            cluster.may_stop(id)?;
            if let Some(warning) = cluster.stop_warning(id) {
                errln!("warning: {warning}");
            }
            return Ok(format!("member {id} may stop"));
        }
        cluster
            .members
            .iter()
            .try_for_each(|member| cluster.may_stop(member.id))?;
        Ok("any one member may stop".into())
    }
}
