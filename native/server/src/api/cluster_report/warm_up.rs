//! Keeps a starting member unready until it reaches the other voters. Behind a DNS cache, two
//! restarted members can both follow the leader without finding each other.

use core::time::Duration;

use otterkeeper_node::base::id::NodeId;
use tokio::task::spawn_local;
use tokio::time::{sleep, timeout};

use super::report::Answer;
use super::{Question, ask_all};
use crate::driver::NodeHandle;
use crate::peer::Peers;

const POLL: Duration = Duration::from_millis(100);

pub(crate) fn begin(peers: &Peers, node: &NodeHandle, limit: Duration) {
    if limit.is_zero() {
        return;
    }
    let (peers, node) = (peers.clone(), node.clone());
    peers.is_warming_up().set(true);
    spawn_local(async move {
        while node.with_view(|view| view.outage().is_some()) {
            sleep(POLL).await;
        }
        let wait = async {
            while misses_a_voter(&peers, &node).await {
                sleep(POLL).await;
            }
        };
        if timeout(limit, wait).await.is_err() {
            tracing::warn!(
                "this member is ready after --ready-wait-ms, although it does not reach all \
                 running voters: check DNS and the network"
            );
        }
        peers.is_warming_up().set(false);
    });
}

/// A voter that nobody reaches is down, and waiting for it would only keep clients away.
async fn misses_a_voter(peers: &Peers, node: &NodeHandle) -> bool {
    let voters = node.with_view(|view| view.voters().to_vec());
    let (reached, missed): (Vec<NodeId>, Vec<NodeId>) = voters
        .into_iter()
        .filter(|id| *id != peers.own_id())
        .partition(|id| peers.is_connected(*id));
    if missed.is_empty() {
        return false;
    }
    let (answers, _) = ask_all(peers, reached, &Question::Report).await;
    answers.is_empty()
        || answers
            .into_iter()
            .filter_map(|(_, answer)| serde_json::from_value::<Answer>(answer).ok()?.report)
            .flat_map(|report| report.links)
            .any(|link| link.up && missed.contains(&NodeId::of_server(link.to)))
}
