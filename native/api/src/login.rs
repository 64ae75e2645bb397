//! `/api/v1/whoami`: what the credentials of a request are good for.

use serde::{Deserialize, Serialize};

#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Login {
    /// Whether the request has this server's admin token.
    pub token: bool,
    /// Whether its sender may administer the cluster.
    pub administrator: bool,
}
