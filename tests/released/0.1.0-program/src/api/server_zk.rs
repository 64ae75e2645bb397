//! Every public name of `otterkeeper::zk`, written by machine.

pub use otterkeeper::zk as m0;
pub type T1 = otterkeeper::zk::Users;
pub use otterkeeper::zk::decode as m2;
pub fn s3(v: otterkeeper::zk::decode::Hello) -> otterkeeper::zk::decode::Hello { let otterkeeper::zk::decode::Hello { connect, long } = v; otterkeeper::zk::decode::Hello { connect, long } }
has!(otterkeeper::zk::decode::Hello: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s5(v: otterkeeper::zk::decode::Malformed) -> otterkeeper::zk::decode::Malformed { let otterkeeper::zk::decode::Malformed = v; otterkeeper::zk::decode::Malformed }
has!(otterkeeper::zk::decode::Malformed: Clone + Copy + Eq + PartialEq + std::fmt::Debug);
pub fn s7(v: otterkeeper::zk::decode::Packet) -> otterkeeper::zk::decode::Packet { let otterkeeper::zk::decode::Packet { xid, op, body } = v; otterkeeper::zk::decode::Packet { xid, op, body } }
has!(otterkeeper::zk::decode::Packet: Clone + Eq + PartialEq + std::fmt::Debug);
pub fn s9(v: otterkeeper::zk::decode::Refusal) -> otterkeeper::zk::decode::Refusal { let otterkeeper::zk::decode::Refusal { code, close } = v; otterkeeper::zk::decode::Refusal { code, close } }
has!(otterkeeper::zk::decode::Refusal: Clone + Copy + Eq + PartialEq + std::convert::From<otterkeeper::zk::decode::Malformed> + std::convert::From<otterkeeper_core::request::Error> + std::fmt::Debug);
pub fn f11(a0: &bytes::Bytes) -> Result<otterkeeper::zk::decode::Hello, otterkeeper::zk::decode::Malformed> { otterkeeper::zk::decode::hello(a0) }
pub fn f12(a0: &bytes::Bytes) -> Result<otterkeeper::zk::decode::Packet, otterkeeper::zk::decode::Malformed> { otterkeeper::zk::decode::packet(a0) }
pub async fn f13(a0: tokio::net::TcpListener, a1: otterkeeper::driver::Hub, a2: u32, a3: otterkeeper::zk::words::Allowed, a4: otterkeeper::zk::words::Conf, a5: otterkeeper::zk::Users) { otterkeeper::zk::serve(a0, a1, a2, a3, a4, a5).await }
pub use otterkeeper::zk::words as m14;
pub const C15: &[&str] = otterkeeper::zk::words::ALL;
pub type T16 = otterkeeper::zk::words::Allowed;
pub fn f17(a0: &str) -> otterkeeper::zk::words::Allowed { otterkeeper::zk::words::Allowed::parse(a0) }
pub fn f18(a0: &otterkeeper::zk::words::Allowed, a1: &str) -> bool { otterkeeper::zk::words::Allowed::has(a0, a1) }
has!(otterkeeper::zk::words::Allowed: Clone + Default + Eq + PartialEq + std::fmt::Debug);
pub fn s20(v: otterkeeper::zk::words::Conf) -> otterkeeper::zk::words::Conf { let otterkeeper::zk::words::Conf { client_port, data, session_min_ms, session_max_ms, connections, id, heartbeat_ms, listen } = v; otterkeeper::zk::words::Conf { client_port, data, session_min_ms, session_max_ms, connections, id, heartbeat_ms, listen } }
has!(otterkeeper::zk::words::Conf: Clone + Default + std::fmt::Debug);
pub fn s22(v: otterkeeper::zk::words::Connection) -> otterkeeper::zk::words::Connection { let otterkeeper::zk::words::Connection { address, queued, received, sent, paused, session, timeout_ms, established_ms, last_op, last_xid, last_zxid, last_ms, last_us, latency_us } = v; otterkeeper::zk::words::Connection { address, queued, received, sent, paused, session, timeout_ms, established_ms, last_op, last_xid, last_zxid, last_ms, last_us, latency_us } }
has!(otterkeeper::zk::words::Connection: Clone + Default + std::fmt::Debug);
pub fn s24(v: otterkeeper::zk::words::Facts) -> otterkeeper::zk::words::Facts { let otterkeeper::zk::words::Facts { mode, zxid, znodes, data_bytes, watches, ephemerals, sessions, learners, quorum_size, uptime_ms, latency_us, received, sent, outstanding, connections, conf, directory_bytes, membership, votes, listed, watched, digest } = v; otterkeeper::zk::words::Facts { mode, zxid, znodes, data_bytes, watches, ephemerals, sessions, learners, quorum_size, uptime_ms, latency_us, received, sent, outstanding, connections, conf, directory_bytes, membership, votes, listed, watched, digest } }
has!(otterkeeper::zk::words::Facts: Clone + Default + std::fmt::Debug);
pub fn s26(v: otterkeeper::zk::words::Session) -> otterkeeper::zk::words::Session { let otterkeeper::zk::words::Session { id, timeout_ms, left_ms, ephemerals } = v; otterkeeper::zk::words::Session { id, timeout_ms, left_ms, ephemerals } }
has!(otterkeeper::zk::words::Session: Clone + std::fmt::Debug);
pub const C28: &str = otterkeeper::zk::words::VERSION;
pub fn f29(a0: &str, a1: &otterkeeper::zk::words::Allowed, a2: impl FnOnce() -> otterkeeper::zk::words::Facts) -> String { otterkeeper::zk::words::answer(a0, a1, a2) }
pub fn f30(a0: [u8; 4]) -> Option<&'static str> { otterkeeper::zk::words::recognise(a0) }
