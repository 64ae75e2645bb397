//! Every public name of `otterkeeper_core::time`, written by machine.

pub use otterkeeper_core::time as m0;
pub fn s1(v: otterkeeper_core::time::Span) -> otterkeeper_core::time::Span { let otterkeeper_core::time::Span(a0) = v; otterkeeper_core::time::Span(a0) }
pub fn f2(a0: u64) -> otterkeeper_core::time::Span { otterkeeper_core::time::Span::from_ms(a0) }
pub fn f3(a0: otterkeeper_core::time::Span) -> u64 { otterkeeper_core::time::Span::as_ms(a0) }
pub fn f4(a0: otterkeeper_core::time::Span, a1: u64) -> otterkeeper_core::time::Span { otterkeeper_core::time::Span::times(a0, a1) }
has!(otterkeeper_core::time::Span: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::ops::Add);
pub fn s6(v: otterkeeper_core::time::Time) -> otterkeeper_core::time::Time { let otterkeeper_core::time::Time(a0) = v; otterkeeper_core::time::Time(a0) }
pub const C7: otterkeeper_core::time::Time = otterkeeper_core::time::Time::NEVER;
pub fn f8(a0: otterkeeper_core::time::Time) -> u64 { otterkeeper_core::time::Time::as_ms(a0) }
pub fn f9(a0: otterkeeper_core::time::Time, a1: otterkeeper_core::time::Time) -> otterkeeper_core::time::Span { otterkeeper_core::time::Time::since(a0, a1) }
has!(otterkeeper_core::time::Time: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::hash::Hash + std::ops::Add<otterkeeper_core::time::Span> + std::ops::AddAssign<otterkeeper_core::time::Span> + std::ops::Sub<otterkeeper_core::time::Span>);
