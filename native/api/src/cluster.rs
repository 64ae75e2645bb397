//! `/api/v1/cluster`: all members, as one of them sees them.

mod balance;
mod may_stop;
#[cfg(test)]
mod samples;
mod tolerance;
mod troubles;

use serde::{Deserialize, Serialize};

pub use self::troubles::{Trouble, readable};
use crate::Decimal;
use crate::names::{MemberRole, Reason, Role, State, Stream, Unfit};
use crate::status::{Lifecycle, Status};
use crate::top::Rates;

/// All members and their reports. Anything that is not known is absent.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Cluster {
    /// The state of the server that was asked.
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<Lifecycle>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cluster: Option<String>,
    /// The server that was asked.
    pub id: u64,
    pub version: String,
    /// When this was collected, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    /// What is missing before the cluster can be formed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub settings: Option<Settings>,
    /// How many more voters can fail, whichever they are, before writes stop. It allows for broken
    /// links and unfit voters. Absent without a leader.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub failure_tolerance: Option<usize>,
    pub members: Vec<ClusterMember>,
}

impl Cluster {
    /// A member's report, if it answers.
    #[must_use]
    pub fn report(&self, id: u64) -> Option<&Report> {
        let member = self.members.iter().find(|member| member.id == id)?;
        member.report.as_ref()
    }

    /// The members that answer, with their reports.
    pub fn reports(&self) -> impl Iterator<Item = (u64, &Report)> {
        let members = self.members.iter();
        members.filter_map(|member| Some((member.id, member.report.as_ref()?)))
    }

    /// The leader of the highest term, with its report.
    #[must_use]
    pub fn leader(&self) -> Option<(u64, &Report)> {
        self.reports()
            .filter(|(_, report)| report.role == Role::Leader)
            .max_by_key(|(_, report)| report.term)
    }

    /// The last error at either end of a link, in parentheses after a space; empty without one.
    #[must_use]
    pub fn link_error(&self, one: u64, other: u64) -> String {
        let error = |(from, to)| Some((from, self.link(from, to)?.error.as_ref()?));
        let found = [(one, other), (other, one)].into_iter().find_map(error);
        found.map_or_else(String::new, |(from, why)| {
            format!(" (member {from} reports: {why})")
        })
    }

    /// A link, as the member at its `from` end reports it.
    #[must_use]
    pub fn link(&self, from: u64, to: u64) -> Option<&Link> {
        self.report(from)?.links.iter().find(|link| link.to == to)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Settings {
    /// Minimum and maximum.
    pub election_timeout_ms: [u64; 2],
    pub heartbeat_ms: u64,
    /// Minimum and maximum.
    pub session_timeout_ms: [u64; 2],
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct ClusterMember {
    pub id: u64,
    pub role: MemberRole,
    /// HOST:PORT for HTTP and for the other members.
    pub address: String,
    pub state: State,
    /// Why the member is unreachable.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<String>,
    /// How old the report is, or how long the member has been silent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub age_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub report: Option<Report>,
}

/// What a member reports about itself.
// The page reads only the fields at this level, so some of them repeat `status`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Report {
    pub lifecycle: Lifecycle,
    pub version: String,
    pub role: Role,
    pub halted: bool,
    pub term: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub voted_for: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// The index of the last committed entry.
    pub committed: Decimal,
    /// The index of the last entry applied to the state that clients see.
    pub applied: Decimal,
    /// The index of the last entry on the member's disk.
    pub durable: Decimal,
    /// The index of the first entry in memory.
    pub first: Decimal,
    /// The index of the last entry of the log.
    pub last: Decimal,
    pub last_term: u64,
    /// The size of the entries in memory.
    pub log_bytes: u64,
    /// The index of the last entry in the latest snapshot.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub snapshot: Option<Decimal>,
    /// The checksum of the state at `applied`. Members with the same `applied` have the same
    /// checksum.
    pub digest: String,
    pub znodes: u64,
    pub data_bytes: u64,
    /// Sessions in the whole cluster.
    pub sessions: u64,
    /// Client connections to this member.
    pub connections: u64,
    /// Watches set by this member's clients.
    pub watches: u64,
    /// Writes from this member's clients that have not been applied yet.
    pub pending: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory_bytes: Option<u64>,
    /// CPU time since the server started.
    pub cpu_ms: u64,
    /// Reads since the server started.
    pub reads: u64,
    /// Creates, data changes, deletes and transactions since the server started.
    pub writes: u64,
    /// Log writes that have reached the disk since the server started.
    pub syncs: u64,
    pub disk_nearly_full: bool,
    pub only_deletes: bool,
    /// Every reason why the member is unfit.
    pub unfit: Vec<Unfit>,
    /// Its `/api/v1/status`, without what only administrators see.
    // The page has no use for it, and stays smaller without.
    #[cfg_attr(target_arch = "wasm32", serde(skip_deserializing))]
    pub status: Box<Status>,
    pub links: Vec<Link>,
    /// The last 32 changes of role, term or leader, oldest first.
    pub changes: Vec<RoleChange>,
    /// The time since the member loaded its data.
    pub uptime_ms: u64,
    /// The traffic of this member's clients in the last five to ten seconds.
    #[cfg_attr(target_arch = "wasm32", serde(skip_deserializing))]
    pub load: Rates,
    /// What has slowed it down in the last five minutes.
    #[cfg_attr(target_arch = "wasm32", serde(skip_deserializing))]
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub troubles: Vec<Trouble>,
}

/// A member's connection to another member.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Link {
    pub to: u64,
    pub up: bool,
    /// The round-trip time of the last ping, in microseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub round_trip_us: Option<u64>,
    /// The shortest round trip of the last 30 pings, in microseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub min_round_trip_us: Option<u64>,
    /// While the link is down: the time since the other member last answered, if it ever has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub silent_ms: Option<u64>,
    /// While the link is down: why this member's last attempt to connect has failed.
    #[cfg_attr(target_arch = "wasm32", serde(skip_deserializing))]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub error: Option<String>,
    /// Bytes of messages since the server started.
    pub sent_bytes: u64,
    pub received_bytes: u64,
    /// From the leader: the last log entry that the other member has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<Decimal>,
    /// From the leader: the entry that it sends next.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub next: Option<Decimal>,
    /// From the leader: how it sends the log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stream: Option<Stream>,
    /// From the leader: how many messages with entries are in flight.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub inflight: Option<u32>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct RoleChange {
    /// When it happened, in milliseconds since the Unix epoch.
    pub at_ms: u64,
    pub role: Role,
    pub term: u64,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<u64>,
    /// Why the role or the term changed. Absent if only the leader did.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub why: Option<Reason>,
}
