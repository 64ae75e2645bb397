//! A file or a connection as a source of Jute values. It counts the bytes and keeps their checksum.

use std::io::{self, Read};

use adler2::Adler32;

use crate::net::jute::Decode;

/// Memory is allocated in steps of this size, so that a wrong length is noticed before it uses
/// much.
const STEP: usize = 64 << 10;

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

    /// The length of a list, whose items follow. Null is an empty list.
    pub(super) fn count(&mut self) -> io::Result<usize> {
        Ok(self.length(1)?.unwrap_or(0))
    }
}

impl<R: Read> Decode for Input<R> {
    type Error = io::Error;
    type Bytes = Box<[u8]>;

    fn array<const N: usize>(&mut self) -> io::Result<[u8; N]> {
        let mut bytes = [0; N];
        self.fill(&mut bytes)?;
        Ok(bytes)
    }

    fn raw_bytes(&mut self, len: usize) -> io::Result<Box<[u8]>> {
        let mut bytes = Vec::new();
        while bytes.len() < len {
            let from = bytes.len();
            bytes.resize(len.min(from + STEP), 0);
            self.fill(&mut bytes[from..])?;
        }
        Ok(bytes.into())
    }

    fn raw_text(&mut self, len: usize) -> io::Result<String> {
        let bytes = self.raw_bytes(len)?;
        String::from_utf8(bytes.into()).map_err(|_| malformed("a string that is not valid UTF-8"))
    }

    fn check_length(&self, length: i32, _: usize) -> io::Result<usize> {
        usize::try_from(length).map_err(|_| malformed("a negative length"))
    }
}

/// The error for bytes that were read but are invalid.
pub(super) fn malformed(what: &str) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("it has {what}"))
}
