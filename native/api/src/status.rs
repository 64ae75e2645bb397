//! `/api/v1/status`: the state of one server.

use serde::{Deserialize, Serialize};

use crate::Decimal;
use crate::members::{Member, PendingChange};
use crate::names::{MemberRole, Role, State};

/// The state of a server, with fewer fields until it is part of a cluster.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum StatusReply {
    Member(Box<Status>),
    Waiting(WaitingStatus),
}

/// The fields of the status that a server has while it is `forming` or `joining`.
// It is only written. Readers take it for a `Status`.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
pub struct WaitingStatus {
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<Lifecycle>,
    pub version: String,
    /// What is missing before the cluster can be formed.
    pub waits_for: Option<String>,
    /// How many other members this server is connected to.
    pub peers_reached: usize,
    /// The other servers that it knows of.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_members: Vec<Address>,
    /// What an operator should look into. Absent if there is nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// The state of a server.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Status {
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<Lifecycle>,
    pub version: String,
    /// What is missing before the cluster can be formed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    /// The cluster's feature level, as far as this member has applied the log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub feature_level: Option<u32>,
    /// The newest feature level that this server supports.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub newest_feature_level: Option<u32>,
    /// Why this member serves no clients, or null if it does.
    pub outage: Option<String>,
    pub cluster: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<u64>,
    pub role: Role,
    pub term: u64,
    pub leader: Option<u64>,
    /// The `leader-priority` setting.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_priority: Option<u32>,
    pub members: Vec<Member>,
    /// The index of the entry that holds `members`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub configuration: Option<Decimal>,
    /// The other servers that it knows of. Absent from a report.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub other_members: Vec<Address>,
    /// Whether a membership change is in progress.
    pub change_pending: bool,
    /// What is left of that change.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending: Vec<PendingChange>,
    /// How many other members this server is connected to.
    pub peers_reached: usize,
    /// The index of the last entry of the log.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub last_index: Option<Decimal>,
    /// The index of the last committed entry.
    pub committed: Decimal,
    /// The index of the last entry applied to the state that clients see.
    pub applied: Decimal,
    /// The index of the last entry on this member's disk.
    pub durable: Decimal,
    /// The checksum of the state at `applied`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub digest: Option<String>,
    pub znodes: u64,
    pub data_bytes: u64,
    /// Sessions in the whole cluster.
    pub sessions: u64,
    /// Client connections to this member.
    pub connections: usize,
    /// Watches set by this member's clients.
    pub watches: usize,
    /// Subtrees that exceed their quota.
    pub quotas_exceeded: Vec<String>,
    /// The ACL entries that may write `/zookeeper/config` or change its ACL. Only administrators
    /// see names and addresses. Absent if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub config_writers: Vec<String>,
    /// Whether `enforce-auth` makes its clients log in.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requires_login: Option<bool>,
    /// Whether free disk space is below the `disk-reserve-bytes` setting.
    pub disk_nearly_full: bool,
    /// Whether clients may only read and delete, because the disks of too many members are nearly
    /// full.
    pub only_deletes: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub memory: Option<Memory>,
    /// The IDs of the clusters that `recover` has replaced by this one.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub supersedes: Vec<String>,
    /// Present while the cluster is a read-only mirror of a ZooKeeper ensemble.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mirror: Option<Mirror>,
    /// What an operator should look into. Absent if there is nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

impl Status {
    /// Whether the server is in this state of its lifecycle.
    #[must_use]
    pub fn is_in(&self, state: &str) -> bool {
        let lifecycle = self.lifecycle.as_ref();
        lifecycle.is_some_and(|lifecycle| lifecycle.state == state)
    }

    /// What has to happen before the server can take part in a serving cluster.
    #[must_use]
    pub fn obstacle(&self) -> Option<&str> {
        if self.is_in("provisional") || self.is_in("yielded") || self.is_in("old-copy") {
            return self.lifecycle.as_ref()?.waits_for.as_deref();
        }
        self.waits_for.as_deref()
    }

    /// The voters' IDs. During a membership change, those of the new set.
    #[must_use]
    pub fn voters(&self) -> Vec<u64> {
        let votes =
            |member: &&Member| matches!(member.role, MemberRole::Voter | MemberRole::Incoming);
        self.members
            .iter()
            .filter(votes)
            .map(|member| member.id)
            .collect()
    }

    /// The IDs and addresses of the other servers. `other_members` takes precedence over `members`.
    pub fn other_addresses(&self) -> impl Iterator<Item = (u64, &str)> {
        let known = self
            .other_members
            .iter()
            .map(|other| (other.id, &*other.http));
        let configured = self
            .members
            .iter()
            .map(|member| (member.id, &*member.address));
        known.chain(configured.filter(|(id, address)| {
            let is_known = self.other_members.iter().any(|other| other.id == *id);
            Some(*id) != self.id && !is_known && !address.is_empty()
        }))
    }
}

/// Where another server is reached.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Address {
    pub id: u64,
    /// HOST:PORT. In a reply from the `admin-listen` port, that server's `admin-listen` port.
    pub http: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Mirror {
    /// Whether this member is following ZooKeeper and feeding its changes into the cluster.
    pub feeding: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Warning {
    /// A stable, machine-readable name, such as `allow_plain`.
    pub kind: String,
    /// A human-readable description of the problem and its remedy.
    pub message: String,
}

/// How much of the memory budget the tree uses.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Memory {
    /// The memory that this member may use, or null without a limit.
    pub budget_bytes: Option<u64>,
    /// The size of the tree as the budget counts it.
    pub tree_bytes: u64,
    /// The largest tree that the voters' budgets allow.
    pub tree_limit_bytes: Option<u64>,
    /// Whether the limit refuses writes. Otherwise, it only causes warnings.
    pub enforced: bool,
    /// Only for those who may take a backup, and only from 80 % of the limit on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub largest_subtrees: Vec<Subtree>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Subtree {
    pub path: String,
    pub znodes: u64,
    /// An estimate of its share of `tree_bytes`.
    pub bytes: u64,
}

impl Memory {
    #[must_use]
    pub fn is_nearly_full(&self) -> bool {
        self.tree_limit_bytes
            .is_some_and(|limit| self.tree_bytes >= limit / 5 * 4)
    }

    /// Whether writes that grow the tree are refused.
    #[must_use]
    pub fn is_full(&self) -> bool {
        self.enforced
            && self
                .tree_limit_bytes
                .is_some_and(|limit| self.tree_bytes >= limit)
    }
}

/// Where a server is on its way into a cluster, or out of one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Lifecycle {
    /// `listening`, `forming`, `comparing`, `waiting`, `filling`, `provisional`, `joining`,
    /// `mirroring`, `switching`, `member`, `removed`, `yielded` or `old-copy`.
    pub state: String,
    /// What the server waits for, and what to do.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub waits_for: Option<String>,
    /// The command that moves it on, without flags.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub command: Option<String>,
}

impl Warning {
    /// The tree has reached 80 % of what the memory budget allows.
    pub const TREE_NEARLY_FULL: &str = "tree_nearly_full";
    /// Writes that grow the tree are refused.
    pub const TREE_FULL: &str = "tree_full";
    /// A file, or the data in memory, is damaged and has not been repaired.
    pub const DAMAGE: &str = "damage";
    /// With an empty disk, the server's settings could found a second cluster.
    pub const COULD_FOUND_RIVAL: &str = "could_found_rival";
    /// Another cluster counts the server as a member.
    pub const RIVAL_CLUSTER: &str = "rival_cluster";
    /// ZooKeeper has accepted a write after the take-over.
    pub const LATE_WRITE: &str = "late_write";
    /// The server has refused changed settings or certificates, which a restart would apply.
    pub const FAILED_RELOAD: &str = "failed_reload";
    /// A secret is a path or a variable's name.
    pub const UNSAFE_SETTING: &str = "unsafe_setting";
    /// A member does not authenticate its peers.
    pub const UNPROTECTED_MEMBERSHIP: &str = "unprotected_membership";
    /// The server has lately refused a client at one of its limits.
    pub const REFUSED_CLIENTS: &str = "refused_clients";
    /// The name of another member cannot be resolved.
    pub const FAILED_LOOKUP: &str = "failed_lookup";
    /// The kind of warning that a server has while it accepts unprotected connections.
    pub const ALLOW_PLAIN: &str = "allow_plain";

    /// Every kind that a server reports. A test compares the manual with this list.
    pub const KINDS: &[&str] = &[
        Self::ALLOW_PLAIN,
        "backup",
        "busy_thread",
        "certificate",
        "connections_nearly_full",
        Self::COULD_FOUND_RIVAL,
        Self::DAMAGE,
        "distance",
        Self::FAILED_LOOKUP,
        Self::FAILED_RELOAD,
        "foreign_folder",
        Self::LATE_WRITE,
        "no_administrator",
        "readable_secret",
        Self::REFUSED_CLIENTS,
        "refused_writes",
        "repaired_damage",
        Self::RIVAL_CLUSTER,
        "stale_peer_list",
        "stepped_clock",
        Self::TREE_FULL,
        Self::TREE_NEARLY_FULL,
        "twin",
        Self::UNPROTECTED_MEMBERSHIP,
        Self::UNSAFE_SETTING,
        "waiting_server",
        "weaker_member",
        "zookeeper_can_start",
    ];

    #[must_use]
    pub fn new(kind: &str, message: impl Into<String>) -> Self {
        debug_assert!(Self::KINDS.contains(&kind), "KINDS lacks {kind}");
        let (kind, message) = (kind.to_owned(), message.into());
        Self { kind, message }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn waiting_and_newer_servers_are_understood() {
        let waiting = json!({ "state": "forming", "waits_for": "member 3" });
        let waiting: Status = from_value(waiting).unwrap();
        assert_eq!((waiting.id, waiting.obstacle()), (None, Some("member 3")));

        let newer = json!({
            "state": "running", "id": 2, "role": "witness", "committed": "18446744073709551615",
            "zone": ["a"], "members": [{ "id": 2, "role": "witness", "weight": 3 }],
        });
        let newer: Status = from_value(newer).unwrap();
        assert_eq!((newer.id, newer.role), (Some(2), Role::Unknown));
        assert_eq!(newer.committed, Decimal(u64::MAX));
        assert_eq!(newer.members[0].role, MemberRole::Unknown);
    }

    #[test]
    fn a_member_without_a_known_address_is_sought_at_its_configured_one() {
        let members = [1, 2, 3].map(|id| json!({ "id": id, "address": format!("h:{id}") }));
        let known = json!([{ "id": 2, "http": "admin:2" }]);
        let status = json!({ "id": 1, "members": members, "other_members": known });
        let status: Status = from_value(status).unwrap();
        let addresses = Vec::from_iter(status.other_addresses());
        assert_eq!(addresses, [(2, "admin:2"), (3, "h:3")]);
    }

    #[test]
    fn the_manual_lists_every_kind_of_warning() {
        let page = include_str!("../../../docs/http.md");
        let mut sections = page.split("\n## ");
        let section = sections
            .find(|section| section.starts_with("Warnings"))
            .unwrap();
        let rows = section.lines().skip_while(|line| !line.starts_with("|---"));
        let kinds = rows.filter_map(|row| row.strip_prefix("| `")?.split('`').next());
        assert_eq!(Vec::from_iter(kinds), Warning::KINDS);
    }
}
