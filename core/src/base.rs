//! Small tools for every layer above: ids, virtual time, random numbers, hashes, batches, and collections that
//! clones share.

#[cfg(feature = "node")]
pub(crate) mod batch;
#[cfg(feature = "node")]
pub(crate) mod cow_deque;
pub mod hash;
pub mod id;
#[cfg(feature = "node")]
pub(crate) mod map;
#[cfg(feature = "node")]
pub(crate) mod prefix;
pub mod rng;
pub mod time;
#[cfg(feature = "node")]
pub(crate) mod varint;
#[doc(hidden)]
pub mod words;
