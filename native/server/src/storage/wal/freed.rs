//! Distinguishes freed segments from live ones without reading them, so that damage in them is
//! harmless.
//!
//! The newest segment names the first index that is still needed. The log begins with the last
//! segment that was opened before that entry was written.

use bytes::Bytes;

use super::WalError;
use super::layout::{self, Record, State};
use super::segment::segment_name;
use crate::storage::files::{File, Files};

/// More than an opening needs, with the members that it lists.
const OPENING_BYTES: usize = 64 << 10;

/// How many of these segments, from the oldest on, are freed. In case of doubt, a segment counts as
/// live.
pub(super) fn count<F: Files>(
    files: &F,
    generations: &[u64],
    salt: u64,
) -> Result<usize, WalError> {
    let mut keep_from = None;
    for (before, &generation) in generations.iter().enumerate().skip(1).rev() {
        let unreadable = |error| WalError::of_segment(generation, &error);
        let file = files.open(&segment_name(generation)).map_err(unreadable)?;
        let start = file.read_start(OPENING_BYTES).map_err(unreadable)?;
        let Some(opening) = opening_of(&start, salt, generation) else {
            continue;
        };
        if keep_from.is_none() {
            let bytes = file.read_all().map_err(unreadable)?;
            let mut rest = &bytes[..];
            while let Some(group) = layout::read_group(rest, salt, generation) {
                keep_from = keep_from.max(Some(layout::keep_from_of(group.records)));
                rest = rest.get(group.padded..).unwrap_or_default();
            }
        }
        if Some(opening.last) < keep_from {
            return Ok(before);
        }
    }
    Ok(0)
}

fn opening_of(start: &[u8], salt: u64, generation: u64) -> Option<State> {
    let records = Bytes::copy_from_slice(layout::read_group(start, salt, generation)?.records);
    match layout::read_records(&records).next()?? {
        Record::Opening(state) => Some(state),
        _ => None,
    }
}
