//! The bytes of a snapshot file. A backup is such a file too.
//!
//! ```text
//! file  = "OTTERSN1" | piece (`snapshot?` of `wal`) | piece (part) ... | piece (number of parts 4)
//! piece = length 4 | checksum 4 | bytes     the checksum (CRC-32C) covers offset in the file, length, bytes
//! ```

use core::fmt;

use bytes::Bytes;
use otterkeeper_node::node::SnapshotImage;
use otterkeeper_node::raft::message::SnapshotMeta;

use crate::storage::wal::layout::{Reader, put_meta};

/// The beginning of each file: what it is, and the version of the format as a digit.
pub(crate) const MAGIC: &[u8; 8] = b"OTTERSN1";

/// Why a file cannot be read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Flaw {
    /// It is no snapshot.
    Foreign,
    /// It has another version of the format.
    Version(char),
    /// What begins at this offset is damaged or missing.
    Damaged(usize),
}

impl fmt::Display for Flaw {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Foreign => f.write_str("it is not a snapshot"),
            Self::Version(found) => write!(
                f,
                "it has format version {found}, but this program reads version {}",
                char::from(MAGIC[7])
            ),
            Self::Damaged(at) => write!(f, "it is damaged or incomplete starting at byte {at}"),
        }
    }
}

/// A piece for this offset of the file.
pub(crate) fn piece(at: u64, bytes: &[u8]) -> Vec<u8> {
    let length = u32::try_from(bytes.len()).expect("a part is smaller than 4 GiB");
    let mut piece = Vec::with_capacity(8 + bytes.len());
    piece.extend(length.to_le_bytes());
    piece.extend(checksum(at, bytes).to_le_bytes());
    piece.extend_from_slice(bytes);
    piece
}

/// The description of a snapshot, which is the first piece.
pub(crate) fn description(meta: &SnapshotMeta) -> Vec<u8> {
    let mut description = Vec::new();
    put_meta(&mut description, Some(meta));
    description
}

/// Reads a whole file.
pub fn read(bytes: &Bytes) -> Result<SnapshotImage, Flaw> {
    let [kind @ .., version] = MAGIC;
    match bytes.strip_prefix(kind).and_then(<[u8]>::first) {
        Some(found) if found == version => {}
        Some(found) if found.is_ascii_digit() => return Err(Flaw::Version(char::from(*found))),
        _ => return Err(Flaw::Foreign),
    }
    let mut pieces = Pieces {
        bytes,
        at: MAGIC.len(),
    };
    let header = pieces.next().ok_or(Flaw::Damaged(MAGIC.len()))?;
    let meta = Reader(&header).meta().flatten();
    let meta = meta.ok_or(Flaw::Damaged(MAGIC.len()))?;
    let mut parts: Vec<_> = pieces.by_ref().collect();
    let count = parts.len().saturating_sub(1) as u64;
    let closing = parts.pop().unwrap_or_default();
    match pieces.at == bytes.len() && closing[..] == (count as u32).to_le_bytes() {
        true => Ok(SnapshotImage { meta, parts }),
        false => Err(Flaw::Damaged(pieces.at)),
    }
}

/// The pieces of a file, up to the first damaged one.
struct Pieces<'a> {
    bytes: &'a Bytes,
    at: usize,
}

impl Iterator for Pieces<'_> {
    type Item = Bytes;

    fn next(&mut self) -> Option<Bytes> {
        let mut reader = Reader(self.bytes.get(self.at..)?);
        let length = reader.u32()? as usize;
        let expected = reader.u32()?;
        let piece = reader.take(length)?;
        if checksum(self.at as u64, piece) != expected {
            return None;
        }
        let start = self.at + 8;
        self.at = start + length;
        Some(self.bytes.slice(start..self.at))
    }
}

fn checksum(at: u64, bytes: &[u8]) -> u32 {
    let place = crc32c::crc32c_append(
        crc32c::crc32c(&at.to_le_bytes()),
        &(bytes.len() as u64).to_le_bytes(),
    );
    crc32c::crc32c_append(place, bytes)
}
