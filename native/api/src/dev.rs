//! `/api/v1/dev`: the controls of `otterkeeper dev`. Only its supervisor serves them, so the
//! description leaves them out.

use core::fmt;

use serde::{Deserialize, Serialize};

/// The path below which the supervisor serves its controls.
pub const ROOT: &str = "/api/v1/dev";

/// The reply to every request.
#[derive(Serialize, Deserialize)]
pub struct Status {
    pub nodes: Vec<Node>,
    /// The sets of nodes that can reach each other. There is one unless the network is split.
    #[serde(default)]
    pub groups: Vec<Vec<usize>>,
    pub demo: Option<Demo>,
}

#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Node {
    pub id: usize,
    pub pid: Option<u32>,
    pub state: NodeState,
    /// Absent while the node does not answer.
    pub role: Option<Role>,
    /// The last term that the node reported.
    pub term: u64,
    pub leader: Option<usize>,
    /// The last demo value that was read from the node.
    pub value: Option<String>,
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum NodeState {
    Running,
    Paused,
    #[default]
    Killed,
}

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Role {
    Leader,
    Follower,
    Candidate,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Demo {
    pub counting: bool,
    pub path: String,
    pub confirmed: usize,
    /// Confirmed writes that were missing when they were read back after the last fault.
    pub lost: Option<usize>,
    /// The longest time without a confirmed write around the last fault.
    pub gap_ms: Option<u64>,
    pub clients: Vec<Client>,
    /// Confirmed writes in each of the last 60 half-seconds, oldest first.
    pub rate: Vec<u32>,
}

#[derive(Serialize, Deserialize)]
pub struct Client {
    pub name: ClientName,
    pub node: usize,
    /// Newest first.
    pub writes: Vec<Write>,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum ClientName {
    A,
    B,
}

#[derive(Serialize, Deserialize)]
pub struct Write {
    pub value: String,
    pub state: WriteState,
    /// How long the write took, or has waited so far.
    pub ms: u64,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum WriteState {
    Waiting,
    Confirmed,
    /// No confirmation came. The write may still have been applied.
    Failed,
}

/// The body of `kill`, `restart`, `pause` and `resume`.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeRequest {
    pub node: usize,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SplitRequest {
    /// Without groups, the leader ends up in the minority.
    pub groups: Option<Vec<Vec<usize>>>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct HealRequest {}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ExpireRequest {
    pub session: crate::Decimal,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct DemoRequest {
    pub counting: bool,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct WriteRequest {
    pub client: ClientName,
    pub value: String,
}

/// The node that leads the newest term. A deposed leader may not have noticed yet.
pub fn leader<'a>(nodes: impl IntoIterator<Item = &'a Node>) -> Option<usize> {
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
