//! `/api/v1/take-over`: a mirror takes ZooKeeper's place.

use serde::{Deserialize, Serialize};

use crate::Decimal;

/// The progress of a take-over.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct TakeOver {
    /// Whether the mirror takes over as soon as nothing prevents it.
    pub requested: bool,
    /// What prevented it at the last check.
    pub obstacles: Vec<String>,
    /// What the mirror could not verify, or warns of. This does not prevent the take-over.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub caveats: Vec<String>,
    /// Whether the mirror has everything and is switching, which cannot be cancelled.
    pub switching: bool,
    /// Present once the cluster has taken over from ZooKeeper.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub done: Option<Switch>,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TakeOverQuery {
    /// Take over even if ZooKeeper cannot be reached. Its last writes may then be missing.
    #[serde(default, deserialize_with = "crate::flag")]
    pub zookeeper_lost: bool,
    /// Take over even if ZooKeeper demands a login, or the tree has `sasl` ACLs, and a member has
    /// no such login.
    #[serde(default, deserialize_with = "crate::flag")]
    pub accept_login_loss: bool,
}

/// A completed take-over.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Switch {
    /// ZooKeeper's last zxid.
    pub zxid: Decimal,
    pub znodes: u64,
    /// Milliseconds from when a client port of ZooKeeper was last seen open until the cluster
    /// accepted writes. Null if this process never saw one open.
    pub gap_ms: Option<u64>,
}
