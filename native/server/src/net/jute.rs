//! Jute, ZooKeeper's record encoding: big-endian numbers and length-prefixed bytes without tags.
//! Any bytes decode to a value or to an error, and decoding allocates no more memory than the input
//! justifies.

use bytes::{BufMut, Bytes};
use otterkeeper_node::request::{Acl, Stat};

/// The bytes are not a valid record of the expected type.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Malformed;

/// A list reserves memory for at most this many items before they have been read.
const RESERVED_ITEMS: usize = 1_024;

/// Reads values. A source, such as a frame or a file, supplies the first four methods.
pub(crate) trait Decode {
    type Error;
    /// How the source hands out bytes.
    type Bytes;

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Self::Error>;

    fn raw_bytes(&mut self, len: usize) -> Result<Self::Bytes, Self::Error>;

    fn raw_text(&mut self, len: usize) -> Result<String, Self::Error>;

    /// Validates the length of a list whose items have at least `least` bytes each.
    fn check_length(&self, length: i32, least: usize) -> Result<usize, Self::Error>;

    /// Reads the length of a list, buffer or string; `None` for null.
    fn length(&mut self, least: usize) -> Result<Option<usize>, Self::Error> {
        match self.int()? {
            -1 => Ok(None),
            length => self.check_length(length, least).map(Some),
        }
    }

    fn byte(&mut self) -> Result<u8, Self::Error> {
        self.array().map(u8::from_be_bytes)
    }

    /// Reads one byte; every value except 0 is true.
    fn bool(&mut self) -> Result<bool, Self::Error> {
        Ok(self.byte()? != 0)
    }

    fn int(&mut self) -> Result<i32, Self::Error> {
        self.array().map(i32::from_be_bytes)
    }

    fn long(&mut self) -> Result<i64, Self::Error> {
        self.array().map(i64::from_be_bytes)
    }

    /// Reads a long as unsigned, such as a zxid or a time.
    fn number(&mut self) -> Result<u64, Self::Error> {
        self.array().map(u64::from_be_bytes)
    }

    /// Reads bytes. `None` means null, which differs from an empty value.
    fn buffer(&mut self) -> Result<Option<Self::Bytes>, Self::Error> {
        self.length(1)?.map(|len| self.raw_bytes(len)).transpose()
    }

    /// Reads a string. Null becomes empty, because kazoo writes empty strings as null.
    fn text(&mut self) -> Result<String, Self::Error> {
        let len = self.length(1)?.unwrap_or(0);
        self.raw_text(len)
    }

    /// Reads a list of strings. Null becomes empty.
    fn texts(&mut self) -> Result<Vec<String>, Self::Error> {
        let count = self.length(4)?.unwrap_or(0);
        (0..count).map(|_| self.text()).collect()
    }

    /// Reads an ACL. Null becomes empty.
    fn acl(&mut self) -> Result<Vec<Acl>, Self::Error> {
        // The shortest entry consists of permissions and two null strings.
        let count = self.length(12)?.unwrap_or(0);
        let mut list = Vec::with_capacity(count.min(RESERVED_ITEMS));
        for _ in 0..count {
            list.push(Acl {
                perms: self.int()?.cast_unsigned(),
                scheme: self.text()?,
                id: self.text()?,
            });
        }
        Ok(list)
    }
}

/// A client's frame as a source of values.
pub(crate) struct Reader<'a> {
    frame: &'a Bytes,
    at: usize,
}

impl<'a> Reader<'a> {
    /// Starts at the beginning of `frame`.
    pub(crate) fn new(frame: &'a Bytes) -> Self {
        Self { frame, at: 0 }
    }

    /// Number of bytes that have not been read.
    pub(crate) fn left(&self) -> usize {
        self.frame.len() - self.at
    }

    /// Whether the next value is a null list or buffer.
    pub(crate) fn is_null(&self) -> bool {
        self.frame[self.at..].starts_with(&(-1_i32).to_be_bytes())
    }

    fn take(&mut self, len: usize) -> Result<&'a [u8], Malformed> {
        let bytes = self.frame[self.at..].get(..len).ok_or(Malformed)?;
        self.at += len;
        Ok(bytes)
    }
}

impl Decode for Reader<'_> {
    type Error = Malformed;
    type Bytes = Bytes;

    fn array<const N: usize>(&mut self) -> Result<[u8; N], Malformed> {
        self.take(N)?.try_into().map_err(|_| Malformed)
    }

    /// The bytes share the memory of the frame.
    fn raw_bytes(&mut self, len: usize) -> Result<Bytes, Malformed> {
        let from = self.at;
        self.take(len)?;
        Ok(self.frame.slice(from..from + len))
    }

    /// Java writes characters outside the basic plane as surrogates, which are invalid UTF-8. They
    /// become U+FFFD, which paths must not contain, so that the client gets an error instead of a
    /// closed connection.
    fn raw_text(&mut self, len: usize) -> Result<String, Malformed> {
        Ok(String::from_utf8_lossy(self.take(len)?).into_owned())
    }

    /// Refuses a wrong length before memory is allocated for it.
    fn check_length(&self, length: i32, least: usize) -> Result<usize, Malformed> {
        let fits = |length: &usize| *length <= self.left() / least;
        usize::try_from(length).ok().filter(fits).ok_or(Malformed)
    }
}

/// Appends values to a buffer.
pub(crate) trait Write {
    /// Appends one byte.
    fn bool(&mut self, value: bool);
    /// Appends four bytes.
    fn int(&mut self, value: i32);
    /// Appends eight bytes.
    fn long(&mut self, value: i64);
    /// Appends length and bytes. Null has length -1.
    fn buffer(&mut self, value: Option<&[u8]>);
    /// Appends a length-prefixed string. It is never null, because some clients cannot read null.
    fn text(&mut self, value: &str);
    /// Appends an ACL.
    fn acl(&mut self, list: &[Acl]);
    /// Appends a list of strings.
    fn texts(&mut self, values: &[String]);
    /// Appends the 68 bytes of a Stat.
    fn stat(&mut self, stat: &Stat);
    /// Appends what `body` writes, preceded by its length.
    fn frame(&mut self, body: impl FnOnce(&mut Self));
}

impl Write for Vec<u8> {
    fn bool(&mut self, value: bool) {
        self.push(u8::from(value));
    }

    fn int(&mut self, value: i32) {
        self.extend_from_slice(&value.to_be_bytes());
    }

    fn long(&mut self, value: i64) {
        self.extend_from_slice(&value.to_be_bytes());
    }

    fn buffer(&mut self, value: Option<&[u8]>) {
        match value {
            Some(bytes) => {
                self.int(length(bytes.len()));
                self.extend_from_slice(bytes);
            }
            None => self.int(-1),
        }
    }

    fn text(&mut self, value: &str) {
        self.buffer(Some(value.as_bytes()));
    }

    fn acl(&mut self, list: &[Acl]) {
        self.int(length(list.len()));
        for acl in list {
            self.int(acl.perms.cast_signed());
            self.text(&acl.scheme);
            self.text(&acl.id);
        }
    }

    fn texts(&mut self, values: &[String]) {
        self.int(length(values.len()));
        values.iter().for_each(|value| self.text(value));
    }

    fn stat(&mut self, stat: &Stat) {
        // Filling an array first checks the vector's capacity once, and not for each field.
        let mut bytes = [0; 68];
        let mut rest = &mut bytes[..];
        rest.put_u64(stat.czxid.0);
        rest.put_u64(stat.mzxid.0);
        rest.put_u64(stat.ctime_ms);
        rest.put_u64(stat.mtime_ms);
        rest.put_i32(stat.version);
        rest.put_i32(stat.cversion);
        rest.put_i32(stat.aversion);
        rest.put_u64(stat.ephemeral_owner.0);
        rest.put_i32(stat.data_length);
        rest.put_i32(stat.num_children);
        rest.put_u64(stat.pzxid.0);
        self.extend_from_slice(&bytes);
    }

    fn frame(&mut self, body: impl FnOnce(&mut Self)) {
        let start = self.len();
        self.int(0);
        body(self);
        let len = length(self.len() - start - 4);
        self[start..start + 4].copy_from_slice(&len.to_be_bytes());
    }
}

/// A length on the wire. The limits of requests keep all lengths far below 2 GiB.
pub(crate) fn length(len: usize) -> i32 {
    i32::try_from(len).unwrap_or(i32::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bytes(hex: &str) -> Bytes {
        let digits = hex.replace(' ', "");
        let byte = |at: usize| u8::from_str_radix(&digits[at..at + 2], 16).unwrap();
        (0..digits.len()).step_by(2).map(byte).collect()
    }

    #[test]
    fn null_is_not_empty() {
        let frame = bytes("ffffffff 00000000 00000002 6869");
        let mut reader = Reader::new(&frame);
        assert_eq!(reader.buffer(), Ok(None));
        assert_eq!(reader.buffer(), Ok(Some(Bytes::new())));
        assert_eq!(reader.buffer(), Ok(Some(Bytes::from_static(b"hi"))));
        assert_eq!(reader.left(), 0);
    }

    #[test]
    fn a_lying_length_is_refused_before_memory_is_set_aside() {
        for lie in ["7fffffff", "80000000", "fffffffe", "00000001"] {
            assert_eq!(Reader::new(&bytes(lie)).buffer(), Err(Malformed), "{lie}");
            assert_eq!(Reader::new(&bytes(lie)).text(), Err(Malformed), "{lie}");
            assert_eq!(Reader::new(&bytes(lie)).texts(), Err(Malformed), "{lie}");
            assert_eq!(Reader::new(&bytes(lie)).acl(), Err(Malformed), "{lie}");
        }
    }

    #[test]
    fn surrogates_do_not_drop_the_connection() {
        // U+1F9A6 as Java writes it.
        let frame = bytes("00000006 eda0beedb6a6");
        let text = Reader::new(&frame).text();
        assert!(text.is_ok_and(|text| text.contains('\u{fffd}')));
    }
}
