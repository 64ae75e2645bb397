//! Small tools for every layer above: those of the protocol, and batches, varints and collections
//! that clones share.

pub(crate) mod batch;
#[doc(hidden)]
pub mod cow_deque;
#[doc(hidden)]
pub mod map;
pub(crate) mod prefix;
pub(crate) mod rates;
pub(crate) mod varint;

pub use otterkeeper_protocol::base::{hash, id, rng, time, words};
