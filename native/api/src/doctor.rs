//! `/api/v1/doctor`: what `otterkeeper doctor` finds, as one member sees the cluster.

use serde::{Deserialize, Serialize};

pub use crate::names::Level;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Diagnosis {
    pub findings: Vec<Finding>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Finding {
    pub level: Level,
    /// What was found, and what to do about it.
    pub message: String,
}
