//! Warnings about clients that a server refuses, or is about to.

use core::time::Duration;

use otterkeeper_api::status::Warning;

use crate::driver::NodeHandle;
use crate::telemetry::incidents::{Incident, last_age};
use crate::telemetry::refused_writes;

/// For how long a refusal is reported.
const RECENT: Duration = Duration::from_secs(60);
const NEARLY_FULL_PERCENT: usize = 90;

pub(super) fn current(node: &NodeHandle) -> Vec<Warning> {
    let refusals = [
        (
            Incident::TooManyConnections,
            "--connections: raise it, and send SIGHUP",
        ),
        (
            Incident::CrowdedAddress,
            "--connections-per-address: see the address in the log, or raise it and send SIGHUP",
        ),
        (
            Incident::TooManyFiles,
            "open files: raise LimitNOFILE in the systemd unit, or `ulimit -n`",
        ),
        (
            Incident::TooManyWaiting,
            "long polls or other waiting HTTP requests: the log names the setting to raise",
        ),
    ];
    let refusals = refusals.into_iter().filter_map(|(incident, limit)| {
        let seconds = last_age(incident).filter(|age| *age < RECENT)?.as_secs();
        let message = format!("refused a client {seconds} s ago, at the limit of {limit}");
        Some(Warning::new(Warning::REFUSED_CLIENTS, message))
    });
    let mut warnings = Vec::from_iter(refusals);
    let refused = refused_writes::warnings();
    warnings.extend(refused.map(|message| Warning::new("refused_writes", message)));
    let busy = node.thread_load().warning();
    warnings.extend(busy.map(|message| Warning::new("busy_thread", message)));
    let (count, limit) = node.connections_and_limit();
    if count >= limit.saturating_mul(NEARLY_FULL_PERCENT).div_ceil(100) {
        let message = format!(
            "{count} of the {limit} --connections are in use: raise that limit, and send SIGHUP"
        );
        warnings.push(Warning::new("connections_nearly_full", message));
    }
    warnings
}
