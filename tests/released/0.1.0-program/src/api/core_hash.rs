//! Every public name of `otterkeeper_core::hash`, written by machine.

pub use otterkeeper_core::hash as m0;
pub fn f1(a0: &[u8]) -> u64 { otterkeeper_core::hash::of_bytes(a0) }
pub fn f2(a0: &[u64]) -> u64 { otterkeeper_core::hash::of_words(a0) }
