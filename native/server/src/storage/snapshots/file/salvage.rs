//! The readable parts of a damaged snapshot file.

use core::ops::Range;

use bytes::Bytes;

use super::{MAGIC, checksum, decompress};
use crate::storage::bit_flip;
use crate::storage::wal::layout::Reader;

const START: usize = MAGIC.len() + 1;
const HEAD: usize = 8;
/// The search for the next piece tries every offset, so it skips lengths that are costly to check.
const SEARCHED_BYTES: usize = 2 << 20;

/// The parts in order, with `None` for each unreadable range. Findings are added to `notes`.
pub(crate) fn parts(
    mut file: Vec<u8>,
    notes: &mut Vec<String>,
) -> impl Iterator<Item = Option<Bytes>> + use<> {
    let (mut at, mut pieces) = (START, Vec::new());
    loop {
        let piece = intact(&file, at).or_else(|| {
            let piece = corrected(&mut file, at)?;
            notes.push(format!(
                "corrected a flipped bit in the snapshot, after byte {at}"
            ));
            Some(piece)
        });
        match piece {
            // The count ends the file, and the description at its start is not a part either.
            Some(count) if count.len() == 4 => break,
            Some(piece) => {
                pieces.extend((at != START).then(|| Some(piece.clone())));
                at = piece.end;
            }
            None => {
                let Some(next) = next_intact(&file, at) else {
                    notes.push(format!("the snapshot is unreadable from byte {at} on"));
                    pieces.push(None);
                    break;
                };
                notes.push(format!(
                    "bytes {at} to {next} of the snapshot are unreadable"
                ));
                pieces.extend((at != START).then_some(None));
                at = next;
            }
        }
    }
    // The version has no checksum, but a plain part is never a valid compressed one.
    let file = Bytes::from(file);
    pieces.into_iter().map(move |piece| {
        let piece = file.slice(piece?);
        Some(decompress(&piece).map_or(piece, Bytes::from))
    })
}

/// The length and the checksum at this offset.
fn head(file: &[u8], at: usize) -> Option<(usize, u32)> {
    let mut fields = Reader(file.get(at..)?);
    Some((fields.u32()? as usize, fields.u32()?))
}

/// The bytes of the piece at this offset, if it has this length.
fn with_length(file: &[u8], at: usize, length: usize) -> Option<Range<usize>> {
    let piece = at + HEAD..at + HEAD + length;
    (checksum(at as u64, file.get(piece.clone())?) == head(file, at)?.1).then_some(piece)
}

fn intact(file: &[u8], at: usize) -> Option<Range<usize>> {
    with_length(file, at, head(file, at)?.0)
}

fn corrected(file: &mut [u8], at: usize) -> Option<Range<usize>> {
    let (length, stored) = head(file, at)?;
    (0..32)
        .find_map(|bit| with_length(file, at, length ^ 1 << bit))
        .or_else(|| {
            let piece = at + HEAD..at + HEAD + length;
            let bytes = file.get_mut(piece.clone())?;
            let difference = checksum(at as u64, bytes) ^ stored;
            bit_flip::correct(bytes, difference).then_some(piece)
        })
}

fn next_intact(file: &[u8], damaged: usize) -> Option<usize> {
    let claimed = damaged + HEAD + head(file, damaged)?.0;
    let is_plausible = |at: &usize| {
        head(file, *at).is_some_and(|(length, _)| (1..SEARCHED_BYTES).contains(&length))
    };
    let searched = (damaged + 1..file.len()).filter(is_plausible);
    [claimed]
        .into_iter()
        .chain(searched)
        .find(|at| intact(file, *at).is_some())
}
