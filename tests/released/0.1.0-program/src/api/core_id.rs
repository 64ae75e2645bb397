//! Every public name of `otterkeeper_core::id`, written by machine.

pub use otterkeeper_core::id as m0;
pub fn s1(v: otterkeeper_core::id::ConnId) -> otterkeeper_core::id::ConnId { let otterkeeper_core::id::ConnId(a0) = v; otterkeeper_core::id::ConnId(a0) }
pub fn f2(a0: otterkeeper_core::id::ConnId) -> otterkeeper_core::id::ConnId { otterkeeper_core::id::ConnId::next(a0) }
pub fn f3(a0: otterkeeper_core::id::ConnId) -> otterkeeper_core::id::ConnId { otterkeeper_core::id::ConnId::prev(a0) }
has!(otterkeeper_core::id::ConnId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s5(v: otterkeeper_core::id::Index) -> otterkeeper_core::id::Index { let otterkeeper_core::id::Index(a0) = v; otterkeeper_core::id::Index(a0) }
pub fn f6(a0: otterkeeper_core::id::Index) -> otterkeeper_core::id::Index { otterkeeper_core::id::Index::next(a0) }
pub fn f7(a0: otterkeeper_core::id::Index) -> otterkeeper_core::id::Index { otterkeeper_core::id::Index::prev(a0) }
has!(otterkeeper_core::id::Index: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s9(v: otterkeeper_core::id::LogId) -> otterkeeper_core::id::LogId { let otterkeeper_core::id::LogId { term, index } = v; otterkeeper_core::id::LogId { term, index } }
has!(otterkeeper_core::id::LogId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s11(v: otterkeeper_core::id::NodeId) -> otterkeeper_core::id::NodeId { let otterkeeper_core::id::NodeId(a0) = v; otterkeeper_core::id::NodeId(a0) }
pub fn f12(a0: otterkeeper_core::id::NodeId) -> otterkeeper_core::id::NodeId { otterkeeper_core::id::NodeId::next(a0) }
pub fn f13(a0: otterkeeper_core::id::NodeId) -> otterkeeper_core::id::NodeId { otterkeeper_core::id::NodeId::prev(a0) }
has!(otterkeeper_core::id::NodeId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s15(v: otterkeeper_core::id::ReplicaId) -> otterkeeper_core::id::ReplicaId { let otterkeeper_core::id::ReplicaId(a0) = v; otterkeeper_core::id::ReplicaId(a0) }
has!(otterkeeper_core::id::ReplicaId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s17(v: otterkeeper_core::id::SaveId) -> otterkeeper_core::id::SaveId { let otterkeeper_core::id::SaveId(a0) = v; otterkeeper_core::id::SaveId(a0) }
pub fn f18(a0: otterkeeper_core::id::SaveId) -> otterkeeper_core::id::SaveId { otterkeeper_core::id::SaveId::next(a0) }
pub fn f19(a0: otterkeeper_core::id::SaveId) -> otterkeeper_core::id::SaveId { otterkeeper_core::id::SaveId::prev(a0) }
has!(otterkeeper_core::id::SaveId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s21(v: otterkeeper_core::id::SessionId) -> otterkeeper_core::id::SessionId { let otterkeeper_core::id::SessionId(a0) = v; otterkeeper_core::id::SessionId(a0) }
pub fn f22(a0: otterkeeper_core::id::SessionId) -> otterkeeper_core::id::SessionId { otterkeeper_core::id::SessionId::next(a0) }
pub fn f23(a0: otterkeeper_core::id::SessionId) -> otterkeeper_core::id::SessionId { otterkeeper_core::id::SessionId::prev(a0) }
has!(otterkeeper_core::id::SessionId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s25(v: otterkeeper_core::id::Term) -> otterkeeper_core::id::Term { let otterkeeper_core::id::Term(a0) = v; otterkeeper_core::id::Term(a0) }
pub fn f26(a0: otterkeeper_core::id::Term) -> otterkeeper_core::id::Term { otterkeeper_core::id::Term::next(a0) }
pub fn f27(a0: otterkeeper_core::id::Term) -> otterkeeper_core::id::Term { otterkeeper_core::id::Term::prev(a0) }
has!(otterkeeper_core::id::Term: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
pub fn s29(v: otterkeeper_core::id::WriteId) -> otterkeeper_core::id::WriteId { let otterkeeper_core::id::WriteId(a0) = v; otterkeeper_core::id::WriteId(a0) }
pub fn f30(a0: otterkeeper_core::id::WriteId) -> otterkeeper_core::id::WriteId { otterkeeper_core::id::WriteId::next(a0) }
pub fn f31(a0: otterkeeper_core::id::WriteId) -> otterkeeper_core::id::WriteId { otterkeeper_core::id::WriteId::prev(a0) }
has!(otterkeeper_core::id::WriteId: Clone + Copy + Default + Eq + Ord + PartialEq + PartialOrd + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug + std::fmt::Display + std::hash::Hash);
