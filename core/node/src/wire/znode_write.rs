//! The most frequent command: a write that creates, changes or deletes znodes. Each member reads
//! each of them, so it is read without a copy, and written from borrowed parts. The bytes are those
//! of `LogCommand::Write`.
//!
//! Reading it this way saves 33 % of the instructions of `core/benches/step.rs`, and writing it
//! this way 5 %.

use alloc::vec::Vec;

use bytes::{Bytes, BytesMut};
use postcard::ser_flavors::Size;

use super::codec::append;
use super::command::VERSION_5;
use super::{format, put};
use crate::base::id::{Index, SessionId};
use crate::base::varint::Reader;
use crate::request::Identity;
use crate::service::command::WriteRequest;
use crate::service::znode_write::{Numbers, ZnodeOp, ZnodeOps, ZnodeWrite};

/// The version and the variant index of a `LogCommand::Write`, and of one that inherits.
const WRITE: [u8; 2] = [format::COMMAND.version, 3];
const INHERITING_WRITE: [u8; 2] = [VERSION_5.version, 0];
/// The variant indexes of `WriteRequest::Op`, `WriteRequest::Once`, `Op::Create` and `Op::Delete`,
/// which postcard writes first.
const OP: u8 = 0;
const ONCE: u8 = 4;
const CREATE: u8 = 0;
const DELETE: u8 = 1;

/// The smallest buffer that encoded commands share.
const SHARED_BYTES: usize = 8 << 10;
/// A new buffer fits this many commands like its first, so that little is left over at its end.
const SHARED_BY: usize = 8;
/// A larger command gets a buffer of its own.
const LARGE_BYTES: usize = 64 << 10;
/// The maximum bytes that the version, the kind and three varints need.
const HEADER_BYTES: usize = 32;

/// Reads a command that writes znodes. `None` for all others, and for bytes that are not a command.
/// The identities are found, but not checked.
pub(crate) fn read_znode_write(bytes: &[u8]) -> Option<ZnodeWrite<'_>> {
    let ([session, epoch, number], ids, request) = split(bytes)?;
    let (once, change) = split_once(request)?;
    let (ops, []) = postcard::take_from_bytes::<ZnodeOps<'_>>(change).ok()? else {
        return None;
    };
    // A new ACL fires no watch, so `explain` learns of it only from the whole command.
    let sets_acl = |op: &ZnodeOp<'_>| matches!(op, ZnodeOp::SetAcl { .. });
    let inherits = bytes.starts_with(&INHERITING_WRITE);
    let is_too_new = |op: &ZnodeOp<'_>| {
        !inherits && matches!(op, ZnodeOp::Require { .. } | ZnodeOp::RaiseCounter { .. })
    };
    if ops.all().iter().any(|op| sets_acl(op) || is_too_new(op)) {
        return None;
    }
    Some(ZnodeWrite {
        session: SessionId(session),
        epoch: Index(epoch),
        number,
        ids,
        once,
        ops,
        inherits,
    })
}

/// The path of a command with a single operation, and whether that changes the parent too. The
/// rest is not decoded.
pub(crate) fn written_path(bytes: &[u8]) -> Option<(&str, bool)> {
    let [OP, op @ ..] = split_once(split(bytes)?.2)?.1 else {
        return None;
    };
    let (kind, path) = postcard::from_bytes(op).ok()?;
    Some((path, matches!(kind, CREATE | DELETE)))
}

/// The numbers that identify a write, its encoded identities, and its encoded request.
#[inline]
fn split(bytes: &[u8]) -> Option<([u64; 3], &[u8], &[u8])> {
    let (&(WRITE | INHERITING_WRITE), body) = bytes.split_first_chunk()? else {
        return None;
    };
    let mut reader = Reader(body);
    let (session, epoch, number) = (reader.number()?, reader.number()?, reader.number()?);
    let from_ids = reader.0;
    // Each identity has two strings.
    for _ in 0..reader.number()?.checked_mul(2)? {
        let length = reader.number()?;
        reader.bytes(length)?;
    }
    let ids = &from_ids[..from_ids.len() - reader.0.len()];
    Some(([session, epoch, number], ids, reader.0))
}

/// The numbers of a request that takes effect once, and the rest of it. That is encoded like a
/// request without numbers.
#[inline]
fn split_once(request: &[u8]) -> Option<(Option<Numbers>, &[u8])> {
    let [ONCE, rest @ ..] = request else {
        return Some((None, request));
    };
    let mut reader = Reader(rest);
    let (number, answered) = (reader.number()?, reader.number()?);
    Some((Some(Numbers { number, answered }), reader.0))
}

/// Reads the identities that [`read_znode_write`] has found.
pub(crate) fn read_identities(bytes: &[u8]) -> Option<Vec<Identity>> {
    postcard::from_bytes(bytes).ok()
}

/// Encodes identities for [`encode_write`].
pub(crate) fn encode_identities(ids: &[Identity]) -> Vec<u8> {
    // Fails only if a value refuses to be serialised; ours do not.
    postcard::to_allocvec(ids).unwrap_or_default()
}

/// Encodes a `LogCommand::Write` at the end of `room`, and splits it off. Commands that follow each
/// other share their memory: they also leave the log one after another. `ids` are the encoded
/// identities of the client. The request must have no extension, and no condition unless it
/// `inherits`.
pub(crate) fn encode_write(
    (session, epoch, number): (SessionId, Index, u64),
    ids: &[u8],
    request: &WriteRequest,
    inherits: bool,
    room: &mut BytesMut,
) -> Bytes {
    // A buffer that had to grow would double, and the log would hold twice what the budget counts.
    let request_bytes = postcard::serialize_with_flavor(request, Size::default()).unwrap_or(0);
    let bytes = HEADER_BYTES + ids.len() + request_bytes;
    let room = if bytes > LARGE_BYTES {
        &mut BytesMut::with_capacity(bytes)
    } else {
        room
    };
    if room.capacity() < bytes {
        let shared = (SHARED_BY * bytes).next_power_of_two();
        *room = BytesMut::with_capacity(shared.max(SHARED_BYTES));
    }
    room.extend_from_slice(if inherits { &INHERITING_WRITE } else { &WRITE });
    put([session.0, epoch.0, number], room);
    room.extend_from_slice(ids);
    append(request, room);
    room.split().freeze()
}

#[cfg(test)]
mod tests {
    use alloc::vec;

    use proptest::prelude::*;

    use super::*;
    use crate::request::{Acl, Change, Condition, CreateMode, Once, Op};
    use crate::service::command::LogCommand;
    use crate::wire::{decode_log_command, encode_log_command};

    fn ops() -> impl Strategy<Value = Op> {
        let data = || proptest::option::of(proptest::collection::vec(any::<u8>(), 0..200));
        let bytes = |data: Option<Vec<u8>>| data.map(Bytes::from);
        let reader = Acl {
            perms: Acl::READ,
            ..Acl::open()
        };
        let acls = || {
            proptest::collection::vec(
                prop::sample::select(
                    [vec![Acl::open(), reader.clone()], Acl::inherited()].concat(),
                ),
                0..3,
            )
        };
        prop_oneof![
            ("/\\PC{0,20}", data(), acls(), any::<bool>()).prop_map(
                move |(path, data, acl, stat)| Op::Create {
                    path,
                    data: bytes(data),
                    acl,
                    mode: CreateMode::Ttl { ms: 700 },
                    stat,
                }
            ),
            ("/\\PC{0,20}", acls(), any::<i32>()).prop_map(|(path, acl, version)| Op::SetAcl {
                path,
                acl,
                version
            }),
            ("/\\PC{0,20}", any::<i32>()).prop_map(|(path, version)| Op::Delete { path, version }),
            ("/\\PC{0,20}", data(), any::<i32>()).prop_map(move |(path, data, version)| {
                let data = bytes(data);
                Op::SetData {
                    path,
                    data,
                    version,
                }
            }),
            ("/\\PC{0,20}", any::<i32>()).prop_map(|(path, version)| Op::Check { path, version }),
            ("/\\PC{0,20}", any::<u64>())
                .prop_map(|(path, zxid)| Op::require(path, Condition::Mzxid(Index(zxid)))),
        ]
    }

    fn changes() -> impl Strategy<Value = Change> {
        prop_oneof![
            ops().prop_map(Change::One),
            proptest::collection::vec(ops(), 0..4).prop_map(Change::All),
        ]
    }

    fn request_of(change: Change, once: Option<Numbers>) -> WriteRequest {
        match (change, once) {
            (Change::One(op), None) => WriteRequest::Op(op),
            (Change::All(ops), None) => WriteRequest::Multi(ops),
            (change, Some(Numbers { number, answered })) => WriteRequest::Once(Once {
                number,
                answered,
                change,
            }),
        }
    }

    #[test]
    fn commands_of_any_size_leave_little_memory_unused() {
        for size in [10, 1_000, 5_000, 10_000, 33_000, 100_000] {
            let request = WriteRequest::Op(Op::SetData {
                path: "/a".into(),
                data: Some(vec![0; size].into()),
                version: -1,
            });
            let (mut room, mut used, mut abandoned) = (BytesMut::new(), 0, 0);
            for number in 0..500 {
                let (start, free) = (room.as_ptr(), room.capacity());
                let id = (SessionId(1), Index(1), number);
                let command = encode_write(id, &[0], &request, false, &mut room);
                used += command.len();
                if command.as_ptr() != start {
                    abandoned += free;
                }
            }
            assert!(abandoned <= used / 8, "{size}: {abandoned} of {used}");
        }
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(300))]

        #[test]
        fn borrowed_and_owned_commands_have_the_same_bytes(
            change in changes(),
            once in any::<Option<(u64, u64)>>(),
            (number, inherits) in any::<(u64, bool)>(),
            names in proptest::collection::vec("\\PC{0,9}", 0..4),
            cut in any::<prop::sample::Index>(),
        ) {
            let ids: Vec<Identity> = names.into_iter().map(|id| Identity { scheme: "ip".into(), id }).collect();
            let once = once.map(|(number, answered)| Numbers { number, answered });
            let request = request_of(change.clone(), once);
            let (session, epoch) = (SessionId(number / 3), Index(number / 2));
            let inherits = inherits || request.needs_level_7();
            let bytes = encode_write((session, epoch, number), &encode_identities(&ids), &request, inherits, &mut BytesMut::new());
            let command = LogCommand::Write { session, epoch, number, ids: ids.clone(), request: request.clone(), inherits };
            prop_assert_eq!(&bytes, &encode_log_command(&command));
            prop_assert_eq!(decode_log_command(&bytes), Ok(command));

            match read_znode_write(&bytes) {
                Some(write) => {
                    prop_assert_eq!((write.session, write.epoch, write.number), (session, epoch, number));
                    prop_assert_eq!(read_identities(write.ids), Some(ids));
                    let expected = match &change {
                        Change::One(op) => ZnodeOps::One(op.into()),
                        Change::All(ops) => ZnodeOps::Multi(ops.iter().map(ZnodeOp::from).collect()),
                    };
                    prop_assert_eq!((write.once, write.ops, write.inherits), (once, expected, inherits));
                }
                None => {
                    let sets_acl = request.operations().iter().any(|op| matches!(op, Op::SetAcl { .. }));
                    prop_assert!(sets_acl);
                }
            }
            let single = match &change {
                Change::One(op) => Some((op.path(), ZnodeOp::from(op).child().is_some())),
                Change::All(_) => None,
            };
            prop_assert_eq!(written_path(&bytes), single);
            // Input that one decoder rejects must be rejected by the other too.
            let part = &bytes[..cut.index(bytes.len())];
            prop_assert!(decode_log_command(part).is_err() && read_znode_write(part).is_none());
        }
    }
}
