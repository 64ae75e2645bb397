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
    /// Present and true if the request needs an administrator's credentials.
    #[serde(default, skip_serializing_if = "core::ops::Not::not")]
    pub admins_only: bool,
}
