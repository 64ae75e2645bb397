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
    /// The sampling interval, in seconds.
    pub every_s: u64,
    /// The time of the newest value, in milliseconds since the Unix epoch.
    pub until_ms: u64,
    /// Writes per second.
    pub writes: Vec<Option<f64>>,
    /// Reads per second.
    pub reads: Vec<Option<f64>>,
    /// Median write latency.
    pub write_ms: Vec<Option<f64>>,
    /// The 99th percentile of the same latency.
    pub write_p99_ms: Vec<Option<f64>>,
    /// Median read latency.
    pub read_ms: Vec<Option<f64>>,
    /// Median log sync latency.
    pub sync_ms: Vec<Option<f64>>,
    /// The 99th percentile of the same latency.
    pub sync_p99_ms: Vec<Option<f64>>,
    /// Sessions in the whole cluster.
    pub sessions: Vec<Option<u64>>,
    /// The server's memory usage.
    pub memory_bytes: Vec<Option<u64>>,
}
