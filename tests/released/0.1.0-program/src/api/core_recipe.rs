//! Every public name of `otterkeeper_core::recipe`, written by machine.

pub use otterkeeper_core::recipe as m0;
pub type T1 = otterkeeper_core::recipe::Any;
pub fn f2(a0: &mut otterkeeper_core::recipe::Any, a1: &otterkeeper_core::recipe::Wish, a2: u128, a3: &str, a4: &mut otterkeeper_core::recipe::Wanted) { otterkeeper_core::recipe::Any::wish(a0, a1, a2, a3, a4) }
pub fn f3(a0: &mut otterkeeper_core::recipe::Any, a1: usize, a2: u64) { otterkeeper_core::recipe::Any::asked(a0, a1, a2) }
pub fn f4(a0: &mut otterkeeper_core::recipe::Any, a1: &otterkeeper_core::client::Event, a2: &mut otterkeeper_core::recipe::Wanted) { otterkeeper_core::recipe::Any::handle(a0, a1, a2) }
pub fn f5(a0: &otterkeeper_core::recipe::Any) -> impl Iterator<Item = (otterkeeper_core::recipe::Trade, &str, otterkeeper_core::recipe::Standing)> { otterkeeper_core::recipe::Any::standings(a0) }
pub fn f6<'s>(a0: &'s otterkeeper_core::recipe::Any, a1: &str) -> impl Iterator<Item = &'s otterkeeper_core::recipe::group::Seat> { otterkeeper_core::recipe::Any::present(a0, a1) }
pub fn f7(a0: &otterkeeper_core::recipe::Any) -> impl Iterator<Item = (&str, otterkeeper_core::id::Index)> { otterkeeper_core::recipe::Any::tokens(a0) }
has!(otterkeeper_core::recipe::Any: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub fn s9<T>(v: otterkeeper_core::recipe::Out<T>) -> otterkeeper_core::recipe::Out<T> { let otterkeeper_core::recipe::Out { requests, told } = v; otterkeeper_core::recipe::Out { requests, told } }
#[derive(Clone)] pub struct Own10;
impl otterkeeper_core::recipe::Recipe for Own10 { type Told = u64; fn standing(&self) -> otterkeeper_core::recipe::Standing { panic!() } fn handle(&mut self, _1: &otterkeeper_core::client::Event, _2: &mut otterkeeper_core::recipe::Out<Self::Told>) { panic!() } }
pub fn e12(v: otterkeeper_core::recipe::Standing) -> otterkeeper_core::recipe::Standing { use otterkeeper_core::recipe::Standing as E; match v { E::Idle => E::Idle, E::Busy => E::Busy, E::Waiting => E::Waiting, E::Holding { token } => E::Holding { token } } }
has!(otterkeeper_core::recipe::Standing: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn e14(v: otterkeeper_core::recipe::Told) -> otterkeeper_core::recipe::Told { use otterkeeper_core::recipe::Told as E; match v { E::Lock { path, told } => E::Lock { path, told }, E::Election { path, told } => E::Election { path, told }, E::Put { path, told } => E::Put { path, told }, E::Take { path, told } => E::Take { path, told }, E::Member { path, told } => E::Member { path, told }, E::Roll { path, told } => E::Roll { path, told }, E::Barrier { path, told } => E::Barrier { path, told }, E::Counter { path, told } => E::Counter { path, told }, E::Read { path, told } => E::Read { path, told }, E::Changed { path, told } => E::Changed { path, told }, E::Directory { path, told } => E::Directory { path, told } } }
has!(otterkeeper_core::recipe::Told: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e16(v: otterkeeper_core::recipe::Trade) -> otterkeeper_core::recipe::Trade { use otterkeeper_core::recipe::Trade as E; match v { E::Lock => E::Lock, E::Election => E::Election, E::Producer => E::Producer, E::Consumer => E::Consumer, E::Member => E::Member, E::Roll => E::Roll, E::Barrier => E::Barrier, E::Counter => E::Counter, E::Reader => E::Reader, E::Writer => E::Writer, E::Directory => E::Directory } }
has!(otterkeeper_core::recipe::Trade: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn s18(v: otterkeeper_core::recipe::Wanted) -> otterkeeper_core::recipe::Wanted { let otterkeeper_core::recipe::Wanted { requests, told } = v; otterkeeper_core::recipe::Wanted { requests, told } }
has!(otterkeeper_core::recipe::Wanted: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub fn e20(v: otterkeeper_core::recipe::Wish) -> otterkeeper_core::recipe::Wish { use otterkeeper_core::recipe::Wish as E; match v { E::Lock { path, kind } => E::Lock { path, kind }, E::Unlock { path, kind } => E::Unlock { path, kind }, E::Stand { path } => E::Stand { path }, E::Withdraw { path } => E::Withdraw { path }, E::Put { path, priority, value } => E::Put { path, priority, value }, E::Take { path } => E::Take { path }, E::Finish { path } => E::Finish { path }, E::GiveBack { path } => E::GiveBack { path }, E::Join { path } => E::Join { path }, E::Leave { path } => E::Leave { path }, E::Call { path } => E::Call { path }, E::Enter { path, parties } => E::Enter { path, parties }, E::Exit { path } => E::Exit { path }, E::Add { path, number } => E::Add { path, number }, E::Read { path } => E::Read { path }, E::Change { path, version, values } => E::Change { path, version, values }, E::Look { path } => E::Look { path }, other => other } }
pub fn f21(a0: &otterkeeper_core::recipe::Wish) -> &str { otterkeeper_core::recipe::Wish::path(a0) }
has!(otterkeeper_core::recipe::Wish: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub use otterkeeper_core::recipe::barrier as m23;
pub type T24 = otterkeeper_core::recipe::barrier::Barrier;
pub fn f25(a0: &str) -> otterkeeper_core::recipe::barrier::Barrier { otterkeeper_core::recipe::barrier::Barrier::new(a0) }
pub fn f26(a0: &mut otterkeeper_core::recipe::barrier::Barrier, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::barrier::Passed>) { otterkeeper_core::recipe::barrier::Barrier::wait(a0, a1) }
has!(otterkeeper_core::recipe::barrier::Barrier: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub type T28 = otterkeeper_core::recipe::barrier::DoubleBarrier;
pub fn f29(a0: &str, a1: usize, a2: u128, a3: bytes::Bytes) -> otterkeeper_core::recipe::barrier::DoubleBarrier { otterkeeper_core::recipe::barrier::DoubleBarrier::new(a0, a1, a2, a3) }
pub fn f30(a0: &mut otterkeeper_core::recipe::barrier::DoubleBarrier, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::barrier::Told>) { otterkeeper_core::recipe::barrier::DoubleBarrier::enter(a0, a1) }
pub fn f31(a0: &mut otterkeeper_core::recipe::barrier::DoubleBarrier, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::barrier::Told>) { otterkeeper_core::recipe::barrier::DoubleBarrier::leave(a0, a1) }
has!(otterkeeper_core::recipe::barrier::DoubleBarrier: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e33(v: otterkeeper_core::recipe::barrier::Passed) -> otterkeeper_core::recipe::barrier::Passed { use otterkeeper_core::recipe::barrier::Passed as E; match v { E::Open => E::Open, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::barrier::Passed: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn e35(v: otterkeeper_core::recipe::barrier::Told) -> otterkeeper_core::recipe::barrier::Told { use otterkeeper_core::recipe::barrier::Told as E; match v { E::Entered => E::Entered, E::Lost => E::Lost, E::Left => E::Left, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::barrier::Told: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::counter as m37;
pub type T38 = otterkeeper_core::recipe::counter::Counter;
pub fn f39(a0: &str) -> otterkeeper_core::recipe::counter::Counter { otterkeeper_core::recipe::counter::Counter::new(a0) }
pub fn f40(a0: &mut otterkeeper_core::recipe::counter::Counter, a1: i64, a2: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::counter::Told>) { otterkeeper_core::recipe::counter::Counter::add(a0, a1, a2) }
has!(otterkeeper_core::recipe::counter::Counter: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e42(v: otterkeeper_core::recipe::counter::Told) -> otterkeeper_core::recipe::counter::Told { use otterkeeper_core::recipe::counter::Told as E; match v { E::Added { value } => E::Added { value }, E::Unknown => E::Unknown, E::Overflow => E::Overflow, E::NoNumber => E::NoNumber, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::counter::Told: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::election as m44;
pub type T45 = otterkeeper_core::recipe::election::Election;
pub fn f46(a0: &str, a1: u128, a2: String) -> otterkeeper_core::recipe::election::Election { otterkeeper_core::recipe::election::Election::new(a0, a1, a2) }
pub fn f47(a0: &otterkeeper_core::recipe::election::Election) -> &str { otterkeeper_core::recipe::election::Election::path(a0) }
pub fn f48(a0: &otterkeeper_core::recipe::election::Election) -> Option<otterkeeper_core::id::Index> { otterkeeper_core::recipe::election::Election::token(a0) }
pub fn f49(a0: &mut otterkeeper_core::recipe::election::Election, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::election::Told>) { otterkeeper_core::recipe::election::Election::stand(a0, a1) }
pub fn f50(a0: &mut otterkeeper_core::recipe::election::Election, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::election::Told>) { otterkeeper_core::recipe::election::Election::withdraw(a0, a1) }
has!(otterkeeper_core::recipe::election::Election: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e52(v: otterkeeper_core::recipe::election::Told) -> otterkeeper_core::recipe::election::Told { use otterkeeper_core::recipe::election::Told as E; match v { E::Elected { token } => E::Elected { token }, E::Paused => E::Paused, E::Resumed => E::Resumed, E::Deposed => E::Deposed, E::Withdrawn => E::Withdrawn, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::election::Told: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::fence as m54;
pub type T55 = otterkeeper_core::recipe::fence::Fence;
pub fn f56(a0: &otterkeeper_core::recipe::fence::Fence) -> otterkeeper_core::id::Index { otterkeeper_core::recipe::fence::Fence::greatest(a0) }
pub fn f57(a0: &mut otterkeeper_core::recipe::fence::Fence, a1: otterkeeper_core::id::Index) -> Result<(), otterkeeper_core::id::Index> { otterkeeper_core::recipe::fence::Fence::admit(a0, a1) }
has!(otterkeeper_core::recipe::fence::Fence: Clone + Copy + Default + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::group as m59;
pub fn e60(v: otterkeeper_core::recipe::group::Called) -> otterkeeper_core::recipe::group::Called { use otterkeeper_core::recipe::group::Called as E; match v { E::Present(a0) => E::Present(a0), E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::group::Called: Clone + Eq + PartialEq + std::fmt::Debug);
pub type T62 = otterkeeper_core::recipe::group::Member;
pub fn f63(a0: &str, a1: u128, a2: bytes::Bytes) -> otterkeeper_core::recipe::group::Member { otterkeeper_core::recipe::group::Member::new(a0, a1, a2) }
pub fn f64(a0: &otterkeeper_core::recipe::group::Member) -> String { otterkeeper_core::recipe::group::Member::own_path(a0) }
pub fn f65(a0: &mut otterkeeper_core::recipe::group::Member, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::group::Membership>) { otterkeeper_core::recipe::group::Member::join(a0, a1) }
pub fn f66(a0: &mut otterkeeper_core::recipe::group::Member, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::group::Membership>) { otterkeeper_core::recipe::group::Member::leave(a0, a1) }
has!(otterkeeper_core::recipe::group::Member: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e68(v: otterkeeper_core::recipe::group::Membership) -> otterkeeper_core::recipe::group::Membership { use otterkeeper_core::recipe::group::Membership as E; match v { E::Joined { token } => E::Joined { token }, E::Doubtful => E::Doubtful, E::Confirmed => E::Confirmed, E::Lost => E::Lost, E::Left => E::Left, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::group::Membership: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub type T70 = otterkeeper_core::recipe::group::Roll;
pub fn f71(a0: &str) -> otterkeeper_core::recipe::group::Roll { otterkeeper_core::recipe::group::Roll::new(a0) }
pub fn f72(a0: &otterkeeper_core::recipe::group::Roll) -> impl Iterator<Item = &otterkeeper_core::recipe::group::Seat> { otterkeeper_core::recipe::group::Roll::present(a0) }
pub fn f73(a0: &mut otterkeeper_core::recipe::group::Roll, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::group::Called>) { otterkeeper_core::recipe::group::Roll::call(a0, a1) }
has!(otterkeeper_core::recipe::group::Roll: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn s75(v: otterkeeper_core::recipe::group::Seat) -> otterkeeper_core::recipe::group::Seat { let otterkeeper_core::recipe::group::Seat { name, data, token } = v; otterkeeper_core::recipe::group::Seat { name, data, token } }
has!(otterkeeper_core::recipe::group::Seat: Clone + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::lock as m77;
pub fn e78(v: otterkeeper_core::recipe::lock::Kind) -> otterkeeper_core::recipe::lock::Kind { use otterkeeper_core::recipe::lock::Kind as E; match v { E::Exclusive => E::Exclusive, E::Write => E::Write, E::Read => E::Read, other => other } }
has!(otterkeeper_core::recipe::lock::Kind: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T80 = otterkeeper_core::recipe::lock::Lock;
pub fn f81(a0: &str, a1: otterkeeper_core::recipe::lock::Kind, a2: u128, a3: bytes::Bytes) -> otterkeeper_core::recipe::lock::Lock { otterkeeper_core::recipe::lock::Lock::new(a0, a1, a2, a3) }
pub fn f82(a0: &otterkeeper_core::recipe::lock::Lock) -> &str { otterkeeper_core::recipe::lock::Lock::path(a0) }
pub fn f83(a0: &otterkeeper_core::recipe::lock::Lock) -> bool { otterkeeper_core::recipe::lock::Lock::is_idle(a0) }
pub fn f84(a0: &otterkeeper_core::recipe::lock::Lock) -> Option<otterkeeper_core::id::Index> { otterkeeper_core::recipe::lock::Lock::token(a0) }
pub fn f85(a0: &mut otterkeeper_core::recipe::lock::Lock, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::lock::Told>) { otterkeeper_core::recipe::lock::Lock::acquire(a0, a1) }
pub fn f86(a0: &mut otterkeeper_core::recipe::lock::Lock, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::lock::Told>) { otterkeeper_core::recipe::lock::Lock::release(a0, a1) }
has!(otterkeeper_core::recipe::lock::Lock: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e88(v: otterkeeper_core::recipe::lock::Told) -> otterkeeper_core::recipe::lock::Told { use otterkeeper_core::recipe::lock::Told as E; match v { E::Acquired { token } => E::Acquired { token }, E::Doubtful => E::Doubtful, E::Confirmed => E::Confirmed, E::Lost => E::Lost, E::Released => E::Released, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::lock::Told: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::queue as m90;
pub type T91 = otterkeeper_core::recipe::queue::Consumer;
pub fn f92(a0: &str, a1: &str) -> otterkeeper_core::recipe::queue::Consumer { otterkeeper_core::recipe::queue::Consumer::new(a0, a1) }
pub fn f93(a0: &mut otterkeeper_core::recipe::queue::Consumer, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::queue::Take>) { otterkeeper_core::recipe::queue::Consumer::take(a0, a1) }
pub fn f94(a0: &mut otterkeeper_core::recipe::queue::Consumer, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::queue::Take>) { otterkeeper_core::recipe::queue::Consumer::finish(a0, a1) }
pub fn f95(a0: &mut otterkeeper_core::recipe::queue::Consumer, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::queue::Take>) { otterkeeper_core::recipe::queue::Consumer::give_back(a0, a1) }
has!(otterkeeper_core::recipe::queue::Consumer: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub const C97: u16 = otterkeeper_core::recipe::queue::LAST_PRIORITY;
pub type T98 = otterkeeper_core::recipe::queue::Producer;
pub fn f99(a0: &str) -> otterkeeper_core::recipe::queue::Producer { otterkeeper_core::recipe::queue::Producer::new(a0) }
pub fn f100(a0: &otterkeeper_core::recipe::queue::Producer) -> usize { otterkeeper_core::recipe::queue::Producer::waiting(a0) }
pub fn f101(a0: &mut otterkeeper_core::recipe::queue::Producer, a1: u16, a2: bytes::Bytes, a3: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::queue::Put>) { otterkeeper_core::recipe::queue::Producer::put(a0, a1, a2, a3) }
has!(otterkeeper_core::recipe::queue::Producer: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e103(v: otterkeeper_core::recipe::queue::Put) -> otterkeeper_core::recipe::queue::Put { use otterkeeper_core::recipe::queue::Put as E; match v { E::Stored { name } => E::Stored { name }, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::queue::Put: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e105(v: otterkeeper_core::recipe::queue::Take) -> otterkeeper_core::recipe::queue::Take { use otterkeeper_core::recipe::queue::Take as E; match v { E::Taken { name, value, token } => E::Taken { name, value, token }, E::Doubtful => E::Doubtful, E::Confirmed => E::Confirmed, E::Lost => E::Lost, E::Finished => E::Finished, E::GivenBack => E::GivenBack, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::queue::Take: Clone + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::service as m107;
pub type T108 = otterkeeper_core::recipe::service::Directory;
pub fn f109(a0: &str) -> otterkeeper_core::recipe::service::Directory { otterkeeper_core::recipe::service::Directory::new(a0) }
pub fn f110(a0: &otterkeeper_core::recipe::service::Directory) -> impl Iterator<Item = &otterkeeper_core::recipe::group::Seat> { otterkeeper_core::recipe::service::Directory::present(a0) }
pub fn f111(a0: &mut otterkeeper_core::recipe::service::Directory, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::service::Seen>) { otterkeeper_core::recipe::service::Directory::look(a0, a1) }
has!(otterkeeper_core::recipe::service::Directory: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e113(v: otterkeeper_core::recipe::service::Seen) -> otterkeeper_core::recipe::service::Seen { use otterkeeper_core::recipe::service::Seen as E; match v { E::All(a0) => E::All(a0), E::Came(a0) => E::Came(a0), E::Changed(a0) => E::Changed(a0), E::Went(a0) => E::Went(a0), E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::service::Seen: Clone + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::recipe::settings as m115;
pub type T116 = otterkeeper_core::recipe::settings::Reader;
pub fn f117(a0: &str) -> otterkeeper_core::recipe::settings::Reader { otterkeeper_core::recipe::settings::Reader::new(a0) }
pub fn f118(a0: &otterkeeper_core::recipe::settings::Reader) -> Option<&otterkeeper_core::recipe::settings::Settings> { otterkeeper_core::recipe::settings::Reader::settings(a0) }
pub fn f119(a0: &mut otterkeeper_core::recipe::settings::Reader, a1: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::settings::Shown>) { otterkeeper_core::recipe::settings::Reader::read(a0, a1) }
has!(otterkeeper_core::recipe::settings::Reader: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn s121(v: &otterkeeper_core::recipe::settings::Settings) { let _ = (&v.version, &v.zxid, &v.values,); }
has!(otterkeeper_core::recipe::settings::Settings: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub fn e123(v: otterkeeper_core::recipe::settings::Shown) -> otterkeeper_core::recipe::settings::Shown { use otterkeeper_core::recipe::settings::Shown as E; match v { E::Now(a0) => E::Now(a0), E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::settings::Shown: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s125(v: otterkeeper_core::recipe::settings::Update) -> otterkeeper_core::recipe::settings::Update { let otterkeeper_core::recipe::settings::Update { version, values } = v; otterkeeper_core::recipe::settings::Update { version, values } }
has!(otterkeeper_core::recipe::settings::Update: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub type T127 = otterkeeper_core::recipe::settings::Writer;
pub fn f128(a0: &str, a1: u128) -> otterkeeper_core::recipe::settings::Writer { otterkeeper_core::recipe::settings::Writer::new(a0, a1) }
pub fn f129(a0: &mut otterkeeper_core::recipe::settings::Writer, a1: otterkeeper_core::recipe::settings::Update, a2: &mut otterkeeper_core::recipe::Out<otterkeeper_core::recipe::settings::Written>) { otterkeeper_core::recipe::settings::Writer::update(a0, a1, a2) }
has!(otterkeeper_core::recipe::settings::Writer: Clone + Eq + PartialEq + otterkeeper_core::recipe::Recipe + std::fmt::Debug);
pub fn e131(v: otterkeeper_core::recipe::settings::Written) -> otterkeeper_core::recipe::settings::Written { use otterkeeper_core::recipe::settings::Written as E; match v { E::Done { version } => E::Done { version }, E::Outdated { version } => E::Outdated { version }, E::Unknown => E::Unknown, E::Failed(a0) => E::Failed(a0) } }
has!(otterkeeper_core::recipe::settings::Written: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
