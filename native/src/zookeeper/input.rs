//! Reads Jute, ZooKeeper's record encoding, from a file or a connection, and keeps count and checksum of the
//! bytes. `zk::jute` reads whole frames, which need no count.

use std::io::{self, Read};

use adler2::Adler32;
use otterkeeper_core::request::Acl;

/// Memory is set aside in such steps, so that a wrong length is noticed before it takes much.
const STEP: usize = 1 << 20;

pub(super) struct Input<R> {
    from: R,
    at: u64,
    sum: Adler32,
}

impl<R: Read> Input<R> {
    pub(super) fn new(from: R) -> Self {
        Self {
            from,
            at: 0,
            sum: Adler32::new(),
        }
    }

    pub(super) const fn source(&mut self) -> &mut R {
        &mut self.from
    }

    /// The number of bytes that have been read.
    pub(super) const fn at(&self) -> u64 {
        self.at
    }

    /// The checksum of these bytes.
    pub(super) fn sum(&self) -> u32 {
        self.sum.checksum()
    }

    fn fill(&mut self, bytes: &mut [u8]) -> io::Result<()> {
        self.from.read_exact(bytes)?;
        self.at += bytes.len() as u64;
        self.sum.write_slice(bytes);
        Ok(())
    }

    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    pub(super) fn byte(&mut self) -> io::Result<u8> {
        self.array().map(|[byte]| byte)
    }

    pub(super) fn int(&mut self) -> io::Result<i32> {
        self.array().map(i32::from_be_bytes)
    }

    pub(super) fn long(&mut self) -> io::Result<i64> {
        self.array().map(i64::from_be_bytes)
    }

    /// An unsigned number of eight bytes, such as a zxid or a time.
    pub(super) fn number(&mut self) -> io::Result<u64> {
        self.array().map(u64::from_be_bytes)
    }

    /// The length of a list, whose items follow. Null is an empty list.
    pub(super) fn count(&mut self) -> io::Result<u32> {
        match self.int()? {
            -1 => Ok(0),
            count => u32::try_from(count).map_err(|_| malformed("a negative length")),
        }
    }

    /// Bytes; `None` for null.
    pub(super) fn buffer(&mut self) -> io::Result<Option<Box<[u8]>>> {
        let length = match self.int()? {
            -1 => return Ok(None),
            length => usize::try_from(length).map_err(|_| malformed("a negative length"))?,
        };
        let mut bytes = Vec::new();
        while bytes.len() < length {
            let from = bytes.len();
            bytes.resize(length.min(from + STEP), 0);
            self.fill(&mut bytes[from..])?;
        }
        Ok(Some(bytes.into()))
    }

    pub(super) fn text(&mut self) -> io::Result<String> {
        let bytes = self.buffer()?.unwrap_or_default();
        String::from_utf8(bytes.into()).map_err(|_| malformed("a text that is not UTF-8"))
    }

    pub(super) fn texts(&mut self) -> io::Result<Vec<String>> {
        let count = self.count()?;
        (0..count).map(|_| self.text()).collect()
    }

    pub(super) fn acl(&mut self) -> io::Result<Vec<Acl>> {
        let count = self.count()?;
        let entry = |_| {
            Ok(Acl {
                perms: self.int()?.cast_unsigned(),
                scheme: self.text()?,
                id: self.text()?,
            })
        };
        (0..count).map(entry).collect()
    }
}

/// The bytes are there, but they are not what they should be.
pub(super) fn malformed(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("it has {what}"))
}
