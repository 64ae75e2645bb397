//! Rereads the files of a running member, slowly and from the disk itself.

use core::ops::Range;
use core::time::Duration;
use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;
use std::thread;

use otterkeeper_node::raft::message::SnapshotMeta;

use super::files::lacks_descriptors;
use super::snapshots;
pub use super::wal::repair::{DamagedSegment, Extent, abandon_segment};
use crate::os;

/// A pause after each chunk keeps the rate below 4 MiB/s.
const CHUNK_BYTES: usize = 256 << 10;
const PAUSE: Duration = Duration::from_micros(62_500);
/// The cache is emptied a window at a time, so that a restart still finds most of a file there.
const WINDOW_BYTES: u64 = 4 << 20;

struct SlowFile {
    file: File,
    offset: u64,
    /// What has yet to be evicted. Beyond it the log still writes, which needs those pages cached.
    cached: Range<u64>,
}

impl Read for SlowFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let wanted = buffer.len().min(CHUNK_BYTES);
        if self.offset + wanted as u64 > self.cached.start && !self.cached.is_empty() {
            let end = self.cached.end.min(self.cached.start + WINDOW_BYTES);
            os::evict_from_cache(&self.file, self.cached.start..end);
            self.cached.start = end;
        }
        let length = self.file.read(&mut buffer[..wanted])?;
        self.offset += length as u64;
        thread::sleep(PAUSE * length as u32 / CHUNK_BYTES as u32);
        Ok(length)
    }
}

fn open(path: &Path, end: u64) -> io::Result<(BufReader<SlowFile>, u64)> {
    let file = File::open(path)?;
    let length = file.metadata()?.len();
    let slow = SlowFile {
        file,
        offset: 0,
        cached: 0..end.min(length),
    };
    Ok((BufReader::with_capacity(CHUNK_BYTES, slow), length))
}

pub(crate) fn log(data: &Path, extent: &Extent) -> Option<DamagedSegment> {
    extent.scan(|name, end| open(&data.join("log").join(name), end))
}

/// What is wrong with the file of a snapshot, if anything.
pub(crate) fn snapshot(data: &Path, meta: &SnapshotMeta) -> Option<String> {
    let name = format!("snapshots/{}", snapshots::name_of(meta.last));
    let verified = open(&data.join(&name), u64::MAX)
        .and_then(|(file, _)| snapshots::reader(file, meta)?.verify());
    let error = verified.err().filter(|error| !lacks_descriptors(error))?;
    Some(format!("{name} cannot be read ({error})"))
}
