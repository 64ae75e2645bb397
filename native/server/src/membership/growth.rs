//! Tells operators which command brings the members in line with the settings. ZooKeeper takes its
//! members from `zoo.cfg` at every start, but here only the log decides, so an edited list changes
//! nothing by itself.

use core::time::Duration;

use otterkeeper_node::lifecycle::add_command;
use tokio::time::sleep;

use super::applicants::{advice_on, applicants, own_admin_address};
use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::telemetry::log_limit::Warnings;

const CHECK_EVERY: Duration = Duration::from_secs(1);

/// Logs once how the peer list differs from the members, and keeps naming the servers that wait.
pub(super) async fn advise_on_growth(peers: Peers, node: NodeHandle) {
    let (warnings, mut has_compared) = (Warnings::default(), false);
    loop {
        sleep(CHECK_EVERY).await;
        let is_settled = node.with_view(|view| {
            view.outage().is_none() && view.machine().members().pending().is_none()
        });
        if !is_settled
            || peers
                .lifecycle()
                .look(|lifecycle, _| lifecycle.is_provisional())
        {
            continue;
        }
        if !core::mem::replace(&mut has_compared, true) {
            compare_peer_list(&peers);
        }
        for applicant in applicants(&peers) {
            warnings.warn(&advice_on(&peers, &applicant));
        }
    }
}

fn compare_peer_list(peers: &Peers) {
    let listed = &peers
        .lifecycle()
        .look(|lifecycle, _| lifecycle.settings().listed.clone());
    let members = peers.members();
    // A server without a peer list has only itself in it.
    if listed.len() == 1 || members.members().is_empty() {
        return;
    }
    let (own, server) = (peers.own_id(), own_admin_address(peers));
    for (id, address) in listed {
        if *id != own && members.member(*id).is_none() {
            tracing::warn!(
                "the settings list server {id}, which is not a member: to add it, start it and run `{} --server {server}`",
                add_command(*id, address, false)
            );
        }
    }
    for id in members.voters().filter(|id| !listed.contains_key(id)) {
        tracing::warn!(
            "member {id} is a voter, but the settings do not list it as one: list it, or remove it with \
             `otterkeeper cluster remove {id} --server {server}`"
        );
    }
}
