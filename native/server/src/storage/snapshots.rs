//! Snapshots on disk, one file each. A snapshot is written part by part into a temporary file,
//! which gets its final name once it is synced. The log says which snapshot replaces its beginning.
//! `file` has the format of a file, which is named after its last entry:
//! `00000000000003e8-0000000000000002.snap` is the snapshot up to entry 1000 of term 2, both in
//! hexadecimal.

#[doc(hidden)]
pub mod file;

use std::fs;
use std::io::{self, BufRead, BufReader};
use std::path::Path;

use otterkeeper_node::base::id::LogId;
use otterkeeper_node::node::{SavePart, SnapshotImage};
use otterkeeper_node::raft::message::SnapshotMeta;

use self::file::{Encoder, Reader, SnapshotDamage};
use super::files::{File, Files, is_bad_block, patiently};
use super::identity::start_anew;

/// Name of a snapshot file that is not complete.
const RECEIVING: &str = "receiving.tmp";

/// The snapshots of one node.
pub struct Snapshots<F: Files> {
    files: F,
    open: Option<Unfinished<F::File>>,
}

/// A snapshot file that is being written.
struct Unfinished<F> {
    encoder: Encoder,
    file: F,
    /// Whether the file has data that is not synced.
    dirty: bool,
}

impl<F: Files> Snapshots<F> {
    /// Opens the snapshots in `files`. Deletes all files except the snapshot `in_force`, the one
    /// that the log names.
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
    /// If the file is missing or damaged. The message says what to do.
    pub fn load(&self, meta: &SnapshotMeta) -> Result<SnapshotImage, String> {
        let read = || {
            let bytes = self.files.open(&name_of(meta.last))?.read_all()?;
            reader(&bytes[..], meta)?.collect::<io::Result<_>>()
        };
        let parts = read().map_err(|error| explain(meta, &error))?;
        Ok(SnapshotImage {
            meta: meta.clone(),
            parts,
        })
    }

    /// Writes one part of a snapshot. With the last part the snapshot becomes durable and gets its
    /// final name.
    ///
    /// # Errors
    /// If the operating system reports an error.
    pub fn save(&mut self, part: &SavePart) -> io::Result<()> {
        let continues = |open: &Unfinished<F::File>| {
            open.encoder.meta == part.meta && open.encoder.parts == part.number
        };
        let mut open = match self.open.take().filter(continues) {
            Some(open) => open,
            None => self.begin(part)?,
        };
        let at = open.encoder.end;
        let bytes = open.encoder.part(&part.bytes, part.last);
        patiently(&self.files, || open.file.write_at(at, &bytes))?;
        open.dirty = true;
        if !part.last {
            self.open = Some(open);
            return Ok(());
        }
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

    /// Abandons the snapshot that is being written, and frees its space if the disk allows that.
    pub(crate) fn discard(&mut self) {
        self.open = None;
        let _ = self.files.remove(RECEIVING);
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
        Ok(Unfinished {
            encoder: Encoder::new(part.meta.clone()),
            file: patiently(&self.files, || self.files.create(RECEIVING))?,
            dirty: false,
        })
    }
}

/// A snapshot that is being read from its file.
pub(crate) type FileReader = Reader<BufReader<fs::File>>;

/// Opens a snapshot. It stays readable even if a running server replaces it.
pub(crate) fn open(folder: &Path, meta: &SnapshotMeta) -> io::Result<FileReader> {
    reader(
        BufReader::new(fs::File::open(folder.join(name_of(meta.last)))?),
        meta,
    )
}

pub(super) fn reader<R: BufRead>(from: R, meta: &SnapshotMeta) -> io::Result<Reader<R>> {
    let reader = Reader::open(from)?;
    if reader.meta != *meta {
        return Err(io::Error::other(SnapshotDamage::Foreign));
    }
    Ok(reader)
}

/// Tells the operator why the snapshot that the log names cannot be read.
pub(super) fn explain(meta: &SnapshotMeta, error: &io::Error) -> String {
    let name = name_of(meta.last);
    match SnapshotDamage::of(error) {
        None if is_bad_block(error) => {
            format!("the snapshot {name} is damaged ({error}): {}", start_anew())
        }
        None => format!("the snapshot {name}, which the log needs, cannot be read: {error}"),
        Some(SnapshotDamage::Version(_)) => format!("the snapshot {name} cannot be read: {error}"),
        Some(_) => format!("the snapshot {name} is damaged: {}", start_anew()),
    }
}

pub(crate) fn name_of(last: LogId) -> String {
    format!("{:016x}-{:016x}.snap", last.index.0, last.term.0)
}
