//! Small tools for every layer above: ids, virtual time, random numbers and hashes.

pub mod hash;
pub mod id;
pub mod rng;
pub mod time;
#[doc(hidden)]
pub mod words;
