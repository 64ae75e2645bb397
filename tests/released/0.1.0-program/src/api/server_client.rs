//! Every public name of `otterkeeper::client`, written by machine.

pub use otterkeeper::client as m0;
pub type T1 = otterkeeper::client::Client;
pub async fn f2(a0: otterkeeper::client::Options) -> Result<otterkeeper::client::Client, otterkeeper::client::ClientError> { otterkeeper::client::Client::connect(a0).await }
pub fn f3(a0: &otterkeeper::client::Client) -> String { otterkeeper::client::Client::server(a0) }
pub fn f4(a0: &otterkeeper::client::Client) -> otterkeeper_core::id::SessionId { otterkeeper::client::Client::session(a0) }
pub fn f5(a0: &otterkeeper::client::Client) -> otterkeeper::client::Events { otterkeeper::client::Client::events(a0) }
pub async fn f6(a0: &otterkeeper::client::Client, a1: otterkeeper_core::request::Request) -> Result<otterkeeper_core::request::Reply, otterkeeper::client::ClientError> { otterkeeper::client::Client::call(a0, a1).await }
pub async fn f7(a0: &otterkeeper::client::Client, a1: &str, a2: impl Into<bytes::Bytes>, a3: otterkeeper_core::request::CreateMode) -> Result<String, otterkeeper::client::ClientError> { otterkeeper::client::Client::create(a0, a1, a2, a3).await }
pub async fn f8(a0: &otterkeeper::client::Client, a1: &str, a2: otterkeeper::client::Watch) -> Result<(bytes::Bytes, otterkeeper_core::request::Stat), otterkeeper::client::ClientError> { otterkeeper::client::Client::data(a0, a1, a2).await }
pub async fn f9(a0: &otterkeeper::client::Client, a1: &str, a2: otterkeeper::client::Watch) -> Result<Option<otterkeeper_core::request::Stat>, otterkeeper::client::ClientError> { otterkeeper::client::Client::stat(a0, a1, a2).await }
pub async fn f10(a0: &otterkeeper::client::Client, a1: &str, a2: otterkeeper::client::Watch) -> Result<Vec<String>, otterkeeper::client::ClientError> { otterkeeper::client::Client::children(a0, a1, a2).await }
pub async fn f11(a0: &otterkeeper::client::Client, a1: &str, a2: otterkeeper_core::request::WatchMode, a3: Option<otterkeeper_core::id::Index>) -> Result<bool, otterkeeper::client::ClientError> { otterkeeper::client::Client::add_watch(a0, a1, a2, a3).await }
pub async fn f12(a0: &otterkeeper::client::Client, a1: &str, a2: impl Into<bytes::Bytes>, a3: Option<i32>) -> Result<otterkeeper_core::request::Stat, otterkeeper::client::ClientError> { otterkeeper::client::Client::set(a0, a1, a2, a3).await }
pub async fn f13(a0: &otterkeeper::client::Client, a1: &str, a2: Option<i32>) -> Result<(), otterkeeper::client::ClientError> { otterkeeper::client::Client::delete(a0, a1, a2).await }
pub fn f14<R: otterkeeper_core::recipe::Recipe>(a0: &otterkeeper::client::Client, a1: R) -> otterkeeper::client::Running<R> { otterkeeper::client::Client::run(a0, a1) }
pub async fn f15(a0: &otterkeeper::client::Client, a1: &str, a2: &str) -> Result<otterkeeper::client::LockGuard, otterkeeper::client::ClientError> { otterkeeper::client::Client::lock(a0, a1, a2).await }
pub fn f16(a0: &otterkeeper::client::Client, a1: &str) -> otterkeeper::client::SettingsReader { otterkeeper::client::Client::settings(a0, a1) }
pub async fn f17(a0: &otterkeeper::client::Client, a1: &str, a2: otterkeeper::client::Update) -> Result<otterkeeper::client::Written, otterkeeper::client::ClientError> { otterkeeper::client::Client::update_settings(a0, a1, a2).await }
pub async fn f18(a0: &otterkeeper::client::Client, a1: &str, a2: &str) -> Result<otterkeeper::client::Registration, otterkeeper::client::ClientError> { otterkeeper::client::Client::register(a0, a1, a2).await }
pub fn f19(a0: &otterkeeper::client::Client, a1: &str) -> otterkeeper::client::ServiceWatch { otterkeeper::client::Client::service(a0, a1) }
pub async fn f20(a0: otterkeeper::client::Client) { otterkeeper::client::Client::close(a0).await }
has!(otterkeeper::client::Client: Clone);
pub fn e22(v: otterkeeper::client::ClientError) -> otterkeeper::client::ClientError { use otterkeeper::client::ClientError as E; match v { E::Unreachable(a0) => E::Unreachable(a0), E::Leaderless(a0) => E::Leaderless(a0), E::Lost(a0) => E::Lost(a0), E::Unanswered(a0) => E::Unanswered(a0), E::Expired => E::Expired, E::Refused(a0, a1) => E::Refused(a0, a1) } }
has!(otterkeeper::client::ClientError: Clone + Eq + PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display);
pub use otterkeeper::client::Event as n24;
pub type T25 = otterkeeper::client::Events;
pub async fn f26(a0: &mut otterkeeper::client::Events) -> Option<otterkeeper::client::Event> { otterkeeper::client::Events::next(a0).await }
pub type T27 = otterkeeper::client::LockGuard;
pub fn f28(a0: &otterkeeper::client::LockGuard) -> u64 { otterkeeper::client::LockGuard::token(a0) }
pub async fn f29(a0: &mut otterkeeper::client::LockGuard) -> Option<otterkeeper_core::recipe::lock::Told> { otterkeeper::client::LockGuard::told(a0).await }
pub async fn f30(a0: otterkeeper::client::LockGuard) -> Result<(), otterkeeper::client::ClientError> { otterkeeper::client::LockGuard::release(a0).await }
pub type T31 = otterkeeper::client::Options;
pub fn f32<S: Into<String>>(a0: impl IntoIterator<Item = S>) -> otterkeeper::client::Options { otterkeeper::client::Options::new(a0) }
pub fn f33(a0: otterkeeper::client::Options, a1: u32) -> otterkeeper::client::Options { otterkeeper::client::Options::timeout_ms(a0, a1) }
pub fn f34(a0: otterkeeper::client::Options) -> otterkeeper::client::Options { otterkeeper::client::Options::in_order(a0) }
has!(otterkeeper::client::Options: Clone + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper::client::Outcome as n36;
pub type T37 = otterkeeper::client::Registration;
pub async fn f38(a0: otterkeeper::client::Registration) -> Result<(), otterkeeper::client::ClientError> { otterkeeper::client::Registration::withdraw(a0).await }
pub type T39<R: otterkeeper_core::recipe::Recipe> = otterkeeper::client::Running<R>;
pub fn f40<R: otterkeeper_core::recipe::Recipe>(a0: &otterkeeper::client::Running<R>) -> &R { <otterkeeper::client::Running<R>>::recipe(a0) }
pub fn f41<R: otterkeeper_core::recipe::Recipe>(a0: &mut otterkeeper::client::Running<R>, a1: impl FnOnce(&mut R, &mut otterkeeper_core::recipe::Out<R::Told>)) { <otterkeeper::client::Running<R>>::act(a0, a1) }
pub async fn f42<R: otterkeeper_core::recipe::Recipe>(a0: &mut otterkeeper::client::Running<R>) -> Option<R::Told> { <otterkeeper::client::Running<R>>::told(a0).await }
pub use otterkeeper::client::ServiceSeen as n43;
pub type T44 = otterkeeper::client::ServiceWatch;
pub async fn f45(a0: &mut otterkeeper::client::ServiceWatch) -> Result<otterkeeper::client::ServiceSeen, otterkeeper::client::ClientError> { otterkeeper::client::ServiceWatch::next(a0).await }
pub fn f46(a0: &otterkeeper::client::ServiceWatch) -> impl Iterator<Item = &bytes::Bytes> { otterkeeper::client::ServiceWatch::addresses(a0) }
pub use otterkeeper::client::Settings as n47;
pub type T48 = otterkeeper::client::SettingsReader;
pub async fn f49(a0: &mut otterkeeper::client::SettingsReader) -> Result<otterkeeper::client::Settings, otterkeeper::client::ClientError> { otterkeeper::client::SettingsReader::next(a0).await }
pub use otterkeeper::client::Update as n50;
pub fn e51(v: otterkeeper::client::Watch) -> otterkeeper::client::Watch { use otterkeeper::client::Watch as E; match v { E::No => E::No, E::Once => E::Once, other => other } }
has!(otterkeeper::client::Watch: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper::client::Written as n53;
pub fn f54(a0: otterkeeper_core::request::Error, a1: &otterkeeper_core::request::Op) -> &str { otterkeeper::client::culprit(a0, a1) }
pub fn f55(a0: otterkeeper_core::request::Error, a1: &str) -> String { otterkeeper::client::explain(a0, a1) }
pub fn f56() -> u128 { otterkeeper::client::unique() }
pub fn f57(a0: Option<otterkeeper_core::node::Hangup>) -> &'static str { otterkeeper::client::why(a0) }
