//! Every public name of `otterkeeper_core::raft`, written by machine.

pub use otterkeeper_core::raft as m0;
pub fn e1(v: otterkeeper_core::raft::Effect) -> otterkeeper_core::raft::Effect { use otterkeeper_core::raft::Effect as E; match v { E::Write { id, records } => E::Write { id, records }, E::Send { to, message } => E::Send { to, message }, E::Note(a0) => E::Note(a0), E::Halt(a0) => E::Halt(a0), E::Offered { from, meta } => E::Offered { from, meta }, E::Pulled { from, last, cursor } => E::Pulled { from, last, cursor }, E::Part { from, last, cursor, next, bytes } => E::Part { from, last, cursor, next, bytes }, E::Installed { meta } => E::Installed { meta }, E::Confirmed { number, index } => E::Confirmed { number, index }, E::Transferred { to, end } => E::Transferred { to, end }, other => other } }
has!(otterkeeper_core::raft::Effect: Clone + Eq + PartialEq + std::fmt::Debug);
pub type T3 = otterkeeper_core::raft::Raft;
pub fn f4(a0: &otterkeeper_core::raft::Raft) -> bool { otterkeeper_core::raft::Raft::is_leader(a0) }
pub fn f5(a0: &otterkeeper_core::raft::Raft) -> bool { otterkeeper_core::raft::Raft::serving(a0) }
pub fn f6(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Term { otterkeeper_core::raft::Raft::term(a0) }
pub fn f7(a0: &otterkeeper_core::raft::Raft) -> bool { otterkeeper_core::raft::Raft::term_is_durable(a0) }
pub fn f8(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::raft::note::Role { otterkeeper_core::raft::Raft::role(a0) }
pub fn f9(a0: &otterkeeper_core::raft::Raft) -> Option<otterkeeper_core::id::NodeId> { otterkeeper_core::raft::Raft::voted_for(a0) }
pub fn f10(a0: &otterkeeper_core::raft::Raft) -> Option<otterkeeper_core::id::NodeId> { otterkeeper_core::raft::Raft::leader(a0) }
pub fn f11(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::commit(a0) }
pub fn f12(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::durable(a0) }
pub fn f13(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::ready(a0) }
pub fn f14(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::LogId { otterkeeper_core::raft::Raft::last(a0) }
pub fn f15(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::time::Span { otterkeeper_core::raft::Raft::stamp_ahead(a0) }
pub fn f16(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::first_index(a0) }
pub fn f17<'s>(a0: &'s otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::Index) -> Option<&'s otterkeeper_core::raft::message::Entry> { otterkeeper_core::raft::Raft::entry(a0, a1) }
pub fn f18(a0: &otterkeeper_core::raft::Raft) -> u64 { otterkeeper_core::raft::Raft::log_bytes(a0) }
pub fn f19(a0: &otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::Index, a2: u64) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::tail(a0, a1, a2) }
pub fn f20(a0: &otterkeeper_core::raft::Raft) -> u64 { otterkeeper_core::raft::Raft::uncommitted_bytes(a0) }
pub fn f21(a0: &otterkeeper_core::raft::Raft) -> u64 { otterkeeper_core::raft::Raft::unapplied_bytes(a0) }
pub fn f22(a0: &otterkeeper_core::raft::Raft) -> u64 { otterkeeper_core::raft::Raft::withheld_bytes(a0) }
pub fn f23(a0: &otterkeeper_core::raft::Raft) -> usize { otterkeeper_core::raft::Raft::waiting_reads(a0) }
pub fn f24(a0: &otterkeeper_core::raft::Raft) -> &[otterkeeper_core::id::NodeId] { otterkeeper_core::raft::Raft::voters(a0) }
pub fn f25(a0: &otterkeeper_core::raft::Raft) -> &otterkeeper_core::configuration::Configuration { otterkeeper_core::raft::Raft::configuration(a0) }
pub fn f26(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::id::Index { otterkeeper_core::raft::Raft::configuration_index(a0) }
pub fn f27<'s>(a0: &'s otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::Index) -> &'s otterkeeper_core::configuration::Configuration { otterkeeper_core::raft::Raft::configuration_at(a0, a1) }
pub fn f28(a0: &otterkeeper_core::raft::Raft) -> Option<&otterkeeper_core::raft::message::SnapshotMeta> { otterkeeper_core::raft::Raft::snapshot(a0) }
pub fn f29(a0: &otterkeeper_core::raft::Raft) -> (otterkeeper_core::time::Time, otterkeeper_core::time::Time) { otterkeeper_core::raft::Raft::election_timer(a0) }
pub fn f30(a0: &otterkeeper_core::raft::Raft) -> Option<otterkeeper_core::time::Time> { otterkeeper_core::raft::Raft::heard(a0) }
pub fn f31(a0: &otterkeeper_core::raft::Raft) -> Vec<otterkeeper_core::id::NodeId> { otterkeeper_core::raft::Raft::votes(a0) }
pub fn f32(a0: &otterkeeper_core::raft::Raft) -> Vec<otterkeeper_core::node::PeerView> { otterkeeper_core::raft::Raft::peers(a0) }
pub fn f33(a0: &otterkeeper_core::raft::Raft) -> Vec<otterkeeper_core::node::WithheldView> { otterkeeper_core::raft::Raft::withheld(a0) }
pub fn f34(a0: &otterkeeper_core::raft::Raft, a1: &mut impl FnMut(u64)) { otterkeeper_core::raft::Raft::digest(a0, a1) }
pub fn f35(a0: &otterkeeper_core::raft::Raft) -> Option<otterkeeper_core::time::Time> { otterkeeper_core::raft::Raft::lease(a0) }
pub fn f36(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::configuration::Step, a2: &mut Vec<otterkeeper_core::raft::Effect>) -> Result<otterkeeper_core::id::LogId, otterkeeper_core::raft::Unready> { otterkeeper_core::raft::Raft::reconfigure(a0, a1, a2) }
pub fn f37(a0: &otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::NodeId) -> bool { otterkeeper_core::raft::Raft::has_caught_up(a0, a1) }
pub fn f38(a0: &otterkeeper_core::raft::Raft) -> Option<otterkeeper_core::id::NodeId> { otterkeeper_core::raft::Raft::too_slow(a0) }
pub fn f39(a0: &otterkeeper_core::raft::Raft) -> bool { otterkeeper_core::raft::Raft::is_voter(a0) }
pub fn f40(a0: &otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::NodeId, a2: otterkeeper_core::id::ReplicaId, a3: otterkeeper_core::id::Index) -> Result<(), String> { otterkeeper_core::raft::Raft::admits(a0, a1, a2, a3) }
pub fn f41(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time) -> u64 { otterkeeper_core::raft::Raft::begin_read(a0, a1) }
pub fn f42(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time) -> u64 { otterkeeper_core::raft::Raft::begin_round(a0, a1) }
pub fn f43(a0: &otterkeeper_core::raft::Raft) -> u64 { otterkeeper_core::raft::Raft::confirmed_round(a0) }
pub fn f44(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::id::NodeId, a2: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::peer_lost(a0, a1, a2) }
pub fn f45(a0: &otterkeeper_core::raft::Raft, a1: &mut impl FnMut(u64)) { otterkeeper_core::raft::Raft::shape(a0, a1) }
pub fn f46(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::raft::message::SnapshotMeta, a2: otterkeeper_core::id::Index) { otterkeeper_core::raft::Raft::compact(a0, a1, a2) }
pub fn f47(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::raft::message::SnapshotMeta, a2: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::install(a0, a1, a2) }
pub fn f48(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: Option<otterkeeper_core::id::NodeId>, a3: &mut Vec<otterkeeper_core::raft::Effect>) -> Result<otterkeeper_core::id::NodeId, String> { otterkeeper_core::raft::Raft::transfer(a0, a1, a2, a3) }
pub fn f49(a0: &mut otterkeeper_core::raft::Raft, a1: &mut Vec<otterkeeper_core::raft::Effect>) -> bool { otterkeeper_core::raft::Raft::cancel_transfer(a0, a1) }
pub fn f50(a0: &otterkeeper_core::raft::Raft) -> Option<(otterkeeper_core::id::NodeId, otterkeeper_core::time::Time)> { otterkeeper_core::raft::Raft::transferring(a0) }
pub fn f51(a0: &otterkeeper_core::config::Config, a1: otterkeeper_core::raft::message::Vote, a2: otterkeeper_core::id::Index, a3: Option<otterkeeper_core::raft::message::SnapshotMeta>, a4: Vec<otterkeeper_core::raft::message::Entry>, a5: u64, a6: otterkeeper_core::time::Time) -> Result<otterkeeper_core::raft::Raft, String> { otterkeeper_core::raft::Raft::boot(a0, a1, a2, a3, a4, a5, a6) }
pub fn f52(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::NodeId, a3: otterkeeper_core::raft::message::Message, a4: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::receive(a0, a1, a2, a3, a4) }
pub fn f53(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::raft::message::Payload) -> Result<otterkeeper_core::id::LogId, otterkeeper_core::raft::Refusal> { otterkeeper_core::raft::Raft::propose(a0, a1, a2) }
pub fn f54(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: otterkeeper_core::id::WriteId, a3: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::written(a0, a1, a2, a3) }
pub fn f55(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::campaign(a0, a1, a2) }
pub fn f56(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::tick(a0, a1, a2) }
pub fn f57(a0: &mut otterkeeper_core::raft::Raft, a1: otterkeeper_core::time::Time, a2: &mut Vec<otterkeeper_core::raft::Effect>) { otterkeeper_core::raft::Raft::flush(a0, a1, a2) }
pub fn f58(a0: &otterkeeper_core::raft::Raft) -> otterkeeper_core::time::Time { otterkeeper_core::raft::Raft::deadline(a0) }
has!(otterkeeper_core::raft::Raft: Clone);
pub fn e60(v: otterkeeper_core::raft::Refusal) -> otterkeeper_core::raft::Refusal { use otterkeeper_core::raft::Refusal as E; match v { E::NotLeader => E::NotLeader, E::Busy => E::Busy, E::HandingOver => E::HandingOver, other => other } }
has!(otterkeeper_core::raft::Refusal: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn e62(v: otterkeeper_core::raft::Unready) -> otterkeeper_core::raft::Unready { use otterkeeper_core::raft::Unready as E; match v { E::NotLeader => E::NotLeader, E::OwnTerm => E::OwnTerm, E::UnderWay => E::UnderWay, E::Behind(a0) => E::Behind(a0), other => other } }
has!(otterkeeper_core::raft::Unready: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub use otterkeeper_core::raft::message as m64;
pub fn s65(v: otterkeeper_core::raft::message::Entry) -> otterkeeper_core::raft::message::Entry { let otterkeeper_core::raft::message::Entry { id, stamp, payload } = v; otterkeeper_core::raft::message::Entry { id, stamp, payload } }
pub fn f66(a0: &otterkeeper_core::raft::message::Entry) -> u64 { otterkeeper_core::raft::message::Entry::encoded_bytes(a0) }
has!(otterkeeper_core::raft::message::Entry: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e68(v: otterkeeper_core::raft::message::Message) -> otterkeeper_core::raft::message::Message { use otterkeeper_core::raft::message::Message as E; match v { E::PreVote { term, last, round } => E::PreVote { term, last, round }, E::PreVoteReply { term, granted, round } => E::PreVoteReply { term, granted, round }, E::Vote { term, last, transfer } => E::Vote { term, last, transfer }, E::VoteReply { term, granted } => E::VoteReply { term, granted }, E::Append { term, prev, entries, commit } => E::Append { term, prev, entries, commit }, E::Appended { term, matched } => E::Appended { term, matched }, E::Rejected { term, prev, hint } => E::Rejected { term, prev, hint }, E::Heartbeat { term, commit, round } => E::Heartbeat { term, commit, round }, E::HeartbeatReply { term, round, promised } => E::HeartbeatReply { term, round, promised }, E::SnapshotOffer { term, meta } => E::SnapshotOffer { term, meta }, E::SnapshotPull { term, last, cursor } => E::SnapshotPull { term, last, cursor }, E::SnapshotPart { term, last, cursor, next, bytes } => E::SnapshotPart { term, last, cursor, next, bytes }, E::TimeoutNow { term, last } => E::TimeoutNow { term, last }, E::ReadIndex { term, number } => E::ReadIndex { term, number }, E::ReadIndexReply { term, number, index } => E::ReadIndexReply { term, number, index }, other => other } }
pub fn f69(a0: &otterkeeper_core::raft::message::Message) -> u64 { otterkeeper_core::raft::message::Message::encoded_bytes(a0) }
pub fn f70(a0: &otterkeeper_core::raft::message::Message) -> otterkeeper_core::id::Term { otterkeeper_core::raft::message::Message::term(a0) }
pub fn f71(a0: &otterkeeper_core::raft::message::Message) -> bool { otterkeeper_core::raft::message::Message::is_sound(a0) }
has!(otterkeeper_core::raft::message::Message: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e73(v: otterkeeper_core::raft::message::Payload) -> otterkeeper_core::raft::message::Payload { use otterkeeper_core::raft::message::Payload as E; match v { E::Blank => E::Blank, E::Command(a0) => E::Command(a0), E::Membership(a0) => E::Membership(a0), other => other } }
has!(otterkeeper_core::raft::message::Payload: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s75(v: otterkeeper_core::raft::message::SnapshotMeta) -> otterkeeper_core::raft::message::SnapshotMeta { let otterkeeper_core::raft::message::SnapshotMeta { last, stamp, configuration } = v; otterkeeper_core::raft::message::SnapshotMeta { last, stamp, configuration } }
has!(otterkeeper_core::raft::message::SnapshotMeta: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn s77(v: otterkeeper_core::raft::message::Vote) -> otterkeeper_core::raft::message::Vote { let otterkeeper_core::raft::message::Vote { term, voted_for } = v; otterkeeper_core::raft::message::Vote { term, voted_for } }
has!(otterkeeper_core::raft::message::Vote: Clone + Copy + Default + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub use otterkeeper_core::raft::note as m79;
pub fn e80(v: otterkeeper_core::raft::note::Note) -> otterkeeper_core::raft::note::Note { use otterkeeper_core::raft::note::Note as E; match v { E::Role { role, term, why } => E::Role { role, term, why }, E::Voted { candidate, term, pre, refused } => E::Voted { candidate, term, pre, refused }, E::Truncated { from, to, leader } => E::Truncated { from, to, leader }, E::Committed { index } => E::Committed { index }, E::Refused { leader, prev, hint } => E::Refused { leader, prev, hint }, E::Configured { index, joint } => E::Configured { index, joint }, E::Stream { peer, state, why } => E::Stream { peer, state, why }, E::Rewound { peer, next } => E::Rewound { peer, next }, E::ClockBehind { by } => E::ClockBehind { by }, E::ReadConfirmed { number, index } => E::ReadConfirmed { number, index }, E::ReadsLost { count } => E::ReadsLost { count }, E::Transfer { to, stage } => E::Transfer { to, stage }, other => other } }
has!(otterkeeper_core::raft::note::Note: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e82(v: otterkeeper_core::raft::note::Role) -> otterkeeper_core::raft::note::Role { use otterkeeper_core::raft::note::Role as E; match v { E::Follower => E::Follower, E::PreCandidate => E::PreCandidate, E::Candidate => E::Candidate, E::Leader => E::Leader, other => other } }
has!(otterkeeper_core::raft::note::Role: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e84(v: otterkeeper_core::raft::note::RoleReason) -> otterkeeper_core::raft::note::RoleReason { use otterkeeper_core::raft::note::RoleReason as E; match v { E::ElectionTimeout => E::ElectionTimeout, E::Asked => E::Asked, E::PreVoteWon => E::PreVoteWon, E::Won => E::Won, E::Lost => E::Lost, E::HigherTerm => E::HigherTerm, E::LeaderFound => E::LeaderFound, E::Voted => E::Voted, E::NoQuorum => E::NoQuorum, E::DiskStalled => E::DiskStalled, E::Removed => E::Removed, E::HandedOver => E::HandedOver, other => other } }
has!(otterkeeper_core::raft::note::RoleReason: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e86(v: otterkeeper_core::raft::note::StreamReason) -> otterkeeper_core::raft::note::StreamReason { use otterkeeper_core::raft::note::StreamReason as E; match v { E::Agreed => E::Agreed, E::Lost => E::Lost, E::Compacted => E::Compacted, other => other } }
has!(otterkeeper_core::raft::note::StreamReason: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e88(v: otterkeeper_core::raft::note::TransferEnd) -> otterkeeper_core::raft::note::TransferEnd { use otterkeeper_core::raft::note::TransferEnd as E; match v { E::Done => E::Done, E::TimedOut => E::TimedOut, E::Cancelled => E::Cancelled, E::Overtaken(a0) => E::Overtaken(a0), other => other } }
has!(otterkeeper_core::raft::note::TransferEnd: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e90(v: otterkeeper_core::raft::note::TransferStage) -> otterkeeper_core::raft::note::TransferStage { use otterkeeper_core::raft::note::TransferStage as E; match v { E::Begun => E::Begun, E::Told => E::Told, E::Ended(a0) => E::Ended(a0), other => other } }
has!(otterkeeper_core::raft::note::TransferStage: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e92(v: otterkeeper_core::raft::note::VoteRefusal) -> otterkeeper_core::raft::note::VoteRefusal { use otterkeeper_core::raft::note::VoteRefusal as E; match v { E::OldTerm { own } => E::OldTerm { own }, E::VotedFor { other } => E::VotedFor { other }, E::LogBehind { own, theirs } => E::LogBehind { own, theirs }, E::LeaderAlive { leader } => E::LeaderAlive { leader }, E::Promised { to } => E::Promised { to }, other => other } }
has!(otterkeeper_core::raft::note::VoteRefusal: Clone + Copy + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub use otterkeeper_core::raft::storage as m94;
pub use otterkeeper_core::raft::storage::Records as n95;
pub use otterkeeper_core::raft::view as m96;
pub use otterkeeper_core::raft::view::PeerState as n97;
pub use otterkeeper_core::raft::view::PeerView as n98;
pub use otterkeeper_core::raft::view::WithheldView as n99;
