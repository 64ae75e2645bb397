//! `/api/v1/sessions` and `/api/v1/watches`: the clients of the whole cluster, and what they watch.

use serde::{Deserialize, Serialize};

use crate::decimal::Decimal;
use crate::query::flag;

/// The largest `limit` that a query may have.
pub const LONGEST_LIST: usize = 1_000;

const fn usual_limit() -> usize {
    100
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct SessionsQuery {
    /// The maximum number of items to return.
    #[serde(default = "usual_limit")]
    #[cfg_attr(feature = "openapi", schemars(range(min = 1, max = LONGEST_LIST)))]
    pub limit: usize,
    /// Only sessions with a higher ID than this one.
    pub after: Option<String>,
    /// Only clients at this IP address or IP:PORT.
    pub address: Option<String>,
    /// Only this session.
    pub session: Option<String>,
    /// Only sessions that this member serves.
    pub member: Option<u64>,
    /// Only clients that are connected without TLS.
    #[serde(default, deserialize_with = "flag")]
    pub plain: bool,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct WatchesQuery {
    /// The maximum number of items to return.
    #[serde(default = "usual_limit")]
    #[cfg_attr(feature = "openapi", schemars(range(min = 1, max = LONGEST_LIST)))]
    pub limit: usize,
    /// The `next` of an earlier reply: only the watches that follow it.
    pub after: Option<String>,
    /// Only watches on this znode and those below it.
    pub path: Option<String>,
    /// Only watches of this session.
    pub session: Option<String>,
    /// Only clients at this IP address or IP:PORT.
    pub address: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Sessions {
    pub sessions: Vec<Session>,
    /// Whether the list was truncated by the limit.
    pub more: bool,
    /// If the list was truncated, the `after` value for the next page.
    pub next: Option<String>,
    /// The members whose clients could not be listed.
    pub missing: Vec<u64>,
    /// With `plain`: the members that are connected to another member only because it has
    /// `--allow-plain members`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub plain_members: Option<Vec<u64>>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Session {
    pub id: Decimal,
    pub timeout_ms: u32,
    /// How many ephemeral znodes the session has.
    pub ephemerals: u64,
    /// The member that serves the client. Absent if the client is disconnected or the member does
    /// not answer.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub member: Option<u64>,
    /// IP:PORT of the client.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub address: Option<String>,
    /// How many watches the client has.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub watches: Option<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Watches {
    pub watches: Vec<Watch>,
    /// Whether the list was truncated by the limit.
    pub more: bool,
    /// If the list was truncated, the `after` value for the next page.
    pub next: Option<String>,
    /// The members whose clients could not be listed.
    pub missing: Vec<u64>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Watch {
    pub path: String,
    #[cfg_attr(feature = "openapi", schemars(extend("enum" = ["data", "children", "persistent", "persistent_recursive"])))]
    pub kind: String,
    pub session: Decimal,
    /// IP:PORT of the client.
    pub address: String,
    /// The member that serves the client.
    pub member: u64,
}

/// The query of `DELETE /api/v1/sessions/{id}`. Only the nodes of `otterkeeper dev` accept `now`.
#[derive(Clone, Debug, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EndQuery {
    #[serde(default, deserialize_with = "flag")]
    pub now: bool,
}
