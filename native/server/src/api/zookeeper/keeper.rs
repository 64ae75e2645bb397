//! ClickHouse Keeper's extensions of the protocol (docs/clickhouse.md): their requests, and the replies that differ from
//! ZooKeeper's. The core executes the operations.

use std::collections::BTreeMap;

use bytes::Bytes;
use otterkeeper_node::config::EXTENSIONS_LEVEL;
use otterkeeper_node::request::{
    Error, Extension, Op, Read, ReadKind, Reply, Request, Response, Stat,
};

use super::decode::{self, FEATURE_FLAGS, Malformed, Packet, Refusal, op};
use super::encode;
use crate::net::jute::{Decode as _, Reader};

/// The feature flags count from the highest bit: filtered list and multi-read.
const READ_FLAGS: u8 = 0b1100_0000;
/// Check-not-exists, create-if-not-exists and remove-recursive.
const WRITE_FLAGS: u8 = 0b0011_1000;

/// What a connection must remember to speak ClickHouse Keeper's dialect.
#[derive(Default)]
pub struct Dialect {
    /// Whether the client has been sent the feature flags. Only this tells ClickHouse from other clients, which send the
    /// same multi-reads but expect another reply.
    has_flags: bool,
    /// The replies to come that differ from ZooKeeper's, by xid and operation.
    shapes: BTreeMap<(i32, i32), Shape>,
}

/// How a reply differs from ZooKeeper's.
pub(super) enum Shape {
    /// These feature flags stand in for a missing znode. A real znode is never hidden.
    Flags(u8),
    /// A multi or a multi-read, with the operations of its parts.
    Multi(Vec<i32>),
}

impl Dialect {
    /// As [`decode::packet`], in a cluster at this feature level. It also returns the extensions of the request's
    /// operations, which are empty for an ordinary request.
    ///
    /// # Errors
    /// As for [`decode::packet`].
    pub fn packet(
        &mut self,
        frame: &Bytes,
        level: u32,
    ) -> Result<(Packet, Vec<Extension>), Malformed> {
        let reader = &mut Reader::new(frame);
        let (xid, op) = (reader.int()?, reader.int()?);
        let mut parts = Parts::default();
        let body = match op {
            op::FILTERED_LIST => parts
                .read(op, reader)
                .map(Request::Read)
                .map_err(Refusal::from),
            op::CHECK_NOT_EXISTS..=op::REMOVE_RECURSIVE => {
                parts.write(op, reader).map(Request::Write)
            }
            op::MULTI => parts.multi(reader).map_err(Refusal::from),
            op::MULTI_READ if self.has_flags => parts.multi_read(reader).map_err(Refusal::from),
            _ => decode::packet(frame)?.body,
        };
        if parts.extensions.iter().all(|it| *it == Extension::Plain) {
            parts.extensions.clear();
        }
        let shape = match &body {
            Ok(Request::Read(read)) if op == op::GET_DATA && read.path == FEATURE_FLAGS => {
                let writes = if EXTENSIONS_LEVEL <= level {
                    WRITE_FLAGS
                } else {
                    0
                };
                Some(Shape::Flags(READ_FLAGS | writes))
            }
            Ok(Request::Multi(_)) if !parts.extensions.is_empty() => Some(Shape::Multi(parts.ops)),
            Ok(Request::MultiRead(_)) if self.has_flags => Some(Shape::Multi(parts.ops)),
            _ => None,
        };
        self.shapes.extend(shape.map(|shape| ((xid, op), shape)));
        Ok((Packet { xid, op, body }, parts.extensions))
    }

    /// Takes the shape of the reply to a packet, unless that reply is ZooKeeper's.
    pub(super) fn take_shape(&mut self, xid: i32, op: i32) -> Option<Shape> {
        self.shapes.remove(&(xid, op))
    }

    /// Encodes the reply to a packet.
    pub fn reply(&mut self, out: &mut Vec<u8>, xid: i32, op: i32, reply: &Reply) {
        let Some(shape) = self.take_shape(xid, op) else {
            return encode::reply(out, xid, op, reply);
        };
        self.has_flags |= matches!(shape, Shape::Flags(_)) && reply.result == Err(Error::NoNode);
        shape.reply(out, xid, op, reply);
    }
}

impl Shape {
    pub(super) fn reply(&self, out: &mut Vec<u8>, xid: i32, op: i32, reply: &Reply) {
        match self {
            Self::Flags(flags) if reply.result == Err(Error::NoNode) => {
                let result = Ok(Response::Data {
                    data: Some(vec![*flags].into()),
                    stat: Stat {
                        data_length: 1,
                        ..Stat::default()
                    },
                });
                let zxid = reply.zxid;
                encode::reply(out, xid, op, &Reply { zxid, result });
            }
            Self::Flags(_) => encode::reply(out, xid, op, reply),
            Self::Multi(parts) => encode::keeper_multi(out, xid, op, parts, reply),
        }
    }
}

/// The numbers and extensions of the operations that were read from a packet.
#[derive(Default)]
struct Parts {
    ops: Vec<i32>,
    extensions: Vec<Extension>,
}

impl Parts {
    fn multi(&mut self, reader: &mut Reader<'_>) -> Result<Request, Malformed> {
        let part = |op, reader: &mut Reader<'_>| self.write(op, reader).map_err(|_| Malformed);
        decode::parts(reader, part).map(Request::Multi)
    }

    /// Watches in a multi-read have a feature flag of their own, which is not offered.
    fn multi_read(&mut self, reader: &mut Reader<'_>) -> Result<Request, Malformed> {
        let part = |op, reader: &mut Reader<'_>| {
            Ok(Read {
                watch: false,
                ..self.read(op, reader)?
            })
        };
        decode::parts(reader, part).map(Request::MultiRead)
    }

    fn read(&mut self, op: i32, reader: &mut Reader<'_>) -> Result<Read, Malformed> {
        let kind = match op {
            op::EXISTS => ReadKind::Exists,
            op::GET_DATA => ReadKind::Data,
            op::GET_CHILDREN | op::GET_CHILDREN2 | op::FILTERED_LIST => ReadKind::Children,
            _ => return Err(Malformed),
        };
        let (path, watch) = (reader.text()?, reader.bool()?);
        let filter = if op == op::FILTERED_LIST {
            reader.byte()?
        } else {
            0
        };
        self.ops.push(op);
        self.extensions.push(match filter {
            0 => Extension::Plain,
            1 => Extension::FilteredList { ephemeral: false },
            2 => Extension::FilteredList { ephemeral: true },
            _ => return Err(Malformed),
        });
        Ok(Read { kind, path, watch })
    }

    fn write(&mut self, op: i32, reader: &mut Reader<'_>) -> Result<Op, Refusal> {
        let (plain, extension) = match op {
            op::CHECK_NOT_EXISTS => (
                decode::write_part(op::CHECK, reader)?,
                Extension::CheckNotExists,
            ),
            op::CREATE_IF_NOT_EXISTS => (
                decode::create(op::CREATE, reader, false)?,
                Extension::CreateIfNotExists,
            ),
            op::REMOVE_RECURSIVE => {
                let (path, limit) = (reader.text()?, reader.int()?.cast_unsigned());
                (
                    Op::Delete { path, version: -1 },
                    Extension::RemoveRecursive { limit },
                )
            }
            _ => (decode::write_part(op, reader)?, Extension::Plain),
        };
        self.ops.push(op);
        self.extensions.push(extension);
        Ok(plain)
    }
}
