//! Gives the node the peers' reports once a second, sends them this member's, and logs which
//! members are lost. The node decides what follows.

use core::time::Duration;
use std::collections::BTreeMap;

use otterkeeper_node::base::id::NodeId;
use otterkeeper_node::members::MemberRole;
use otterkeeper_node::node::NodeInput;
use tokio::time::sleep;

use super::distance::distance_warning;
use crate::driver::NodeHandle;
use crate::peer::{Peers, Suspicion};
use crate::telemetry::log_limit::Warnings;

const REPORT_EVERY: Duration = Duration::from_secs(1);
/// The number of consecutive reports after which a peer without connections is logged as lost.
const LOST_AFTER: u32 = 3;

/// A member that is not connected.
#[derive(Default)]
struct Absence {
    reports: u32,
    is_logged: bool,
}

pub(super) async fn exchange_reports(peers: Peers, node: NodeHandle) {
    let (warnings, mut absent) = (Warnings::default(), BTreeMap::new());
    loop {
        sleep(REPORT_EVERY).await;
        node.hear(NodeInput::PeerReports(peers.reports()));
        node.notify(NodeInput::ProbeLeader);
        let (is_corrupt, rejected) = node.with_view(|view| {
            let is_corrupt = view.snapshot_health().mismatch.is_some();
            (is_corrupt, view.rejected_snapshot())
        });
        peers.send_candidacy(&node, node.is_leaving());
        peers.send_suspicions(|id| Suspicion {
            is_corrupt,
            rejected: rejected.and_then(|(from, index)| (from == id).then_some(index.0)),
        });
        log_absences(&peers, &mut absent, &warnings);
        if let Some(message) = node.with_view(|view| distance_warning(&peers, view)) {
            warnings.warn_of("distance", &message);
        }
    }
}

/// Every member logs which others it has lost, because only one link may be broken.
fn log_absences(peers: &Peers, absent: &mut BTreeMap<NodeId, Absence>, warnings: &Warnings) {
    let members = peers.members();
    absent.retain(|id, _| members.member(*id).is_some());
    for link in peers.links() {
        let Some(member) = members.member(link.to) else {
            continue;
        };
        let name = match member.role {
            MemberRole::Learner => format!("learner {}", member.id),
            _ => format!("member {}", member.id),
        };
        if link.is_up {
            if absent
                .remove(&member.id)
                .is_some_and(|absence| absence.is_logged)
            {
                tracing::info!("{name} is reachable again");
            }
            continue;
        }
        let absence = absent.entry(member.id).or_default();
        absence.reports = absence.reports.saturating_add(1);
        if absence.reports >= LOST_AFTER && !absence.is_logged {
            let subject = format!("{name} is unreachable");
            let address = peers.address_of(member);
            let message = format!("{subject}: there is no connection to {address}");
            absence.is_logged = warnings.warn_of(&subject, &message);
        }
    }
}
