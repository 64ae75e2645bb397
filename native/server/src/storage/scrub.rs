//! Rereads the files of a running member, slowly and from the disk itself.

use core::time::Duration;
use std::io::{self, BufReader, Read};
use std::path::Path;
use std::thread;

use otterkeeper_node::raft::message::SnapshotMeta;

use super::files::lacks_descriptors;
use super::snapshots;
use super::wal::SEGMENT_BYTES;
pub use super::wal::repair::{DamagedSegment, Extent, abandon_segment};
use crate::os::uncached::UncachedFile;

/// A pause after each chunk keeps the rate below 4 MiB/s.
const CHUNK_BYTES: usize = 256 << 10;
const PAUSE: Duration = Duration::from_micros(62_500);
/// The maximum unused space of a log: the rest of the current segment, and the spare one.
const UNUSED_CHUNKS: u32 = (2 * SEGMENT_BYTES / CHUNK_BYTES as u64) as u32;

struct SlowFile {
    file: UncachedFile,
    offset: u64,
    /// Where the unused space begins, and the pause from there on.
    used: u64,
    later_pause: Duration,
}

impl Read for SlowFile {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let length = self.file.read(buffer)?;
        let pause = if self.offset < self.used {
            PAUSE
        } else {
            self.later_pause
        };
        self.offset += length as u64;
        thread::sleep(pause * length as u32 / CHUNK_BYTES as u32);
        Ok(length)
    }
}

fn open(path: &Path, used: u64, later_pause: Duration) -> io::Result<(BufReader<SlowFile>, u64)> {
    let file = UncachedFile::open(path)?;
    let length = file.length();
    let slow = SlowFile {
        file,
        offset: 0,
        used,
        later_pause,
    };
    Ok((BufReader::with_capacity(CHUNK_BYTES, slow), length))
}

/// The damaged segments of the log. Its unused space would take 8 s even on an empty server and
/// defeat a shorter `interval` between passes, so it is read within that interval.
pub(crate) fn log(data: &Path, extent: &Extent, interval: Duration) -> Vec<DamagedSegment> {
    let later_pause = PAUSE.min(interval / UNUSED_CHUNKS);
    extent.scan(|name, used| open(&data.join("log").join(name), used, later_pause))
}

/// What is wrong with the file of a snapshot, if anything.
pub(crate) fn snapshot(data: &Path, meta: &SnapshotMeta) -> Option<String> {
    let name = format!("snapshots/{}", snapshots::name_of(meta.last));
    let verified = open(&data.join(&name), u64::MAX, PAUSE)
        .and_then(|(file, _)| snapshots::reader(file, meta)?.verify());
    let error = verified.err().filter(|error| !lacks_descriptors(error))?;
    Some(format!("{name} cannot be read ({error})"))
}
