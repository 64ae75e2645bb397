//! Reads a file from its device. The page cache may hold a sound copy of a damaged block.

use std::fs::File;
use std::io::{self, BufRead, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The most that one read of the device returns.
const CHUNK_BYTES: usize = 256 << 10;
/// Direct reads need their buffer, offset and length aligned to the device's blocks.
const ALIGNMENT: usize = 4_096;

/// A file that is evicted from the cache, and then read with `O_DIRECT` unless the file system
/// refuses that. Systems other than Linux only read it as usual.
pub(crate) struct UncachedFile {
    path: PathBuf,
    file: File,
    is_direct: bool,
    length: u64,
    /// The offset of the next read of the device.
    offset: u64,
    buffer: Vec<u8>,
    /// The part of `buffer` that has yet to be consumed.
    start: usize,
    end: usize,
}

impl UncachedFile {
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        match open_direct(path) {
            Err(error) if is_refusal(&error) => Self::new(path, File::open(path)?, false),
            file => Self::new(path, file?, true),
        }
    }

    fn new(path: &Path, file: File, is_direct: bool) -> io::Result<Self> {
        // Some file systems accept `O_DIRECT` and read the cache anyway: btrfs with compression,
        // and ext4 with `data=journal`.
        evict(&file);
        let length = file.metadata()?.len();
        let chunk = length.min(CHUNK_BYTES as u64) as usize;
        Ok(Self {
            path: path.to_owned(),
            file,
            is_direct,
            length,
            offset: 0,
            buffer: vec![0; chunk.next_multiple_of(ALIGNMENT) + ALIGNMENT],
            start: 0,
            end: 0,
        })
    }

    /// The length of the file when it was opened. Reading stops there.
    pub(crate) const fn length(&self) -> u64 {
        self.length
    }

    fn read_chunk(&mut self) -> io::Result<()> {
        let start = self.buffer.as_ptr().addr().wrapping_neg() % ALIGNMENT;
        let end = start + self.buffer.len() - ALIGNMENT;
        let chunk = &mut self.buffer[start..end];
        let length = match self.file.read_at(chunk, self.offset) {
            // Some file systems accept the flag, but not this alignment.
            Err(error) if self.is_direct && is_refusal(&error) => {
                self.file = File::open(&self.path)?;
                self.is_direct = false;
                self.file.read_at(chunk, self.offset)?
            }
            length => length?,
        };
        self.offset += length as u64;
        self.start = start;
        self.end = start + length;
        Ok(())
    }
}

impl BufRead for UncachedFile {
    fn fill_buf(&mut self) -> io::Result<&[u8]> {
        if self.start == self.end && self.offset < self.length {
            self.read_chunk()?;
        }
        Ok(&self.buffer[self.start..self.end])
    }

    fn consume(&mut self, length: usize) {
        self.start += length;
    }
}

impl Read for UncachedFile {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let length = self.fill_buf()?.read(into)?;
        self.consume(length);
        Ok(length)
    }
}

/// The contents of a small file.
pub(crate) fn read(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    UncachedFile::open(path)?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

fn is_refusal(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        ErrorKind::InvalidInput | ErrorKind::Unsupported
    )
}

#[cfg(target_os = "linux")]
fn open_direct(path: &Path) -> io::Result<File> {
    use std::os::unix::fs::OpenOptionsExt;

    let mut options = File::options();
    options.read(true).custom_flags(libc::O_DIRECT).open(path)
}

#[cfg(not(target_os = "linux"))]
fn open_direct(_: &Path) -> io::Result<File> {
    Err(ErrorKind::Unsupported.into())
}

#[cfg(target_os = "linux")]
fn evict(file: &File) {
    use nix::fcntl::{PosixFadviseAdvice, posix_fadvise};

    // All of the file, because Linux keeps a folio that a range covers only in part.
    let _ = posix_fadvise(file, 0, 0, PosixFadviseAdvice::POSIX_FADV_DONTNEED);
}

#[cfg(not(target_os = "linux"))]
fn evict(_: &File) {}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_any_length_are_read_whole_in_both_ways() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        for length in [0, 24, ALIGNMENT, CHUNK_BYTES, CHUNK_BYTES + 1] {
            let bytes = Vec::from_iter((0..length).map(|at| (at % 251) as u8));
            std::fs::write(&path, &bytes).unwrap();
            assert!(read(&path).unwrap() == bytes, "{length}");

            let mut found = Vec::new();
            let evicted = UncachedFile::new(&path, File::open(&path).unwrap(), false);
            evicted.unwrap().read_to_end(&mut found).unwrap();
            assert!(found == bytes, "{length}");
        }
    }

    #[test]
    fn a_refused_alignment_is_not_an_error() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        std::fs::write(&path, [7; 3 * ALIGNMENT]).unwrap();
        let (mut file, mut found) = (UncachedFile::open(&path).unwrap(), Vec::new());
        file.offset = 1;
        file.read_to_end(&mut found).unwrap();
        assert_eq!(found, [7; 3 * ALIGNMENT - 1]);
    }
}
