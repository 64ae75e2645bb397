//! Every public name of `otterkeeper_core::path`, written by machine.

pub use otterkeeper_core::path as m0;
pub const C1: &str = otterkeeper_core::path::CONFIG;
pub const C2: &str = otterkeeper_core::path::QUOTA;
pub const C3: &str = otterkeeper_core::path::ZOOKEEPER;
pub fn f4(a0: &str) -> usize { otterkeeper_core::path::depth(a0) }
pub fn f5(a0: &str) -> bool { otterkeeper_core::path::is_plausible(a0) }
pub fn f6(a0: &str) -> bool { otterkeeper_core::path::is_system(a0) }
pub fn f7(a0: &str) -> bool { otterkeeper_core::path::is_valid(a0) }
pub fn f8(a0: &str) -> &str { otterkeeper_core::path::name(a0) }
pub fn f9(a0: &str) -> &str { otterkeeper_core::path::parent(a0) }
pub fn f10(a0: &str) -> std::borrow::Cow<'_, str> { otterkeeper_core::path::prefix(a0) }
