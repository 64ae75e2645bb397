//! The part of ZooKeeper's protocol that the load generator needs, from the client's side, and from that of the floor
//! servers. Requests are templates in which only number, key and counter change, so that creating one costs a copy.

use core::ops::Range;
use std::io;

/// The operations in use.
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SYNC: i32 = 9;
const CLOSE: i32 = -11;

/// Limit on the size of a reply in bytes.
const LIMIT_BYTES: usize = 16 << 20;

/// The fewest digits of a key in its path.
const KEY_DIGITS: usize = 6;

/// The request that opens or resumes a session.
pub(super) fn connect(session: &Session, timeout_ms: u32) -> Vec<u8> {
    let mut out = vec![0; 4];
    out.extend(0_i32.to_be_bytes());
    out.extend(0_i64.to_be_bytes());
    out.extend(timeout_ms.to_be_bytes());
    out.extend(session.id.to_be_bytes());
    put_bytes(&mut out, &session.password);
    out.push(0);
    sealed(out)
}

/// Id and password of a session. `Session::default()` asks for a new one.
#[derive(Clone, Copy, Default)]
pub(super) struct Session {
    id: i64,
    password: [u8; 16],
}

impl Session {
    /// Parses the reply to `connect`. `None` if the session has expired.
    pub(super) fn parse(body: &[u8]) -> io::Result<Option<Self>> {
        let (Some(id), Some(password)) = (long(body, 8), body.get(20..36)) else {
            return Err(io::Error::other("the reply to the handshake is too short"));
        };
        let password = password.try_into().map_err(io::Error::other)?;
        Ok((id != 0).then_some(Self { id, password }))
    }
}

/// Splits the first whole frame off `bytes`. Returns its body, and its length with the prefix.
pub(super) fn frame(bytes: &[u8]) -> io::Result<Option<(&[u8], usize)>> {
    let Some(length) = int(bytes, 0) else {
        return Ok(None);
    };
    let Some(length) = usize::try_from(length).ok().filter(|&n| n <= LIMIT_BYTES) else {
        return Err(io::Error::other(format!(
            "a frame has an invalid length of {length} bytes"
        )));
    };
    Ok(bytes.get(4..4 + length).map(|body| (body, 4 + length)))
}

/// Parses the start of a reply: the number of the request, and the error code or 0.
pub(super) fn reply(body: &[u8]) -> io::Result<(i32, i32)> {
    match (int(body, 0), int(body, 12)) {
        (Some(xid), Some(error)) => Ok((xid, error)),
        _ => Err(io::Error::other("a reply is shorter than its header")),
    }
}

/// An encoded request whose number, key and value can be changed in place.
#[derive(Clone)]
pub(super) struct Template {
    bytes: Vec<u8>,
    key_at: Range<usize>,
    /// The bytes of the value that change with each request.
    value_at: Range<usize>,
}

impl Template {
    /// A request in which only the number changes.
    fn new(out: Vec<u8>) -> Self {
        Self {
            bytes: sealed(out),
            key_at: 0..0,
            value_at: 0..0,
        }
    }

    /// Creates a persistent znode with an open ACL.
    pub(super) fn create(path: &str, value: &[u8]) -> Self {
        let mut out = header(CREATE);
        put_bytes(&mut out, path.as_bytes());
        put_bytes(&mut out, value);
        out.extend(1_i32.to_be_bytes());
        out.extend(31_i32.to_be_bytes());
        put_bytes(&mut out, b"world");
        put_bytes(&mut out, b"anyone");
        out.extend(0_i32.to_be_bytes());
        Self::new(out)
    }

    /// Creates a key.
    pub(super) fn create_key(keys: Keys<'_>, value: &[u8]) -> Self {
        Self::create(&keys.path(0), value).keyed(keys)
    }

    /// Deletes a key in any version.
    pub(super) fn delete_key(keys: Keys<'_>) -> Self {
        let mut out = header(DELETE);
        put_bytes(&mut out, keys.path(0).as_bytes());
        out.extend((-1_i32).to_be_bytes());
        Self::new(out).keyed(keys)
    }

    /// Marks the key in a request that begins with its path.
    fn keyed(self, keys: Keys<'_>) -> Self {
        let path_at = header(0).len() + 4;
        let key_at = path_at + keys.root.len() + 1..path_at + keys.path(0).len();
        Self { key_at, ..self }
    }

    /// Overwrites a key in any version. The first 8 bytes of the value hold a counter, and the rest
    /// changes only if it `is_random`.
    pub(super) fn set_data(keys: Keys<'_>, value: &[u8], is_random: bool) -> Self {
        let mut out = header(SET_DATA);
        put_bytes(&mut out, keys.path(0).as_bytes());
        put_bytes(&mut out, value);
        let start = out.len() - value.len();
        let value_at = start..if is_random {
            out.len()
        } else {
            out.len().min(start + 8)
        };
        out.extend((-1_i32).to_be_bytes());
        Self {
            value_at,
            ..Self::new(out).keyed(keys)
        }
    }

    /// Reads a key without registering a watch.
    pub(super) fn get_data(keys: Keys<'_>) -> Self {
        let mut out = header(GET_DATA);
        put_bytes(&mut out, keys.path(0).as_bytes());
        out.push(0);
        Self::new(out).keyed(keys)
    }

    /// Makes a server catch up with the leader.
    pub(super) fn sync(path: &str) -> Self {
        let mut out = header(SYNC);
        put_bytes(&mut out, path.as_bytes());
        Self::new(out)
    }

    /// Closes the session.
    pub(super) fn close() -> Self {
        Self::new(header(CLOSE))
    }

    /// Appends the request to `out`.
    pub(super) fn put(&self, xid: i32, key: u32, count: u64, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(&self.bytes);
        let bytes = &mut out[start..];
        bytes[4..8].copy_from_slice(&xid.to_be_bytes());
        let mut rest = key;
        for digit in bytes[self.key_at.clone()].iter_mut().rev() {
            *digit = b'0' + (rest % 10) as u8;
            rest /= 10;
        }
        let mut next = count;
        for word in bytes[self.value_at.clone()].chunks_exact_mut(8) {
            word.copy_from_slice(&next.to_be_bytes());
            next = (next ^ next >> 29).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        }
    }
}

/// What a floor server must know of a request.
pub(super) struct Asked {
    xid: i32,
    operation: i32,
    /// Whether it is answered without a write.
    pub(super) is_read: bool,
}

/// Reads the header of a request.
pub(super) fn asked(body: &[u8]) -> io::Result<Asked> {
    match (int(body, 0), int(body, 4)) {
        (Some(xid), Some(operation)) => Ok(Asked {
            xid,
            operation,
            is_read: !matches!(operation, CREATE | SET_DATA),
        }),
        _ => Err(io::Error::other("a request is shorter than its header")),
    }
}

/// Appends the reply that opens a session.
pub(super) fn welcome(out: &mut Vec<u8>) {
    let mut reply = vec![0; 8];
    reply.extend(30_000_i32.to_be_bytes());
    reply.extend(1_i64.to_be_bytes());
    put_bytes(&mut reply, &[0; 16]);
    reply.push(0);
    out.extend(sealed(reply));
}

/// Appends the reply to a request, with the lengths that a real one has.
pub(super) fn answer(asked: &Asked, value: &[u8], out: &mut Vec<u8>) {
    const STAT: [u8; 68] = [0; 68];
    let start = out.len();
    out.extend([0; 4]);
    out.extend(asked.xid.to_be_bytes());
    // The zxid, and no error.
    out.extend([0; 12]);
    if asked.operation == GET_DATA {
        put_bytes(out, value);
    }
    if asked.operation != CLOSE {
        out.extend(STAT);
    }
    let length = (out.len() - start - 4) as u32;
    out[start..start + 4].copy_from_slice(&length.to_be_bytes());
}

/// The numbered children of a znode.
#[derive(Clone, Copy)]
pub(super) struct Keys<'a> {
    root: &'a str,
    digits: usize,
}

impl<'a> Keys<'a> {
    pub(super) fn new(root: &'a str, count: u32) -> Self {
        Self {
            root,
            digits: KEY_DIGITS.max((count - 1).to_string().len()),
        }
    }

    pub(super) fn path(self, key: u32) -> String {
        format!("{}/{key:0width$}", self.root, width = self.digits)
    }
}

fn header(operation: i32) -> Vec<u8> {
    let mut out = vec![0; 8];
    out.extend(operation.to_be_bytes());
    out
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend((bytes.len() as u32).to_be_bytes());
    out.extend_from_slice(bytes);
}

/// Fills in the length at the start of the frame.
fn sealed(mut out: Vec<u8>) -> Vec<u8> {
    let length = (out.len() - 4) as u32;
    out[..4].copy_from_slice(&length.to_be_bytes());
    out
}

fn int(bytes: &[u8], at: usize) -> Option<i32> {
    Some(i32::from_be_bytes(bytes.get(at..at + 4)?.try_into().ok()?))
}

fn long(bytes: &[u8], at: usize) -> Option<i64> {
    Some(i64::from_be_bytes(bytes.get(at..at + 8)?.try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_create_has_the_bytes_of_the_protocol() {
        let mut out = Vec::new();
        Template::create("/a", b"hi").put(1, 0, 0, &mut out);
        let hex: String = out.iter().map(|byte| format!("{byte:02x}")).collect();
        let body = "0000000100000001000000022f6100000002686900000001\
                    0000001f00000005776f726c6400000006616e796f6e6500000000";
        assert_eq!(hex, format!("00000033{body}"));
    }

    #[test]
    fn key_and_counter_are_changed_in_place() {
        let mut out = Vec::new();
        Template::set_data(Keys::new("/bench", 50), &[7; 10], false).put(3, 42, 5, &mut out);
        let (body, length) = frame(&out).expect("a frame").expect("a whole one");
        assert_eq!(length, out.len());
        assert_eq!(&body[12..25], b"/bench/000042");
        assert_eq!(&body[29..39], [0, 0, 0, 0, 0, 0, 0, 5, 7, 7]);
    }

    #[test]
    fn a_partial_frame_waits_and_an_invalid_one_fails() {
        assert!(frame(&[0, 0, 0, 2, 1]).expect("no error").is_none());
        assert!(frame(&[0x7f, 0, 0, 0]).is_err());
        assert!(frame(&[0xff, 0, 0, 0]).is_err());
    }
}
