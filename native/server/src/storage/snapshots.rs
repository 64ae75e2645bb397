//! Snapshots on disk, one file each. A snapshot is written part by part into a temporary file, which gets its
//! final name once it is synced. The log says which snapshot replaces its beginning.
//! `file` has the format of a file, which is named after its last entry: `00000000000003e8-0000000000000002.snap` is the
//! snapshot up to entry 1000 of term 2, both in hexadecimal.

#[doc(hidden)]
pub mod file;

use std::io;
use std::path::Path;

use otterkeeper_node::base::id::LogId;
use otterkeeper_node::node::{SavePart, SnapshotImage};
use otterkeeper_node::raft::message::SnapshotMeta;

use self::file::{Flaw, MAGIC};
use super::files::{File, Files, patiently};
use super::identity::START_ANEW;

/// Name of a snapshot file that is not complete.
const RECEIVING: &str = "receiving.tmp";

/// The snapshots of one node.
pub struct Snapshots<F: Files> {
    files: F,
    open: Option<Unfinished<F::File>>,
}

/// A snapshot file that is being written.
struct Unfinished<F> {
    meta: SnapshotMeta,
    file: F,
    /// Offset of the next piece.
    end: u64,
    /// Number of parts written so far.
    parts: u32,
    /// Whether the file has data that is not synced.
    dirty: bool,
}

impl<F: Files> Snapshots<F> {
    /// Opens the snapshots in `files`. Deletes all files except the snapshot `in_force`, the one that the log
    /// names.
    ///
    /// # Errors
    /// If the files cannot be listed or deleted.
    pub fn open(files: F, in_force: Option<LogId>) -> io::Result<Self> {
        let wanted = in_force.map(name_of);
        for name in files.list()? {
            let stray = name.ends_with(".snap") && Some(&name) != wanted.as_ref();
            if stray || name == RECEIVING {
                files.remove(&name)?;
            }
        }
        Ok(Self { files, open: None })
    }

    /// Reads the snapshot that the log names.
    ///
    /// # Errors
    /// If the file is missing or damaged. The text says what to do.
    pub fn load(&self, meta: &SnapshotMeta) -> Result<SnapshotImage, String> {
        let name = name_of(meta.last);
        let bytes = (self.files.open(&name).and_then(|file| file.read_all())).map_err(|error| {
            format!("the snapshot {name}, which the log needs, cannot be read: {error}")
        })?;
        let damaged = || format!("the snapshot {name} is damaged: {START_ANEW}");
        match file::read(&bytes.into()) {
            Ok(image) if image.meta == *meta => Ok(image),
            Err(flaw @ Flaw::Version(_)) => {
                Err(format!("the snapshot {name} cannot be read: {flaw}"))
            }
            _ => Err(damaged()),
        }
    }

    /// Writes one part of a snapshot. With the last part the snapshot becomes durable and gets its final
    /// name.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn save(&mut self, part: &SavePart) -> io::Result<()> {
        let continues =
            |open: &Unfinished<F::File>| open.meta == part.meta && open.parts == part.number;
        let mut open = match self.open.take().filter(continues) {
            Some(open) => open,
            None => self.begin(part)?,
        };
        patiently(&self.files, || open.piece(&part.bytes))?;
        open.parts += 1;
        if !part.last {
            self.open = Some(open);
            return Ok(());
        }
        let count = open.parts.to_le_bytes();
        patiently(&self.files, || open.piece(&count))?;
        open.file.sync()?;
        self.files.rename(RECEIVING, &name_of(part.meta.last))?;
        patiently(&self.files, || self.files.sync_names())
    }

    /// Syncs the parts that have been written.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn sync(&mut self) -> io::Result<()> {
        match &mut self.open {
            Some(open) if open.dirty => {
                open.dirty = false;
                open.file.sync()
            }
            _ => Ok(()),
        }
    }

    /// Deletes all snapshots older than `last`, which the log names durably.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn in_force(&mut self, last: LogId) -> io::Result<()> {
        let name = name_of(last);
        for other in self.files.list()? {
            if other.ends_with(".snap") && other < name {
                self.files.remove(&other)?;
            }
        }
        Ok(())
    }

    fn begin(&self, part: &SavePart) -> io::Result<Unfinished<F::File>> {
        if part.number != 0 {
            return Err(io::Error::other("a snapshot chunk arrived out of order"));
        }
        let file = patiently(&self.files, || {
            let mut file = self.files.create(RECEIVING)?;
            file.write_at(0, MAGIC)?;
            Ok(file)
        })?;
        let end = MAGIC.len() as u64;
        let mut open = Unfinished {
            meta: part.meta.clone(),
            file,
            end,
            parts: 0,
            dirty: true,
        };
        let description = file::description(&part.meta);
        patiently(&self.files, || open.piece(&description))?;
        Ok(open)
    }
}

impl<F: File> Unfinished<F> {
    fn piece(&mut self, bytes: &[u8]) -> io::Result<()> {
        let piece = file::piece(self.end, bytes);
        self.file.write_at(self.end, &piece)?;
        self.end += piece.len() as u64;
        self.dirty = true;
        Ok(())
    }
}

/// Reads a snapshot from the folder of a running server. `None` if it is not there any more, or damaged.
pub(crate) fn read(folder: &Path, meta: &SnapshotMeta) -> Option<SnapshotImage> {
    let bytes = std::fs::read(folder.join(name_of(meta.last))).ok()?;
    let image = file::read(&bytes.into()).ok()?;
    (image.meta == *meta).then_some(image)
}

pub(crate) fn name_of(last: LogId) -> String {
    format!("{:016x}-{:016x}.snap", last.index.0, last.term.0)
}
