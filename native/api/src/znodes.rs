//! `/api/v1/znodes` and `/api/v1/export`.
//!
//! The server writes these replies with the WebSocket's encoder, `otterkeeper_core::wire::json`, so
//! that the two cannot differ. The types here are for readers and for the description.

use serde::{Deserialize, Serialize};

use crate::decimal::Decimal;
use crate::query::flag;

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct GetQuery {
    /// List the children instead of the data.
    #[serde(default, deserialize_with = "flag")]
    pub children: bool,
    /// Return only the raw data, byte for byte.
    #[serde(default, deserialize_with = "flag")]
    pub raw: bool,
    /// With `children`: return each child's data and Stat too, in pages of about 1 MiB.
    #[serde(default, deserialize_with = "flag")]
    pub data: bool,
    /// With `children` and `data`: the last name of the previous page.
    pub after: Option<String>,
    /// Read this server's own copy, which may miss the latest writes.
    #[serde(default, deserialize_with = "flag")]
    pub local: bool,
    /// Read linearizably, or fail. That is the default, except on a mirror.
    #[serde(default, deserialize_with = "flag")]
    pub latest: bool,
    /// Wait up to this long, such as `30s`, until the ETag differs from the one in `If-None-Match`.
    /// Without that header, wait for the next change.
    pub wait: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct PutQuery {
    /// Create missing parents too.
    #[serde(default, deserialize_with = "flag")]
    pub parents: bool,
    /// Delete the znode once it has no children and was not written for this long, such as `10s`.
    pub ttl: Option<String>,
}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct DeleteQuery {}

#[derive(Clone, Debug, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields)]
pub struct ExportQuery {
    /// The root of the subtree.
    #[serde(default = "root")]
    pub path: String,
    /// Export this server's state, even if it may be stale because there is no leader.
    #[serde(default, deserialize_with = "flag")]
    pub old: bool,
}

fn root() -> String {
    "/".to_owned()
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Znode {
    pub path: String,
    /// The zxid of the state that was read.
    pub zxid: Decimal,
    pub stat: Stat,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Data>,
    /// With `children`: their names.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub names: Option<Vec<String>>,
    /// With `children` and `data`: a page of them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub znodes: Option<Vec<Child>>,
    /// Whether another page follows.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub more: Option<bool>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Child {
    pub name: String,
    pub stat: Stat,
    /// Absent if it is null, or the client may not read it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub data: Option<Data>,
}

/// The data of a znode: `text` if it is UTF-8, and otherwise `base64`.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Data {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub text: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub base64: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Changed {
    pub path: String,
    /// The zxid of the change.
    pub zxid: Decimal,
    pub stat: Stat,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(schemars::JsonSchema))]
#[serde(default)]
pub struct Stat {
    pub czxid: Decimal,
    pub mzxid: Decimal,
    pub pzxid: Decimal,
    pub ctime_ms: u64,
    pub mtime_ms: u64,
    pub version: i32,
    pub cversion: i32,
    pub aversion: i32,
    pub ephemeral_owner: Decimal,
    pub data_length: i32,
    pub num_children: i32,
}
