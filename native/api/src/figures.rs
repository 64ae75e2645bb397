//! `/api/v1/figures`: the last hour of a member, for charts.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct FiguresQuery {
    /// The member. The default is the server that is asked.
    pub member: Option<u64>,
}

#[derive(Clone, Debug, Serialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
pub struct Figures {
    pub id: u64,
    #[serde(flatten)]
    pub samples: Samples,
}

/// Lists of equal length, newest last, with null where nothing was measured.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Samples {
    /// Seconds between two values.
    pub every_s: u64,
    /// The time of the newest value, in milliseconds since 1970.
    pub until_ms: u64,
    /// Writes per second.
    pub writes: Vec<Option<f64>>,
    /// Reads per second.
    pub reads: Vec<Option<f64>>,
    /// The median time from a write to its reply.
    pub write_ms: Vec<Option<f64>>,
    /// The 99th percentile of that time.
    pub write_p99_ms: Vec<Option<f64>>,
    /// The median time from a read to its reply.
    pub read_ms: Vec<Option<f64>>,
    /// The median time until a log write was on the disk.
    pub sync_ms: Vec<Option<f64>>,
    /// The 99th percentile of that time.
    pub sync_p99_ms: Vec<Option<f64>>,
    /// Sessions of the whole cluster.
    pub sessions: Vec<Option<u64>>,
    /// The server's memory.
    pub memory_bytes: Vec<Option<u64>>,
}
