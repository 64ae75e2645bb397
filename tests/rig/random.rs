//! Random numbers for pauses, losses and values, which need no seed.

use core::hash::BuildHasher;
use std::hash::RandomState;

/// A number from 0 to 1.
#[must_use]
pub fn share() -> f64 {
    f64::from(RandomState::new().hash_one(()) as u32) / f64::from(u32::MAX)
}

/// Bytes that cannot be compressed.
#[must_use]
pub fn bytes(length: usize) -> Vec<u8> {
    let state = RandomState::new();
    let words = (0_u64..).map(|index| state.hash_one(index).to_le_bytes());
    words.flatten().take(length).collect()
}
