//! Every public name of `otterkeeper_core::session`, written by machine.

pub use otterkeeper_core::session as m0;
pub type T1 = otterkeeper_core::session::Deadlines;
pub fn f2() -> otterkeeper_core::session::Deadlines { otterkeeper_core::session::Deadlines::new() }
pub fn f3<'a>(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time, a2: impl Iterator<Item = (otterkeeper_core::id::SessionId, &'a otterkeeper_core::session::Session)>) { otterkeeper_core::session::Deadlines::reset_all(a0, a1, a2) }
pub fn f4(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::SessionId, a3: u32) { otterkeeper_core::session::Deadlines::arm(a0, a1, a2, a3) }
pub fn f5(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::SessionId) { otterkeeper_core::session::Deadlines::touch(a0, a1, a2) }
pub fn f6(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::id::SessionId) { otterkeeper_core::session::Deadlines::remove(a0, a1) }
pub fn f7(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Span) { otterkeeper_core::session::Deadlines::extend_all(a0, a1) }
pub fn f8(a0: &mut otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time) -> Vec<otterkeeper_core::id::SessionId> { otterkeeper_core::session::Deadlines::due(a0, a1) }
pub fn f9(a0: &otterkeeper_core::session::Deadlines, a1: otterkeeper_core::id::SessionId) -> Option<otterkeeper_core::time::Time> { otterkeeper_core::session::Deadlines::of(a0, a1) }
pub fn f10(a0: &otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::SessionId) -> Option<otterkeeper_core::time::Span> { otterkeeper_core::session::Deadlines::silent(a0, a1, a2) }
pub fn f11(a0: &otterkeeper_core::session::Deadlines, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::SessionId) -> bool { otterkeeper_core::session::Deadlines::is_overdue(a0, a1, a2) }
pub fn f12(a0: &otterkeeper_core::session::Deadlines) -> otterkeeper_core::time::Time { otterkeeper_core::session::Deadlines::next(a0) }
has!(otterkeeper_core::session::Deadlines: Clone + Default + std::fmt::Debug);
pub fn s14(v: otterkeeper_core::session::Session) -> otterkeeper_core::session::Session { let otterkeeper_core::session::Session { timeout_ms, epoch, origin, next_number } = v; otterkeeper_core::session::Session { timeout_ms, epoch, origin, next_number } }
has!(otterkeeper_core::session::Session: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
