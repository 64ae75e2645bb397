//! Every public name of `otterkeeper_core::message`, written by machine.

pub use otterkeeper_core::message as m0;
pub fn e1(v: otterkeeper_core::message::Message) -> otterkeeper_core::message::Message { use otterkeeper_core::message::Message as E; match v { E::Raft(a0) => E::Raft(a0), E::Forward { stream, at, commands } => E::Forward { stream, at, commands }, E::Touch { sessions } => E::Touch { sessions }, E::Digest { index, digest } => E::Digest { index, digest }, other => other } }
has!(otterkeeper_core::message::Message: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
