//! The settings of nodes that the first line of a script names with one value each. One table
//! serves reading and writing, so that every run of the swarm can be written as a script.

use alloc::format;
use alloc::string::{String, ToString};

use super::parse::{number, span};
use crate::base::time::Span;
use crate::config::NodeConfig;

/// Settings that old scripts and links name, and that have no effect.
pub(super) const IGNORED: &[&str] = &[
    "catch-up-rounds",
    "near-successor",
    "slow-disks",
    "slow-replies",
];

/// A setting's field.
pub(super) enum Field<'a> {
    Count(&'a mut u32),
    Number(&'a mut u64),
    Time(&'a mut Span),
    Switch(&'a mut bool),
}

impl Field<'_> {
    pub(super) fn text(&self) -> String {
        match self {
            Self::Count(count) => count.to_string(),
            Self::Number(number) => number.to_string(),
            Self::Time(time) => format!("{}us", time.0),
            Self::Switch(on) => if **on { "on" } else { "off" }.into(),
        }
    }

    pub(super) fn set(self, text: &str) -> Result<(), String> {
        match self {
            Self::Count(count) => *count = number(text)? as u32,
            Self::Number(value) => *value = number(text)?,
            Self::Time(time) => *time = span(text)?,
            Self::Switch(on) => *on = text == "on",
        }
        Ok(())
    }
}

/// The settings by their names in scripts.
pub(super) fn fields(node: &mut NodeConfig) -> impl Iterator<Item = (&'static str, Field<'_>)> {
    use Field::{Count, Number, Switch, Time};
    [
        ("inflight", Count(&mut node.inflight_messages)),
        ("append-bytes", Number(&mut node.append_bytes)),
        ("compact", Number(&mut node.compact_entries)),
        ("keep", Number(&mut node.keep_entries)),
        ("keep-bytes", Number(&mut node.keep_bytes)),
        ("part-bytes", Number(&mut node.snapshot_part_bytes)),
        ("heartbeat", Time(&mut node.heartbeat)),
        ("container-check", Time(&mut node.container_check)),
        ("stall", Time(&mut node.disk_stall_limit)),
        ("leases", Switch(&mut node.lease_reads)),
        ("read-only", Switch(&mut node.read_only_mode)),
        ("gives-way", Switch(&mut node.gives_way)),
        ("spares-messages", Switch(&mut node.spares_messages)),
        ("lean", Switch(&mut node.server_mode)),
        ("batch-wait", Time(&mut node.batch_wait)),
        ("reserve-wait", Time(&mut node.reserve_wait)),
        ("leaderless", Time(&mut node.leaderless_limit)),
        ("outage-grace", Time(&mut node.outage_grace)),
        ("retry", Time(&mut node.retry)),
        ("change-limit", Time(&mut node.change_limit)),
        ("farewell", Time(&mut node.farewell)),
        ("apply-later-from", Count(&mut node.apply_later_from)),
        ("forward-streams", Count(&mut node.forward_streams)),
        ("waiting-reads", Count(&mut node.waiting_reads)),
        ("requests", Count(&mut node.requests_per_connection)),
        ("connections", Count(&mut node.connections)),
        ("rate", Count(&mut node.requests_per_second)),
        ("watches", Count(&mut node.watches_per_connection)),
        ("ephemerals", Count(&mut node.ephemerals_per_session)),
        ("request-bytes", Count(&mut node.request_bytes)),
        ("depth", Count(&mut node.max_depth)),
        ("identity-bytes", Count(&mut node.identity_bytes)),
        ("inflight-bytes", Number(&mut node.inflight_bytes)),
        ("uncommitted-bytes", Number(&mut node.uncommitted_bytes)),
        ("unapplied-bytes", Number(&mut node.unapplied_bytes)),
        ("withheld-bytes", Number(&mut node.withheld_bytes)),
        ("pending-bytes", Number(&mut node.pending_bytes)),
        ("compact-bytes", Number(&mut node.compact_bytes)),
        ("history-bytes", Number(&mut node.watch_history_bytes)),
        ("digest-every", Number(&mut node.digest_every)),
    ]
    .into_iter()
}
