//! What a member does about the others: it passes on their health, follows them to new addresses,
//! and tells operators how to add the servers that wait.

mod applicants;
mod distance;
mod growth;
mod health;
mod relocation;
mod symptoms;

use tokio::task::spawn_local;

pub(crate) use self::applicants::{advice_on, applicants, successor_of};
pub(crate) use self::distance::distance_warning;
use crate::driver::NodeHandle;
use crate::peer::Peers;

/// Starts the tasks that run for as long as the node does.
pub(crate) fn watch_over(peers: &Peers, node: &NodeHandle) {
    spawn_local(relocation::keep_addresses(peers.clone(), node.clone()));
    spawn_local(health::exchange_reports(peers.clone(), node.clone()));
    spawn_local(symptoms::keep_sampling(peers.clone(), node.clone()));
    if peers
        .lifecycle()
        .look(|lifecycle, _| lifecycle.settings().auto_join.is_none())
    {
        spawn_local(growth::advise_on_growth(peers.clone(), node.clone()));
    }
}
