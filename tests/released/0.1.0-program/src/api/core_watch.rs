//! Every public name of `otterkeeper_core::watch`, written by machine.

pub use otterkeeper_core::watch as m0;
pub type T1 = otterkeeper_core::watch::Watches;
pub fn f2() -> otterkeeper_core::watch::Watches { otterkeeper_core::watch::Watches::new() }
pub fn f3(a0: &mut otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId, a2: otterkeeper_core::request::ReadKind, a3: &str) { otterkeeper_core::watch::Watches::add(a0, a1, a2, a3) }
pub fn f4(a0: &mut otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId, a2: otterkeeper_core::request::WatchMode, a3: &str) { otterkeeper_core::watch::Watches::add_lasting(a0, a1, a2, a3) }
pub fn f5(a0: &otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId, a2: otterkeeper_core::request::WatchKind, a3: &str) -> bool { otterkeeper_core::watch::Watches::has(a0, a1, a2, a3) }
pub fn f6(a0: &mut otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId, a2: otterkeeper_core::request::WatchKind, a3: &str) -> bool { otterkeeper_core::watch::Watches::remove(a0, a1, a2, a3) }
pub fn f7(a0: &mut otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId) { otterkeeper_core::watch::Watches::forget(a0, a1) }
pub fn f8(a0: &mut otterkeeper_core::watch::Watches, a1: &otterkeeper_core::command::Change, a2: otterkeeper_core::id::Index, a3: &mut impl FnMut(otterkeeper_core::id::ConnId, otterkeeper_core::request::WatchEvent)) { otterkeeper_core::watch::Watches::fire(a0, a1, a2, a3) }
pub fn f9(a0: &otterkeeper_core::watch::Watches) -> usize { otterkeeper_core::watch::Watches::len(a0) }
pub fn f10(a0: &otterkeeper_core::watch::Watches) -> bool { otterkeeper_core::watch::Watches::is_empty(a0) }
pub fn f11<'s>(a0: &'s otterkeeper_core::watch::Watches, a1: otterkeeper_core::id::ConnId) -> impl Iterator<Item = (&'s str, otterkeeper_core::request::WatchKind)> { otterkeeper_core::watch::Watches::of(a0, a1) }
has!(otterkeeper_core::watch::Watches: Clone + Default);
