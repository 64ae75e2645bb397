//! Measures how many times per second the disk makes 512 bytes durable. No server on this disk can
//! make more durable writes, unless it combines them.

use core::time::Duration;
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::Instant;

use hdrhistogram::Histogram;

use super::histogram;

const BLOCK_BYTES: usize = 512;
/// Length of the file, which is filled beforehand like the segments of the log.
const FILE_BYTES: usize = 16 << 20;

/// Writes 512 bytes and syncs them repeatedly, in a temporary file in `directory`. Returns the
/// rate, and the latencies in ns.
pub(super) fn run(directory: &Path, span: Duration) -> io::Result<(f64, Histogram<u64>)> {
    let file = tempfile::tempfile_in(directory)?;
    file.write_all_at(&vec![0; FILE_BYTES], 0)?;
    file.sync_all()?;
    let block = [0x5a; BLOCK_BYTES];
    let mut latencies = histogram::latencies();
    let start = Instant::now();
    let mut before = start;
    for at in (0..FILE_BYTES).step_by(BLOCK_BYTES).cycle() {
        file.write_all_at(&block, at as u64)?;
        file.sync_data()?;
        let now = Instant::now();
        latencies.saturating_record((now - before).as_nanos() as u64);
        before = now;
        if span <= now - start {
            break;
        }
    }
    Ok((
        latencies.len() as f64 / (before - start).as_secs_f64(),
        latencies,
    ))
}
