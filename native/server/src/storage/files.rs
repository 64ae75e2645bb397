//! The file operations that the log and the snapshots need, in one flat directory. `Dir` implements
//! them for the operating system. Crash tests implement them with a disk that loses everything that
//! was not synced.

pub(crate) mod untouched;

use core::sync::atomic::{AtomicBool, Ordering};
use core::time::Duration;
use std::fs;
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::thread;

use crate::os::uncached;
use crate::telemetry::incidents::{Incident, note};

/// How often to retry an operation that lacked disk space or a file descriptor, with a pause before
/// each attempt.
const ATTEMPTS: u32 = 50;

/// A directory. Clones refer to the same directory.
pub trait Files: Clone + Send + 'static {
    /// An open file of the directory.
    type File: File;

    /// Names of all files in the directory.
    fn list(&self) -> io::Result<Vec<String>>;
    /// Opens a file for reading and writing.
    fn open(&self, name: &str) -> io::Result<Self::File>;
    /// Creates an empty file, or truncates an existing one.
    fn create(&self, name: &str) -> io::Result<Self::File>;
    /// Renames a file. A file that has the new name is replaced.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;
    /// Deletes a file.
    fn remove(&self, name: &str) -> io::Result<()>;
    /// Makes created, renamed and deleted names durable.
    fn sync_names(&self) -> io::Result<()>;
    /// The contents of a small file, from the device instead of a cache if that is possible.
    fn read_uncached(&self, name: &str) -> io::Result<Vec<u8>> {
        self.open(name)?.read_all()
    }
    /// Whether an operation that lacks disk space is retried until it succeeds, instead of for a
    /// few seconds.
    fn waits_for_room(&self) -> bool {
        false
    }
    /// Waits before retrying an operation that lacked disk space or a file descriptor.
    fn pause(&self) {
        thread::sleep(Duration::from_millis(100));
    }
}

/// An open file.
pub trait File: Send + 'static {
    /// Length of the file in bytes.
    fn length(&self) -> io::Result<u64>;
    /// The whole contents of the file.
    fn read_all(&self) -> io::Result<Vec<u8>>;
    /// Up to `length` bytes from the start of the file.
    fn read_start(&self, length: usize) -> io::Result<Vec<u8>> {
        let mut bytes = self.read_all()?;
        bytes.truncate(length);
        Ok(bytes)
    }
    /// Writes all of `bytes` at `offset`. The file grows if necessary.
    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()>;
    /// Makes all written data durable.
    fn sync(&mut self) -> io::Result<()>;
}

/// Retries `work` while the system lacks disk space or file descriptors. `work` must be safe to
/// restart.
pub(crate) fn patiently<F: Files, T>(
    files: &F,
    mut work: impl FnMut() -> io::Result<T>,
) -> io::Result<T> {
    let mut attempts = 0;
    loop {
        attempts += 1;
        let may_wait = attempts <= ATTEMPTS;
        match work() {
            Err(error) if is_full(&error) && (may_wait || files.waits_for_room()) => {
                note(Incident::DiskFull, || {
                    format!("the disk is full; waiting for free space ({error})")
                });
                files.pause();
            }
            Err(error) if lacks_descriptors(&error) && may_wait => files.pause(),
            outcome => return outcome,
        }
    }
}

/// Whether a running server's file operations wait indefinitely for disk space. Clones share the
/// flag.
#[derive(Clone, Default)]
pub struct WaitForSpace(Arc<AtomicBool>);

impl WaitForSpace {
    /// Sets whether they wait.
    pub(crate) fn set(&self, waits: bool) {
        self.0.store(waits, Ordering::Relaxed);
    }
}

/// Whether the disk or a quota is full.
pub(crate) fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}

/// Whether the device or the file system cannot deliver what it has stored.
pub(crate) fn is_bad_block(error: &io::Error) -> bool {
    matches!(
        error.raw_os_error(),
        Some(libc::EIO | libc::ENODATA | libc::EBADMSG | libc::EILSEQ)
    )
}

/// Whether this process or the system has too many open files.
pub(crate) fn lacks_descriptors(error: &io::Error) -> bool {
    matches!(error.raw_os_error(), Some(libc::EMFILE | libc::ENFILE))
}

/// Creates a directory for its owner only, and the missing ones above it, and makes their names
/// durable.
pub(crate) fn create_directory(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let above = match path.parent() {
        Some(above) if !above.as_os_str().is_empty() => above,
        _ => Path::new("."),
    };
    create_directory(above)?;
    fs::DirBuilder::new().mode(0o700).create(path)?;
    fs::File::open(above)?.sync_all()
}

/// Creates the missing ones of these folders in a directory, and syncs it once for all of them.
pub(crate) fn create_folders(path: &Path, names: &[&str]) -> io::Result<()> {
    let folders = names.iter().map(|name| path.join(name));
    let missing: Vec<_> = folders.filter(|folder| !folder.is_dir()).collect();
    if missing.is_empty() {
        return Ok(());
    }
    create_directory(path)?;
    for folder in missing {
        fs::DirBuilder::new().mode(0o700).create(folder)?;
    }
    fs::File::open(path)?.sync_all()
}

/// Creates an empty file that only its owner may read, or truncates an existing one.
pub(crate) fn create_file(path: &Path) -> io::Result<fs::File> {
    let mut options = fs::File::options();
    options.read(true).write(true).create(true).truncate(true);
    options.mode(0o600).open(path)
}

/// Reads a file, with zeroes in place of the blocks that the disk cannot read.
pub(super) fn read_around_errors(path: &Path) -> io::Result<Vec<u8>> {
    const BLOCK: usize = 4_096;
    let file = fs::File::open(path)?;
    let mut bytes = vec![0; usize::try_from(file.length()?).map_err(io::Error::other)?];
    for (block, offset) in bytes.chunks_mut(BLOCK).zip((0..).step_by(BLOCK)) {
        // The checksums will show what is missing.
        let _ = file.read_exact_at(block, offset);
    }
    Ok(bytes)
}

/// A directory of the operating system.
#[derive(Clone)]
pub struct Dir {
    path: PathBuf,
    wait_for_space: WaitForSpace,
}

impl Dir {
    /// Opens the directory at `path`, and creates it if it is absent.
    ///
    /// # Errors
    /// If the directory cannot be created.
    pub fn new(path: &Path) -> io::Result<Self> {
        create_directory(path)?;
        Ok(Self {
            path: path.to_owned(),
            wait_for_space: WaitForSpace::default(),
        })
    }

    /// The same directory, waiting for disk space according to this flag.
    pub(crate) fn waiting_for_space(mut self, wait_for_space: &WaitForSpace) -> Self {
        self.wait_for_space = wait_for_space.clone();
        self
    }
}

impl Files for Dir {
    type File = fs::File;

    fn waits_for_room(&self) -> bool {
        self.wait_for_space.0.load(Ordering::Relaxed)
    }

    fn list(&self) -> io::Result<Vec<String>> {
        fs::read_dir(&self.path)?
            .map(|entry| Ok(entry?.file_name().to_string_lossy().into_owned()))
            .collect()
    }

    fn open(&self, name: &str) -> io::Result<fs::File> {
        fs::File::options()
            .read(true)
            .write(true)
            .open(self.path.join(name))
    }

    fn read_uncached(&self, name: &str) -> io::Result<Vec<u8>> {
        uncached::read(&self.path.join(name))
    }

    fn create(&self, name: &str) -> io::Result<fs::File> {
        create_file(&self.path.join(name))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        fs::rename(self.path.join(from), self.path.join(to))
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        fs::remove_file(self.path.join(name))
    }

    fn sync_names(&self) -> io::Result<()> {
        fs::File::open(&self.path)?.sync_all()
    }
}

impl File for fs::File {
    fn length(&self) -> io::Result<u64> {
        Ok(self.metadata()?.len())
    }

    fn read_all(&self) -> io::Result<Vec<u8>> {
        self.read_start(usize::MAX)
    }

    fn read_start(&self, length: usize) -> io::Result<Vec<u8>> {
        let whole = usize::try_from(self.length()?).map_err(io::Error::other)?;
        let mut bytes = vec![0; length.min(whole)];
        self.read_exact_at(&mut bytes, 0)?;
        Ok(bytes)
    }

    fn write_at(&mut self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.write_all_at(bytes, offset)
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_data()
    }
}
