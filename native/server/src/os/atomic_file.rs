//! A file that appears under its name only when it is complete and on the disk.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf, absolute};

/// The ending of a file that is still being written.
pub(crate) const PARTIAL: &str = ".part";

/// Dropping it before [`Self::keep`] deletes what was written.
pub struct AtomicFile {
    pub file: File,
    partial: PathBuf,
    path: PathBuf,
    replaces: bool,
}

impl AtomicFile {
    /// Begins a file that only its owner may read. It must not exist yet.
    pub fn create(path: &Path) -> io::Result<Self> {
        refuse_existing(path)?;
        Self::begin(absolute(path)?, false)
    }

    /// Begins the replacement of a file, with the same owner and mode. A symbolic link is followed.
    pub fn replace(path: &Path) -> io::Result<Self> {
        let old = fs::metadata(path)?;
        let new = Self::begin(path.canonicalize()?, true)?;
        fchown(&new.file, Some(old.uid()), Some(old.gid()))?;
        new.file.set_permissions(old.permissions())?;
        Ok(new)
    }

    fn begin(path: PathBuf, replaces: bool) -> io::Result<Self> {
        let mut partial = path.clone().into_os_string();
        partial.push(format!(".{}{PARTIAL}", std::process::id()));
        let mut options = File::options();
        options.read(true).write(true).create_new(true).mode(0o600);
        Ok(Self {
            file: options.open(&partial)?,
            partial: partial.into(),
            path,
            replaces,
        })
    }

    /// Makes the file durable, and gives it its name.
    pub fn keep(self) -> io::Result<()> {
        self.file.sync_all()?;
        if !self.replaces {
            refuse_existing(&self.path)?;
        }
        fs::rename(&self.partial, &self.path)?;
        match self.path.parent().map(File::open) {
            Some(Ok(directory)) => directory.sync_all(),
            // A drop directory can be written but not opened.
            _ => Ok(()),
        }
    }
}

fn refuse_existing(path: &Path) -> io::Result<()> {
    match path.exists() {
        true => Err(ErrorKind::AlreadyExists.into()),
        false => Ok(()),
    }
}

impl Drop for AtomicFile {
    fn drop(&mut self) {
        // After `keep` there is no such file.
        let _ = fs::remove_file(&self.partial);
    }
}
