//! A directory that is only read. Opening a log repairs it, so changes are accepted here and
//! forgotten.

use std::path::PathBuf;
use std::{fs, io};

use super::{File, Files};

#[derive(Clone)]
pub(crate) struct Untouched(pub(crate) PathBuf);

/// A file that is open for reading; `None` if its creation was only pretended.
pub(crate) struct UntouchedFile(Option<fs::File>);

impl Files for Untouched {
    type File = UntouchedFile;

    fn list(&self) -> io::Result<Vec<String>> {
        if !self.0.try_exists()? {
            return Ok(Vec::new());
        }
        fs::read_dir(&self.0)?
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn open(&self, name: &str) -> io::Result<UntouchedFile> {
        Ok(UntouchedFile(Some(fs::File::open(self.0.join(name))?)))
    }

    fn create(&self, _: &str) -> io::Result<UntouchedFile> {
        Ok(UntouchedFile(None))
    }

    fn rename(&self, _: &str, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn remove(&self, _: &str) -> io::Result<()> {
        Ok(())
    }

    fn sync_names(&self) -> io::Result<()> {
        Ok(())
    }
}

impl File for UntouchedFile {
    fn length(&self) -> io::Result<u64> {
        self.0.as_ref().map_or(Ok(0), File::length)
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        self.0.as_ref().map_or(Ok(Vec::new()), File::read_all)
    }

    fn write_at(&mut self, _: u64, _: &[u8]) -> io::Result<()> {
        Ok(())
    }

    fn sync(&mut self) -> io::Result<()> {
        Ok(())
    }
}
