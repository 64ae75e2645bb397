//! What a server says about itself in a handshake. Older releases ignore the fields that they do
//! not know, so the default of each must mean "unknown".

use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use super::demands::Demands;
use super::import_rules::{Import, Report};
use super::logins::Logins;
use super::record::{Cluster, Origin, State, Uid};
use super::{Addresses, Lifecycle};
use crate::base::id::{NodeId, ReplicaId};
use crate::base::time::Span;
use crate::config::FEATURE_LEVEL;
use crate::node::View;

#[derive(Clone, Default, Debug, Serialize, Deserialize)]
#[serde(default)]
pub struct Greeting {
    pub from: NodeId,
    pub to: NodeId,
    /// The address at which the sender has dialled the receiver for an `Output::Greet`.
    pub via: String,
    pub replica: Uid,
    /// The receiver's replica according to the sender's log.
    #[serde(rename = "whom")]
    pub expected: Option<Uid>,
    /// The last committed entry that this replica has acknowledged.
    pub acknowledged: u64,
    /// The driver fills this in.
    pub process: Option<Process>,

    // From the sender's settings.
    pub address: String,
    pub clients: String,
    pub admin: String,
    pub listed: Vec<NodeId>,
    pub learner: bool,
    pub auto_join: bool,
    pub cluster_id: Option<Uid>,
    pub promise: Span,
    /// Present while its cluster may be a mirror.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub logins: Option<Logins>,
    pub demands: Demands,
    /// The newest feature level that it supports.
    pub supports: u32,

    // Fields that are set while the sender has no cluster.
    /// Whether it waits to be added, and founds no cluster.
    pub joins: bool,
    pub needs_init: bool,
    pub report: Option<Report>,

    // Fields that are set once the sender has a cluster.
    pub cluster: Option<Cluster>,
    pub origin: Origin,
    /// The cluster's age. Unlike dates, ages can be compared even if the servers' clocks disagree.
    pub age: Option<Span>,
    pub level: u32,
    pub serves: bool,
    /// Whether it has served at any time since its start.
    pub has_served: bool,
    pub yielded_to: Option<Uid>,
    #[serde(skip_serializing_if = "core::ops::Not::not")]
    pub limits_memory: bool,
    pub refuses_strangers: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub supersedes: Vec<Uid>,
    /// The servers that a provisional cluster waits for.
    pub awaited: Vec<NodeId>,
    pub import: Option<Import>,
    /// The index of the newest configuration in its log, and the members in it.
    pub since: u64,
    pub members: Addresses,
}

/// A running server.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Process {
    /// A random ID drawn at process start, so that a cloned machine gets a different one.
    pub id: Uid,
    /// Its location, for messages to the operator.
    pub place: String,
}

/// Why a greeting was not returned.
#[derive(Clone, Debug)]
pub enum NoReply {
    /// Nothing answers in this protocol.
    Silent(String),
    Refused(String),
}

impl NoReply {
    #[must_use]
    pub fn explain(&self, address: &str) -> String {
        match self {
            Self::Silent(_) => format!(
                "no server answers at {address}: check the address, and that the server is running"
            ),
            Self::Refused(why) => why.clone(),
        }
    }
}

impl Greeting {
    pub(super) fn belongs_to(&self) -> Option<Uid> {
        self.cluster.as_ref().map(|cluster| cluster.id)
    }
}

impl Lifecycle {
    #[must_use]
    pub fn greeting(&self, to: NodeId, via: &str, node: Option<View<'_>>) -> Greeting {
        let (settings, history) = (&self.settings, self.record.history());
        let members = node.map_or(&[][..], |view| view.configuration().members());
        let expected = members
            .iter()
            .find(|member| member.id == to && member.replica != ReplicaId(0))
            .map(|member| Uid(member.replica.0));
        let yielded_to = match self.record.state {
            State::Yielded { to, .. } => Some(to),
            _ => None,
        };
        Greeting {
            from: settings.id,
            to,
            via: via.into(),
            replica: self.record.replica,
            expected,
            acknowledged: expected.map_or(0, |replica| self.acknowledged.by(replica).0),
            process: None,
            address: settings.address.clone(),
            clients: settings.clients.clone(),
            admin: settings.admin.clone(),
            listed: settings.listed.keys().copied().collect(),
            learner: settings.is_learner,
            auto_join: settings.auto_join.is_some(),
            cluster_id: settings.cluster_id,
            promise: settings.promise,
            logins: node
                .is_none_or(|node| !node.machine().initialised() || node.machine().is_mirror())
                .then_some(settings.logins),
            demands: settings.demands.clone(),
            supports: FEATURE_LEVEL,
            joins: self.is_joining(),
            needs_init: settings.needs_init,
            report: self.contribution().cloned(),
            cluster: history.map(|history| history.cluster.clone()),
            origin: history.map(|history| history.origin).unwrap_or_default(),
            age: self.age(),
            level: self.level(node),
            serves: node.is_some_and(|node| self.serves(node)),
            has_served: self.has_been_ready,
            yielded_to,
            limits_memory: history.is_some_and(|history| history.limits_memory),
            refuses_strangers: history.is_some_and(|history| history.refuses_strangers),
            supersedes: self.supersedes().to_vec(),
            awaited: self.awaited(),
            import: history.and_then(|history| history.import.clone()),
            since: node.map_or(0, |view| view.configuration_index().0),
            members: members
                .iter()
                .map(|member| (member.id, member.address.clone()))
                .collect(),
        }
    }
}
