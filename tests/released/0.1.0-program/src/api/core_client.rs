//! Every public name of `otterkeeper_core::client`, written by machine.

pub use otterkeeper_core::client as m0;
pub type T1 = otterkeeper_core::client::Client;
pub fn f2(a0: otterkeeper_core::config::ClientConfig, a1: u64, a2: otterkeeper_core::time::Time) -> otterkeeper_core::client::Client { otterkeeper_core::client::Client::new(a0, a1, a2) }
pub fn f3(a0: &otterkeeper_core::client::Client) -> Option<u32> { otterkeeper_core::client::Client::server(a0) }
pub fn f4(a0: &otterkeeper_core::client::Client) -> bool { otterkeeper_core::client::Client::is_attached(a0) }
pub fn f5(a0: &otterkeeper_core::client::Client) -> bool { otterkeeper_core::client::Client::is_gone(a0) }
pub fn f6(a0: &otterkeeper_core::client::Client) -> otterkeeper_core::id::SessionId { otterkeeper_core::client::Client::session(a0) }
pub fn f7(a0: &otterkeeper_core::client::Client) -> bool { otterkeeper_core::client::Client::is_read_only(a0) }
pub fn f8(a0: &otterkeeper_core::client::Client) -> otterkeeper_core::time::Span { otterkeeper_core::client::Client::timeout(a0) }
pub fn f9(a0: &otterkeeper_core::client::Client) -> otterkeeper_core::time::Time { otterkeeper_core::client::Client::heard(a0) }
pub fn f10(a0: &otterkeeper_core::client::Client) -> otterkeeper_core::id::Index { otterkeeper_core::client::Client::last_zxid(a0) }
pub fn f11(a0: &otterkeeper_core::client::Client) -> usize { otterkeeper_core::client::Client::calls(a0) }
pub fn f12(a0: &otterkeeper_core::client::Client) -> impl Iterator<Item = (&str, bool)> { otterkeeper_core::client::Client::watches(a0) }
pub fn f13(a0: &otterkeeper_core::client::Client, a1: &otterkeeper_core::request::WatchEvent) -> bool { otterkeeper_core::client::Client::hears(a0, a1) }
pub fn f14(a0: &mut otterkeeper_core::client::Client, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::client::Input, a3: &mut Vec<otterkeeper_core::client::Output>) { otterkeeper_core::client::Client::handle(a0, a1, a2, a3) }
pub fn f15(a0: &otterkeeper_core::client::Client) -> otterkeeper_core::time::Time { otterkeeper_core::client::Client::deadline(a0) }
has!(otterkeeper_core::client::Client: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e17(v: otterkeeper_core::client::Event) -> otterkeeper_core::client::Event { use otterkeeper_core::client::Event as E; match v { E::Connecting { server } => E::Connecting { server }, E::Connected { server, session, resumed } => E::Connected { server, session, resumed }, E::Disconnected { reason } => E::Disconnected { reason }, E::Unsure { session } => E::Unsure { session }, E::Sure { session } => E::Sure { session }, E::Expired { session } => E::Expired { session }, E::Closed { session } => E::Closed { session }, E::Done { id, outcome } => E::Done { id, outcome }, E::Watch(a0) => E::Watch(a0), E::Missed { path } => E::Missed { path } } }
has!(otterkeeper_core::client::Event: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e19(v: otterkeeper_core::client::Input) -> otterkeeper_core::client::Input { use otterkeeper_core::client::Input as E; match v { E::Call { id, request } => E::Call { id, request }, E::Reply { link, tag, reply } => E::Reply { link, tag, reply }, E::Watch { link, event } => E::Watch { link, event }, E::Ended { link, reason } => E::Ended { link, reason }, E::Wake => E::Wake, E::Move => E::Move, E::Stop => E::Stop, other => other } }
has!(otterkeeper_core::client::Input: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e21(v: otterkeeper_core::client::Outcome) -> otterkeeper_core::client::Outcome { use otterkeeper_core::client::Outcome as E; match v { E::Answered(a0) => E::Answered(a0), E::Unknown => E::Unknown, E::Unsent => E::Unsent } }
has!(otterkeeper_core::client::Outcome: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e23(v: otterkeeper_core::client::Output) -> otterkeeper_core::client::Output { use otterkeeper_core::client::Output as E; match v { E::Open { link, server } => E::Open { link, server }, E::Send { link, tag, request, call } => E::Send { link, tag, request, call }, E::Close { link } => E::Close { link }, E::Event(a0) => E::Event(a0), other => other } }
has!(otterkeeper_core::client::Output: Clone + Eq + PartialEq + std::fmt::Debug);
