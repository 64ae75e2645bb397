//! Every public name of `otterkeeper_core::acl`, written by machine.

pub use otterkeeper_core::acl as m0;
pub const C1: &str = otterkeeper_core::acl::SUPER;
pub fn f2(a0: &[otterkeeper_core::request::Acl]) -> Vec<otterkeeper_core::request::Acl> { otterkeeper_core::acl::masked(a0) }
pub fn f3(a0: &otterkeeper_core::request::Identity) -> otterkeeper_core::request::Identity { otterkeeper_core::acl::named(a0) }
pub fn f4(a0: &str) -> Option<Vec<otterkeeper_core::request::Acl>> { otterkeeper_core::acl::parse(a0) }
pub fn f5(a0: &[otterkeeper_core::request::Acl], a1: &[otterkeeper_core::request::Identity], a2: u32) -> bool { otterkeeper_core::acl::permits(a0, a1, a2) }
pub fn f6() -> Vec<otterkeeper_core::request::Acl> { otterkeeper_core::acl::read_only() }
pub fn f7(a0: &[otterkeeper_core::request::Acl], a1: &[otterkeeper_core::request::Identity]) -> Result<Vec<otterkeeper_core::request::Acl>, otterkeeper_core::request::Error> { otterkeeper_core::acl::stored(a0, a1) }
pub fn f8(a0: &[otterkeeper_core::request::Acl]) -> String { otterkeeper_core::acl::text(a0) }
pub fn f9(a0: &otterkeeper_core::request::Identity) -> &str { otterkeeper_core::acl::user(a0) }
