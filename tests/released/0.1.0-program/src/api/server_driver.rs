//! Every public name of `otterkeeper::driver`, written by machine.

pub use otterkeeper::driver as m0;
#[derive(Clone)] pub struct Own1;
impl otterkeeper::driver::ClientSink for Own1 { fn reply(&mut self, _1: u64, _2: otterkeeper_core::request::Reply) { panic!() } fn event(&mut self, _1: otterkeeper_core::request::WatchEvent) { panic!() } fn hangup(&mut self, _1: otterkeeper_core::node::Hangup) { panic!() } fn flush(&mut self) { panic!() } }
pub type T3 = otterkeeper::driver::Clock;
pub fn f4() -> otterkeeper::driver::Clock { otterkeeper::driver::Clock::start() }
pub fn f5(a0: &otterkeeper::driver::Clock) -> otterkeeper_core::time::Time { otterkeeper::driver::Clock::now(a0) }
has!(otterkeeper::driver::Clock: Clone + Copy + std::fmt::Debug);
pub fn s7(v: otterkeeper::driver::Counters) -> otterkeeper::driver::Counters { let otterkeeper::driver::Counters { steps, requests, reads, received, sent, dropped, writes } = v; otterkeeper::driver::Counters { steps, requests, reads, received, sent, dropped, writes } }
has!(otterkeeper::driver::Counters: Clone + Copy + Default + std::fmt::Debug);
pub type T9<S, N> = otterkeeper::driver::Driver<S, N>;
pub fn f10<S: otterkeeper::driver::Storage, N: otterkeeper::driver::Network>(a0: otterkeeper_core::node::Node, a1: otterkeeper::driver::Clock, a2: usize, a3: std::sync::Arc<otterkeeper::driver::Signals>, a4: S, a5: N) -> (otterkeeper::driver::Driver<S, N>, otterkeeper::driver::Hub) { <otterkeeper::driver::Driver<S, N>>::new(a0, a1, a2, a3, a4, a5) }
pub async fn f11<S: otterkeeper::driver::Storage, N: otterkeeper::driver::Network>(a0: otterkeeper::driver::Driver<S, N>) -> Result<std::convert::Infallible, String> { <otterkeeper::driver::Driver<S, N>>::run(a0).await }
pub type T12 = otterkeeper::driver::Hub;
pub fn f13(a0: &otterkeeper::driver::Hub, a1: String, a2: Box<dyn otterkeeper::driver::ClientSink>) -> Result<otterkeeper_core::id::ConnId, otterkeeper::driver::TooMany> { otterkeeper::driver::Hub::open(a0, a1, a2) }
pub fn f14(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::id::ConnId, a2: otterkeeper_core::request::Identity) { otterkeeper::driver::Hub::identify(a0, a1, a2) }
pub fn f15(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::id::ConnId, a2: u64, a3: otterkeeper_core::request::Request) { otterkeeper::driver::Hub::request(a0, a1, a2, a3) }
pub fn f16(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::id::ConnId) { otterkeeper::driver::Hub::gone(a0, a1) }
pub fn f17<R>(a0: &otterkeeper::driver::Hub, a1: impl FnOnce(otterkeeper_core::node::View<'_>) -> R) -> R { otterkeeper::driver::Hub::with_view(a0, a1) }
pub async fn f18(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::node::Admin) -> Result<(), String> { otterkeeper::driver::Hub::admin(a0, a1).await }
pub fn f19(a0: &otterkeeper::driver::Hub, a1: Box<dyn otterkeeper::driver::Scout>) { otterkeeper::driver::Hub::send_out(a0, a1) }
pub fn f20(a0: &otterkeeper::driver::Hub) -> usize { otterkeeper::driver::Hub::connections(a0) }
pub fn f21(a0: &otterkeeper::driver::Hub) -> otterkeeper::driver::Counters { otterkeeper::driver::Hub::counters(a0) }
pub fn f22(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::id::NodeId, a2: otterkeeper_core::message::Message) { otterkeeper::driver::Hub::received(a0, a1, a2) }
pub fn f23(a0: &otterkeeper::driver::Hub, a1: otterkeeper_core::id::NodeId) { otterkeeper::driver::Hub::peer_lost(a0, a1) }
has!(otterkeeper::driver::Hub: Clone);
#[derive(Clone)] pub struct Own25;
impl otterkeeper::driver::Network for Own25 { fn send(&mut self, _1: otterkeeper_core::id::NodeId, _2: &otterkeeper_core::message::Message) -> bool { panic!() } fn flush(&mut self) { panic!() } fn configured(&mut self, _1: &otterkeeper_core::configuration::Configuration) { panic!() } }
#[derive(Clone)] pub struct Own27;
impl otterkeeper::driver::Scout for Own27 { fn meet(&self, _1: otterkeeper_core::id::NodeId, _2: String) -> std::pin::Pin<Box<dyn Future<Output = Option<otterkeeper_core::id::ReplicaId>>>> { panic!() } }
pub type T29 = otterkeeper::driver::Signals;
pub fn f30(a0: &otterkeeper::driver::Signals, a1: otterkeeper_core::id::WriteId) { otterkeeper::driver::Signals::written(a0, a1) }
pub fn f31(a0: &otterkeeper::driver::Signals, a1: otterkeeper_core::id::SaveId) { otterkeeper::driver::Signals::saved(a0, a1) }
pub fn f32(a0: &otterkeeper::driver::Signals, a1: String) { otterkeeper::driver::Signals::fail(a0, a1) }
pub fn f33(a0: &otterkeeper::driver::Signals) -> otterkeeper_core::id::WriteId { otterkeeper::driver::Signals::last_written(a0) }
pub fn f34(a0: &otterkeeper::driver::Signals) -> Option<String> { otterkeeper::driver::Signals::failure(a0) }
has!(otterkeeper::driver::Signals: Default);
#[derive(Clone)] pub struct Own36;
impl otterkeeper::driver::Storage for Own36 { fn write(&mut self, _1: otterkeeper_core::id::WriteId, _2: otterkeeper_core::node::Records) { panic!() } fn save(&mut self, _1: otterkeeper_core::id::SaveId, _2: otterkeeper_core::node::SavePart) { panic!() } fn flush(&mut self) { panic!() } }
pub fn s38(v: otterkeeper::driver::TooMany) -> otterkeeper::driver::TooMany { let otterkeeper::driver::TooMany = v; otterkeeper::driver::TooMany }
has!(otterkeeper::driver::TooMany: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
