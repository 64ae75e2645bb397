//! Single requests to a server, without a client library.

use otterkeeper_rig::wire::Jute;

use super::Request;

/// Status and body of the reply to a request of the servers' user; `None` without a server.
#[must_use]
pub fn http(address: &str, method: &str, path: &str) -> Option<(u16, String)> {
    let request = Request::new(address, &format!("{method} {path}")).with_local_token();
    request.send().ok().map(|reply| (reply.code, reply.body))
}

/// The value of an integer metric, named with its labels but without `otterkeeper_`; `None` without
/// a server or that metric.
#[must_use]
pub fn metric(address: &str, name: &str) -> Option<u64> {
    let (_, metrics) = http(address, "GET", "/metrics")?;
    let (_, value) = metrics.split_once(&format!("\notterkeeper_{name} "))?;
    value.lines().next()?.parse().ok()
}

/// A request of a new session with this timeout, by a ZooKeeper client that has seen this zxid.
#[must_use]
pub fn hello(zxid: u64, timeout_ms: u32) -> Vec<u8> {
    Jute::hello(zxid.cast_signed(), timeout_ms.cast_signed()).framed()
}

/// The IDs of the voters in a server's `/api/v1/status`. During a change, those of the new set.
#[must_use]
pub fn voters(status: &serde_json::Value) -> Vec<u64> {
    let members = status["members"].as_array().into_iter().flatten();
    let voters = members.filter(|member| member["role"] == "voter" || member["role"] == "incoming");
    voters.filter_map(|member| member["id"].as_u64()).collect()
}
