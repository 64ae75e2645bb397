//! Encodes replies and watch events into the out-buffer of a connection.

use bytes::Bytes;
use otterkeeper_node::base::id::Index;
use otterkeeper_node::node::{DataNow, Listing};
use otterkeeper_node::request::{Error, Reply, Response, WatchEvent};

use super::decode::op;
use crate::net::jute::{self, Write};

/// The xid of every reply to a ping.
const PING: i32 = -2;
/// One very long name must not reserve as much for each of its siblings.
const MOST_RESERVED_PER_NAME: usize = 256;

/// What a connection must know of a packet when its reply comes. It travels through the node as the
/// request's tag.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Tag {
    /// The first packet.
    Handshake {
        /// Whether the packet had the read-only byte. The reply carries one only in that case.
        long: bool,
        /// Whether the packet named a session.
        resumes: bool,
    },
    /// Any later packet.
    Packet {
        /// The client's number of the packet.
        xid: i32,
        /// The operation, one of `op`.
        op: i32,
    },
}

/// Set in the number of a tag that is a packet's, between the operation and the xid.
const PACKET: u64 = 1 << 31;

impl From<Tag> for u64 {
    fn from(tag: Tag) -> Self {
        match tag {
            Tag::Handshake { long, resumes } => Self::from(long) | Self::from(resumes) << 1,
            // Known operations fit into 16 bits.
            Tag::Packet { xid, op } => {
                Self::from(xid.cast_unsigned()) << 32 | PACKET | Self::from(op as u16)
            }
        }
    }
}

impl From<u64> for Tag {
    fn from(tag: u64) -> Self {
        if tag & PACKET == 0 {
            return Self::Handshake {
                long: tag & 1 != 0,
                resumes: tag & 2 != 0,
            };
        }
        Self::Packet {
            xid: ((tag >> 32) as u32).cast_signed(),
            op: (tag as u16).cast_signed().into(),
        }
    }
}

/// The reply to the first packet, with the open session. `long` is described at
/// [`Hello`](super::decode::Hello).
pub(super) fn connected(
    out: &mut Vec<u8>,
    session: u64,
    password: &[u8],
    timeout_ms: u32,
    read_only: bool,
    long: bool,
) {
    out.frame(|out| {
        out.int(0);
        out.int(i32::try_from(timeout_ms).unwrap_or(i32::MAX));
        out.long(session.cast_signed());
        out.buffer(Some(password));
        if long {
            out.bool(read_only);
        }
    });
}

/// The reply to the first packet if its session has ended.
pub(super) fn expired(out: &mut Vec<u8>, long: bool) {
    connected(out, 0, &[0; 16], 0, false, long);
}

/// A reply without a body.
fn header(out: &mut Vec<u8>, xid: i32, zxid: Index, code: i32) {
    out.reserve(20);
    out.int(16);
    head(out, xid, zxid, code);
}

/// The rest of a refusal after its xid and zxid.
pub(super) fn refusal(code: i32) -> Bytes {
    Bytes::copy_from_slice(&code.to_be_bytes())
}

/// The rest of a SASL reply after its xid and zxid. A failed login is the one refusal with a body.
pub(super) fn sasl(token: Result<Option<&[u8]>, Error>) -> Bytes {
    let mut rest = Vec::new();
    rest.int(token.err().map_or(0, Error::code));
    rest.buffer(token.ok().flatten());
    rest.into()
}

/// A reply that the connection has made itself, with what `refusal` or `sasl` gave.
pub(super) fn ready(out: &mut Vec<u8>, xid: i32, zxid: Index, rest: &[u8]) {
    out.frame(|out| {
        out.int(xid);
        out.long(zxid.0.cast_signed());
        out.extend_from_slice(rest);
    });
}

/// The reply to any packet after the first. Replies about authentication carry no zxid.
pub(super) fn reply(out: &mut Vec<u8>, xid: i32, op: i32, reply: &Reply) {
    match &reply.result {
        Ok(Response::Authenticated) => header(out, xid, Index(0), 0),
        // Replies to pings ignore the xid of the request.
        Ok(Response::Pong) => header(out, PING, reply.zxid, 0),
        Err(error @ (Error::AuthFailed | Error::SessionClosedRequireSaslAuth)) => {
            header(out, xid, Index(0), error.code());
        }
        Ok(response) => out.frame(|out| {
            head(out, xid, reply.zxid, 0);
            body(out, op, response);
        }),
        Err(error) => header(out, xid, reply.zxid, error.code()),
    }
}

/// The reply to a multi or a multi-read in ClickHouse Keeper's format, given the operations of its
/// parts. Unlike in ZooKeeper's, a read that failed keeps its operation and has no body.
pub(super) fn keeper_multi(out: &mut Vec<u8>, xid: i32, op: i32, parts: &[i32], whole: &Reply) {
    let results = match &whole.result {
        Ok(Response::Multi(results))
            if op == op::MULTI_READ || results.iter().all(Result::is_ok) =>
        {
            results
        }
        _ => return reply(out, xid, op, whole),
    };
    out.frame(|out| {
        head(out, xid, whole.zxid, 0);
        for (result, &part) in results.iter().zip(parts) {
            let part = match (part, result) {
                (op::FILTERED_LIST, _) => op::GET_CHILDREN2,
                (op::CREATE_CONTAINER | op::CREATE_TTL | op::CREATE2 | op::CREATE, Ok(created)) => {
                    kind(created)
                }
                _ => part,
            };
            let code = result.as_ref().map_or_else(|error| error.code(), |_| 0);
            multi_header(out, part, false, code);
            if let Ok(response) = result {
                body(out, part, response);
            }
        }
        multi_header(out, op::ERROR, true, -1);
    });
}

/// The reply to a `getData`.
pub(super) fn data(out: &mut Vec<u8>, xid: i32, reply: &DataNow<'_>) {
    match &reply.result {
        Ok((data, stat)) => out.frame(|out| {
            head(out, xid, reply.zxid, 0);
            out.buffer(*data);
            out.stat(stat);
        }),
        Err(error) => header(out, xid, reply.zxid, error.code()),
    }
}

/// The reply to the request for children that has this tag.
pub(super) fn listing(out: &mut Vec<u8>, tag: u64, listing: &Listing<'_>) {
    let Tag::Packet { xid, op } = Tag::from(tag) else {
        return;
    };
    // Siblings usually have names of one length. Doubling a large buffer would copy it many times.
    let count = listing.stat.num_children.max(0) as usize;
    let first = listing.names().next().map_or(0, <[u8]>::len);
    out.reserve(count * (4 + first.min(MOST_RESERVED_PER_NAME)) + 128);
    out.frame(|out| {
        head(out, xid, listing.zxid, 0);
        let (start, mut count) = (out.len(), 0);
        out.int(0);
        listing.names().for_each(|name| {
            out.buffer(Some(name));
            count += 1;
        });
        out[start..start + 4].copy_from_slice(&jute::length(count).to_be_bytes());
        if lists_with_stat(op) {
            out.stat(&listing.stat);
        }
    });
}

const fn lists_with_stat(op: i32) -> bool {
    matches!(op, op::GET_CHILDREN2 | op::FILTERED_LIST)
}

/// A watch event.
pub(super) fn event(out: &mut Vec<u8>, event: &WatchEvent) {
    const SYNC_CONNECTED: i32 = 3;
    out.frame(|out| {
        // Events that setWatches finds have no transaction.
        let zxid = match event.zxid {
            Index(0) => Index(u64::MAX),
            zxid => zxid,
        };
        head(out, -1, zxid, 0);
        out.int(event.kind as i32);
        out.int(SYNC_CONNECTED);
        out.text(&event.path);
    });
}

/// Sets the zxid of an encoded reply to 0, which clients ignore.
pub(super) fn erase_zxid(reply: &mut [u8]) {
    if let Some(zxid) = reply.get_mut(8..16) {
        zxid.fill(0);
    }
}

fn head(out: &mut Vec<u8>, xid: i32, zxid: Index, code: i32) {
    out.int(xid);
    out.long(zxid.0.cast_signed());
    out.int(code);
}

fn body(out: &mut Vec<u8>, op: i32, response: &Response) {
    match response {
        Response::Created { path, stat } => {
            out.text(path);
            if let Some(stat) = stat {
                out.stat(stat);
            }
        }
        Response::Stat(stat) => out.stat(stat),
        Response::Data { data, stat } => {
            out.buffer(data.as_deref());
            out.stat(stat);
        }
        Response::Acl { acl, stat } => {
            out.acl(acl);
            out.stat(stat);
        }
        Response::Identities(ids) => {
            out.int(jute::length(ids.len()));
            for id in ids {
                out.text(&id.scheme);
                match id.id.parse::<core::net::Ipv6Addr>() {
                    // Java never abbreviates zeros.
                    Ok(ip) if id.scheme == "ip" => out.text(
                        &ip.segments()
                            .map(|segment| format!("{segment:x}"))
                            .join(":"),
                    ),
                    _ => out.text(&id.id),
                }
            }
        }
        Response::Children { names, stat } => {
            out.texts(names);
            if lists_with_stat(op) {
                out.stat(stat);
            }
        }
        Response::Multi(results) => multi(out, results),
        Response::Count(count) => out.int(i32::try_from(*count).unwrap_or(i32::MAX)),
        Response::Paths(paths) => out.texts(paths),
        // An empty ErrorResponse, whose code clients read (ClickHouse#98079).
        Response::Watching { .. } => out.int(0),
        Response::Synced { path } => out.text(path),
        Response::Deleted
        | Response::Checked
        | Response::Authenticated
        | Response::WatchesSet { .. }
        | Response::WatchesFound
        | Response::WatchesRemoved
        | Response::Explained(_)
        | Response::Pong
        | Response::Closed => {}
        // Replies to the first packet, which the connection encodes.
        Response::Connected { .. } | Response::Expired => {}
        // Only requests of the WebSocket protocol get this response.
        Response::Page { .. } => {}
    }
}

/// One header and body for each operation, then the header that ends the list. A failed operation
/// carries its error code twice.
fn multi(out: &mut Vec<u8>, results: &[Result<Response, Error>]) {
    for result in results {
        match result {
            Ok(response) => {
                multi_header(out, kind(response), false, 0);
                body(out, 0, response);
            }
            Err(error) => {
                multi_header(out, op::ERROR, false, error.code());
                out.int(error.code());
            }
        }
    }
    multi_header(out, op::ERROR, true, -1);
}

fn multi_header(out: &mut Vec<u8>, op: i32, done: bool, code: i32) {
    out.int(op);
    out.bool(done);
    out.int(code);
}

/// The operation that has this result inside a multi.
fn kind(response: &Response) -> i32 {
    match response {
        Response::Created { stat: None, .. } => op::CREATE,
        Response::Created { stat: Some(_), .. } => op::CREATE2,
        Response::Deleted => op::DELETE,
        Response::Stat(_) => op::SET_DATA,
        Response::Checked => op::CHECK,
        Response::Data { .. } => op::GET_DATA,
        Response::Children { .. } => op::GET_CHILDREN,
        _ => op::ERROR,
    }
}
