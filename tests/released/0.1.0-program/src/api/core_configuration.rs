//! Every public name of `otterkeeper_core::configuration`, written by machine.

pub use otterkeeper_core::configuration as m0;
pub fn e1(v: otterkeeper_core::configuration::BadChange) -> otterkeeper_core::configuration::BadChange { use otterkeeper_core::configuration::BadChange as E; match v { E::Nonsense => E::Nonsense, E::Stranger => E::Stranger, other => other } }
has!(otterkeeper_core::configuration::BadChange: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn e3(v: otterkeeper_core::configuration::Change) -> otterkeeper_core::configuration::Change { use otterkeeper_core::configuration::Change as E; match v { E::Incremental { joining, leaving } => E::Incremental { joining, leaving }, E::Replace(a0) => E::Replace(a0), other => other } }
has!(otterkeeper_core::configuration::Change: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T5 = otterkeeper_core::configuration::Configuration;
pub fn f6(a0: Vec<otterkeeper_core::configuration::Member>) -> otterkeeper_core::configuration::Configuration { otterkeeper_core::configuration::Configuration::new(a0) }
pub fn f7(a0: impl IntoIterator<Item = otterkeeper_core::id::NodeId>) -> otterkeeper_core::configuration::Configuration { otterkeeper_core::configuration::Configuration::of_voters(a0) }
pub fn f8(a0: &otterkeeper_core::configuration::Configuration) -> bool { otterkeeper_core::configuration::Configuration::is_sound(a0) }
pub fn f9(a0: &otterkeeper_core::configuration::Configuration) -> &[otterkeeper_core::configuration::Member] { otterkeeper_core::configuration::Configuration::members(a0) }
pub fn f10<'s>(a0: &'s otterkeeper_core::configuration::Configuration, a1: otterkeeper_core::id::NodeId) -> Option<&'s otterkeeper_core::configuration::Member> { otterkeeper_core::configuration::Configuration::member(a0, a1) }
pub fn f11(a0: &otterkeeper_core::configuration::Configuration) -> bool { otterkeeper_core::configuration::Configuration::is_joint(a0) }
pub fn f12(a0: &otterkeeper_core::configuration::Configuration) -> impl Iterator<Item = otterkeeper_core::id::NodeId> + '_ { otterkeeper_core::configuration::Configuration::voters(a0) }
pub fn f13(a0: &otterkeeper_core::configuration::Configuration) -> impl Iterator<Item = otterkeeper_core::id::NodeId> + '_ { otterkeeper_core::configuration::Configuration::old_voters(a0) }
pub fn f14(a0: &otterkeeper_core::configuration::Configuration) -> impl Iterator<Item = otterkeeper_core::id::NodeId> + '_ { otterkeeper_core::configuration::Configuration::learners(a0) }
pub fn f15(a0: &otterkeeper_core::configuration::Configuration, a1: &otterkeeper_core::configuration::Configuration) -> Option<otterkeeper_core::configuration::Step> { otterkeeper_core::configuration::Configuration::towards(a0, a1) }
pub fn f16(a0: &otterkeeper_core::configuration::Configuration, a1: &otterkeeper_core::configuration::Change) -> Result<otterkeeper_core::configuration::Configuration, otterkeeper_core::configuration::BadChange> { otterkeeper_core::configuration::Configuration::changed(a0, a1) }
pub fn f17(a0: &otterkeeper_core::configuration::Configuration, a1: otterkeeper_core::id::Index) -> String { otterkeeper_core::configuration::Configuration::text(a0, a1) }
pub fn f18(a0: &otterkeeper_core::configuration::Configuration) -> u64 { otterkeeper_core::configuration::Configuration::digest(a0) }
pub fn f19(a0: &otterkeeper_core::configuration::Configuration) -> otterkeeper_core::configuration::Configuration { otterkeeper_core::configuration::Configuration::settled(a0) }
has!(otterkeeper_core::configuration::Configuration: Clone + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s21(v: otterkeeper_core::configuration::Member) -> otterkeeper_core::configuration::Member { let otterkeeper_core::configuration::Member { id, replica, address, clients, standing } = v; otterkeeper_core::configuration::Member { id, replica, address, clients, standing } }
has!(otterkeeper_core::configuration::Member: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e23(v: otterkeeper_core::configuration::Standing) -> otterkeeper_core::configuration::Standing { use otterkeeper_core::configuration::Standing as E; match v { E::Voter => E::Voter, E::Learner => E::Learner, E::Incoming => E::Incoming, E::Outgoing => E::Outgoing, E::Demoted => E::Demoted, other => other } }
pub fn f24(a0: otterkeeper_core::configuration::Standing) -> bool { otterkeeper_core::configuration::Standing::votes(a0) }
pub fn f25(a0: otterkeeper_core::configuration::Standing) -> bool { otterkeeper_core::configuration::Standing::voted(a0) }
has!(otterkeeper_core::configuration::Standing: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e27(v: otterkeeper_core::configuration::Step) -> otterkeeper_core::configuration::Step { use otterkeeper_core::configuration::Step as E; match v { E::Simple(a0) => E::Simple(a0), E::Joint(a0) => E::Joint(a0), other => other } }
has!(otterkeeper_core::configuration::Step: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn f29(a0: &str, a1: &str, a2: &str) -> Option<otterkeeper_core::configuration::Change> { otterkeeper_core::configuration::parse(a0, a1, a2) }
