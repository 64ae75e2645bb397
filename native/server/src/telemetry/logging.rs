//! The log of a server, on standard error. A thread of its own writes the lines, so that a full
//! disk, a closed pipe or a reader that hangs only loses lines, which are counted, and neither
//! terminates nor blocks the server.
//!
//! `tracing-appender` does the same, but prints to standard output when its thread hangs at the end
//! of the process. That output usually leads to the same reader.

use core::sync::atomic::{AtomicU64, Ordering};
use core::time::Duration;
use std::backtrace::{Backtrace, BacktraceStatus};
use std::io::{self, Write};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, OnceLock};
use std::thread;
use std::time::Instant;

use tracing::Level;
use tracing_subscriber::filter::Targets;
use tracing_subscriber::prelude::*;
use tracing_subscriber::{Registry, fmt, reload};

/// The prefix of the names of all of Otterkeeper's crates, and so of their log targets.
const OWN_TARGETS: &str = "otterkeeper";
/// The most bytes that wait to be written. Further lines are lost.
const WAITING_BYTES: u64 = 2 << 20;
/// How long the exiting process waits for the last lines to be written.
const LAST_LINES_LIMIT: Duration = Duration::from_secs(1);

/// The writer of this process.
static WRITER: OnceLock<LineWriter> = OnceLock::new();
static FILTER: OnceLock<reload::Handle<Targets, Registry>> = OnceLock::new();

/// Starts the log of this process, panics included. The last lines are written when the returned
/// value is dropped.
pub(crate) fn start(level: Level, json: bool, colours: bool) -> io::Result<LastLines> {
    let writer = LineWriter::start(io::stderr())?;
    // There is one log in a process, so this is the first call.
    let writer = WRITER.get_or_init(|| writer);
    let lines = fmt::layer()
        .with_writer(|| writer.clone())
        .with_target(false);
    let (filter, handle) = reload::Layer::new(own_targets(level));
    FILTER.get_or_init(|| handle);
    let filtered = tracing_subscriber::registry().with(filter);
    if json {
        filtered.with(lines.json().flatten_event(true)).init();
    } else {
        filtered.with(lines.with_ansi(colours)).init();
    }
    // The standard library's hook would wait for standard error.
    std::panic::set_hook(Box::new(|panic| {
        let backtrace = Backtrace::capture();
        match backtrace.status() {
            BacktraceStatus::Captured => tracing::error!("{panic}\n{backtrace}"),
            _ => tracing::error!("{panic}"),
        }
    }));
    Ok(LastLines(writer.clone()))
}

/// Changes the minimum level that is logged.
pub(crate) fn set_level(level: Level) {
    if let Some(filter) = FILTER.get() {
        // This fails only if the log has ended.
        let _ = filter.reload(own_targets(level));
    }
}

/// Restricts the log to our own crates. Libraries log what passes through them, such as whole
/// WebSocket frames with passwords and data.
fn own_targets(level: Level) -> Targets {
    Targets::new().with_target(OWN_TARGETS, level)
}

/// Lines that could not be written since the start of the process.
pub(crate) fn lost_lines() -> u64 {
    WRITER.get().map_or(0, LineWriter::lost)
}

/// Waits for the last lines of the log when it is dropped, but not longer than a second.
pub(crate) struct LastLines(LineWriter);

impl Drop for LastLines {
    fn drop(&mut self) {
        self.0.wait_for_last_lines();
    }
}

/// The handle to the writer thread. It accepts one whole line at a time, and never blocks.
#[derive(Clone)]
pub struct LineWriter {
    lines: Sender<Vec<u8>>,
    limit_bytes: u64,
    counts: Arc<Counts>,
}

#[derive(Default)]
struct Counts {
    waiting_bytes: AtomicU64,
    lost: AtomicU64,
}

impl LineWriter {
    /// Starts the thread.
    ///
    /// # Errors
    /// If the system refuses another thread.
    pub fn start(out: impl Write + Send + 'static) -> io::Result<Self> {
        Self::with_limit(out, WAITING_BYTES)
    }

    pub(super) fn with_limit(
        out: impl Write + Send + 'static,
        limit_bytes: u64,
    ) -> io::Result<Self> {
        let (lines, queue) = channel();
        let counts = Arc::<Counts>::default();
        let shared = Arc::clone(&counts);
        thread::Builder::new()
            .name("logging".into())
            .spawn(move || write_lines(out, &queue, &shared))?;
        Ok(Self {
            lines,
            limit_bytes,
            counts,
        })
    }

    /// Waits until all lines are written, but not longer than a second.
    pub fn wait_for_last_lines(&self) {
        let until = Instant::now() + LAST_LINES_LIMIT;
        while self.counts.waiting_bytes.load(Ordering::Acquire) != 0 && Instant::now() < until {
            thread::sleep(Duration::from_millis(1));
        }
    }

    /// Lines that could not be written.
    pub(crate) fn lost(&self) -> u64 {
        self.counts.lost.load(Ordering::Relaxed)
    }
}

impl Write for LineWriter {
    fn write(&mut self, line: &[u8]) -> io::Result<usize> {
        let (waiting, length) = (&self.counts.waiting_bytes, line.len() as u64);
        let is_full = waiting.fetch_add(length, Ordering::AcqRel) >= self.limit_bytes;
        if is_full || self.lines.send(line.to_vec()).is_err() {
            waiting.fetch_sub(length, Ordering::AcqRel);
            self.counts.lost.fetch_add(1, Ordering::Relaxed);
        }
        Ok(line.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Writes lines for as long as the process lives. After a gap it says how many are missing.
fn write_lines(mut out: impl Write, queue: &Receiver<Vec<u8>>, counts: &Counts) {
    let mut reported = 0;
    for line in queue {
        let written = out.write_all(&line).is_ok();
        counts
            .waiting_bytes
            .fetch_sub(line.len() as u64, Ordering::AcqRel);
        if !written {
            counts.lost.fetch_add(1, Ordering::Relaxed);
            continue;
        }
        let lost = counts.lost.load(Ordering::Relaxed);
        if reported < lost {
            tracing::warn!(
                lines = lost - reported,
                "log lines were dropped because they could not be written in time"
            );
            reported = lost;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A test sink that accepts one line for each permit that it receives.
    struct Reader(Receiver<io::Result<()>>);

    impl Write for Reader {
        fn write(&mut self, line: &[u8]) -> io::Result<usize> {
            self.0.recv().map_err(io::Error::other)??;
            Ok(line.len())
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn a_reader_that_hangs_or_fails_costs_only_lines() {
        const WAITING_LINES: u64 = 100;
        let (permissions, reader) = channel();
        let mut writer = LineWriter::with_limit(Reader(reader), 7 * WAITING_LINES).unwrap();
        for _ in 0..WAITING_LINES + 10 {
            writer.write_all(b"a line\n").unwrap();
        }
        let lost = |writer: &LineWriter| writer.counts.lost.load(Ordering::Relaxed);
        assert_eq!(lost(&writer), 10);
        let before = lost(&writer);
        permissions
            .send(Err(io::ErrorKind::StorageFull.into()))
            .unwrap();
        for _ in 1..WAITING_LINES {
            permissions.send(Ok(())).unwrap();
        }
        drop(LastLines(writer.clone()));
        assert_eq!(lost(&writer), before + 1);
        // With a reader that hangs, the end waits for a second.
        writer.write_all(b"the last words\n").unwrap();
        writer.write_all(b"more of them\n").unwrap();
        drop(LastLines(writer));
    }
}
