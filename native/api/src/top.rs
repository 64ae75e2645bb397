//! `/api/v1/top`: the busiest clients and paths of the last five to ten seconds.

use serde::{Deserialize, Serialize};

use crate::Decimal;

/// The largest `limit` that a query may have.
pub const LONGEST_TOP: usize = 100;

const fn usual_limit() -> usize {
    10
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct TopQuery {
    /// The maximum number of clients, and of paths.
    #[serde(default = "usual_limit")]
    #[cfg_attr(feature = "openapi", schemars(range(min = 1, max = LONGEST_TOP)))]
    pub limit: usize,
    /// What to sort by. `either` uses an item's share of requests or of bytes, whichever is larger.
    #[serde(default)]
    pub by: Order,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema), schemars(inline))]
#[serde(rename_all = "lowercase")]
pub enum Order {
    #[default]
    Either,
    Requests,
    Bytes,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Top {
    /// The busiest first.
    pub clients: Vec<BusyClient>,
    /// The busiest first. These rates are estimates, and count only znode data and names as bytes.
    pub paths: Vec<BusyPath>,
    pub members: Vec<MemberLoad>,
    /// The members that did not answer, or whose version does not report this.
    pub missing: Vec<u64>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Rates {
    pub requests_per_second: f64,
    /// In both directions together.
    pub bytes_per_second: f64,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct BusyClient {
    /// Absent for the sum of an address's HTTP requests and closed connections.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub session: Option<Decimal>,
    /// IP:PORT of a session's client, or else the IP address.
    pub address: String,
    /// Its logins, each as SCHEME:NAME.
    pub identities: Vec<String>,
    pub member: u64,
    pub load: Rates,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct BusyPath {
    /// At most its first 256 bytes.
    pub path: String,
    pub load: Rates,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct MemberLoad {
    pub id: u64,
    pub connections: u64,
    pub load: Rates,
}

impl Order {
    /// The value of the parameter `by`.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Either => "either",
            Self::Requests => "requests",
            Self::Bytes => "bytes",
        }
    }
}

impl Rates {
    pub fn add(&mut self, other: Self) {
        self.requests_per_second += other.requests_per_second;
        self.bytes_per_second += other.bytes_per_second;
    }

    /// The part of `total` that these rates make up, from 0 to 1.
    #[must_use]
    pub fn share(self, total: Self, order: Order) -> f64 {
        let part = |own: f64, all: f64| if all > 0.0 { own / all } else { 0.0 };
        let requests = part(self.requests_per_second, total.requests_per_second);
        let bytes = part(self.bytes_per_second, total.bytes_per_second);
        match order {
            Order::Either => requests.max(bytes),
            Order::Requests => requests,
            Order::Bytes => bytes,
        }
    }
}
