//! `/api/v1/members` and `/api/v1/leader`: the members, and changes to them.

use serde::{Deserialize, Serialize};

use crate::Decimal;
use crate::names::{MemberRole, Stream};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Members {
    pub members: Vec<Member>,
    /// The empty servers that have asked this member to be added.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub waiting: Vec<Applicant>,
    /// The members that a change has yet to add, promote or remove.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub pending: Vec<PendingChange>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct PendingChange {
    pub id: u64,
    /// The role that the member is to get. Absent if it is being removed.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub role: Option<MemberRole>,
    /// From the leader: how many bytes of its snapshot and log the member has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub copied_bytes: Option<u64>,
    /// From the leader: how many there are.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub total_bytes: Option<u64>,
    /// From the leader: the last log entry that the member has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<Decimal>,
    /// From the leader: the unreachable voters without which the change would leave no majority.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unreachable: Vec<u64>,
}

/// The words by which [`still_pending`] is distinguished from a refusal.
pub const STILL_PENDING: &str = "is still pending";

/// Why a request has stopped waiting for a change that goes on.
#[must_use]
pub fn still_pending(id: u64) -> String {
    format!(
        "no progress was seen for a minute, and the change of member {id} {STILL_PENDING}: \
         `otterkeeper doctor` shows what it waits for, and `otterkeeper cluster cancel {id}` ends \
         it. If there is no leader, start the voters that are down"
    )
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Applicant {
    pub id: u64,
    /// The HOST:PORT that it advertises; empty if it has none.
    pub address: String,
    /// Whether a member already has its ID, as after a lost disk.
    pub replaces: bool,
    /// Whether it asks to be a learner, as an observer of `zoo.cfg` does.
    pub learner: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Member {
    pub id: u64,
    pub role: MemberRole,
    pub leads: bool,
    /// HOST:PORT for HTTP and for the other members.
    pub address: String,
    /// In the leader's status: the last log entry that the member has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub matched: Option<Decimal>,
    /// In the leader's status: how it sends the log to the member.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub stream: Option<Stream>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NewMember {
    /// `ws://HOST:PORT`
    pub url: String,
    /// Add a learner, which receives the log but does not vote.
    #[serde(default)]
    pub learner: bool,
    /// Make the change even if no majority of the resulting voters can be reached, or if a new
    /// voter has too little memory for the tree.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub force: bool,
}

/// The query of a removal or a promotion.
#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ForceQuery {
    /// Make the change even if no majority of the resulting voters can be reached, or if a new
    /// voter has too little memory for the tree.
    #[serde(default, deserialize_with = "crate::flag")]
    pub force: bool,
}

/// Which of a member's client connections to close. It picks the newest that await no reply.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DisconnectQuery {
    /// At most this many.
    #[cfg_attr(feature = "openapi", schemars(range(max = MOST_DISCONNECTS)))]
    pub count: usize,
    /// Only those that have been open for at least this long.
    pub min_age_ms: Option<u64>,
    /// Only those that have been open for at most this long.
    pub max_age_ms: Option<u64>,
}

/// The largest `count` of a [`DisconnectQuery`].
pub const MOST_DISCONNECTS: usize = 1_000;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Disconnected {
    /// How many connections were closed.
    pub count: u64,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct NextLeader {
    /// The next leader. The default is the member whose log is most complete.
    pub id: Option<u64>,
}
