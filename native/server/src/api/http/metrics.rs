//! `/metrics`, in the text format of Prometheus.

mod health;
mod process;
mod upkeep;
mod zookeeper;

use core::fmt::{Display, Write};
use core::time::Duration;

use otterkeeper_node::node::View;
use otterkeeper_node::raft::note::Role;
use otterkeeper_node::service::quota::{Limits, Usage};

use super::site::Site;
use super::v1::status::readiness;
use crate::api::warnings;
use crate::api::zookeeper::Monitor;
use crate::driver::NodeHandle;
use crate::os::open_files;
use crate::telemetry::disconnections::by_reason;
use crate::telemetry::durations::{
    BOUNDS, COMMITS, Durations, LEADERLESS, LOG_WRITES, Operation, SNAPSHOTS,
};
use crate::telemetry::incidents::{Incident, count};
use crate::telemetry::{audit, logging, refused_writes};

/// Limit on the quotas in the metrics.
const QUOTAS_LISTED: usize = 1_000;

/// All metrics of this server. Before the cluster has been formed they are few.
pub(super) fn metrics_of(
    site: &Site,
    monitor: &Monitor,
    failure_tolerance: Option<usize>,
) -> String {
    let mut metrics = Metrics(String::new());
    let (name, help) = (
        "unprotected",
        "1 if this privileged action needs no authentication.",
    );
    metrics.head("gauge", name, help);
    let is_open = warnings::of_member_port(&site.peers).is_some();
    metrics.sample(name, "{what=\"membership\"}", u8::from(is_open));
    let help = "1 if this member serves clients, as /readyz says.";
    metrics.put("gauge", "ready", help, u8::from(readiness(site).is_ok()));
    process::put(&mut metrics);
    server(site, &mut metrics);
    upkeep::put(&mut metrics);
    upkeep::put_damage(&mut metrics);
    if let Some(node) = site.node.get() {
        counters(node, &mut metrics);
        health::put(node, &site.peers, failure_tolerance, &mut metrics);
        upkeep::put_connections(node, &site.peers, &mut metrics);
        node.with_view(|view| {
            state(view, &mut metrics);
            upkeep::put_history(&site.peers, view, &mut metrics);
            upkeep::put_memory(site.peers.budget(), view, &mut metrics);
            quotas(view, &mut metrics);
        });
    }
    zookeeper::put(monitor, &mut metrics);
    metrics.0
}

/// The text, which grows metric by metric.
struct Metrics(String);

impl Metrics {
    /// Starts a metric with its type and help text.
    fn head(&mut self, kind: &str, name: &str, help: &str) {
        self.head_of(kind, &format!("otterkeeper_{name}"), help);
    }

    /// Adds a sample. `labels` are empty or in braces.
    fn sample(&mut self, name: &str, labels: &str, value: impl Display) {
        self.sample_of(&format!("otterkeeper_{name}"), labels, value);
    }

    /// As `head`, with the whole name.
    fn head_of(&mut self, kind: &str, name: &str, help: &str) {
        self.0
            .push_str(&format!("# HELP {name} {help}\n# TYPE {name} {kind}\n"));
    }

    /// As `sample`, with the whole name.
    fn sample_of(&mut self, name: &str, labels: &str, value: impl Display) {
        let written = writeln!(self.0, "{name}{labels} {value}");
        debug_assert!(written.is_ok(), "a String takes any text");
    }

    fn put(&mut self, kind: &str, name: &str, help: &str, value: impl Display) {
        self.head(kind, name, help);
        self.sample(name, "", value);
    }

    /// Adds the samples of a histogram. `label` is empty, or one label without braces.
    fn histogram(&mut self, name: &str, label: &str, durations: &Durations) {
        let (below, all, sum_us) = durations.totals();
        let bucket = format!("{name}_bucket");
        let comma = if label.is_empty() { "" } else { "," };
        for ((_, bound), count) in BOUNDS.iter().zip(below) {
            self.sample(&bucket, &format!("{{{label}{comma}le=\"{bound}\"}}"), count);
        }
        self.sample(&bucket, &format!("{{{label}{comma}le=\"+Inf\"}}"), all);
        let labels = match label {
            "" => String::new(),
            label => format!("{{{label}}}"),
        };
        let seconds = format!("{}.{:06}", sum_us / 1_000_000, sum_us % 1_000_000);
        self.sample(&format!("{name}_sum"), &labels, seconds);
        self.sample(&format!("{name}_count"), &labels, all);
    }
}

/// The metrics of the process that do not need its node.
fn server(site: &Site, metrics: &mut Metrics) {
    let verdicts = site
        .peers
        .lifecycle()
        .with_view(|view| view.verdicts().clone());
    let verdicts = verdicts.unwrap_or_default();
    let (peers, members) = (&site.peers, site.peers.members());
    let is_reached = |id: &_| *id == peers.own_id() || peers.is_connected(*id);
    let voters_reached = members.voters().filter(is_reached).count() as u64;
    for (kind, name, help, value) in [
        (
            "gauge",
            "peers_reached",
            "Number of other members this member is connected to.",
            site.peers.reached() as u64,
        ),
        (
            "gauge",
            "voters_reached",
            "Number of voters this member is connected to, including itself if it votes.",
            voters_reached,
        ),
        (
            "gauge",
            "open_files",
            "Open file descriptors, including connections.",
            open_files::count(),
        ),
        (
            "gauge",
            "open_files_limit",
            "Limit on open file descriptors. New clients are rejected before it is reached.",
            open_files::limit(),
        ),
        (
            "counter",
            "log_lines_lost_total",
            "Log lines that could not be written to standard error.",
            logging::lost_lines(),
        ),
        (
            "counter",
            "audit_lines_lost_total",
            "Lines that could not be written to the audit log.",
            audit::lost_lines(),
        ),
        (
            "counter",
            "writes_too_long_total",
            "Writes rejected for exceeding --request-bytes.",
            count(Incident::LongWrite),
        ),
        (
            "counter",
            "sessions_expired_total",
            "Sessions that have expired in the cluster since this server started.",
            count(Incident::SessionExpired),
        ),
        (
            "counter",
            "slow_log_writes_total",
            "Log writes that took longer than one second.",
            count(Incident::SlowSync),
        ),
        (
            "counter",
            "late_steps_total",
            "Steps of the event loop that started more than half of --election-min-ms late.",
            count(Incident::LateStep),
        ),
        (
            "gauge",
            "disk_nearly_full",
            "1 while free disk space is below --disk-reserve-bytes.",
            verdicts.is_disk_nearly_full.into(),
        ),
        (
            "gauge",
            "only_deletes",
            "1 while clients may only read and delete, because the disks of too many members are nearly full.",
            verdicts.only_deletes.into(),
        ),
    ] {
        metrics.put(kind, name, help, value);
    }
    let labels = concat!("{version=\"", env!("CARGO_PKG_VERSION"), "\"}");
    metrics.head(
        "gauge",
        "build_info",
        "Always 1; the label holds the version.",
    );
    metrics.sample("build_info", labels, 1);
    let name = "request_seconds";
    let help = "Client request latency, by operation. Fast-path reads are sampled at 1 in 64.";
    metrics.head("histogram", name, help);
    for &operation in Operation::ALL {
        let label = format!("operation=\"{}\"", operation.name());
        metrics.histogram(name, &label, operation.durations());
    }
    for (name, help, durations) in [
        (
            "log_write_seconds",
            "Time to make a log write durable.",
            &LOG_WRITES,
        ),
        (
            "commit_seconds",
            "Time for a quorum to store the entries this leader has written to its log.",
            &COMMITS,
        ),
        (
            "snapshot_seconds",
            "Time to write a snapshot to disk.",
            &SNAPSHOTS,
        ),
        (
            "leaderless_seconds",
            "Duration of periods in which this member had no known leader.",
            &LEADERLESS,
        ),
    ] {
        metrics.head("histogram", name, help);
        metrics.histogram(name, "", durations);
    }
    let name = "writes_refused_total";
    let help = "Writes refused because of a limit, or by a mirror, by reason.";
    metrics.head("counter", name, help);
    for (reason, count) in refused_writes::by_reason() {
        metrics.sample(name, &format!("{{reason=\"{reason}\"}}"), count);
    }
    let name = "connections_closed_total";
    let help = "Client connections closed by this server, by reason.";
    metrics.head("counter", name, help);
    for &incident in Incident::ALL {
        if let Some(reason) = incident.closing_reason() {
            let labels = format!("{{reason=\"{reason}\"}}");
            metrics.sample(name, &labels, count(incident));
        }
    }
    let counts = |node: &NodeHandle| node.with_view(|view| view.disconnected().to_vec());
    for (reason, count) in by_reason(&site.node.get().map(counts).unwrap_or_default()) {
        metrics.sample(name, &format!("{{reason=\"{reason}\"}}"), count);
    }
}

fn counters(node: &NodeHandle, metrics: &mut Metrics) {
    metrics.put(
        "gauge",
        "step_delay_max_seconds",
        "Longest time by which a step of the event loop started late, in the last one to two minutes.",
        Duration::from_micros(node.longest_step_delay().0).as_secs_f64(),
    );
    let counters = node.counters();
    for (name, help, value) in [
        (
            "steps_total",
            "Steps executed by the node's event loop.",
            counters.steps,
        ),
        (
            "requests_total",
            "Client requests processed in a step of the event loop.",
            counters.requests,
        ),
        (
            "local_reads_total",
            "Reads served on the fast path, without a step of the event loop.",
            counters.reads,
        ),
        (
            "peer_messages_received_total",
            "Messages received from other members.",
            counters.received,
        ),
        (
            "peer_messages_sent_total",
            "Messages sent to other members.",
            counters.sent,
        ),
        (
            "peer_messages_dropped_total",
            "Messages to other members dropped because a queue was full or a connection was down.",
            counters.dropped,
        ),
        (
            "log_writes_total",
            "Log writes submitted to the disk.",
            counters.writes,
        ),
    ] {
        metrics.put("counter", name, help, value);
    }
    let help = "Open client connections.";
    metrics.put("gauge", "connections", help, node.connections());
}

fn state(view: View<'_>, metrics: &mut Metrics) {
    let tree = view.machine().tree();
    let ahead = view.stamp_ahead().as_ms();
    let inflight = view.peers().iter().map(|peer| peer.inflight_bytes).sum();
    let is_leader = u64::from(view.role() == Role::Leader);
    let has_leader = u64::from(view.leader().is_some());
    let has_lease = u64::from(view.lease().is_some());
    let sessions = view.machine().sessions().count() as u64;
    for (name, help, value) in [
        ("is_leader", "1 if this member is the leader.", is_leader),
        (
            "has_leader",
            "1 if this member knows of a leader.",
            has_leader,
        ),
        ("term", "Current Raft term.", view.term().0),
        (
            "commit_index",
            "Index of the last committed entry.",
            view.commit().0,
        ),
        (
            "applied_index",
            "Index of the last entry applied to the state that clients see.",
            view.applied().0,
        ),
        (
            "durable_index",
            "Index of the last entry on this member's disk.",
            view.durable().0,
        ),
        (
            "first_index",
            "Index of the first entry in memory.",
            view.first_index().0,
        ),
        (
            "last_index",
            "Index of the last log entry.",
            view.last().index.0,
        ),
        (
            "stamp_ahead_ms",
            "The same as stamp_ahead_seconds, in milliseconds.",
            ahead,
        ),
        (
            "znodes",
            "Number of znodes, including the root.",
            tree.count(),
        ),
        (
            "data_bytes",
            "Total size of all paths and data, in bytes.",
            tree.data_bytes(),
        ),
        ("sessions", "Open sessions in the cluster.", sessions),
        (
            "watches",
            "Watches set by this member's clients.",
            view.watches().len() as u64,
        ),
        (
            "voters",
            "Number of voting members.",
            view.voters().len() as u64,
        ),
        (
            "has_lease",
            "1 while this leader serves linearizable reads from its lease.",
            has_lease,
        ),
        (
            "log_bytes",
            "Bytes of log entries in memory.",
            view.log_bytes(),
        ),
        (
            "unapplied_bytes",
            "Bytes of committed entries not yet durable on this member.",
            view.unapplied_bytes(),
        ),
        (
            "uncommitted_bytes",
            "Bytes of entries not yet committed.",
            view.uncommitted_bytes(),
        ),
        (
            "inflight_bytes",
            "Bytes of entries in flight to other members.",
            inflight,
        ),
        (
            "withheld_messages",
            "Messages held back until a disk write completes.",
            view.withheld().len() as u64,
        ),
        (
            "withheld_bytes",
            "Bytes of messages held back until a disk write completes.",
            view.withheld_bytes(),
        ),
        (
            "waiting_reads",
            "Linearizable reads waiting on this leader.",
            view.waiting_reads() as u64,
        ),
        (
            "membership_change_pending",
            "Whether a change of the members is pending.",
            view.machine().members().pending().is_some().into(),
        ),
        (
            "pending_commands",
            "Writes from this member's clients that are not yet applied.",
            view.pending_commands() as u64,
        ),
        (
            "pending_bytes",
            "Bytes of writes from this member's clients that are not yet applied.",
            view.pending_bytes(),
        ),
    ] {
        metrics.put("gauge", name, help, value);
    }
    metrics.put(
        "counter",
        "requests_throttled_total",
        "Requests rejected because the clients of one identity exceeded --requests-per-second.",
        view.refused_by_rate() + count(Incident::Throttled),
    );
    let seconds = format!("{}.{:03}", ahead / 1_000, ahead % 1_000);
    let help = "How far the log's timestamps are ahead of this machine's clock.";
    metrics.put("gauge", "stamp_ahead_seconds", help, seconds);
}

/// Usage of each quota's subtree, and whether it exceeds the quota. Soft quotas have no other
/// effect than these metrics.
fn quotas(view: View<'_>, metrics: &mut Metrics) {
    let tree = view.machine().tree();
    let quotas: Vec<_> = tree.quotas().take(QUOTAS_LISTED).collect();
    if quotas.is_empty() {
        return;
    }
    let mut put = |name: &str, help: &str, value: &dyn Fn(&(&str, Limits, Usage)) -> i64| {
        let name = format!("quota_{name}");
        metrics.head("gauge", &name, help);
        for quota in &quotas {
            let path = quota.0.replace('\\', "\\\\").replace('"', "\\\"");
            metrics.sample(&name, &format!("{{path=\"{path}\"}}"), value(quota));
        }
    };
    put(
        "znodes",
        "Number of znodes in a subtree that has a quota.",
        &|(_, _, used)| used.count,
    );
    put(
        "bytes",
        "Bytes stored in a subtree that has a quota.",
        &|(_, _, used)| used.bytes,
    );
    let help = "The hard limit on its znodes, or else the soft one; -1 if it has neither.";
    put("limit_znodes", help, &|(_, limits, _)| {
        limits.hard.0.or(limits.soft.0).unwrap_or(-1)
    });
    let help = "The hard limit on its bytes, or else the soft one; -1 if it has neither.";
    put("limit_bytes", help, &|(_, limits, _)| {
        limits.hard.1.or(limits.soft.1).unwrap_or(-1)
    });
    let help = "1 if the subtree has reached a hard limit, or exceeds a soft one.";
    put("exceeded", help, &|(_, limits, used)| {
        i64::from(limits.is_exceeded(*used))
    });
}
