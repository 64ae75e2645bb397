//! The mark: a small file beside the segments that records how far the log was synced. The segments
//! alone cannot show that their end is gone, because every prefix of a log is a valid log.
//!
//! ```text
//! synced.mark = checksum 4 | version 4 | generation 8 | offset 8      little-endian; salted as a group is
//! ```
//!
//! The mark is overwritten after each sync of the log, and is itself synced only at a clean stop.
//! Synced positions only grow, whatever the records do to the entries, so an old mark is still
//! true. The log can also do without one: a mark that cannot be read or written costs a warning,
//! and never a start or a write.

use std::io;

use super::layout::{LogPosition, checksum, u64_at};
use crate::storage::files::{File, Files, is_bad_block};

const NAME: &str = "synced.mark";
const VERSION: u32 = 1;
const BYTES: usize = 24;

/// The position that the mark names, if there is a usable one.
pub(super) fn read<F: Files>(files: &F, salt: u64) -> Option<LogPosition> {
    let why = match files.open(NAME).and_then(|file| file.read_all()) {
        Ok(bytes) => match decode(&bytes, salt) {
            Some(place) => return Some(place),
            None => "it is damaged or has a different format version".to_owned(),
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
        Err(error) => error.to_string(),
    };
    tracing::warn!("ignoring {NAME} ({why}): cannot verify on this start that the log is complete");
    None
}

fn encode(place: LogPosition, salt: u64) -> [u8; BYTES] {
    let mut bytes = [0; BYTES];
    bytes[4..8].copy_from_slice(&VERSION.to_le_bytes());
    bytes[8..16].copy_from_slice(&place.generation.to_le_bytes());
    bytes[16..].copy_from_slice(&place.offset.to_le_bytes());
    let checksum = checksum(salt, &bytes[4..]);
    bytes[..4].copy_from_slice(&checksum.to_le_bytes());
    bytes
}

fn decode(bytes: &[u8], salt: u64) -> Option<LogPosition> {
    let bytes: &[u8; BYTES] = bytes.first_chunk()?;
    let place = LogPosition {
        generation: u64_at(bytes, 8),
        offset: u64_at(bytes, 16),
    };
    (encode(place, salt) == *bytes).then_some(place)
}

/// Writes the mark.
pub(super) struct Mark<F: Files> {
    files: F,
    salt: u64,
    /// Opened by the first write that succeeds in doing so.
    file: Option<F::File>,
    /// Whether this process created the file, so that its name may not be durable.
    is_new: bool,
    /// Whether the last attempt failed. Only the first failure in a row is logged.
    is_failing: bool,
}

impl<F: Files> Mark<F> {
    pub(super) fn new(files: F, salt: u64) -> Self {
        Self {
            files,
            salt,
            file: None,
            is_new: false,
            is_failing: false,
        }
    }

    /// Records a position up to which the log is already durable. Does not sync.
    pub(super) fn set(&mut self, synced: LogPosition) {
        let bytes = encode(synced, self.salt);
        let written = self.file().and_then(|file| file.write_at(0, &bytes));
        self.report(written);
    }

    /// Rewrites the mark unless its file names this position. Returns whether it did.
    pub(super) fn repair(&mut self, synced: LogPosition) -> bool {
        let is_sound = match self.files.read_uncached(NAME) {
            Ok(bytes) => decode(&bytes, self.salt) == Some(synced),
            Err(error) if is_bad_block(&error) => {
                // A new file gets another block. The log can do without one meanwhile.
                let _ = self.files.remove(NAME);
                false
            }
            Err(error) => error.kind() != io::ErrorKind::NotFound,
        };
        if is_sound {
            return false;
        }
        self.file = None;
        self.set(synced);
        !self.is_failing
    }

    /// Makes the mark durable.
    pub(super) fn sync(&mut self) {
        let mut synced = self.file().and_then(File::sync);
        if self.is_new {
            synced = synced.and_then(|()| self.files.sync_names());
        }
        self.report(synced);
    }

    fn file(&mut self) -> io::Result<&mut F::File> {
        let file = match self.file.take().map_or_else(|| self.files.open(NAME), Ok) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.is_new = true;
                self.files.create(NAME)?
            }
            opened => opened?,
        };
        Ok(self.file.insert(file))
    }

    fn report(&mut self, outcome: io::Result<()>) {
        if let Err(error) = &outcome
            && !self.is_failing
        {
            tracing::warn!(
                "cannot write {NAME} ({error}): until it can be written, a truncated log may go \
                 undetected"
            );
        }
        self.is_failing = outcome.is_err();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mark_of_another_version_is_ignored() {
        let place = LogPosition {
            generation: 2,
            offset: 512,
        };
        let mut bytes = encode(place, 7);
        assert_eq!(decode(&bytes, 7), Some(place));
        bytes[4] += 1;
        let checksum = checksum(7, &bytes[4..]);
        bytes[..4].copy_from_slice(&checksum.to_le_bytes());
        assert_eq!(decode(&bytes, 7), None);
    }
}
