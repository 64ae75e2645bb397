//! The part of ZooKeeper's protocol that the load generator needs, from the client's side, and from
//! that of the floor servers. Requests are templates in which only number, path and value change,
//! so that creating one costs a copy.

use core::ops::Range;
use std::io;

/// The operations in use.
const CREATE: i32 = 1;
const DELETE: i32 = 2;
const GET_DATA: i32 = 4;
const SET_DATA: i32 = 5;
const SYNC: i32 = 9;
const GET_CHILDREN2: i32 = 12;
const MULTI: i32 = 14;
const CLOSE: i32 = -11;
const AUTH: i32 = 100;

/// The xid of a login and of its reply.
pub(super) const AUTH_XID: i32 = -4;

/// The xid of a watch's event.
pub(super) const EVENT_XID: i32 = -1;

/// The flags of a create.
pub(super) const EPHEMERAL: i32 = 1;
pub(super) const SEQUENTIAL: i32 = 2;

/// Limit on the size of a reply in bytes.
const LIMIT_BYTES: usize = 64 << 20;
/// The bytes of a reply before its body.
const HEADER_BYTES: usize = 16;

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

/// The request that adds an identity to a connection.
pub(super) fn login(scheme: &str, proof: &str) -> Vec<u8> {
    let mut out = [0, AUTH_XID, AUTH, 0].map(i32::to_be_bytes).concat();
    put_bytes(&mut out, scheme.as_bytes());
    put_bytes(&mut out, proof.as_bytes());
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
    let Some(prefix) = bytes.first_chunk() else {
        return Ok(None);
    };
    let length = frame_length(*prefix)?;
    Ok(bytes.get(4..4 + length).map(|body| (body, 4 + length)))
}

pub(super) fn frame_length(prefix: [u8; 4]) -> io::Result<usize> {
    let length = i32::from_be_bytes(prefix);
    let valid = usize::try_from(length).ok().filter(|&n| n <= LIMIT_BYTES);
    let invalid = || format!("a frame has an invalid length of {length} bytes");
    valid.ok_or_else(|| io::Error::other(invalid()))
}

/// The path in the reply to a create.
pub(super) fn created(reply: &[u8]) -> Option<&str> {
    str::from_utf8(reply.get(HEADER_BYTES + 4..)?).ok()
}

/// Parses the start of a reply: the number of the request, and the error code or 0.
pub(super) fn reply(body: &[u8]) -> io::Result<(i32, i32)> {
    match (int(body, 0), int(body, 12)) {
        (Some(xid), Some(error)) => Ok((xid, error)),
        _ => Err(io::Error::other("a reply is shorter than its header")),
    }
}

/// An encoded request without its number and path.
pub(super) struct Template {
    operation: i32,
    after_path: Vec<u8>,
    /// The bytes of `after_path` that change with each request.
    value_at: Range<usize>,
}

impl Template {
    const fn new(operation: i32, after_path: Vec<u8>) -> Self {
        Self {
            operation,
            after_path,
            value_at: 0..0,
        }
    }

    /// Creates a persistent znode. Only its creator has access to one that `is_private`.
    pub(super) fn create(value: &[u8], is_private: bool) -> Self {
        let (scheme, id) = if is_private {
            ("auth", "")
        } else {
            ("world", "anyone")
        };
        let mut out = Vec::new();
        put_bytes(&mut out, value);
        out.extend(1_i32.to_be_bytes());
        out.extend(31_i32.to_be_bytes());
        put_bytes(&mut out, scheme.as_bytes());
        put_bytes(&mut out, id.as_bytes());
        out.extend(0_i32.to_be_bytes());
        Self::new(CREATE, out)
    }

    /// Gives a create these flags.
    pub(super) fn with_flags(mut self, flags: i32) -> Self {
        self.after_path.truncate(self.after_path.len() - 4);
        self.after_path.extend(flags.to_be_bytes());
        self
    }

    /// Runs these operations on their paths in one transaction. This request has no path.
    pub(super) fn multi<'a>(parts: impl IntoIterator<Item = (&'a Self, &'a str)>) -> Self {
        let mut out = Vec::new();
        let header = |out: &mut Vec<u8>, operation: i32| {
            out.extend(operation.to_be_bytes());
            out.push(u8::from(operation == -1));
            out.extend((-1_i32).to_be_bytes());
        };
        for (part, path) in parts {
            header(&mut out, part.operation);
            put_bytes(&mut out, path.as_bytes());
            out.extend_from_slice(&part.after_path);
        }
        header(&mut out, -1);
        Self::new(MULTI, out)
    }

    /// Deletes a znode in any version.
    pub(super) fn delete() -> Self {
        Self::new(DELETE, (-1_i32).to_be_bytes().into())
    }

    /// Overwrites a znode in any version. The first 8 bytes of the value hold a counter, and the
    /// rest changes only if it `is_random`.
    pub(super) fn set_data(value: &[u8], is_random: bool) -> Self {
        let mut out = Vec::new();
        put_bytes(&mut out, value);
        out.extend((-1_i32).to_be_bytes());
        let changing = if is_random {
            value.len()
        } else {
            value.len().min(8)
        };
        Self {
            value_at: 4..4 + changing,
            ..Self::new(SET_DATA, out)
        }
    }

    /// Reads a znode without registering a watch.
    pub(super) fn get_data() -> Self {
        Self::new(GET_DATA, vec![0])
    }

    /// Lists a znode's children without registering a watch.
    pub(super) fn get_children() -> Self {
        Self::new(GET_CHILDREN2, vec![0])
    }

    /// Makes a read register a watch.
    pub(super) fn watching(self) -> Self {
        Self::new(self.operation, vec![1])
    }

    /// Makes a server catch up with the leader.
    pub(super) const fn sync() -> Self {
        Self::new(SYNC, Vec::new())
    }

    /// Closes the session. This request has no path.
    pub(super) const fn close() -> Self {
        Self::new(CLOSE, Vec::new())
    }

    pub(super) const fn is_read(&self) -> bool {
        self.operation == GET_DATA
    }

    /// The error code in the reply to this request, or 0.
    pub(super) fn error_in(&self, body: &[u8]) -> io::Result<i32> {
        // Each result of a failed multi is a header of 9 bytes and a code, which is 0 for the
        // operations before the one that failed.
        if self.operation == MULTI && int(body, HEADER_BYTES) == Some(-1) {
            let mut codes = body[HEADER_BYTES..]
                .chunks(13)
                .filter_map(|chunk| int(chunk, 9));
            return Ok(codes.find(|code| *code != 0).unwrap_or(-1));
        }
        Ok(reply(body)?.1)
    }

    /// Appends the request to `out`.
    pub(super) fn put(&self, xid: i32, path: &[u8], count: u64, out: &mut Vec<u8>) {
        let start = out.len();
        out.extend_from_slice(
            [0, xid, self.operation]
                .map(i32::to_be_bytes)
                .as_flattened(),
        );
        if !matches!(self.operation, CLOSE | MULTI) {
            put_bytes(out, path);
        }
        let after_path = out.len();
        out.extend_from_slice(&self.after_path);
        seal(&mut out[start..]);
        let mut next = count;
        for word in out[after_path..][self.value_at.clone()].chunks_exact_mut(8) {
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
    if matches!(asked.operation, GET_DATA | GET_CHILDREN2) {
        put_bytes(out, value);
    }
    if asked.operation != CLOSE {
        out.extend(STAT);
    }
    seal(&mut out[start..]);
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    out.extend((bytes.len() as u32).to_be_bytes());
    out.extend_from_slice(bytes);
}

/// Fills in the length at the start of the frame.
fn seal(frame: &mut [u8]) {
    let length = (frame.len() - 4) as u32;
    frame[..4].copy_from_slice(&length.to_be_bytes());
}

fn sealed(mut frame: Vec<u8>) -> Vec<u8> {
    seal(&mut frame);
    frame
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
        Template::create(b"hi", false).put(1, b"/a", 0, &mut out);
        let hex: String = out.iter().map(|byte| format!("{byte:02x}")).collect();
        let body = "0000000100000001000000022f6100000002686900000001\
                    0000001f00000005776f726c6400000006616e796f6e6500000000";
        assert_eq!(hex, format!("00000033{body}"));
    }

    #[test]
    fn a_write_has_its_path_and_counter() {
        let mut out = Vec::new();
        Template::set_data(&[7; 10], false).put(3, b"/bench/000042", 5, &mut out);
        let (body, length) = frame(&out).expect("a frame").expect("a whole one");
        assert_eq!(length, out.len());
        assert_eq!(&body[12..25], b"/bench/000042");
        assert_eq!(&body[29..39], [0, 0, 0, 0, 0, 0, 0, 5, 7, 7]);
    }

    #[test]
    fn a_failed_multi_is_an_error() {
        let result = |code: i32| [&[0xff; 4][..], &[0], &[0; 4], &code.to_be_bytes()].concat();
        let reply = [vec![0; HEADER_BYTES], result(0), result(-110), result(-2)].concat();
        assert_eq!(Template::multi([]).error_in(&reply).expect("a code"), -110);
    }

    #[test]
    fn a_partial_frame_waits_and_an_invalid_one_fails() {
        assert!(frame(&[0, 0, 0, 2, 1]).expect("no error").is_none());
        assert!(frame(&[0x7f, 0, 0, 0]).is_err());
        assert!(frame(&[0xff, 0, 0, 0]).is_err());
    }
}
