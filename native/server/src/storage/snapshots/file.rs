//! The format of a snapshot file. A backup is such a file too.
//!
//! ```text
//! file  = "OTTERSN" | version | piece (`snapshot?` of `wal`) | piece (part) ... | piece (count 4)
//! piece = length 4 | checksum 4 | bytes
//! ```
//!
//! The checksum (CRC-32C) covers the piece's offset in the file, its length and its bytes. The last
//! piece counts the parts. In version 2, each part is a raw Snappy block. Version 1 is only read.

pub(crate) mod salvage;

use core::fmt;
use core::iter;
use std::io::{self, BufRead, ErrorKind, Read};
use std::sync::mpsc::sync_channel;
use std::thread;

use bytes::Bytes;
use otterkeeper_node::node::SnapshotImage;
use otterkeeper_node::raft::message::SnapshotMeta;

use crate::storage::wal::layout::{self, put_meta};

/// The first bytes of a snapshot file, and so of a backup.
pub const MAGIC: &[u8; 7] = b"OTTERSN";
const PLAIN: u8 = b'1';
const COMPRESSED: u8 = b'2';
/// Snappy's longest copy turns 3 bytes into 64.
pub(crate) const MAX_EXPANSION: usize = 22;
/// Parts that are read ahead of their use.
const READ_AHEAD: usize = 8;

/// Why a file cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum SnapshotDamage {
    /// The file is not a snapshot.
    Foreign,
    /// It has another version of the format.
    Version(char),
    /// The data from this offset on is damaged or missing.
    Damaged(usize),
}

impl SnapshotDamage {
    /// The damage behind an error of a [`Reader`], unless reading itself has failed.
    pub fn of(error: &io::Error) -> Option<Self> {
        error.get_ref()?.downcast_ref().copied()
    }

    fn into_error(self) -> io::Error {
        io::Error::new(ErrorKind::InvalidData, self)
    }
}

impl fmt::Display for SnapshotDamage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Foreign => f.write_str("it is not a snapshot"),
            Self::Version(found) => write!(
                f,
                "it has format version {found}, but this program reads versions 1 and 2"
            ),
            Self::Damaged(at) => write!(f, "it is damaged or incomplete starting at byte {at}"),
        }
    }
}

impl core::error::Error for SnapshotDamage {}

/// Turns the parts of a snapshot into the bytes of its file.
pub(crate) struct Encoder {
    pub(super) meta: SnapshotMeta,
    /// The bytes and the parts so far.
    pub(super) end: u64,
    pub(super) parts: u32,
    compressor: Compressor,
}

impl Encoder {
    pub(crate) fn new(meta: SnapshotMeta) -> Self {
        Self {
            meta,
            end: 0,
            parts: 0,
            compressor: Compressor::new(),
        }
    }

    /// The next bytes of the file.
    pub(crate) fn part(&mut self, part: &[u8], is_last: bool) -> Vec<u8> {
        let mut out = Vec::new();
        if self.parts == 0 {
            out.extend(MAGIC);
            out.push(COMPRESSED);
            let mut description = Vec::new();
            put_meta(&mut description, Some(&self.meta));
            put_piece(self.end, &description, &mut out);
        }
        let stored = self.compressor.compress(part);
        put_piece(self.end, stored, &mut out);
        self.parts += 1;
        if is_last {
            put_piece(self.end, &self.parts.to_le_bytes(), &mut out);
        }
        self.end += out.len() as u64;
        out
    }
}

/// Appends a piece to `out`, which begins at offset `start` of the file.
fn put_piece(start: u64, bytes: &[u8], out: &mut Vec<u8>) {
    let length = u32::try_from(bytes.len()).expect("a part is smaller than 4 GiB");
    let checksum = checksum(start + out.len() as u64, bytes);
    out.extend(length.to_le_bytes());
    out.extend(checksum.to_le_bytes());
    out.extend_from_slice(bytes);
}

/// Compresses all parts into one buffer, because a new one would have to be filled with zeroes.
struct Compressor {
    snappy: snap::raw::Encoder,
    buffer: Vec<u8>,
}

impl Compressor {
    fn new() -> Self {
        Self {
            snappy: snap::raw::Encoder::new(),
            buffer: Vec::new(),
        }
    }

    fn compress(&mut self, part: &[u8]) -> &[u8] {
        let room = snap::raw::max_compress_len(part.len());
        self.buffer.resize(room.max(self.buffer.len()), 0);
        let compressed = self.snappy.compress(part, &mut self.buffer);
        &self.buffer[..compressed.expect("a part is smaller than 4 GiB")]
    }
}

/// Reads a file part by part. It is intact only if the parts end without an error.
pub struct Reader<R> {
    pub meta: SnapshotMeta,
    pieces: Pieces<R>,
    is_compressed: bool,
    parts: u32,
    has_ended: bool,
}

impl<R: BufRead> Reader<R> {
    pub fn open(mut from: R) -> io::Result<Self> {
        let head = take(&mut from, MAGIC.len() + 1)?;
        let is_compressed = match head.strip_prefix(MAGIC) {
            Some([PLAIN]) => false,
            Some([COMPRESSED]) => true,
            Some(&[digit @ b'0'..=b'9']) => {
                return Err(SnapshotDamage::Version(digit.into()).into_error());
            }
            _ => return Err(SnapshotDamage::Foreign.into_error()),
        };
        let mut pieces = Pieces {
            from,
            at: head.len(),
        };
        let meta = layout::Reader(&pieces.next()?).meta().flatten();
        let meta = meta.ok_or_else(|| SnapshotDamage::Damaged(head.len()).into_error())?;
        Ok(Self {
            meta,
            pieces,
            is_compressed,
            parts: 0,
            has_ended: false,
        })
    }

    fn next_part(&mut self) -> io::Result<Option<Bytes>> {
        let at = self.pieces.at;
        let mut piece = self.pieces.next()?;
        if self.pieces.from.fill_buf()?.is_empty() {
            if piece == self.parts.to_le_bytes() {
                return Ok(None);
            }
            return Err(SnapshotDamage::Damaged(self.pieces.at).into_error());
        }
        if self.is_compressed {
            piece = decompress(&piece).ok_or_else(|| SnapshotDamage::Damaged(at).into_error())?;
        }
        self.parts += 1;
        Ok(Some(piece.into()))
    }

    /// Checks the rest of the file, and keeps nothing.
    pub(crate) fn verify(mut self) -> io::Result<()> {
        self.try_for_each(|part| part.map(drop))
    }

    /// Passes the parts to `build` while another thread reads ahead. An error in the file takes
    /// precedence over whatever was built.
    pub fn feed<T>(self, build: impl FnOnce(&mut dyn Iterator<Item = Bytes>) -> T) -> io::Result<T>
    where
        R: Send,
    {
        thread::scope(|scope| {
            let (sender, parts) = sync_channel(READ_AHEAD);
            thread::Builder::new()
                .name("read".into())
                .spawn_scoped(scope, move || {
                    self.into_iter().all(|part| sender.send(part).is_ok())
                })?;
            let mut failure = None;
            let built = build(&mut iter::from_fn(|| {
                parts
                    .recv()
                    .ok()?
                    .map_err(|error| failure = Some(error))
                    .ok()
            }));
            failure.map_or(Ok(built), Err)
        })
    }
}

impl<R: BufRead> Iterator for Reader<R> {
    type Item = io::Result<Bytes>;

    fn next(&mut self) -> Option<Self::Item> {
        if self.has_ended {
            return None;
        }
        let next = self.next_part().transpose();
        self.has_ended = !matches!(next, Some(Ok(_)));
        next
    }
}

/// Reads a whole file.
pub fn read(bytes: &Bytes) -> Result<SnapshotImage, SnapshotDamage> {
    let image = Reader::open(&bytes[..]).and_then(|reader| {
        Ok(SnapshotImage {
            meta: reader.meta.clone(),
            parts: reader.collect::<io::Result<_>>()?,
        })
    });
    image.map_err(|error| SnapshotDamage::of(&error).unwrap_or(SnapshotDamage::Foreign))
}

struct Pieces<R> {
    from: R,
    at: usize,
}

impl<R: Read> Pieces<R> {
    fn next(&mut self) -> io::Result<Vec<u8>> {
        let damaged = || SnapshotDamage::Damaged(self.at).into_error();
        let head = take(&mut self.from, 8)?;
        let mut fields = layout::Reader(&head);
        let (length, expected) = fields.u32().zip(fields.u32()).ok_or_else(damaged)?;
        let piece = take(&mut self.from, length as usize)?;
        if piece.len() != length as usize || checksum(self.at as u64, &piece) != expected {
            return Err(damaged());
        }
        self.at += head.len() + piece.len();
        Ok(piece)
    }
}

/// Reads up to `length` bytes. The length may be damaged, so memory grows only with what arrives.
fn take(from: impl Read, length: usize) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::with_capacity(length.min(1 << 20));
    from.take(length as u64).read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn decompress(piece: &[u8]) -> Option<Vec<u8>> {
    if snap::raw::decompress_len(piece).ok()? > piece.len() * MAX_EXPANSION {
        return None;
    }
    snap::raw::Decoder::new().decompress_vec(piece).ok()
}

fn checksum(at: u64, bytes: &[u8]) -> u32 {
    let place = crc32c::crc32c_append(
        crc32c::crc32c(&at.to_le_bytes()),
        &(bytes.len() as u64).to_le_bytes(),
    );
    crc32c::crc32c_append(place, bytes)
}
