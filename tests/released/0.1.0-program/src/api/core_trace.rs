//! Every public name of `otterkeeper_core::trace`, written by machine.

pub use otterkeeper_core::trace as m0;
pub const C1: u64 = otterkeeper_core::trace::DIGEST_EVERY;
pub fn e2(v: otterkeeper_core::trace::Divergence) -> otterkeeper_core::trace::Divergence { use otterkeeper_core::trace::Divergence as E; match v { E::Boot { step, why } => E::Boot { step, why }, E::NotBooted { step } => E::NotBooted { step }, E::Digest { step, recorded, found } => E::Digest { step, recorded, found }, other => other } }
has!(otterkeeper_core::trace::Divergence: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s4(v: otterkeeper_core::trace::Replayed) -> otterkeeper_core::trace::Replayed { let otterkeeper_core::trace::Replayed { calls, digests, nodes } = v; otterkeeper_core::trace::Replayed { calls, digests, nodes } }
has!(otterkeeper_core::trace::Replayed: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e6(v: otterkeeper_core::trace::Step) -> otterkeeper_core::trace::Step { use otterkeeper_core::trace::Step as E; match v { E::Boot { config, planted, boot, entropy, now } => E::Boot { config, planted, boot, entropy, now }, E::Call { node, now, inputs, digest } => E::Call { node, now, inputs, digest }, other => other } }
has!(otterkeeper_core::trace::Step: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s8(v: otterkeeper_core::trace::Trace) -> otterkeeper_core::trace::Trace { let otterkeeper_core::trace::Trace { steps } = v; otterkeeper_core::trace::Trace { steps } }
has!(otterkeeper_core::trace::Trace: Clone + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn f10(a0: &otterkeeper_core::trace::Trace, a1: Option<otterkeeper_core::id::NodeId>) -> Result<otterkeeper_core::trace::Replayed, otterkeeper_core::trace::Divergence> { otterkeeper_core::trace::replay(a0, a1) }
pub fn f11(a0: otterkeeper_core::config::Config, a1: Option<otterkeeper_core::config::Bug>) -> otterkeeper_core::config::Config { otterkeeper_core::trace::with_bug(a0, a1) }
