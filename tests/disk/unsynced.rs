//! Records the old contents under each `pwrite` until its file is synced, so that the nemesis can
//! put them back as a power cut would.
//!
//! Each file has a journal that is named after its inode. A record is the write's offset, its
//! length and the number of old bytes, each as eight bytes in little endian, and then those bytes.
//! The rest of the write extended the file.

use std::fs::{self, File};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::PathBuf;
use std::sync::LazyLock;

use libc::c_int;

static FOLDER: LazyLock<Option<PathBuf>> =
    LazyLock::new(|| std::env::var_os("OTTERKEEPER_UNSYNCED").map(PathBuf::from));

/// Opens a file again, for reading, and names its journal.
fn journal_of(file: c_int) -> Option<(File, PathBuf)> {
    let folder = FOLDER.as_ref()?;
    let file = File::open(format!("/proc/self/fd/{file}")).ok()?;
    let journal = folder.join(file.metadata().ok()?.ino().to_string());
    Some((file, journal))
}

pub(crate) fn note(file: c_int, offset: u64, length: usize) -> Option<()> {
    let (file, journal) = journal_of(file)?;
    let mut old = vec![0; length];
    let known = file.read_at(&mut old, offset).ok()?;
    let head = [offset, length as u64, known as u64].map(u64::to_le_bytes);
    let record = [head.as_flattened(), &old[..known]].concat();
    let journal = File::options()
        .append(true)
        .create(true)
        .open(journal)
        .ok()?;
    // SAFETY: the record has this length. `write` itself would meet the disk's faults.
    unsafe {
        libc::syscall(
            libc::SYS_write,
            journal.as_raw_fd(),
            record.as_ptr(),
            record.len(),
        )
    };
    Some(())
}

pub(crate) fn forget(file: c_int) {
    if let Some((_, journal)) = journal_of(file) {
        // There is none if nothing was written.
        let _ = fs::remove_file(journal);
    }
}
