//! A file that appears under its name only when it is complete and on the disk.

use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, fchown};
use std::path::{Path, PathBuf, absolute};

use tempfile::{Builder, TempPath};

/// The suffix of a file that is still being written.
pub(crate) const PARTIAL: &str = ".part";

/// Dropping it before [`Self::keep`] deletes what was written.
pub struct AtomicFile {
    pub file: File,
    partial: TempPath,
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
        let (Some(directory), Some(name)) = (path.parent(), path.file_name()) else {
            return Err(ErrorKind::IsADirectory.into());
        };
        let mut prefix = name.to_owned();
        prefix.push(".");
        let mut options = File::options();
        options.read(true).write(true).create_new(true).mode(0o600);
        // The name is random, so that a file left by a crash is never in the way.
        let (file, partial) = Builder::new()
            .prefix(&prefix)
            .suffix(PARTIAL)
            .make_in(directory, |partial| options.open(partial))?
            .into_parts();
        Ok(Self {
            file,
            partial,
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
        self.partial.persist(&self.path)?;
        match self.path.parent().map(File::open) {
            Some(Ok(directory)) => directory.sync_all(),
            // A write-only directory cannot be opened.
            _ => Ok(()),
        }
    }
}

fn refuse_existing(path: &Path) -> io::Result<()> {
    if path.exists() {
        Err(ErrorKind::AlreadyExists.into())
    } else {
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// In a container, every start has the same process ID.
    #[test]
    fn a_leftover_of_the_same_process_id_is_not_in_the_way() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("file");
        let leftover = AtomicFile::create(&path).unwrap();
        AtomicFile::create(&path).unwrap().keep().unwrap();
        drop(leftover);
        let left = fs::read_dir(&folder)
            .unwrap()
            .map(|entry| entry.unwrap().path());
        assert_eq!(Vec::from_iter(left), [path]);
    }
}
