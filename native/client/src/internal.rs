//! What only Otterkeeper's own crates need.

pub use otterkeeper_protocol::client::internal::{
    Assembler, EARLY_PING, EMPTY_PART, PART_BYTES, part_arrived, split,
};
pub use otterkeeper_protocol::internal::{
    Edit, Found, Retry, RetryEvent, Subtree, SubtreeEvent, Walk,
};

pub use crate::lease::Lease;
