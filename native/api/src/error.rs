//! The body of every reply that refuses a request.

use serde::{Deserialize, Serialize};

/// Why a request was refused.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(rename = "Error")]
pub struct ErrorReply {
    /// The name of the error, such as `NO_NODE`.
    #[serde(default)]
    pub error: String,
    /// A human-readable message.
    pub message: String,
}
