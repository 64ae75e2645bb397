//! Random numbers for pauses and losses, which need no seed.

use core::hash::BuildHasher;
use std::hash::RandomState;

/// A number from 0 to 1.
#[must_use]
pub fn share() -> f64 {
    f64::from(RandomState::new().hash_one(()) as u32) / f64::from(u32::MAX)
}
