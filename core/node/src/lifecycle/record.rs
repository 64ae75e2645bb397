//! The durable state of a server. The derived JSON of these types is version 1 of the record.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::string::{String, ToString};
use alloc::vec::Vec;
use core::fmt;

use serde::{Deserialize, Serialize};

use super::Addresses;
use super::import_rules::{Fingerprint, Import};
use crate::base::id::{Index, NodeId, ReplicaId};
use crate::base::time::{Span, Time};

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Record {
    pub replica: Uid,
    pub state: State,
    /// The longest promise not to vote that may still be in force after a restart.
    pub promise: Span,
}

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Empty,
    /// The server has met these members of a cluster, so it never founds one.
    Waiting(Addresses),
    /// The log and the snapshots are incomplete, and no other server has heard of them.
    Filling(Origin),
    /// `recover` is rewriting the log, which may be the only copy of the data.
    Recovering(History),
    Member(History),
    Yielded {
        own: History,
        to: Uid,
    },
}

/// The cluster that a server belongs to.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct History {
    pub cluster: Cluster,
    pub origin: Origin,
    /// By this server's clock. Releases up to 0.1.2 do not record it.
    pub founded_at: Option<Time>,
    /// The highest feature level that the cluster is known to have, or 0.
    pub level: u32,
    /// The members when this server joined them. Its log may not have their addresses yet.
    pub contacts: Addresses,
    /// Configurations up to this index may predate this server, so they do not remove it.
    pub joined_at: Index,
    /// While the cluster is provisional, the servers of which a majority must join. An empty list
    /// means the peer list.
    pub awaited: Option<Vec<NodeId>>,
    pub import: Option<Import>,
    /// The fingerprint of ZooKeeper's files on this server when it became a member.
    pub files: Option<Fingerprint>,
    pub mirror: Option<Mirror>,
    /// Whether a release up to 0.1.2 set this member up. Those read ZooKeeper's files differently.
    #[serde(default)]
    pub is_inherited: bool,
    /// Whether the default memory budget refuses writes below feature level 7 too.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub limits_memory: bool,
    /// Whether its members have always authenticated each other on loopback too.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub refuses_strangers: bool,
    /// The clusters that `recover` has replaced by this one.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub supersedes: Vec<Uid>,
    /// An entry that this replica has acknowledged but lacks, which makes it an old copy.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub forgotten: Option<Index>,
}

#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Cluster {
    pub id: Uid,
    /// In ascending order. Empty unless this server is one of them.
    pub members: Vec<Founder>,
}

/// A server that founded a cluster with an empty disk.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Founder {
    pub node: NodeId,
    pub replica: Uid,
    #[serde(default)]
    pub clients: String,
}

/// Where a cluster's first data came from.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Origin {
    Empty,
    Restore,
    Recovery,
    Import,
    Swap,
    Mirror,
    #[default]
    #[serde(other)]
    Unknown,
}

/// What a member knows of the ensemble that its cluster mirrors, or once did.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Mirror {
    /// Its quorum addresses; empty unless this member has followed it.
    pub ensemble: BTreeSet<String>,
    /// The peer list during the mirror. These servers are added even after the take-over.
    pub invited: Vec<NodeId>,
    pub ports: Ports,
    pub stage: Stage,
}

#[derive(Clone, Copy, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Stage {
    #[default]
    Following,
    /// The point of no return has been passed at this zxid of ZooKeeper.
    Switching(u64),
    /// Only the member that switched knows the zxid, and watches for writes after it.
    TakenOver {
        zxid: Option<u64>,
        late_write: Option<u64>,
    },
}

/// ZooKeeper's client ports, by server ID. Once they are closed, they cannot be discovered again.
#[derive(Clone, PartialEq, Eq, Default, Debug, Serialize, Deserialize)]
pub struct Ports {
    /// The addresses that were seen open.
    pub open: BTreeMap<u64, BTreeSet<String>>,
    /// The plain and the secure port in the last reply to `conf`.
    pub reported: BTreeMap<u64, [Option<u16>; 2]>,
    /// Whether they serve only clients that have logged in.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub demand_login: bool,
}

/// The random ID of a replica, a cluster or a process, written as 32 hexadecimal digits.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default, Debug, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub struct Uid(pub u128);

impl Record {
    #[must_use]
    pub const fn history(&self) -> Option<&History> {
        match &self.state {
            State::Member(own) | State::Recovering(own) | State::Yielded { own, .. } => Some(own),
            State::Empty | State::Waiting(_) | State::Filling(_) => None,
        }
    }

    /// The servers to connect to, besides those in the peer list and the log.
    #[must_use]
    pub fn contacts(&self) -> Addresses {
        match &self.state {
            State::Waiting(contacts) => contacts.clone(),
            _ => self
                .history()
                .map(|history| history.contacts.clone())
                .unwrap_or_default(),
        }
    }

    #[must_use]
    pub fn mirror(&self) -> Option<&Mirror> {
        self.history()?.mirror.as_ref()
    }

    /// Whether its cluster has replaced a ZooKeeper, which must therefore not run any more.
    #[must_use]
    pub fn has_replaced_zookeeper(&self) -> bool {
        self.history().is_some_and(|own| match &own.mirror {
            Some(mirror) => matches!(mirror.stage, Stage::TakenOver { .. }),
            None => own.import.is_some() || matches!(own.origin, Origin::Import | Origin::Swap),
        })
    }

    #[must_use]
    pub const fn is_empty(&self) -> bool {
        matches!(self.state, State::Empty | State::Waiting(_))
    }
}

impl Cluster {
    pub(super) fn has(&self, node: NodeId, replica: Uid) -> bool {
        self.members
            .iter()
            .any(|founder| (founder.node, founder.replica) == (node, replica))
    }
}

impl Ports {
    #[must_use]
    pub fn was_open(&self, server: u64, address: &str) -> bool {
        self.open
            .get(&server)
            .is_some_and(|open| open.contains(address))
    }
}

impl Uid {
    #[must_use]
    pub const fn number(self) -> ReplicaId {
        ReplicaId(self.0)
    }
}

impl fmt::Display for Uid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", self.0)
    }
}

impl From<Uid> for String {
    fn from(id: Uid) -> Self {
        id.to_string()
    }
}

impl TryFrom<String> for Uid {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let is_hex = text.len() == 32 && text.bytes().all(|byte| byte.is_ascii_hexdigit());
        let number = u128::from_str_radix(&text, 16).ok().filter(|_| is_hex);
        number.map(Self).ok_or("expected 32 hexadecimal digits")
    }
}
