//! `otterkeeper cluster take-over`: makes a mirror take over from ZooKeeper, and waits until it
//! has.

use core::time::Duration;
use std::collections::BTreeSet;
use std::process::ExitCode;

use otterkeeper_api::take_over::{Switch, TakeOver};
use otterkeeper_server::diagnosis::answers::{reachable, several_clusters};
use tokio::time::{Instant, sleep};

use super::operator::{Failed, Operator};
use super::survey::{error_text, no_leader, survey};
use crate::cli::args::time_spans;
use crate::cli::console::failure::{UNKNOWN, UNREACHABLE};
use crate::cli::console::print::errln;
use crate::cli::remote::http::exchange;

const ASK_EVERY: Duration = Duration::from_millis(100);

#[derive(clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    operator: Operator,
    /// How long to wait before withdrawing the request, such as 90s.
    #[arg(long, value_name = "TIME", default_value = "5m", value_parser = time_spans::or_seconds)]
    timeout: Duration,
    /// Take over although ZooKeeper is permanently lost. Its last writes may be missing.
    #[arg(long)]
    zookeeper_lost: bool,
    /// Take over although ZooKeeper demands a login, or the tree has `sasl` ACLs, and a member has
    /// no such login.
    #[arg(long)]
    accept_login_loss: bool,
}

pub(super) fn run(args: &Args) -> anyhow::Result<ExitCode> {
    args.operator.run(args.take_over())
}

impl Args {
    async fn take_over(&self) -> Result<String, Failed> {
        let begun = Instant::now();
        let mirror = self.find_mirror().await?;
        let (mut obstacles, mut caveats) = (Vec::new(), BTreeSet::new());
        loop {
            let is_late = self.timeout <= begun.elapsed();
            let method = if is_late { "DELETE" } else { "POST" };
            let report = self.ask(&mirror, method).await?;
            for caveat in report.caveats {
                if caveats.insert(caveat.clone()) {
                    errln!("warning: {caveat}");
                }
            }
            if let Some(switch) = report.done {
                return Ok(summary(&switch));
            }
            // A switch that was interrupted may be waiting for its evidence again.
            if is_late && !(report.switching && report.obstacles.is_empty()) {
                return Err(Failed(1, self.timed_out(&obstacles, report.requested)));
            }
            if obstacles != report.obstacles && !report.obstacles.is_empty() {
                errln!("waiting: {}", report.obstacles.join("; "));
            }
            obstacles = report.obstacles;
            sleep(ASK_EVERY).await;
        }
    }

    /// The member that runs `otterkeeper mirror`, which has then been asked to take over.
    async fn find_mirror(&self) -> Result<String, Failed> {
        let answers = survey(&self.operator.servers).await;
        if let Some(why) = several_clusters(&answers) {
            return Err(Failed(1, why));
        }
        let mut failure = Failed(UNREACHABLE, no_leader(&answers));
        for (server, _) in reachable(&answers) {
            match self.ask(server, "POST").await {
                Ok(_) => return Ok(server.clone()),
                Err(why) => failure = why,
            }
        }
        Err(failure)
    }

    async fn ask(&self, server: &str, method: &str) -> Result<TakeOver, Failed> {
        let access = &self.operator.servers.access;
        let failed = |code, why: &str| Failed(code, format!("{server}: {why}"));
        let query = match (method, self.zookeeper_lost, self.accept_login_loss) {
            ("POST", true, true) => "?zookeeper_lost&accept_login_loss",
            ("POST", true, false) => "?zookeeper_lost",
            ("POST", false, true) => "?accept_login_loss",
            _ => "",
        };
        match exchange(access, server, method, &format!("/api/v1/take-over{query}")).await {
            Ok((200, body)) => {
                serde_json::from_str(&body).map_err(|_| failed(1, &error_text(&body)))
            }
            Ok((_, body)) => Err(failed(1, &error_text(&body))),
            Err(why) => Err(failed(
                UNKNOWN,
                &format!("{why}. The mirror may still take over: repeat this command"),
            )),
        }
    }

    fn timed_out(&self, obstacles: &[String], is_requested: bool) -> String {
        let cause = match obstacles {
            [] => "the mirror has not yet confirmed that it has every write".to_owned(),
            _ => obstacles.join("; "),
        };
        let outcome = if is_requested {
            "The mirror keeps trying because of --take-over or SIGUSR1, or because it had begun to switch"
        } else {
            "The request was withdrawn, so ZooKeeper's ports may be opened again"
        };
        format!("no take-over within {:?}: {cause}. {outcome}", self.timeout)
    }
}

fn summary(switch: &Switch) -> String {
    let gap = switch.gap_ms.map_or_else(String::new, |ms| {
        format!(", {ms} ms after its last client port was seen open")
    });
    format!(
        "took over {} znodes at ZooKeeper's zxid {:#x}{gap}",
        switch.znodes, switch.zxid.0
    )
}
