//! Binary requests that are refused whatever they contain: writes that exceed `request-bytes`, and
//! those with too many parts. They could take 35 times the frame's size, so they are not decoded.

use bytes::Bytes;
use otterkeeper_node::request::{Change, CreateMode, Once, Op, Request};
use otterkeeper_node::wire::client::ClientFrame;
use otterkeeper_node::wire::format::CLIENT;

/// An upper bound on the bytes of a write's frame that the node does not count against its limit.
const UNCOUNTED_BYTES: usize = 1 << 10;

/// The variant indexes of [`Request`].
const WRITE: u64 = 1;
const MULTI: u64 = 2;
const MULTI_READ: u64 = 11;
const SET_WATCHES: u64 = 14;
const ONCE: u64 = 17;
/// The variant index of [`Change::All`].
const ALL: u64 = 1;

/// If a frame is such a write, returns a substitute with the same length and sequence number, which
/// the node refuses in order. It would create the root, so it can never succeed.
pub(super) fn substitute(frame: &Bytes, request_bytes: usize) -> Option<ClientFrame> {
    if frame.len() <= request_bytes + UNCOUNTED_BYTES {
        return None;
    }
    let rest = &mut frame.strip_prefix(&[CLIENT.version])?;
    let change = Change::One(Op::Create {
        path: "/".into(),
        data: Some(frame.clone()),
        acl: Vec::new(),
        mode: CreateMode::Persistent,
        stat: false,
    });
    let id = varint(rest)?;
    let request = match varint(rest)? {
        WRITE | MULTI => change.request(),
        ONCE => Request::Once(Once {
            number: varint(rest)?,
            answered: varint(rest)?,
            change,
        }),
        _ => return None,
    };
    Some(ClientFrame { id, request })
}

/// The first bytes of a frame: the version, and room for the longest ID.
pub(super) type Head = [u8; 11];

pub(super) fn id_of(head: &Head) -> Option<u64> {
    varint(&mut head.strip_prefix(&[CLIENT.version])?)
}

/// The ID of a request that has a list of parts, and how many it claims to have.
pub(super) fn count_parts(frame: &[u8]) -> Option<(u64, usize)> {
    let rest = &mut frame.strip_prefix(&[CLIENT.version])?;
    let length = |rest: &mut &[u8]| usize::try_from(varint(rest)?).ok();
    let id = varint(rest)?;
    match varint(rest)? {
        MULTI | MULTI_READ => Some((id, length(rest)?)),
        ONCE => {
            let (_number, _answered, change) = (varint(rest)?, varint(rest)?, varint(rest)?);
            Some((id, length(rest).filter(|_| change == ALL)?))
        }
        SET_WATCHES => {
            let (_zxid, mut paths) = (varint(rest)?, 0);
            // Five lists of paths.
            for _ in 0..5 {
                for _ in 0..length(rest)? {
                    let skipped = length(rest)?;
                    rest.split_off(..skipped)?;
                    paths += 1;
                }
            }
            Some((id, paths))
        }
        _ => None,
    }
}

/// Reads a postcard varint from the front of `bytes`.
fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let last = bytes.iter().take(10).position(|byte| *byte < 0x80)?;
    let digits = bytes.split_off(..=last)?.iter().rev();
    digits
        .map(|byte| u64::from(byte & 0x7f))
        .try_fold(0, |high: u64, low| Some(high.checked_mul(0x80)? | low))
}

#[cfg(test)]
mod tests {
    use otterkeeper_node::request::{Read, ReadKind, SetWatches};
    use otterkeeper_node::wire::client::encode_client;

    use super::*;
    use crate::api::parts;

    #[test]
    fn parts_are_counted_as_after_decoding() {
        let paths = |count| vec!["/a".repeat(100); count];
        let watches = SetWatches {
            zxid: otterkeeper_node::base::id::Index(1 << 40),
            data: paths(1),
            exist: paths(2),
            child: paths(0),
            persistent: paths(200),
            recursive: paths(4),
        };
        let ops = vec![Op::delete("/a", -1); 400];
        let once = Once {
            number: 300,
            answered: 7,
            change: Change::All(ops.clone()),
        };
        for (request, count) in [
            (Request::Multi(ops), 400),
            (Request::Once(once), 400),
            (Request::SetWatches(watches), 207),
            (
                Request::MultiRead(vec![Read::new(ReadKind::Data, "/a"); 300]),
                300,
            ),
        ] {
            assert_eq!(parts::count(&request), count);
            let frame = encode_client(&ClientFrame { id: 500, request });
            assert_eq!(count_parts(&frame), Some((500, count)));
        }
    }

    #[test]
    fn only_an_oversized_write_is_replaced_and_it_keeps_its_numbers() {
        let id = u64::MAX - 1;
        let replace = |request, limit| {
            let frame = substitute(&encode_client(&ClientFrame { id, request }), limit)?;
            assert_eq!(frame.id, id);
            Some(frame.request)
        };
        let (ops, path) = (vec![Op::delete("/a", -1); 1_000], "a".repeat(5_000));
        for write in [
            Request::Multi(ops.clone()),
            Request::Write(Op::delete(&*path, -1)),
        ] {
            assert_eq!(replace(write.clone(), 5_000), None);
            let replaced = replace(write, 2_000);
            assert!(matches!(replaced, Some(Request::Write(Op::Create { .. }))));
        }
        let once = Request::Once(Once {
            number: 300,
            answered: 7,
            change: Change::All(ops),
        });
        let Some(Request::Once(once)) = replace(once, 2_000) else {
            panic!("it is not replaced by a numbered change");
        };
        assert_eq!((once.number, once.answered), (300, 7));
        assert_eq!(replace(Request::Sync { path }, 2_000), None);
    }
}
