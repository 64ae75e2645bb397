//! Metrics of a degraded cluster: its failure tolerance, and this member's links and troubles.

use std::time::Instant;

use otterkeeper_api::cluster::Trouble;
use otterkeeper_api::names::TroubleKind::{LinkDelays, Pauses, SlowSyncs};

use super::Metrics;
use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::telemetry::pauses;

pub(super) fn put(
    node: &NodeHandle,
    peers: &Peers,
    tolerance: Option<usize>,
    metrics: &mut Metrics,
) {
    if let Some(tolerance) = tolerance {
        let help = "On the leader: how many more voters can fail before writes stop.";
        metrics.put("gauge", "failure_tolerance", help, tolerance);
    }
    let help = "Time for which the process was kept from running, as by a CPU limit.";
    let paused = pauses::total().as_secs_f64();
    metrics.put("counter", "paused_seconds_total", help, paused);

    let name = "degraded";
    metrics.head(
        "gauge",
        name,
        "1 while this member has a trouble of this kind.",
    );
    let troubles = node.troubles().recent(Instant::now());
    let links = peers.links();
    let is_down = |peer| {
        links
            .iter()
            .any(|link| link.to.server_id() == peer && !link.is_up)
    };
    // A link that is down lowers `peers_reached` instead.
    let counts = |trouble: &&Trouble| trouble.ongoing && !trouble.peer.is_some_and(is_down);
    for kind in [SlowSyncs, Pauses, LinkDelays] {
        let is_present = troubles
            .iter()
            .filter(counts)
            .any(|trouble| trouble.kind == kind);
        metrics.sample(name, &format!("{{kind=\"{kind}\"}}"), u8::from(is_present));
    }

    let name = "peer_round_trip_seconds";
    metrics.head(
        "gauge",
        name,
        "Round-trip time of the last ping to another member.",
    );
    for link in &links {
        if let Some(time) = link.round_trip {
            metrics.sample(
                name,
                &format!("{{peer=\"{}\"}}", link.to),
                time.as_secs_f64(),
            );
        }
    }
}
