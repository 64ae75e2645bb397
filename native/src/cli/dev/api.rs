//! The JSON of `/api/v1/dev`, shared by the supervisor and the command line.

use core::fmt;

use serde::{Deserialize, Serialize};

/// The path below which the supervisor serves its controls.
pub(super) const ROOT: &str = "/api/v1/dev";

/// The reply to every request.
#[derive(Serialize, Deserialize)]
pub(super) struct Status {
    pub(super) nodes: Vec<Node>,
    /// The sets of nodes that can reach each other. There is one unless the network is split.
    pub(super) groups: Vec<Vec<usize>>,
    pub(super) demo: Option<Demo>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
pub(super) struct Node {
    pub(super) id: usize,
    pub(super) pid: Option<u32>,
    pub(super) state: NodeState,
    /// Absent while the node does not answer.
    pub(super) role: Option<Role>,
    /// The last term that the node reported.
    pub(super) term: u64,
    pub(super) leader: Option<usize>,
    /// The last demo value that was read from the node.
    pub(super) value: Option<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum NodeState {
    Running,
    Paused,
    #[default]
    Killed,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum Role {
    Leader,
    Follower,
    #[serde(alias = "pre-candidate")]
    Candidate,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Demo {
    pub(super) counting: bool,
    pub(super) path: String,
    pub(super) confirmed: usize,
    /// Confirmed writes that were missing when they were read back after the last fault.
    pub(super) lost: Option<usize>,
    /// The longest time without a confirmed write around the last fault.
    pub(super) gap_ms: Option<u64>,
    pub(super) clients: Vec<Client>,
    /// Confirmed writes in each of the last 60 half-seconds, oldest first.
    pub(super) rate: Vec<u32>,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Client {
    pub(super) name: ClientName,
    pub(super) node: usize,
    /// Newest first.
    pub(super) writes: Vec<Write>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) enum ClientName {
    A,
    B,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Write {
    pub(super) value: String,
    pub(super) state: WriteState,
    /// How long the write took, or has waited so far.
    pub(super) ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(super) enum WriteState {
    Waiting,
    Confirmed,
    /// No confirmation came. The write may still have been applied.
    Failed,
}

/// The body of `kill`, `restart`, `pause` and `resume`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct NodeRequest {
    pub(super) node: usize,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct SplitRequest {
    /// Without groups, the leader ends up in the minority.
    pub(super) groups: Option<Vec<Vec<usize>>>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct HealRequest {}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct DemoRequest {
    pub(super) counting: bool,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct WriteRequest {
    pub(super) client: ClientName,
    pub(super) value: String,
}

/// The node that leads the newest term. A deposed leader may not have noticed yet.
pub(super) fn leader<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Option<usize> {
    let leaders = nodes
        .into_iter()
        .filter(|node| node.role == Some(Role::Leader));
    leaders.max_by_key(|node| node.term).map(|node| node.id)
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

impl fmt::Display for Role {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}
