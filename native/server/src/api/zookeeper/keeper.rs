//! ClickHouse Keeper's extensions of the protocol: their requests, and the replies that differ from
//! ZooKeeper's. The core executes the operations.
// See docs/clickhouse.md.

use std::collections::BTreeMap;

use bytes::Bytes;
use otterkeeper_node::request::{
    Batch, Error, NodeRequest, Op, Query, Read, ReadKind, Reply, Request, Response, Stat,
};

use super::decode::{self, FEATURE_FLAGS, Malformed, Refusal, op};
use super::encode;
use crate::net::jute::{Decode as _, Reader};

/// The feature flags, from the highest bit: filtered list, multi-read, check-not-exists,
/// create-if-not-exists and remove-recursive.
const FLAGS: u8 = 0b1111_1000;

/// What a connection must remember to speak ClickHouse Keeper's dialect.
#[derive(Default)]
pub struct Dialect {
    /// Whether the client has been sent the feature flags. Only this distinguishes ClickHouse from
    /// other clients, which send the same multi-reads but expect another reply.
    has_flags: bool,
    /// The replies to come that differ from ZooKeeper's, by xid and operation.
    shapes: BTreeMap<(i32, i32), Shape>,
}

/// How a reply differs from ZooKeeper's.
pub(super) enum Shape {
    /// The feature flags stand in for a missing znode. A real znode is never hidden.
    Flags,
    /// A multi or a multi-read, with the operations of its parts.
    Multi(Vec<i32>),
}

impl Dialect {
    /// The longest packet. ClickHouse reads 10,000 paths at a time, however long they are. The node
    /// still holds writes to the usual limit.
    pub(super) fn packet_limit(&self, usual: usize) -> usize {
        if self.has_flags {
            usual.max(otterkeeper_node::config::SHORT_REQUEST_BYTES as usize)
        } else {
            usual
        }
    }

    /// Decodes a packet's xid, operation code and request.
    ///
    /// # Errors
    /// As for [`decode::packet`].
    pub fn decode(
        &mut self,
        frame: &Bytes,
    ) -> Result<(i32, i32, Result<NodeRequest, Refusal>), Malformed> {
        let reader = &mut Reader::new(frame);
        let (xid, op) = (reader.int()?, reader.int()?);
        let mut parts = Parts::default();
        let body = match op {
            op::FILTERED_LIST => match parts.read(op, reader, true) {
                Ok(Query::Standard(read)) => Ok(Request::Read(read).into()),
                Ok(query) => Ok(NodeRequest::Read(Batch::One(query))),
                Err(malformed) => Err(malformed.into()),
            },
            op::CHECK_NOT_EXISTS..=op::REMOVE_RECURSIVE => {
                parts.write(op, reader).map(|op| Request::Write(op).into())
            }
            op::MULTI => parts.multi(reader).map_err(Refusal::from),
            op::MULTI_READ if self.has_flags => parts.multi_read(reader).map_err(Refusal::from),
            _ => decode::packet(frame)?.body.map(NodeRequest::from),
        };
        let shape = match &body {
            Ok(NodeRequest::Standard(Request::Read(read)))
                if op == op::GET_DATA && read.path == FEATURE_FLAGS =>
            {
                Some(Shape::Flags)
            }
            Ok(NodeRequest::Standard(request @ Request::Multi(_))) if request.has_extension() => {
                Some(Shape::Multi(parts.ops))
            }
            Ok(_) if op == op::MULTI_READ && self.has_flags => Some(Shape::Multi(parts.ops)),
            _ => None,
        };
        self.shapes.extend(shape.map(|shape| ((xid, op), shape)));
        Ok((xid, op, body))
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
        self.has_flags |= matches!(shape, Shape::Flags) && reply.result == Err(Error::NoNode);
        shape.reply(out, xid, op, reply);
    }
}

impl Shape {
    pub(super) fn reply(&self, out: &mut Vec<u8>, xid: i32, op: i32, reply: &Reply) {
        match self {
            Self::Flags if reply.result == Err(Error::NoNode) => {
                let result = Ok(Response::Data {
                    data: Some(vec![FLAGS].into()),
                    stat: Stat {
                        data_length: 1,
                        ..Stat::default()
                    },
                });
                let zxid = reply.zxid;
                encode::reply(out, xid, op, &Reply { zxid, result });
            }
            Self::Flags => encode::reply(out, xid, op, reply),
            Self::Multi(parts) => encode::keeper_multi(out, xid, op, parts, reply),
        }
    }
}

/// The codes of the operations that were read from a packet.
#[derive(Default)]
struct Parts {
    ops: Vec<i32>,
}

impl Parts {
    fn multi(&mut self, reader: &mut Reader<'_>) -> Result<NodeRequest, Malformed> {
        let part = |op, reader: &mut Reader<'_>| self.write(op, reader).map_err(|_| Malformed);
        Ok(Request::Multi(decode::parts(reader, part)?).into())
    }

    /// Watches in a multi-read have a feature flag of their own, which is not offered.
    fn multi_read(&mut self, reader: &mut Reader<'_>) -> Result<NodeRequest, Malformed> {
        let parts = decode::parts(reader, |op, reader| self.read(op, reader, false))?;
        if !parts.iter().all(|part| matches!(part, Query::Standard(_))) {
            return Ok(NodeRequest::Read(Batch::Multi(parts)));
        }
        // As a standard request, it can be answered between steps.
        Ok(Request::MultiRead(parts.iter().map(Query::unfiltered).collect()).into())
    }

    fn read(
        &mut self,
        op: i32,
        reader: &mut Reader<'_>,
        may_watch: bool,
    ) -> Result<Query, Malformed> {
        let kind = match op {
            op::EXISTS => ReadKind::Exists,
            op::GET_DATA => ReadKind::Data,
            op::GET_CHILDREN | op::GET_CHILDREN2 | op::FILTERED_LIST => ReadKind::Children,
            _ => return Err(Malformed),
        };
        let (path, watch) = (reader.text()?, reader.bool()? && may_watch);
        let filter = if op == op::FILTERED_LIST {
            reader.byte()?
        } else {
            0
        };
        self.ops.push(op);
        match filter {
            0 => Ok(Query::Standard(Read { kind, path, watch })),
            1 | 2 => Ok(Query::FilteredList {
                path,
                watch,
                ephemeral: filter == 2,
            }),
            _ => Err(Malformed),
        }
    }

    fn write(&mut self, op: i32, reader: &mut Reader<'_>) -> Result<Op, Refusal> {
        self.ops.push(op);
        Ok(match op {
            op::CHECK_NOT_EXISTS => Op::CheckNotExists {
                path: reader.text()?,
                version: reader.int()?,
            },
            op::CREATE_IF_NOT_EXISTS => match decode::create(op::CREATE, reader, false)? {
                Op::Create {
                    path,
                    data,
                    acl,
                    mode,
                    stat,
                } => Op::CreateIfNotExists {
                    path,
                    data,
                    acl,
                    mode,
                    stat,
                },
                _ => Op::Invalid,
            },
            op::REMOVE_RECURSIVE => Op::RemoveRecursive {
                path: reader.text()?,
                limit: reader.int()?.cast_unsigned(),
            },
            _ => decode::write_part(op, reader)?,
        })
    }
}
