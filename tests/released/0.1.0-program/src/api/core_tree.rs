//! Every public name of `otterkeeper_core::tree`, written by machine.

pub use otterkeeper_core::tree as m0;
pub type T1 = otterkeeper_core::tree::Tree;
pub fn f2<'s>(a0: &'s otterkeeper_core::tree::Tree, a1: &str) -> Option<otterkeeper_core::tree::Znode<'s>> { otterkeeper_core::tree::Tree::get(a0, a1) }
pub fn f3<'a>(a0: &'a otterkeeper_core::tree::Tree, a1: &str) -> impl Iterator<Item = otterkeeper_core::tree::Znode<'a>> { otterkeeper_core::tree::Tree::children(a0, a1) }
pub fn f4(a0: &otterkeeper_core::tree::Tree, a1: &str) -> u64 { otterkeeper_core::tree::Tree::count_below(a0, a1) }
pub fn f5(a0: &otterkeeper_core::tree::Tree) -> impl Iterator<Item = otterkeeper_core::tree::Znode<'_>> { otterkeeper_core::tree::Tree::iter(a0) }
pub fn f6(a0: &otterkeeper_core::tree::Tree) -> u64 { otterkeeper_core::tree::Tree::count(a0) }
pub fn f7(a0: &otterkeeper_core::tree::Tree) -> u64 { otterkeeper_core::tree::Tree::data_bytes(a0) }
pub fn f8(a0: &otterkeeper_core::tree::Tree) -> bool { otterkeeper_core::tree::Tree::has_quotas(a0) }
pub fn f9(a0: &otterkeeper_core::tree::Tree, a1: &str) -> otterkeeper_core::quota::Usage { otterkeeper_core::tree::Tree::usage(a0, a1) }
pub fn f10(a0: &otterkeeper_core::tree::Tree) -> impl Iterator<Item = (&str, otterkeeper_core::quota::Limits, otterkeeper_core::quota::Usage)> { otterkeeper_core::tree::Tree::quotas(a0) }
pub fn f11(a0: &otterkeeper_core::tree::Tree) -> u64 { otterkeeper_core::tree::Tree::ephemeral_count(a0) }
pub fn f12<'s>(a0: &'s otterkeeper_core::tree::Tree, a1: otterkeeper_core::id::SessionId) -> impl Iterator<Item = &'s str> { otterkeeper_core::tree::Tree::ephemerals(a0, a1) }
pub fn f13(a0: &otterkeeper_core::tree::Tree, a1: otterkeeper_core::tree::Znode<'_>) -> Vec<otterkeeper_core::request::Acl> { otterkeeper_core::tree::Tree::acl_of(a0, a1) }
pub fn f14(a0: &otterkeeper_core::tree::Tree) -> u64 { otterkeeper_core::tree::Tree::mortal_count(a0) }
has!(otterkeeper_core::tree::Tree: Clone);
pub type T16<'a> = otterkeeper_core::tree::Znode<'a>;
pub fn f17<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> &'a str { <otterkeeper_core::tree::Znode<'a>>::path(a0) }
pub fn f18<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> &'a str { <otterkeeper_core::tree::Znode<'a>>::name(a0) }
pub fn f19<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> Option<&'a [u8]> { <otterkeeper_core::tree::Znode<'a>>::data(a0) }
pub fn f20<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> otterkeeper_core::request::Stat { <otterkeeper_core::tree::Znode<'a>>::stat(a0) }
pub fn f21<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> otterkeeper_core::request::CreateMode { <otterkeeper_core::tree::Znode<'a>>::mode(a0) }
pub fn f22<'a>(a0: &otterkeeper_core::tree::Znode<'a>) -> (Option<bytes::Bytes>, otterkeeper_core::request::Stat) { <otterkeeper_core::tree::Znode<'a>>::read(a0) }
