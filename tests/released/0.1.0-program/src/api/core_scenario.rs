//! Every public name of `otterkeeper_core::scenario`, written by machine.

pub use otterkeeper_core::scenario as m0;
pub fn e1(v: otterkeeper_core::scenario::Goal) -> otterkeeper_core::scenario::Goal { use otterkeeper_core::scenario::Goal as E; match v { E::Conditions(a0) => E::Conditions(a0), E::SplitVotes(a0) => E::SplitVotes(a0), E::Outage => E::Outage, other => other } }
has!(otterkeeper_core::scenario::Goal: Clone + Eq + PartialEq + std::fmt::Debug);
pub type T3 = otterkeeper_core::scenario::Lessen;
pub fn f4(a0: &otterkeeper_core::scenario::Record, a1: &otterkeeper_core::scenario::Goal) -> Result<otterkeeper_core::scenario::Lessen, String> { otterkeeper_core::scenario::Lessen::new(a0, a1) }
pub fn f5(a0: otterkeeper_core::scenario::Lessen) -> otterkeeper_core::scenario::Lessen { otterkeeper_core::scenario::Lessen::with_fewer_members(a0) }
pub fn f6(a0: &mut otterkeeper_core::scenario::Lessen, a1: u64) -> bool { otterkeeper_core::scenario::Lessen::advance(a0, a1) }
pub fn f7(a0: &otterkeeper_core::scenario::Lessen) -> (usize, usize) { otterkeeper_core::scenario::Lessen::lengths(a0) }
pub fn f8(a0: &otterkeeper_core::scenario::Lessen) -> (otterkeeper_core::time::Span, otterkeeper_core::time::Span) { otterkeeper_core::scenario::Lessen::spans(a0) }
pub fn f9(a0: &otterkeeper_core::scenario::Lessen) -> u32 { otterkeeper_core::scenario::Lessen::runs(a0) }
pub fn f10(a0: &otterkeeper_core::scenario::Lessen) -> Option<&otterkeeper_core::scenario::Record> { otterkeeper_core::scenario::Lessen::best(a0) }
pub fn s11(v: otterkeeper_core::scenario::Lesson) -> otterkeeper_core::scenario::Lesson { let otterkeeper_core::scenario::Lesson { name, rule, scenes, paused, look, steps } = v; otterkeeper_core::scenario::Lesson { name, rule, scenes, paused, look, steps } }
pub fn f12(a0: &str) -> Result<otterkeeper_core::scenario::Lesson, String> { otterkeeper_core::scenario::Lesson::parse(a0) }
pub fn f13(a0: &otterkeeper_core::scenario::Lesson, a1: usize) -> bool { otterkeeper_core::scenario::Lesson::opens_scene(a0, a1) }
pub fn f14(a0: &otterkeeper_core::scenario::Lesson) -> impl Iterator<Item = &str> { otterkeeper_core::scenario::Lesson::breaks(a0) }
has!(otterkeeper_core::scenario::Lesson: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e16(v: otterkeeper_core::scenario::Miss) -> otterkeeper_core::scenario::Miss { use otterkeeper_core::scenario::Miss as E; match v { E::Command(a0) => E::Command(a0), E::Expect => E::Expect, E::Until(a0) => E::Until(a0), E::Recovery(a0) => E::Recovery(a0), E::Digest(a0) => E::Digest(a0), other => other } }
pub fn f17(a0: otterkeeper_core::scenario::Miss) -> String { otterkeeper_core::scenario::Miss::text(a0) }
has!(otterkeeper_core::scenario::Miss: Clone + Eq + PartialEq + std::convert::From<String> + std::fmt::Debug);
pub fn e19(v: otterkeeper_core::scenario::Order) -> otterkeeper_core::scenario::Order { use otterkeeper_core::scenario::Order as E; match v { E::Run(a0) => E::Run(a0), E::Until(a0) => E::Until(a0), E::Do(a0) => E::Do(a0), other => other } }
has!(otterkeeper_core::scenario::Order: Clone + Eq + PartialEq + std::fmt::Debug);
pub const C21: otterkeeper_core::time::Span = otterkeeper_core::scenario::PATIENCE;
pub type T22 = otterkeeper_core::scenario::Progress;
pub fn f23<'a>(a0: impl IntoIterator<Item = &'a str>) -> Result<otterkeeper_core::scenario::Progress, String> { otterkeeper_core::scenario::Progress::new(a0) }
pub fn f24(a0: &mut otterkeeper_core::scenario::Progress, a1: &otterkeeper_core::sim::Event) { otterkeeper_core::scenario::Progress::observe(a0, a1) }
pub fn f25(a0: &otterkeeper_core::scenario::Progress, a1: &otterkeeper_core::sim::Sim) -> Vec<bool> { otterkeeper_core::scenario::Progress::each(a0, a1) }
pub fn f26(a0: &otterkeeper_core::scenario::Progress, a1: &otterkeeper_core::sim::Sim) -> bool { otterkeeper_core::scenario::Progress::is_done(a0, a1) }
has!(otterkeeper_core::scenario::Progress: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub fn s28(v: otterkeeper_core::scenario::Record) -> otterkeeper_core::scenario::Record { let otterkeeper_core::scenario::Record { config, seed, deeds, event, time, digest } = v; otterkeeper_core::scenario::Record { config, seed, deeds, event, time, digest } }
pub fn f29(a0: &otterkeeper_core::sim::Sim) -> otterkeeper_core::scenario::Record { otterkeeper_core::scenario::Record::of(a0) }
pub fn f30(a0: &otterkeeper_core::scenario::Record) -> String { otterkeeper_core::scenario::Record::script(a0) }
pub fn f31(a0: &str) -> Result<otterkeeper_core::scenario::Record, String> { otterkeeper_core::scenario::Record::parse(a0) }
has!(otterkeeper_core::scenario::Record: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s33(v: otterkeeper_core::scenario::Scene) -> otterkeeper_core::scenario::Scene { let otterkeeper_core::scenario::Scene { nodes, begin } = v; otterkeeper_core::scenario::Scene { nodes, begin } }
has!(otterkeeper_core::scenario::Scene: Clone + Eq + PartialEq + std::fmt::Debug);
pub type T35 = otterkeeper_core::scenario::Search;
pub fn f36(a0: otterkeeper_core::scenario::Wanted, a1: u8, a2: u64) -> otterkeeper_core::scenario::Search { otterkeeper_core::scenario::Search::new(a0, a1, a2) }
pub fn f37(a0: &mut otterkeeper_core::scenario::Search, a1: u64) -> bool { otterkeeper_core::scenario::Search::advance(a0, a1) }
pub fn f38(a0: &mut otterkeeper_core::scenario::Search) -> bool { otterkeeper_core::scenario::Search::close(a0) }
pub fn f39(a0: &otterkeeper_core::scenario::Search) -> (u64, u64) { otterkeeper_core::scenario::Search::progress(a0) }
pub fn f40(a0: &otterkeeper_core::scenario::Search) -> Option<(usize, usize)> { otterkeeper_core::scenario::Search::lengths(a0) }
pub fn f41(a0: &otterkeeper_core::scenario::Search) -> Option<otterkeeper_core::time::Span> { otterkeeper_core::scenario::Search::outage(a0) }
pub fn f42(a0: &otterkeeper_core::scenario::Search) -> Option<&otterkeeper_core::scenario::Record> { otterkeeper_core::scenario::Search::found(a0) }
pub fn s43(v: otterkeeper_core::scenario::Step) -> otterkeeper_core::scenario::Step { let otterkeeper_core::scenario::Step { name, scene, deeds, checks } = v; otterkeeper_core::scenario::Step { name, scene, deeds, checks } }
has!(otterkeeper_core::scenario::Step: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e45(v: otterkeeper_core::scenario::Wanted) -> otterkeeper_core::scenario::Wanted { use otterkeeper_core::scenario::Wanted as E; match v { E::TwoLeaders => E::TwoLeaders, E::SplitVotes => E::SplitVotes, E::Outage => E::Outage, other => other } }
pub const C46: [otterkeeper_core::scenario::Wanted; 3] = otterkeeper_core::scenario::Wanted::ALL;
pub fn f47(a0: otterkeeper_core::scenario::Wanted) -> &'static str { otterkeeper_core::scenario::Wanted::name(a0) }
pub fn f48(a0: otterkeeper_core::scenario::Wanted) -> u64 { otterkeeper_core::scenario::Wanted::seeds(a0) }
has!(otterkeeper_core::scenario::Wanted: Clone + Copy + Eq + PartialEq + std::fmt::Debug + std::str::FromStr);
pub fn f50(a0: u64, a1: &str, a2: &str) -> Result<bool, String> { otterkeeper_core::scenario::compare(a0, a1, a2) }
pub fn f51(a0: &otterkeeper_core::sim::Sim, a1: &[&str]) -> Result<Vec<otterkeeper_core::sim::Intervention>, String> { otterkeeper_core::scenario::deeds(a0, a1) }
pub use otterkeeper_core::scenario::export as m52;
pub type T53 = otterkeeper_core::scenario::export::Export;
pub fn f54(a0: otterkeeper_core::scenario::export::Kind, a1: otterkeeper_core::scenario::Record) -> otterkeeper_core::scenario::export::Export { otterkeeper_core::scenario::export::Export::new(a0, a1) }
pub fn f55(a0: &mut otterkeeper_core::scenario::export::Export, a1: u64) -> bool { otterkeeper_core::scenario::export::Export::advance(a0, a1) }
pub fn f56(a0: &otterkeeper_core::scenario::export::Export) -> (u64, u64) { otterkeeper_core::scenario::export::Export::progress(a0) }
pub fn f57(a0: &otterkeeper_core::scenario::export::Export) -> &otterkeeper_core::sim::Sim { otterkeeper_core::scenario::export::Export::sim(a0) }
pub fn f58(a0: otterkeeper_core::scenario::export::Export) -> String { otterkeeper_core::scenario::export::Export::finish(a0) }
pub fn e59(v: otterkeeper_core::scenario::export::Kind) -> otterkeeper_core::scenario::export::Kind { use otterkeeper_core::scenario::export::Kind as E; match v { E::Perfetto => E::Perfetto, E::ShiViz => E::ShiViz, E::Lanes => E::Lanes, other => other } }
has!(otterkeeper_core::scenario::export::Kind: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn f61(a0: &otterkeeper_core::scenario::Record) -> String { otterkeeper_core::scenario::export::rust_test(a0) }
pub fn f62(a0: &otterkeeper_core::sim::Sim, a1: &[&str]) -> Result<bool, String> { otterkeeper_core::scenario::holds(a0, a1) }
pub fn f63(a0: &str) -> bool { otterkeeper_core::scenario::is_of_client(a0) }
pub fn f64(a0: &str) -> Result<otterkeeper_core::sim::Sim, String> { otterkeeper_core::scenario::play(a0) }
pub fn f65(a0: &mut otterkeeper_core::sim::Sim, a1: &[&str]) -> Result<(), otterkeeper_core::scenario::Miss> { otterkeeper_core::scenario::play_line(a0, a1) }
pub fn f66(a0: &[&str]) -> Result<(otterkeeper_core::sim::SimConfig, u64), String> { otterkeeper_core::scenario::set_up(a0) }
pub fn f67(a0: &str) -> Result<otterkeeper_core::time::Span, String> { otterkeeper_core::scenario::span(a0) }
pub use otterkeeper_core::scenario::words as m68;
pub fn f69(a0: &otterkeeper_core::sim::Cargo) -> String { otterkeeper_core::scenario::words::cargo(a0) }
pub fn f70(a0: otterkeeper_core::sim::ClientId) -> String { otterkeeper_core::scenario::words::client_name(a0) }
pub fn f71(a0: otterkeeper_core::sim::End, a1: otterkeeper_core::sim::End) -> String { otterkeeper_core::scenario::words::ends(a0, a1) }
pub fn f72(a0: otterkeeper_core::time::Time, a1: otterkeeper_core::time::Time) -> String { otterkeeper_core::scenario::words::moment(a0, a1) }
pub fn f73(a0: &otterkeeper_core::raft::message::Entry) -> String { otterkeeper_core::scenario::words::payload(a0) }
pub fn f74(a0: otterkeeper_core::raft::note::Role) -> &'static str { otterkeeper_core::scenario::words::role_name(a0) }
pub fn f75(a0: &otterkeeper_core::sim::What, a1: bool) -> Option<String> { otterkeeper_core::scenario::words::sentence(a0, a1) }
