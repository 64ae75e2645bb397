//! Every public name of `otterkeeper_core::rng`, written by machine.

pub use otterkeeper_core::rng as m0;
pub type T1 = otterkeeper_core::rng::Rng;
pub fn f2(a0: u64) -> otterkeeper_core::rng::Rng { otterkeeper_core::rng::Rng::new(a0) }
pub fn f3(a0: u64, a1: u64) -> otterkeeper_core::rng::Rng { otterkeeper_core::rng::Rng::stream(a0, a1) }
pub fn f4(a0: &mut otterkeeper_core::rng::Rng) -> u64 { otterkeeper_core::rng::Rng::next_u64(a0) }
pub fn f5(a0: &mut otterkeeper_core::rng::Rng, a1: u64) -> u64 { otterkeeper_core::rng::Rng::below(a0, a1) }
pub fn f6(a0: &mut otterkeeper_core::rng::Rng, a1: u64, a2: u64) -> u64 { otterkeeper_core::rng::Rng::between(a0, a1, a2) }
pub fn f7(a0: &mut otterkeeper_core::rng::Rng, a1: u32) -> bool { otterkeeper_core::rng::Rng::chance(a0, a1) }
has!(otterkeeper_core::rng::Rng: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
