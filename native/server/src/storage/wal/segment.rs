//! The segment files of the log: their names, and how a new one is prepared.

use std::collections::VecDeque;
use std::io;

use super::with_room;
use crate::storage::files::{File, Files};

/// Limit on freed segments that are kept for reuse.
const FREE_SEGMENTS: usize = 8;

/// Name of a segment file while it is filled with zeroes.
pub(super) const FILLING: &str = "filling.tmp";

pub(super) fn segment_name(generation: u64) -> String {
    format!("{generation:016x}.wal")
}

/// The work of preparing the next segment. It can run on another thread, and goes on where it failed.
pub(super) struct Preparation<F> {
    files: F,
    generation: u64,
    segment_bytes: u64,
    /// Segments without needed entries, oldest first.
    free: VecDeque<u64>,
    /// Number of freed segments that were deleted or reused.
    used: usize,
    /// Whether the segment has its zeroes and its name.
    has_name: bool,
}

/// A segment that is ready for writing.
pub(super) struct Prepared<F: Files> {
    pub(super) file: F::File,
    /// Number of freed segments that were deleted or reused.
    pub(super) used: usize,
}

/// A segment, or what is left to do and why it failed.
pub(super) type Attempt<F> = Result<Prepared<F>, (Preparation<F>, io::Error)>;

impl<F: Files> Preparation<F> {
    pub(super) fn new(files: F, generation: u64, segment_bytes: u64, free: VecDeque<u64>) -> Self {
        Self {
            files,
            generation,
            segment_bytes,
            free,
            used: 0,
            has_name: false,
        }
    }

    /// Creates the segment, or reuses a freed one. Name and zeroes are durable when this function returns, so
    /// that later writes change only data and no metadata of the file system.
    pub(super) fn run(mut self) -> Attempt<F> {
        match self.go_on() {
            Ok(file) => Ok(Prepared {
                file,
                used: self.used,
            }),
            Err(error) => Err((self, error)),
        }
    }

    /// As `run`, but waits for a while if the system lacks room or descriptors.
    pub(super) fn finish(mut self) -> io::Result<Prepared<F>> {
        let files = self.files.clone();
        let file = with_room(&files, || self.go_on())?;
        Ok(Prepared {
            file,
            used: self.used,
        })
    }

    fn has_grown(&self, generation: u64) -> io::Result<bool> {
        let length = self.files.open(&segment_name(generation))?.length()?;
        Ok(self.segment_bytes < length)
    }

    fn go_on(&mut self) -> io::Result<F::File> {
        let name = segment_name(self.generation);
        while !self.has_name {
            match self.free.front() {
                Some(surplus) if FREE_SEGMENTS < self.free.len() || self.has_grown(*surplus)? => {
                    self.files.remove(&segment_name(*surplus))?;
                }
                Some(reused) => {
                    self.files.rename(&segment_name(*reused), &name)?;
                    self.has_name = true;
                }
                None => {
                    let mut file = self.files.create(FILLING)?;
                    fill(&mut file, self.segment_bytes)?;
                    file.sync()?;
                    self.files.rename(FILLING, &name)?;
                    self.has_name = true;
                }
            }
            self.used += usize::from(self.free.pop_front().is_some());
        }
        self.files.sync_names()?;
        self.files.open(&name)
    }
}

/// Fills a file with zeroes.
fn fill(file: &mut impl File, length: u64) -> io::Result<()> {
    const ZEROES: &[u8] = &[0; 1 << 18];
    let mut offset = 0;
    while offset < length {
        let part = (length - offset).min(ZEROES.len() as u64);
        file.write_at(
            offset,
            &ZEROES[..usize::try_from(part).map_err(io::Error::other)?],
        )?;
        offset += part;
    }
    Ok(())
}
