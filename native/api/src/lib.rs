//! The JSON of Otterkeeper's HTTP API, shared by the server, the command line and the page.
//!
//! Replies can be read from older and newer servers: a missing field gets its default, an unknown
//! field is ignored, and an unknown name becomes `Unknown`. Requests are strict, so that a misspelt
//! parameter is noticed.
//!
//! With the feature `openapi`, the doc comments of the types become the texts of the OpenAPI
//! description.
//!
//! The JSON is stable, but these Rust types are not: they gain fields whenever the JSON does.

#[cfg(feature = "openapi")]
extern crate alloc;

pub mod clients;
pub mod cluster;
mod decimal;
pub mod dev;
pub mod doctor;
mod error;
pub mod figures;
pub mod login;
pub mod members;
pub mod names;
#[cfg(feature = "openapi")]
pub mod openapi;
mod query;
pub mod status;
pub mod take_over;
pub mod top;
pub mod znodes;

pub use self::decimal::Decimal;
pub use self::error::ErrorReply;
pub use self::query::flag;

/// A request header with a cluster ID. Servers of other clusters refuse the request.
pub const CLUSTER_HEADER: &str = "otterkeeper-cluster";
