//! `/api/v1/status`: the state of one server.

use serde::{Deserialize, Serialize};

use crate::Decimal;
use crate::members::{Member, PendingChange};
use crate::names::{Role, State};

/// The state of a server, with fewer fields until it is part of a cluster.
#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(untagged)]
pub enum Status {
    Member(Box<MemberStatus>),
    Waiting(WaitingStatus),
}

/// The state of a server that is `forming` or `joining`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct WaitingStatus {
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<Lifecycle>,
    pub version: String,
    /// What is missing before the cluster can be formed.
    pub waits_for: Option<String>,
    /// How many other members this server is connected to.
    pub peers_reached: usize,
    /// What an operator should look into. Absent if there is nothing.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<Warning>,
}

/// The state of a server that is `running` or `removed`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct MemberStatus {
    #[serde(flatten)]
    pub summary: Summary,
    pub term: u64,
    pub members: Vec<Member>,
    /// The index of the last committed entry.
    pub committed: Decimal,
}

// What this route and `/api/status` have in common.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Summary {
    pub state: State,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lifecycle: Option<Lifecycle>,
    pub version: String,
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
    pub leader: Option<u64>,
    /// The `leader-priority` setting. Absent from versions that ignore priorities.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_priority: Option<u32>,
    /// Whether a membership change is in progress.
    pub change_pending: bool,
    /// What is left of that change, from feature level 4 on.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending: Vec<PendingChange>,
    /// How many other members this server is connected to.
    pub peers_reached: usize,
    /// The index of the last entry applied to the state that clients see.
    pub applied: Decimal,
    /// The index of the last entry on this member's disk.
    pub durable: Decimal,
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
    /// Whether `enforce-auth` makes its clients log in. Absent before 0.1.6.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub requires_login: Option<bool>,
    /// Whether free disk space is below the `disk-reserve-bytes` setting.
    pub disk_nearly_full: bool,
    /// Whether clients may only read and delete, because the disks of too many members are nearly full.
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
    /// The kind of warning that a server has while it accepts unprotected connections.
    pub const ALLOW_PLAIN: &str = "allow_plain";

    /// Every kind that a server reports. A test compares the manual with this list.
    pub const KINDS: &[&str] = &[
        Self::ALLOW_PLAIN,
        "backup",
        "certificate",
        Self::COULD_FOUND_RIVAL,
        Self::DAMAGE,
        "distance",
        "foreign_folder",
        Self::LATE_WRITE,
        "readable_secret",
        "repaired_damage",
        Self::RIVAL_CLUSTER,
        Self::TREE_FULL,
        Self::TREE_NEARLY_FULL,
        "twin",
        "unprotected_administration",
        "unprotected_membership",
        "waiting_server",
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
    use super::*;

    #[test]
    fn the_manual_lists_every_kind_of_warning() {
        let page = include_str!("../../../docs/http.md");
        let mut sections = page.split("\n## ");
        let section = sections.find(|it| it.starts_with("Warnings")).unwrap();
        let rows = section.lines().skip_while(|it| !it.starts_with("|---"));
        let kinds = rows.filter_map(|it| it.strip_prefix("| `")?.split('`').next());
        assert_eq!(Vec::from_iter(kinds), Warning::KINDS);
    }
}
