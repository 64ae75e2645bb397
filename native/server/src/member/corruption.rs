//! Reloads a member whose memory is corrupt. It has stopped serving by then, so nothing is urgent.
// See docs/design-rules.md#scrubbing.

use core::time::Duration;

use tokio::time::sleep;

use super::reload::Source;
use super::scrubber::Scrubber;
use crate::os::restart;
use crate::telemetry::damage::Damage;
use crate::telemetry::log_limit::Warnings;

const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Keeps a machine with bad memory from restarting in a tight loop.
const BETWEEN_RELOADS: Duration = Duration::from_secs(60);

/// Waits until this process should start again from its files, and returns what it has found.
pub(super) async fn calls_for_reload(scrubber: &Scrubber, source: &Source) -> String {
    if let Some(finding) = restart::reason() {
        Damage::Memory.was_repaired(&finding);
        sleep(BETWEEN_RELOADS).await;
    }
    let warnings = Warnings::default();
    let should_reload = || scrubber.host.node.with_view(|view| view.should_reload());
    loop {
        sleep(LOOK_EVERY).await;
        let Some(finding) = Damage::Memory.finding_if_open().filter(|_| should_reload()) else {
            continue;
        };
        if !scrubber.check_files().await || !should_reload() {
            continue;
        }
        let secrets = scrubber
            .host
            .peers
            .endpoint()
            .security()
            .secrets
            .read()
            .clone();
        match source.check_unchanged(&secrets).await {
            Ok(()) => {
                tracing::warn!("restarting to reload the data from this member's files");
                return finding;
            }
            Err(why) => {
                warnings.warn(&format!("restart this member to reload its data: {why:#}"));
                sleep(BETWEEN_RELOADS).await;
            }
        }
    }
}
