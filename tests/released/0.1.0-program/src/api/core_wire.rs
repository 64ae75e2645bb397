//! Every public name of `otterkeeper_core::wire`, written by machine.

pub use otterkeeper_core::wire as m0;
pub type T1 = otterkeeper_core::wire::Rebuild;
pub fn f2() -> otterkeeper_core::wire::Rebuild { otterkeeper_core::wire::Rebuild::new() }
pub fn f3(a0: &mut otterkeeper_core::wire::Rebuild, a1: &[u8]) -> Result<(), otterkeeper_core::wire::WireError> { otterkeeper_core::wire::Rebuild::add(a0, a1) }
pub fn f4(a0: otterkeeper_core::wire::Rebuild) -> Result<otterkeeper_core::machine::Machine, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::Rebuild::finish(a0) }
pub fn f5(a0: otterkeeper_core::wire::Rebuild) -> otterkeeper_core::machine::Retired { otterkeeper_core::wire::Rebuild::retire(a0) }
has!(otterkeeper_core::wire::Rebuild: Clone);
pub const C7: u8 = otterkeeper_core::wire::VERSION;
pub fn e8(v: otterkeeper_core::wire::WireError) -> otterkeeper_core::wire::WireError { use otterkeeper_core::wire::WireError as E; match v { E::Empty => E::Empty, E::Version(a0) => E::Version(a0), E::Malformed => E::Malformed, E::Trailing => E::Trailing, other => other } }
has!(otterkeeper_core::wire::WireError: Clone + Copy + Eq + PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display);
pub use otterkeeper_core::wire::client as m10;
pub fn s11(v: otterkeeper_core::wire::client::ClientFrame) -> otterkeeper_core::wire::client::ClientFrame { let otterkeeper_core::wire::client::ClientFrame { id, request } = v; otterkeeper_core::wire::client::ClientFrame { id, request } }
has!(otterkeeper_core::wire::client::ClientFrame: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn e13(v: otterkeeper_core::wire::client::ServerFrame) -> otterkeeper_core::wire::client::ServerFrame { use otterkeeper_core::wire::client::ServerFrame as E; match v { E::Reply { id, reply } => E::Reply { id, reply }, E::Event(a0) => E::Event(a0), E::Bye(a0) => E::Bye(a0), other => other } }
has!(otterkeeper_core::wire::client::ServerFrame: Clone + Eq + PartialEq + serde::Serialize + serde::de::DeserializeOwned + std::fmt::Debug);
pub fn f15(a0: &[u8]) -> Result<otterkeeper_core::wire::client::ClientFrame, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::client::decode_client(a0) }
pub fn f16(a0: &[u8]) -> Result<otterkeeper_core::wire::client::ServerFrame, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::client::decode_server(a0) }
pub fn f17(a0: &otterkeeper_core::wire::client::ClientFrame) -> bytes::Bytes { otterkeeper_core::wire::client::encode_client(a0) }
pub fn f18(a0: &otterkeeper_core::wire::client::ServerFrame) -> bytes::Bytes { otterkeeper_core::wire::client::encode_server(a0) }
pub fn f19(a0: &[u8]) -> Result<otterkeeper_core::command::Command, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_command(a0) }
pub fn f20(a0: &[u8]) -> Result<otterkeeper_core::configuration::Configuration, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_configuration(a0) }
pub fn f21(a0: &[u8]) -> Result<otterkeeper_core::raft::message::Entry, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_entry(a0) }
pub fn f22(a0: &[u8]) -> Result<otterkeeper_core::message::Message, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_message(a0) }
pub fn f23(a0: &[u8]) -> Result<otterkeeper_core::raft::message::SnapshotMeta, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_meta(a0) }
pub fn f24(a0: &[u8]) -> Result<otterkeeper_core::raft::message::Vote, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::decode_vote(a0) }
pub fn f25(a0: &otterkeeper_core::command::Command) -> bytes::Bytes { otterkeeper_core::wire::encode_command(a0) }
pub fn f26(a0: &otterkeeper_core::configuration::Configuration) -> bytes::Bytes { otterkeeper_core::wire::encode_configuration(a0) }
pub fn f27(a0: &otterkeeper_core::raft::message::Entry, a1: &mut Vec<u8>) { otterkeeper_core::wire::encode_entry(a0, a1) }
pub fn f28(a0: &otterkeeper_core::message::Message) -> bytes::Bytes { otterkeeper_core::wire::encode_message(a0) }
pub fn f29(a0: &otterkeeper_core::raft::message::SnapshotMeta, a1: &mut Vec<u8>) { otterkeeper_core::wire::encode_meta(a0, a1) }
pub fn f30(a0: &otterkeeper_core::raft::message::Vote, a1: &mut Vec<u8>) { otterkeeper_core::wire::encode_vote(a0, a1) }
pub use otterkeeper_core::wire::json as m31;
pub fn s32(v: otterkeeper_core::wire::json::JsonError) -> otterkeeper_core::wire::json::JsonError { let otterkeeper_core::wire::json::JsonError { id, message } = v; otterkeeper_core::wire::json::JsonError { id, message } }
has!(otterkeeper_core::wire::json::JsonError: Clone + Eq + PartialEq + std::error::Error + std::fmt::Debug + std::fmt::Display);
pub fn f34(a0: &str) -> Result<(u64, otterkeeper_core::request::Request), otterkeeper_core::wire::json::JsonError> { otterkeeper_core::wire::json::decode_request(a0) }
pub fn f35(a0: &str) -> Result<otterkeeper_core::wire::client::ServerFrame, otterkeeper_core::wire::json::JsonError> { otterkeeper_core::wire::json::decode_server(a0) }
pub fn f36(a0: otterkeeper_core::node::Hangup) -> String { otterkeeper_core::wire::json::encode_bye(a0) }
pub fn f37(a0: &otterkeeper_core::request::WatchEvent) -> String { otterkeeper_core::wire::json::encode_event(a0) }
pub fn f38(a0: &otterkeeper_core::wire::json::JsonError) -> String { otterkeeper_core::wire::json::encode_refusal(a0) }
pub fn f39(a0: u64, a1: &otterkeeper_core::request::Reply) -> String { otterkeeper_core::wire::json::encode_reply(a0, a1) }
pub fn f40(a0: u64, a1: &otterkeeper_core::request::Request) -> String { otterkeeper_core::wire::json::encode_request(a0, a1) }
pub use otterkeeper_core::wire::snapshot as m41;
pub use otterkeeper_core::wire::snapshot::Rebuild as n42;
pub use otterkeeper_core::wire::trace as m43;
pub fn f44(a0: &[u8]) -> Result<otterkeeper_core::trace::Trace, otterkeeper_core::wire::WireError> { otterkeeper_core::wire::trace::decode_trace(a0) }
pub fn f45(a0: &otterkeeper_core::trace::Trace) -> Vec<u8> { otterkeeper_core::wire::trace::encode_trace(a0) }
