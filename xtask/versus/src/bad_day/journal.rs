//! What happened in a row and when, to be read beside the members' logs.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, PipeWriter, Write};
use std::path::Path;
use std::sync::Arc;
use std::thread;
use std::time::UNIX_EPOCH;

use anyhow::Result;

#[derive(Clone)]
pub(super) struct Journal(Arc<File>);

impl Journal {
    pub(super) fn create(folder: &Path) -> Result<Self> {
        fs::create_dir_all(folder)?;
        Ok(Self(Arc::new(File::create(folder.join("journal.log"))?)))
    }

    /// Adds a line with the time of day in UTC.
    pub(super) fn note(&self, event: &str) {
        let now = UNIX_EPOCH.elapsed().unwrap_or_default();
        let (seconds, ms) = (now.as_secs(), now.subsec_millis());
        let (hour, minute, second) = (seconds / 3_600 % 24, seconds / 60 % 60, seconds % 60);
        let line = format!("{hour:02}:{minute:02}:{second:02}.{ms:03} {event}\n");
        // The measurement is valid without its journal.
        let _ = (&*self.0).write_all(line.as_bytes());
    }

    /// A pipe whose lines are added under this name.
    pub(super) fn pipe(&self, name: &'static str) -> Result<PipeWriter> {
        let (reader, writer) = io::pipe()?;
        let journal = self.clone();
        thread::spawn(move || {
            for line in BufReader::new(reader).lines().map_while(Result::ok) {
                journal.note(&format!("{name}: {line}"));
            }
        });
        Ok(writer)
    }
}
