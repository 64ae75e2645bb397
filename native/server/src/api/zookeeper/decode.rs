//! Decodes the frames of a client into requests. Meaning and permission of a request are checked by
//! the core.

use bytes::Bytes;
use otterkeeper_node::base::id::{Index, SessionId};
use otterkeeper_node::request::{
    Connect, CreateMode, Error, Op, Read, ReadKind, Reconfig, Request, SetWatches, WatchKind,
    WatchMode,
};
use otterkeeper_node::service::path;

pub use crate::net::jute::Malformed;
use crate::net::jute::{Decode as _, Reader};

/// The znode from which ClickHouse learns a server's extensions.
pub(super) const FEATURE_FLAGS: &str = "/keeper/feature_flags";

/// ZooKeeper's operation numbers.
pub(super) mod op {
    pub(crate) const ERROR: i32 = -1;
    pub(crate) const CREATE: i32 = 1;
    pub(crate) const DELETE: i32 = 2;
    pub(crate) const EXISTS: i32 = 3;
    pub(crate) const GET_DATA: i32 = 4;
    pub(crate) const SET_DATA: i32 = 5;
    pub(crate) const GET_ACL: i32 = 6;
    pub(crate) const SET_ACL: i32 = 7;
    pub(crate) const GET_CHILDREN: i32 = 8;
    pub(crate) const SYNC: i32 = 9;
    pub(crate) const PING: i32 = 11;
    pub(crate) const GET_CHILDREN2: i32 = 12;
    pub(crate) const CHECK: i32 = 13;
    pub(crate) const MULTI: i32 = 14;
    pub(crate) const CREATE2: i32 = 15;
    pub(crate) const RECONFIG: i32 = 16;
    pub(crate) const CREATE_CONTAINER: i32 = 19;
    pub(crate) const CREATE_TTL: i32 = 21;
    pub(crate) const CHECK_WATCHES: i32 = 17;
    pub(crate) const REMOVE_WATCHES: i32 = 18;
    pub(crate) const MULTI_READ: i32 = 22;
    pub(crate) const AUTH: i32 = 100;
    pub(crate) const SASL: i32 = 102;
    pub(crate) const WHO_AM_I: i32 = 107;
    pub(crate) const SET_WATCHES: i32 = 101;
    pub(crate) const GET_EPHEMERALS: i32 = 103;
    pub(crate) const GET_ALL_CHILDREN_NUMBER: i32 = 104;
    pub(crate) const SET_WATCHES2: i32 = 105;
    pub(crate) const ADD_WATCH: i32 = 106;
    pub(crate) const CLOSE: i32 = -11;
    // ClickHouse Keeper's.
    pub(crate) const FILTERED_LIST: i32 = 500;
    pub(crate) const CHECK_NOT_EXISTS: i32 = 501;
    pub(crate) const CREATE_IF_NOT_EXISTS: i32 = 502;
    pub(crate) const REMOVE_RECURSIVE: i32 = 503;
}

/// ZooKeeper's abbreviation of an operation, as shown by `cons`.
pub(super) const fn letters(op: i32) -> &'static str {
    match op {
        op::CREATE
        | op::CREATE2
        | op::CREATE_CONTAINER
        | op::CREATE_TTL
        | op::CREATE_IF_NOT_EXISTS => "CREA",
        op::DELETE | op::REMOVE_RECURSIVE => "DELE",
        op::EXISTS => "EXIS",
        op::GET_DATA => "GETD",
        op::SET_DATA => "SETD",
        op::GET_ACL => "GETA",
        op::SET_ACL => "SETA",
        op::GET_CHILDREN | op::GET_CHILDREN2 | op::FILTERED_LIST => "GETC",
        op::SYNC => "SYNC",
        op::PING => "PING",
        op::CHECK | op::CHECK_NOT_EXISTS => "CHEC",
        op::MULTI => "MULT",
        op::RECONFIG => "RECO",
        op::CLOSE => "CLOS",
        op::CHECK_WATCHES => "CHKW",
        op::REMOVE_WATCHES => "REMW",
        op::MULTI_READ => "MLTR",
        op::SET_WATCHES => "SETW",
        op::SET_WATCHES2 => "STW2",
        op::ADD_WATCH => "ADDW",
        op::GET_EPHEMERALS => "GETE",
        op::GET_ALL_CHILDREN_NUMBER => "GETACN",
        op::WHO_AM_I => "HOMI",
        _ => "NA",
    }
}

/// The first packet of a connection.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Hello {
    /// The session that the client asks for.
    pub connect: Connect,
    /// Whether the packet ends with a read-only byte. The reply must have one if and only if the
    /// request has one, because older clients drop the connection otherwise (ClickHouse#53749).
    pub long: bool,
}

/// Reads the first packet, 44 or 45 bytes.
///
/// # Errors
/// If the packet is too short. The connection is closed without a reply.
pub fn hello(frame: &Bytes) -> Result<Hello, Malformed> {
    let mut reader = Reader::new(frame);
    let _protocol_version = reader.int()?;
    let last_zxid = Index(reader.long()?.max(0).cast_unsigned());
    let timeout_ms = u32::try_from(reader.int()?).unwrap_or(0);
    let session = SessionId(reader.long()?.cast_unsigned());
    // A password of another length cannot match, and neither can the zeroes that replace it.
    let password = reader
        .buffer()?
        .and_then(|bytes| bytes.as_ref().try_into().ok());
    let long = 0 < reader.left();
    let read_only = long && reader.bool()?;
    let connect = Connect {
        session,
        password: password.unwrap_or_default(),
        timeout_ms,
        last_zxid,
        read_only,
        replaces: None,
    };
    Ok(Hello { connect, long })
}

/// A packet after the first.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Packet {
    /// The client's number for the request. The reply repeats it.
    pub xid: i32,
    /// ZooKeeper's number of the operation.
    pub op: i32,
    /// The request, or the error that answers it.
    pub body: Result<Request, Refusal>,
}

/// The xid and token of a SASL packet, or `None` for other packets. The connection answers SASL
/// packets without the node.
///
/// # Errors
/// If the packet ends early.
pub(super) fn sasl(frame: &Bytes) -> Option<Result<(i32, Bytes), Malformed>> {
    let mut reader = Reader::new(frame);
    let (xid, op) = (reader.int().ok()?, reader.int().ok()?);
    let token = |mut reader: Reader<'_>| Ok((xid, reader.buffer()?.unwrap_or_default()));
    (op == op::SASL).then(|| token(reader))
}

/// The xid and the path of a `getData` without a watch, the most frequent request. `None` for all
/// others, for unusual paths, and for `/zookeeper/config` and the feature flags, whose replies are
/// rewritten.
pub(super) fn get_data(frame: &[u8]) -> Option<(i32, &str)> {
    let (&[xid, op, length], _) = frame.as_chunks().0.split_first_chunk()?;
    if i32::from_be_bytes(op) != op::GET_DATA {
        return None;
    }
    let (path, behind) = frame[12..].split_at_checked(u32::from_be_bytes(length) as usize)?;
    let path = str::from_utf8(path).ok()?;
    let is_plain = behind.first() == Some(&0)
        && !path.is_empty()
        && !matches!(path, path::CONFIG | FEATURE_FLAGS);
    is_plain.then_some((i32::from_be_bytes(xid), path))
}

/// An error that the connection replies without asking the node.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Refusal {
    /// The error code for the client.
    pub code: i32,
    /// Whether the connection is closed after the reply.
    pub close: bool,
}

impl From<Error> for Refusal {
    fn from(error: Error) -> Self {
        Self {
            code: error.code(),
            close: false,
        }
    }
}

impl From<Malformed> for Refusal {
    fn from(_: Malformed) -> Self {
        Error::MarshallingError.into()
    }
}

/// Reads a packet. Bytes after the last known field are ignored, as ZooKeeper does.
///
/// If the packet has no complete header, or if it is an auth packet that ends early. The connection
/// is closed without a reply.
pub fn packet(frame: &Bytes) -> Result<Packet, Malformed> {
    let mut reader = Reader::new(frame);
    let (xid, op) = (reader.int()?, reader.int()?);
    if op == op::AUTH {
        let body = Ok(auth(&mut reader)?);
        return Ok(Packet { xid, op, body });
    }
    Ok(Packet {
        xid,
        op,
        body: request(op, &mut reader),
    })
}

fn request(op: i32, reader: &mut Reader<'_>) -> Result<Request, Refusal> {
    Ok(match op {
        op::CREATE | op::CREATE2 | op::CREATE_CONTAINER | op::CREATE_TTL => {
            Request::Write(create(op, reader, false)?)
        }
        op::DELETE => Request::Write(delete(reader)?),
        op::SET_DATA => Request::Write(set_data(reader)?),
        op::EXISTS => read(ReadKind::Exists, reader)?,
        op::GET_DATA => read(ReadKind::Data, reader)?,
        op::GET_CHILDREN | op::GET_CHILDREN2 => read(ReadKind::Children, reader)?,
        op::SYNC => Request::Sync {
            path: reader.text()?,
        },
        op::MULTI_READ => Request::MultiRead(parts(reader, read_part)?),
        op::GET_ALL_CHILDREN_NUMBER => quiet(ReadKind::Descendants, reader)?,
        op::GET_EPHEMERALS => quiet(ReadKind::Ephemerals, reader)?,
        op::SET_WATCHES | op::SET_WATCHES2 => Request::SetWatches(set_watches(op, reader)?),
        op::ADD_WATCH => Request::AddWatch {
            path: reader.text()?,
            mode: match reader.int()? {
                0 => WatchMode::Persistent,
                1 => WatchMode::Recursive,
                _ => return Err(Malformed.into()),
            },
            since: None,
        },
        op::CHECK_WATCHES => Request::CheckWatches {
            path: reader.text()?,
            kind: watch_kind(reader)?,
        },
        op::REMOVE_WATCHES => Request::RemoveWatches {
            path: reader.text()?,
            kind: watch_kind(reader)?,
        },
        op::PING => Request::Ping,
        op::MULTI => Request::Multi(parts(reader, write_part)?),
        op::CLOSE => Request::Close,
        op::GET_ACL => Request::Read(Read {
            kind: ReadKind::Acl,
            path: reader.text()?,
            watch: false,
        }),
        op::SET_ACL => Request::Write(Op::SetAcl {
            path: reader.text()?,
            acl: reader.acl()?,
            version: reader.int()?,
        }),
        op::RECONFIG => Request::Reconfig(Reconfig {
            joining: reader.text()?,
            leaving: reader.text()?,
            members: reader.text()?,
            version: match reader.long()? {
                -1 => None,
                version => Some(Index(version.cast_unsigned())),
            },
            met: Vec::new(),
        }),
        op::WHO_AM_I => Request::WhoAmI,
        _ => {
            return Err(Refusal {
                code: Error::Unimplemented.code(),
                close: true,
            });
        }
    })
}

fn auth(reader: &mut Reader<'_>) -> Result<Request, Malformed> {
    let _type = reader.int()?;
    Ok(Request::Auth {
        scheme: reader.text()?,
        proof: reader.buffer()?.unwrap_or_default(),
    })
}

/// Reads a create, which has other rules `inside` a multi, as in ZooKeeper. There the flags alone
/// can make a container and cancel a TTL. TTL flags without the TTL operation, or a missing ACL,
/// make the whole multi invalid.
pub(super) fn create(op: i32, reader: &mut Reader<'_>, inside: bool) -> Result<Op, Refusal> {
    let (path, data) = (reader.text()?, reader.buffer()?);
    if inside && op != op::CREATE_TTL && reader.is_null() {
        return Err(Malformed.into());
    }
    let acl = reader.acl()?;
    let flags = reader.int()?;
    let ttl = match op {
        op::CREATE_TTL => u64::try_from(reader.long()?).unwrap_or(0),
        _ => 0,
    };
    let op = match (op, flags) {
        (op::CREATE_TTL, 0..=3) if inside => op::CREATE,
        (op::CREATE | op::CREATE2 | op::CREATE_TTL, 4) if inside => op::CREATE_CONTAINER,
        (op::CREATE | op::CREATE2 | op::CREATE_CONTAINER, 5 | 6) if inside => {
            return Err(Malformed.into());
        }
        _ => op,
    };
    // The core refuses a TTL of 0 with the error that ZooKeeper gives. That TTL is therefore used
    // for all operations whose flags do not match.
    let mode = match (op, flags) {
        (op::CREATE_TTL, 5) => CreateMode::Ttl { ms: ttl },
        (op::CREATE_TTL, 6) => CreateMode::TtlSequential { ms: ttl },
        (op::CREATE_TTL, 0..=4) | (_, 5 | 6) => CreateMode::Ttl { ms: 0 },
        (op::CREATE_TTL, _) if inside => CreateMode::Ttl { ms: 0 },
        // Only the operation makes a container. With other operations, this flag means a persistent
        // znode.
        (op::CREATE_CONTAINER, 0 | 1 | 4) => CreateMode::Container,
        (op::CREATE_CONTAINER, 2 | 3) => CreateMode::ContainerSequential,
        (_, 0 | 4) => CreateMode::Persistent,
        (_, 1) => CreateMode::Ephemeral,
        (_, 2) => CreateMode::PersistentSequential,
        (_, 3) => CreateMode::EphemeralSequential,
        _ => return Err(Error::BadArguments.into()),
    };
    Ok(Op::Create {
        path,
        data,
        acl,
        mode,
        stat: op != op::CREATE,
    })
}

fn delete(reader: &mut Reader<'_>) -> Result<Op, Malformed> {
    Ok(Op::Delete {
        path: reader.text()?,
        version: reader.int()?,
    })
}

fn set_data(reader: &mut Reader<'_>) -> Result<Op, Malformed> {
    Ok(Op::SetData {
        path: reader.text()?,
        data: reader.buffer()?,
        version: reader.int()?,
    })
}

fn read(kind: ReadKind, reader: &mut Reader<'_>) -> Result<Request, Malformed> {
    Ok(Request::Read(Read {
        kind,
        path: reader.text()?,
        watch: reader.bool()?,
    }))
}

/// A read that registers no watch.
fn quiet(kind: ReadKind, reader: &mut Reader<'_>) -> Result<Request, Malformed> {
    Ok(Request::Read(Read {
        kind,
        path: reader.text()?,
        watch: false,
    }))
}

fn set_watches(op: i32, reader: &mut Reader<'_>) -> Result<SetWatches, Malformed> {
    let mut watches = SetWatches {
        zxid: Index(reader.long()?.max(0).cast_unsigned()),
        data: reader.texts()?,
        exist: reader.texts()?,
        child: reader.texts()?,
        ..SetWatches::default()
    };
    if op == op::SET_WATCHES2 {
        watches.persistent = reader.texts()?;
        watches.recursive = reader.texts()?;
    }
    Ok(watches)
}

fn watch_kind(reader: &mut Reader<'_>) -> Result<WatchKind, Malformed> {
    Ok(match reader.int()? {
        1 => WatchKind::Children,
        2 => WatchKind::Data,
        3 => WatchKind::Any,
        4 => WatchKind::Persistent,
        5 => WatchKind::Recursive,
        _ => return Err(Malformed),
    })
}

/// Reads headers and records until the header that ends a multi. Any invalid part makes the whole
/// request invalid.
pub(super) fn parts<T>(
    reader: &mut Reader<'_>,
    mut part: impl FnMut(i32, &mut Reader<'_>) -> Result<T, Malformed>,
) -> Result<Vec<T>, Malformed> {
    let mut parts = Vec::new();
    loop {
        let (op, done, _error) = (reader.int()?, reader.bool()?, reader.int()?);
        if done {
            return Ok(parts);
        }
        parts.push(part(op, reader)?);
    }
}

/// Reads a part of a multi-read. Its watch flag is ignored, as in ZooKeeper.
fn read_part(op: i32, reader: &mut Reader<'_>) -> Result<Read, Malformed> {
    let kind = match op {
        op::GET_DATA => ReadKind::Data,
        op::GET_CHILDREN => ReadKind::Children,
        _ => return Err(Malformed),
    };
    let (path, _watch) = (reader.text()?, reader.bool()?);
    Ok(Read {
        kind,
        path,
        watch: false,
    })
}

/// Reads a part of a multi.
pub(super) fn write_part(op: i32, reader: &mut Reader<'_>) -> Result<Op, Malformed> {
    match op {
        op::CREATE | op::CREATE2 | op::CREATE_CONTAINER | op::CREATE_TTL => {
            create(op, reader, true).map_err(|_| Malformed)
        }
        op::DELETE => delete(reader),
        op::SET_DATA => set_data(reader),
        op::CHECK => Ok(Op::Check {
            path: reader.text()?,
            version: reader.int()?,
        }),
        _ => Err(Malformed),
    }
}
