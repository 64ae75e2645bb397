//! What only Otterkeeper's own crates need. This module is unstable: any release may change it.

pub use crate::request::reply_cache::{KEPT_REPLIES, KEPT_REPLY_BYTES, reply_bytes};
