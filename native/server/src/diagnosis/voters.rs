//! How many voters the cluster can lose, and which members are behind.

use otterkeeper_api::cluster::Cluster;
use otterkeeper_api::doctor::Level;
use otterkeeper_api::status::Status;
use tokio::time::sleep;

use super::Finding;
use super::answers::{Answers, statuses};

/// How many log entries a follower may lag before it is reported.
const USUAL_LAG: u64 = 1_000;
/// How many times the cluster is polled before a lag counts as persistent.
const LOOKS: usize = 4;

/// The members' reports, which `look` gets from `asked`. Under load, a member is often behind for a
/// moment, so this polls again before it reports a lag.
pub async fn settled_cluster<F: Future<Output = Option<Cluster>>>(
    asked: &Status,
    answers: &Answers,
    look: impl Fn() -> F,
) -> Cluster {
    let members = Vec::from_iter(statuses(answers));
    let is_settled = |cluster: &Cluster| {
        let mut lags = members
            .iter()
            .filter_map(|member| lag(asked, *member, cluster));
        let tolerance = cluster.count_failure_tolerance();
        tolerance.is_none_or(|tolerance| tolerance >= spare(asked, &members))
            && lags.next().is_none()
    };
    let mut cluster = Cluster::default();
    for attempt in 0..LOOKS {
        if attempt > 0 {
            sleep(Cluster::REUSED_FOR).await;
        }
        match look().await {
            Some(new) if new.cluster == asked.cluster => cluster = new,
            _ => break,
        }
        if is_settled(&cluster) {
            break;
        }
    }
    cluster
}

fn running_voters(leader: &Status, running: &[(&String, &Status)]) -> usize {
    let following = running.iter().filter(|(_, status)| status.leader.is_some());
    let ids = following.filter_map(|(_, status)| status.id);
    ids.filter(|id| leader.voters().contains(id)).count()
}

/// The running voters beyond a majority, which is the most that the cluster could lose.
fn spare(leader: &Status, running: &[(&String, &Status)]) -> usize {
    running_voters(leader, running).saturating_sub(leader.voters().len() / 2 + 1)
}

pub(super) fn quorum(
    leader: &Status,
    running: &[(&String, &Status)],
    cluster: &Cluster,
) -> Vec<Finding> {
    let (up, all) = (running_voters(leader, running), leader.voters().len());
    if all == 1 {
        let text =
            "there is only one voter, which is a single point of failure: add two more members";
        return vec![(Level::Warning, text.into())];
    }
    let counted = format!("{up} of {all} voters are running");
    let mut findings = vec![match cluster.count_failure_tolerance() {
        None => (Level::Good, counted),
        Some(tolerance) => {
            let text = format!("{counted}, and the cluster can tolerate losing {tolerance} more");
            if tolerance < spare(leader, running) {
                let defects = cluster.defects().join(", and ");
                (Level::Warning, format!("{text}, because {defects}"))
            } else if tolerance > 0 {
                (Level::Good, text)
            } else if up == all {
                (Level::Warning, text)
            } else {
                (
                    Level::Warning,
                    format!("{text}: bring the others back soon"),
                )
            }
        }
    }];
    if all.is_multiple_of(2) {
        let text = format!(
            "{all} voters tolerate no more failures than {}: add or remove one",
            all - 1
        );
        findings.push((Level::Warning, text));
    }
    findings
}

/// Whether a server is far behind what the leader had committed, even by its latest report.
pub(super) fn lag(
    leader: &Status,
    (server, status): (&String, &Status),
    cluster: &Cluster,
) -> Option<Finding> {
    // A server that waits to be added has no log yet, and an old copy gets none.
    let id = status.id.filter(|_| !status.is_in("old-copy"))?;
    let latest = cluster.report(id).map(|report| report.applied);
    let applied = status.applied.0.max(latest.unwrap_or_default().0);
    let behind = leader.committed.0.saturating_sub(applied);
    (behind > USUAL_LAG).then(|| {
        let text = format!(
            "{server} is {behind} entries behind the leader: if the lag does not shrink, check its \
             disk and network"
        );
        (Level::Warning, text)
    })
}
