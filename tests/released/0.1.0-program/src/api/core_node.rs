//! Every public name of `otterkeeper_core::node`, written by machine.

pub use otterkeeper_core::node as m0;
pub fn e1(v: otterkeeper_core::node::Admin) -> otterkeeper_core::node::Admin { use otterkeeper_core::node::Admin as E; match v { E::TakeSnapshot => E::TakeSnapshot, E::Campaign => E::Campaign, E::Transfer { to } => E::Transfer { to }, E::CancelTransfer => E::CancelTransfer, E::Reconfigure(a0) => E::Reconfigure(a0), other => other } }
has!(otterkeeper_core::node::Admin: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s3(v: otterkeeper_core::node::Boot) -> otterkeeper_core::node::Boot { let otterkeeper_core::node::Boot { vote, commit_hint, snapshot, log } = v; otterkeeper_core::node::Boot { vote, commit_hint, snapshot, log } }
has!(otterkeeper_core::node::Boot: Clone + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s5(v: otterkeeper_core::node::BootError) -> otterkeeper_core::node::BootError { let otterkeeper_core::node::BootError(a0) = v; otterkeeper_core::node::BootError(a0) }
has!(otterkeeper_core::node::BootError: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s7(v: otterkeeper_core::node::ConnView) -> otterkeeper_core::node::ConnView { let otterkeeper_core::node::ConnView { conn, session, address, pending } = v; otterkeeper_core::node::ConnView { conn, session, address, pending } }
has!(otterkeeper_core::node::ConnView: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e9(v: otterkeeper_core::node::Hangup) -> otterkeeper_core::node::Hangup { use otterkeeper_core::node::Hangup as E; match v { E::Closed => E::Closed, E::Expired => E::Expired, E::Moved => E::Moved, E::Behind => E::Behind, E::Leaderless => E::Leaderless, E::SnapshotInstalled => E::SnapshotInstalled, E::AuthFailed => E::AuthFailed, E::ReadOnlyOver => E::ReadOnlyOver, E::Refused => E::Refused } }
has!(otterkeeper_core::node::Hangup: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e11(v: otterkeeper_core::node::Input) -> otterkeeper_core::node::Input { use otterkeeper_core::node::Input as E; match v { E::Peer { from, message } => E::Peer { from, message }, E::PeerLost { peer } => E::PeerLost { peer }, E::ClientOpened { conn, address } => E::ClientOpened { conn, address }, E::ClientIdentified { conn, identity } => E::ClientIdentified { conn, identity }, E::Client { conn, tag, request } => E::Client { conn, tag, request }, E::ClientGone { conn } => E::ClientGone { conn }, E::Touched { conns } => E::Touched { conns }, E::Written(a0) => E::Written(a0), E::Saved(a0) => E::Saved(a0), E::Admin { tag, wish } => E::Admin { tag, wish }, other => other } }
has!(otterkeeper_core::node::Input: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T13 = otterkeeper_core::node::Node;
pub fn f14(a0: &otterkeeper_core::node::Node, a1: otterkeeper_core::id::NodeId, a2: otterkeeper_core::id::ReplicaId, a3: otterkeeper_core::id::Index) -> Result<(), String> { otterkeeper_core::node::Node::admits(a0, a1, a2, a3) }
pub fn f15(a0: otterkeeper_core::config::Config, a1: otterkeeper_core::node::Boot, a2: [u8; 32], a3: otterkeeper_core::time::Time) -> Result<otterkeeper_core::node::Node, otterkeeper_core::node::BootError> { otterkeeper_core::node::Node::boot(a0, a1, a2, a3) }
pub fn f16(a0: &mut otterkeeper_core::node::Node, a1: otterkeeper_core::time::Time, a2: impl IntoIterator<Item = otterkeeper_core::node::Input>, a3: &mut Vec<otterkeeper_core::node::Output>) { otterkeeper_core::node::Node::step(a0, a1, a2, a3) }
pub fn f17(a0: &otterkeeper_core::node::Node) -> otterkeeper_core::time::Time { otterkeeper_core::node::Node::deadline(a0) }
pub fn f18(a0: &otterkeeper_core::node::Node, a1: otterkeeper_core::id::ConnId, a2: &otterkeeper_core::request::Request) -> otterkeeper_core::node::ReadNow { otterkeeper_core::node::Node::read(a0, a1, a2) }
pub fn f19(a0: &otterkeeper_core::node::Node) -> otterkeeper_core::node::View<'_> { otterkeeper_core::node::Node::view(a0) }
pub fn f20(a0: &otterkeeper_core::node::Node) -> u64 { otterkeeper_core::node::Node::digest(a0) }
pub fn f21(a0: &otterkeeper_core::node::Node) -> u64 { otterkeeper_core::node::Node::shape(a0) }
has!(otterkeeper_core::node::Node: Clone);
pub fn e23(v: otterkeeper_core::node::Note) -> otterkeeper_core::node::Note { use otterkeeper_core::node::Note as E; match v { E::Raft(a0) => E::Raft(a0), E::Applied { index } => E::Applied { index }, E::SessionOpened { session } => E::SessionOpened { session }, E::SessionExpiring { session } => E::SessionExpiring { session }, E::SessionClosed { session, expired } => E::SessionClosed { session, expired }, E::StallForgiven { us } => E::StallForgiven { us }, E::Snapshot { last, stage } => E::Snapshot { last, stage }, E::ReadServed { conn, zxid } => E::ReadServed { conn, zxid }, other => other } }
has!(otterkeeper_core::node::Note: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e25(v: otterkeeper_core::node::Output) -> otterkeeper_core::node::Output { use otterkeeper_core::node::Output as E; match v { E::Write { id, records } => E::Write { id, records }, E::Save { id, part } => E::Save { id, part }, E::Send { to, message } => E::Send { to, message }, E::Reply { conn, tag, reply } => E::Reply { conn, tag, reply }, E::Notify { conn, event } => E::Notify { conn, event }, E::Hangup { conn, reason } => E::Hangup { conn, reason }, E::Done { tag, result } => E::Done { tag, result }, E::Note(a0) => E::Note(a0), E::Halt(a0) => E::Halt(a0), other => other } }
has!(otterkeeper_core::node::Output: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn e27(v: otterkeeper_core::node::PeerState) -> otterkeeper_core::node::PeerState { use otterkeeper_core::node::PeerState as E; match v { E::Probe => E::Probe, E::Replicate => E::Replicate, E::Snapshot => E::Snapshot, other => other } }
has!(otterkeeper_core::node::PeerState: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s29(v: otterkeeper_core::node::PeerView) -> otterkeeper_core::node::PeerView { let otterkeeper_core::node::PeerView { id, state, matched, next, inflight, inflight_bytes, answered, promised, left, caught_up } = v; otterkeeper_core::node::PeerView { id, state, matched, next, inflight, inflight_bytes, answered, promised, left, caught_up } }
has!(otterkeeper_core::node::PeerView: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn e31(v: otterkeeper_core::node::ReadNow) -> otterkeeper_core::node::ReadNow { use otterkeeper_core::node::ReadNow as E; match v { E::Now(a0) => E::Now(a0), E::Later => E::Later, other => other } }
has!(otterkeeper_core::node::ReadNow: Clone + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::node::Reconfigure as n33;
pub fn s34(v: otterkeeper_core::node::Records) -> otterkeeper_core::node::Records { let otterkeeper_core::node::Records { vote, snapshot, keep_log_from, drop_log, entries, commit_hint, sync } = v; otterkeeper_core::node::Records { vote, snapshot, keep_log_from, drop_log, entries, commit_hint, sync } }
has!(otterkeeper_core::node::Records: Clone + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s36(v: otterkeeper_core::node::SavePart) -> otterkeeper_core::node::SavePart { let otterkeeper_core::node::SavePart { meta, number, bytes, last } = v; otterkeeper_core::node::SavePart { meta, number, bytes, last } }
has!(otterkeeper_core::node::SavePart: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s38(v: otterkeeper_core::node::SnapshotImage) -> otterkeeper_core::node::SnapshotImage { let otterkeeper_core::node::SnapshotImage { meta, parts } = v; otterkeeper_core::node::SnapshotImage { meta, parts } }
has!(otterkeeper_core::node::SnapshotImage: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e40(v: otterkeeper_core::node::SnapshotStage) -> otterkeeper_core::node::SnapshotStage { use otterkeeper_core::node::SnapshotStage as E; match v { E::Taken => E::Taken, E::InForce => E::InForce, E::Offered => E::Offered, E::Installed => E::Installed, other => other } }
has!(otterkeeper_core::node::SnapshotStage: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub type T42<'a> = otterkeeper_core::node::View<'a>;
pub fn f43<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::NodeId { <otterkeeper_core::node::View<'a>>::id(a0) }
pub fn f44<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::time::Time { <otterkeeper_core::node::View<'a>>::now(a0) }
pub fn f45<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::raft::note::Role { <otterkeeper_core::node::View<'a>>::role(a0) }
pub fn f46<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Term { <otterkeeper_core::node::View<'a>>::term(a0) }
pub fn f47<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<otterkeeper_core::id::NodeId> { <otterkeeper_core::node::View<'a>>::voted_for(a0) }
pub fn f48<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<otterkeeper_core::id::NodeId> { <otterkeeper_core::node::View<'a>>::leader(a0) }
pub fn f49<'a>(a0: &otterkeeper_core::node::View<'a>) -> &'a [otterkeeper_core::id::NodeId] { <otterkeeper_core::node::View<'a>>::voters(a0) }
pub fn f50<'a>(a0: &otterkeeper_core::node::View<'a>) -> &'a otterkeeper_core::configuration::Configuration { <otterkeeper_core::node::View<'a>>::configuration(a0) }
pub fn f51<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Index { <otterkeeper_core::node::View<'a>>::configuration_index(a0) }
pub fn f52<'a>(a0: &otterkeeper_core::node::View<'a>) -> bool { <otterkeeper_core::node::View<'a>>::is_voter(a0) }
pub fn f53<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::ReplicaId { <otterkeeper_core::node::View<'a>>::replica(a0) }
pub fn f54<'a>(a0: &otterkeeper_core::node::View<'a>, a1: otterkeeper_core::id::ConnId, a2: &otterkeeper_core::request::Reconfig) -> Vec<(otterkeeper_core::id::NodeId, String)> { <otterkeeper_core::node::View<'a>>::strangers(a0, a1, a2) }
pub fn f55<'a>(a0: &otterkeeper_core::node::View<'a>, a1: otterkeeper_core::id::NodeId, a2: otterkeeper_core::id::ReplicaId, a3: otterkeeper_core::id::Index) -> Result<(), String> { <otterkeeper_core::node::View<'a>>::admits(a0, a1, a2, a3) }
pub fn f56<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Index { <otterkeeper_core::node::View<'a>>::commit(a0) }
pub fn f57<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Index { <otterkeeper_core::node::View<'a>>::applied(a0) }
pub fn f58<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Index { <otterkeeper_core::node::View<'a>>::durable(a0) }
pub fn f59<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::time::Span { <otterkeeper_core::node::View<'a>>::stamp_ahead(a0) }
pub fn f60<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::Index { <otterkeeper_core::node::View<'a>>::first_index(a0) }
pub fn f61<'a>(a0: &otterkeeper_core::node::View<'a>) -> otterkeeper_core::id::LogId { <otterkeeper_core::node::View<'a>>::last(a0) }
pub fn f62<'a>(a0: &otterkeeper_core::node::View<'a>, a1: otterkeeper_core::id::Index) -> Option<&'a otterkeeper_core::raft::message::Entry> { <otterkeeper_core::node::View<'a>>::entry(a0, a1) }
pub fn f63<'a>(a0: &otterkeeper_core::node::View<'a>) -> u64 { <otterkeeper_core::node::View<'a>>::log_bytes(a0) }
pub fn f64<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<&'a otterkeeper_core::raft::message::SnapshotMeta> { <otterkeeper_core::node::View<'a>>::snapshot(a0) }
pub fn f65<'a>(a0: &otterkeeper_core::node::View<'a>) -> (otterkeeper_core::time::Time, otterkeeper_core::time::Time) { <otterkeeper_core::node::View<'a>>::election_timer(a0) }
pub fn f66<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<otterkeeper_core::time::Time> { <otterkeeper_core::node::View<'a>>::heard(a0) }
pub fn f67<'a>(a0: &otterkeeper_core::node::View<'a>) -> Vec<otterkeeper_core::id::NodeId> { <otterkeeper_core::node::View<'a>>::votes(a0) }
pub fn f68<'a>(a0: &otterkeeper_core::node::View<'a>) -> Vec<otterkeeper_core::node::PeerView> { <otterkeeper_core::node::View<'a>>::peers(a0) }
pub fn f69<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<(otterkeeper_core::id::NodeId, otterkeeper_core::time::Time)> { <otterkeeper_core::node::View<'a>>::transfer(a0) }
pub fn f70<'a>(a0: &otterkeeper_core::node::View<'a>) -> Option<otterkeeper_core::time::Time> { <otterkeeper_core::node::View<'a>>::lease(a0) }
pub fn f71<'a>(a0: &otterkeeper_core::node::View<'a>) -> usize { <otterkeeper_core::node::View<'a>>::waiting_reads(a0) }
pub fn f72<'a>(a0: &otterkeeper_core::node::View<'a>) -> &'a otterkeeper_core::config::Config { <otterkeeper_core::node::View<'a>>::config(a0) }
pub fn f73<'a>(a0: &otterkeeper_core::node::View<'a>) -> u64 { <otterkeeper_core::node::View<'a>>::uncommitted_bytes(a0) }
pub fn f74<'a>(a0: &otterkeeper_core::node::View<'a>) -> u64 { <otterkeeper_core::node::View<'a>>::unapplied_bytes(a0) }
pub fn f75<'a>(a0: &otterkeeper_core::node::View<'a>) -> u64 { <otterkeeper_core::node::View<'a>>::withheld_bytes(a0) }
pub fn f76<'a>(a0: &otterkeeper_core::node::View<'a>) -> u64 { <otterkeeper_core::node::View<'a>>::pending_bytes(a0) }
pub fn f77<'a>(a0: &otterkeeper_core::node::View<'a>) -> Vec<otterkeeper_core::node::WithheldView> { <otterkeeper_core::node::View<'a>>::withheld(a0) }
pub fn f78<'a>(a0: &otterkeeper_core::node::View<'a>) -> usize { <otterkeeper_core::node::View<'a>>::writes_in_flight(a0) }
pub fn f79<'a>(a0: &otterkeeper_core::node::View<'a>) -> Vec<otterkeeper_core::node::ConnView> { <otterkeeper_core::node::View<'a>>::connections(a0) }
pub fn f80<'a>(a0: &otterkeeper_core::node::View<'a>) -> usize { <otterkeeper_core::node::View<'a>>::pending_commands(a0) }
pub fn f81<'a>(a0: &otterkeeper_core::node::View<'a>) -> &'a otterkeeper_core::machine::Machine { <otterkeeper_core::node::View<'a>>::machine(a0) }
pub fn f82<'a>(a0: &otterkeeper_core::node::View<'a>) -> bool { <otterkeeper_core::node::View<'a>>::is_read_only(a0) }
pub fn f83<'a>(a0: &otterkeeper_core::node::View<'a>) -> &'a otterkeeper_core::watch::Watches { <otterkeeper_core::node::View<'a>>::watches(a0) }
pub fn f84<'a>(a0: &otterkeeper_core::node::View<'a>, a1: otterkeeper_core::id::SessionId) -> Option<otterkeeper_core::time::Time> { <otterkeeper_core::node::View<'a>>::session_deadline(a0, a1) }
pub fn f85<'a>(a0: &otterkeeper_core::node::View<'a>) -> (otterkeeper_core::id::Index, u64) { <otterkeeper_core::node::View<'a>>::tree_digest(a0) }
pub fn f86<'a>(a0: &otterkeeper_core::node::View<'a>) -> bool { <otterkeeper_core::node::View<'a>>::is_halted(a0) }
pub fn s87(v: otterkeeper_core::node::WithheldView) -> otterkeeper_core::node::WithheldView { let otterkeeper_core::node::WithheldView { to, message } = v; otterkeeper_core::node::WithheldView { to, message } }
has!(otterkeeper_core::node::WithheldView: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn f89(a0: &str) -> String { otterkeeper_core::node::digest_id(a0) }
