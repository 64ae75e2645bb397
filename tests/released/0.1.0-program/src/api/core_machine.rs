//! Every public name of `otterkeeper_core::machine`, written by machine.

pub use otterkeeper_core::machine as m0;
pub type T1 = otterkeeper_core::machine::Cursor;
has!(otterkeeper_core::machine::Cursor: Clone + Eq + PartialEq + std::fmt::Debug);
pub type T3 = otterkeeper_core::machine::Machine;
pub fn f4(a0: &otterkeeper_core::machine::Machine, a1: Option<otterkeeper_core::machine::Cursor>, a2: usize, a3: u64) -> (Vec<otterkeeper_core::command::Worn>, Option<otterkeeper_core::machine::Cursor>) { otterkeeper_core::machine::Machine::worn_out(a0, a1, a2, a3) }
pub fn f5(a0: &otterkeeper_core::machine::Machine) -> &otterkeeper_core::machine::Members { otterkeeper_core::machine::Machine::members(a0) }
pub fn f6(a0: &mut otterkeeper_core::machine::Machine, a1: (otterkeeper_core::id::Index, u64), a2: &otterkeeper_core::configuration::Configuration, a3: &mut Vec<otterkeeper_core::command::Change>) -> otterkeeper_core::command::Applied { otterkeeper_core::machine::Machine::configured(a0, a1, a2, a3) }
pub fn f7(a0: &otterkeeper_core::machine::Machine, a1: &[otterkeeper_core::request::Identity]) -> bool { otterkeeper_core::machine::Machine::may_reconfigure(a0, a1) }
pub fn f8() -> otterkeeper_core::machine::Machine { otterkeeper_core::machine::Machine::new() }
pub fn f9(a0: &mut otterkeeper_core::machine::Machine, a1: otterkeeper_core::id::Index, a2: otterkeeper_core::time::Time, a3: &otterkeeper_core::command::Command, a4: &mut Vec<otterkeeper_core::command::Change>) -> otterkeeper_core::command::Applied { otterkeeper_core::machine::Machine::apply(a0, a1, a2, a3, a4) }
pub fn f10(a0: &otterkeeper_core::machine::Machine) -> bool { otterkeeper_core::machine::Machine::initialised(a0) }
pub fn f11(a0: &otterkeeper_core::machine::Machine) -> u32 { otterkeeper_core::machine::Machine::features(a0) }
pub fn f12(a0: &otterkeeper_core::machine::Machine, a1: otterkeeper_core::id::SessionId, a2: &otterkeeper_core::request::Read, a3: &[otterkeeper_core::request::Identity]) -> Result<otterkeeper_core::request::Response, otterkeeper_core::request::Error> { otterkeeper_core::machine::Machine::read(a0, a1, a2, a3) }
pub fn f13(a0: &otterkeeper_core::machine::Machine, a1: &otterkeeper_core::request::List, a2: &[otterkeeper_core::request::Identity], a3: u64) -> Result<otterkeeper_core::request::Response, otterkeeper_core::request::Error> { otterkeeper_core::machine::Machine::list(a0, a1, a2, a3) }
pub fn f14(a0: &otterkeeper_core::machine::Machine) -> impl Iterator<Item = (otterkeeper_core::id::SessionId, &otterkeeper_core::session::Session)> { otterkeeper_core::machine::Machine::sessions(a0) }
pub fn f15(a0: &otterkeeper_core::machine::Machine) -> u64 { otterkeeper_core::machine::Machine::session_count(a0) }
pub fn f16<'s>(a0: &'s otterkeeper_core::machine::Machine, a1: otterkeeper_core::id::SessionId) -> Option<&'s otterkeeper_core::session::Session> { otterkeeper_core::machine::Machine::session(a0, a1) }
pub fn f17<'s>(a0: &'s otterkeeper_core::machine::Machine, a1: otterkeeper_core::id::SessionId) -> impl Iterator<Item = &'s str> { otterkeeper_core::machine::Machine::ephemerals(a0, a1) }
pub fn f18(a0: &otterkeeper_core::machine::Machine) -> &otterkeeper_core::tree::Tree { otterkeeper_core::machine::Machine::tree(a0) }
pub fn f19(a0: otterkeeper_core::machine::Machine) -> otterkeeper_core::machine::Retired { otterkeeper_core::machine::Machine::retire(a0) }
pub fn f20(a0: &otterkeeper_core::machine::Machine) -> bool { otterkeeper_core::machine::Machine::is_digest_right(a0) }
pub fn f21(a0: &otterkeeper_core::machine::Machine) -> u64 { otterkeeper_core::machine::Machine::digest(a0) }
pub fn f22(a0: &otterkeeper_core::machine::Machine, a1: &[u8], a2: u64) -> (bytes::Bytes, Option<bytes::Bytes>) { otterkeeper_core::machine::Machine::part(a0, a1, a2) }
has!(otterkeeper_core::machine::Machine: Clone);
pub type T24 = otterkeeper_core::machine::Members;
pub fn f25(a0: &otterkeeper_core::machine::Members) -> &otterkeeper_core::configuration::Configuration { otterkeeper_core::machine::Members::settled(a0) }
pub fn f26(a0: &otterkeeper_core::machine::Members) -> otterkeeper_core::id::Index { otterkeeper_core::machine::Members::version(a0) }
pub fn f27(a0: &otterkeeper_core::machine::Members) -> Option<&otterkeeper_core::machine::Pending> { otterkeeper_core::machine::Members::pending(a0) }
pub fn f28(a0: &otterkeeper_core::machine::Members, a1: &otterkeeper_core::request::Reconfig) -> Vec<(otterkeeper_core::id::NodeId, String)> { otterkeeper_core::machine::Members::strangers(a0, a1) }
has!(otterkeeper_core::machine::Members: Clone + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s30(v: &otterkeeper_core::machine::Pending) { let _ = (&v.at, &v.target,); }
has!(otterkeeper_core::machine::Pending: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T32 = otterkeeper_core::machine::Retired;
pub fn f33(a0: &mut otterkeeper_core::machine::Retired, a1: usize) -> bool { otterkeeper_core::machine::Retired::drop_pages(a0, a1) }
has!(otterkeeper_core::machine::Retired: Clone);
