//! The bytes of a backup, piece by piece, so that neither writing nor verifying one needs it all in memory.

use core::iter::once;
use std::io::{self, BufRead, ErrorKind, Read};

use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;

use crate::storage::snapshots::file::{MAGIC, description, piece};

/// Bytes that are encoded at once.
const PART_BYTES: u64 = 256 << 10;

/// The backup of this state.
pub(crate) fn encode(meta: &SnapshotMeta, machine: &Machine) -> impl Iterator<Item = Vec<u8>> {
    let parts = machine.parts(PART_BYTES).map(|(bytes, _)| bytes);
    framed(description(meta), parts)
}

pub(super) fn framed(
    description: Vec<u8>,
    parts: impl Iterator<Item = impl AsRef<[u8]>>,
) -> impl Iterator<Item = Vec<u8>> {
    let first = [MAGIC, &piece(MAGIC.len() as u64, &description)[..]].concat();
    let (mut end, mut count) = (first.len() as u64, 0_u32);
    let rest = parts.map(Some).chain([None]).map(move |part| {
        let piece = match part {
            Some(part) => piece(end, part.as_ref()),
            None => piece(end, &count.to_le_bytes()),
        };
        end += piece.len() as u64;
        count += 1;
        piece
    });
    once(first).chain(rest)
}

/// Checks that a backup is complete, and that each piece matches its checksum.
pub(super) fn verify(mut file: impl BufRead) -> io::Result<()> {
    let damaged = || io::Error::new(ErrorKind::InvalidData, "the file is damaged or incomplete");
    let mut head = [0; 8];
    file.read_exact(&mut head)?;
    if head != *MAGIC {
        return Err(damaged());
    }
    let (mut at, mut pieces, mut bytes) = (MAGIC.len() as u64, 0_u32, Vec::new());
    while !file.fill_buf()?.is_empty() {
        file.read_exact(&mut head)?;
        let length = u32::from_le_bytes([head[0], head[1], head[2], head[3]]);
        bytes.clear();
        (&mut file).take(length.into()).read_to_end(&mut bytes)?;
        if !piece(at, &bytes).starts_with(&head) {
            return Err(damaged());
        }
        at += (head.len() + bytes.len()) as u64;
        pieces += 1;
    }
    // The last piece counts those between the description and itself.
    match pieces.checked_sub(2) {
        Some(parts) if bytes == parts.to_le_bytes() => Ok(()),
        _ => Err(damaged()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_cut_and_every_changed_byte_is_noticed() {
        let pieces = framed(b"meta".to_vec(), ["otter", "raft"].into_iter());
        let whole: Vec<u8> = pieces.flatten().collect();
        verify(&whole[..]).unwrap();
        for at in 0..whole.len() {
            assert!(verify(&whole[..at]).is_err(), "cut at {at}");
            let mut changed = whole.clone();
            changed[at] ^= 1;
            assert!(verify(&changed[..]).is_err(), "changed at {at}");
        }
    }
}
