//! Parsers of the values that several commands take: addresses, paths of znodes, session ids and
//! zxids.

use otterkeeper_node::base::id::{Index, SessionId};
use otterkeeper_node::service::path;
use otterkeeper_server::os::address::host_port;

/// Parses `HOST:PORT`.
pub(crate) fn server(text: &str) -> Result<String, String> {
    let address = host_port(text.trim()).ok();
    let address = address.filter(|address| !address.ends_with(":0"));
    address.ok_or_else(|| "expected HOST:PORT, such as 127.0.0.1:8080".into())
}

/// Parses the path of a znode.
pub(crate) fn znode(text: &str) -> Result<String, String> {
    match path::check(text) {
        Ok(()) => Ok(text.to_owned()),
        Err(why) => Err(why.to_string()),
    }
}

/// Parses the path of a znode that is only read. One slash at its end is left out, as shells add
/// it.
pub(crate) fn present_znode(text: &str) -> Result<String, String> {
    match text.strip_suffix('/') {
        None | Some("") => znode(text),
        Some(path) => znode(path),
    }
}

/// Parses the path of a new znode. It may end with a slash: the sequence number is then the whole
/// name.
pub(crate) fn new_znode(text: &str) -> Result<String, String> {
    match text.strip_suffix('/') {
        None | Some("") => znode(text),
        Some(parent) => znode(parent).map(|_| text.to_owned()),
    }
}

/// Parses the id of a session.
pub(crate) fn session_id(text: &str) -> Result<SessionId, String> {
    number(text, "a session ID").map(SessionId)
}

/// Parses a zxid.
pub(crate) fn zxid(text: &str) -> Result<Index, String> {
    number(text, "a zxid").map(Index)
}

/// Parses a decimal number, or a hexadecimal one after `0x`.
fn number(text: &str, what: &str) -> Result<u64, String> {
    let number = match text.to_ascii_lowercase().strip_prefix("0x") {
        Some(digits) => u64::from_str_radix(digits, 16),
        None => text.parse(),
    };
    number.map_err(|_| format!("expected {what}, such as 0x1f or 31"))
}
