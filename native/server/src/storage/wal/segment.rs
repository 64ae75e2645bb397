//! The segment files of the log: their names, and how a new one is prepared.

use std::collections::VecDeque;
use std::io;

use super::with_room;
use crate::storage::files::{File, Files};

/// The maximum number of freed segments that are kept for reuse.
pub(super) const FREE_SEGMENTS: usize = 8;

/// Name of a segment file while it is filled with zeroes.
pub(super) const FILLING: &str = "filling.tmp";

pub(super) fn segment_name(generation: u64) -> String {
    format!("{generation:016x}.wal")
}

/// The generations of the segment files, ascending.
pub(super) fn generations<F: Files>(files: &F) -> io::Result<Vec<u64>> {
    let mut generations: Vec<u64> = (files.list()?.iter())
        .filter_map(|name| name.strip_suffix(".wal"))
        .filter_map(|stem| u64::from_str_radix(stem, 16).ok())
        .collect();
    generations.sort_unstable();
    Ok(generations)
}

/// The length of a segment, or 0 if it is missing.
pub(super) fn length_of<F: Files>(files: &F, generation: u64) -> io::Result<u64> {
    match files.open(&segment_name(generation)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(0),
        file => file?.length(),
    }
}

/// The work of preparing the next segment. It can run on another thread, and resumes where it
/// failed.
pub(super) struct Preparation<F> {
    files: F,
    generation: u64,
    segment_bytes: u64,
    /// Segments without needed entries, oldest first.
    free: VecDeque<u64>,
    /// Number of freed segments that were deleted or reused.
    used: usize,
    /// Whether the segment has its zeroes and its name.
    pub(super) has_name: bool,
    /// Freed segments up to this generation may be on bad sectors, and are not reused.
    pub(super) damaged: u64,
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
            damaged: 0,
        }
    }

    /// Creates the segment, or reuses a freed one. Name and zeroes are durable when this function
    /// returns, so that later writes change only data and no metadata of the file system.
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

    fn is_surplus(&self, generation: u64) -> io::Result<bool> {
        Ok(self.free.len() > FREE_SEGMENTS
            || generation <= self.damaged
            || length_of(&self.files, generation)? != self.segment_bytes)
    }

    fn go_on(&mut self) -> io::Result<F::File> {
        let name = segment_name(self.generation);
        while let Some(&oldest) = self.free.front()
            && self.is_surplus(oldest)?
        {
            match self.files.remove(&segment_name(oldest)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                removed => removed?,
            }
            self.free.pop_front();
            self.used += 1;
        }
        if !self.has_name || length_of(&self.files, self.generation)? < self.segment_bytes {
            if let Some(reused) = self.free.front() {
                self.files.rename(&segment_name(*reused), &name)?;
                self.free.pop_front();
                self.used += 1;
            } else {
                let mut file = self.files.create(FILLING)?;
                fill(&mut file, self.segment_bytes)?;
                file.sync()?;
                self.files.rename(FILLING, &name)?;
            }
            self.has_name = true;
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
