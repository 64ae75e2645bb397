//! Samples this member's disk, its pauses, its links and its load once a second, and logs troubles.

use core::mem;
use core::time::Duration;
use std::time::Instant;

use otterkeeper_api::names::TroubleKind;
use tokio::time::sleep;

use crate::driver::NodeHandle;
use crate::peer::Peers;
use crate::telemetry::durations::LOG_WRITES;
use crate::telemetry::log_limit::Warnings;
use crate::telemetry::troubles::SAMPLE_EVERY;
use crate::telemetry::{pauses, serving_thread};

pub(super) async fn keep_sampling(peers: Peers, node: NodeHandle) {
    let warnings = Warnings::default();
    let (mut writes, mut paused) = (LOG_WRITES.totals(), pauses::total());
    loop {
        sleep(SAMPLE_EVERY).await;
        let (_, count, sum_us) = mem::replace(&mut writes, LOG_WRITES.totals());
        let sync_time = (writes.2 - sum_us).checked_div(writes.1 - count);
        let paused_before = mem::replace(&mut paused, pauses::total());
        let own = [
            (
                TroubleKind::SlowSyncs,
                None,
                sync_time.map(Duration::from_micros),
            ),
            (TroubleKind::Pauses, None, Some(paused - paused_before)),
        ];
        let links = peers.take_link_delays().into_iter();
        let links = links.map(|(peer, delay)| (TroubleKind::LinkDelays, Some(peer), delay));
        for (kind, peer, length) in own.into_iter().chain(links) {
            let subject = (kind, peer.map(|peer| peer.server_id()));
            let trouble = node.troubles().sample(subject, length, Instant::now());
            // A link that is down has a warning of its own.
            if let Some(trouble) = trouble
                && peer.is_none_or(|peer| peers.is_connected(peer))
            {
                let text = trouble.describe(peers.own_id().server_id());
                warnings.warn_of(
                    &format!("{subject:?}"),
                    &format!("{text}: {}", trouble.remedy()),
                );
            }
        }
        node.activity().tick(Instant::now());
        node.thread_load()
            .sample(Instant::now(), serving_thread::cpu_time());
    }
}
