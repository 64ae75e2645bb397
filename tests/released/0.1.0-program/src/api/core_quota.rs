//! Every public name of `otterkeeper_core::quota`, written by machine.

pub use otterkeeper_core::quota as m0;
pub fn s1(v: otterkeeper_core::quota::Limits) -> otterkeeper_core::quota::Limits { let otterkeeper_core::quota::Limits { soft, hard } = v; otterkeeper_core::quota::Limits { soft, hard } }
pub fn f2(a0: &[u8]) -> otterkeeper_core::quota::Limits { otterkeeper_core::quota::Limits::parse(a0) }
pub fn f3(a0: &otterkeeper_core::quota::Limits, a1: otterkeeper_core::quota::Usage, a2: otterkeeper_core::quota::Usage) -> Result<(), otterkeeper_core::request::Error> { otterkeeper_core::quota::Limits::admit(a0, a1, a2) }
pub fn f4(a0: &otterkeeper_core::quota::Limits, a1: otterkeeper_core::quota::Usage) -> bool { otterkeeper_core::quota::Limits::is_exceeded(a0, a1) }
has!(otterkeeper_core::quota::Limits: Clone + Copy + Default + Eq + PartialEq + std::fmt::Debug);
pub fn s6(v: otterkeeper_core::quota::Usage) -> otterkeeper_core::quota::Usage { let otterkeeper_core::quota::Usage { count, bytes } = v; otterkeeper_core::quota::Usage { count, bytes } }
pub fn f7(a0: &[u8]) -> otterkeeper_core::quota::Usage { otterkeeper_core::quota::Usage::parse(a0) }
pub fn f8(a0: otterkeeper_core::quota::Usage, a1: otterkeeper_core::quota::Usage) -> otterkeeper_core::quota::Usage { otterkeeper_core::quota::Usage::plus(a0, a1) }
has!(otterkeeper_core::quota::Usage: Clone + Copy + Default + Eq + PartialEq + std::fmt::Debug + std::fmt::Display);
pub fn f10(a0: &str) -> String { otterkeeper_core::quota::limits_path(a0) }
pub fn f11(a0: &str) -> Option<&str> { otterkeeper_core::quota::of_limits(a0) }
pub fn f12(a0: &str) -> Option<&str> { otterkeeper_core::quota::of_stats(a0) }
pub fn f13(a0: &str) -> String { otterkeeper_core::quota::stats_path(a0) }
