//! The pid file. A running server holds an exclusive lock on it, which proves that the pid is still
//! that server's.

use std::fs::{self, File, TryLockError};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::Path;

use nix::errno::Errno;
use nix::sys::signal::kill;
use nix::unistd::Pid;

pub(super) struct PidFile(File);

/// The process that a pid file names.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    /// A server that `start` has started.
    Server(i32),
    /// A server whose pid is about to be written.
    Starting,
    /// A ZooKeeper, or a process that cannot be distinguished from one.
    ZooKeeper(i32),
    /// The process has ended, even if another one has its pid now.
    Nobody,
}

impl PidFile {
    pub(super) fn open(path: &Path) -> io::Result<Self> {
        File::open(path).map(Self)
    }

    /// Opens the file for `claim`, and leaves its content as it is.
    pub(super) fn create(path: &Path) -> io::Result<Self> {
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        let mut options = File::options();
        options.read(true).write(true).create(true).truncate(false);
        options.open(path).map(Self)
    }

    /// Unless a server runs, this takes a shared lock, so that none can claim the file meanwhile.
    pub(super) fn owner(&self) -> io::Result<Owner> {
        let is_held = match self.0.try_lock_shared() {
            Ok(()) => false,
            Err(TryLockError::WouldBlock) => true,
            Err(TryLockError::Error(error)) => return Err(error),
        };
        let mut text = [0; 32];
        let length = self.0.read_at(&mut text, 0)?;
        let pid = String::from_utf8_lossy(&text[..length]).trim().parse().ok();
        // To `kill`, zero and negative numbers mean process groups.
        Ok(match pid.filter(|pid| 0 < *pid) {
            Some(pid) if is_held => Owner::Server(pid),
            None if is_held => Owner::Starting,
            Some(pid) if may_be_zookeeper(pid) => Owner::ZooKeeper(pid),
            _ => Owner::Nobody,
        })
    }

    /// Takes a file that nobody owns. The lock lasts as long as any process has the returned file
    /// open.
    pub(super) fn claim(&self) -> io::Result<File> {
        // The old pid must be gone before the lock vouches for the content.
        self.0.set_len(0)?;
        self.0.unlock()?;
        self.0.try_lock()?;
        self.0.try_clone()
    }

    pub(super) fn write(&self, pid: u32) -> io::Result<()> {
        self.0.write_all_at(pid.to_string().as_bytes(), 0)
    }
}

fn may_be_zookeeper(pid: i32) -> bool {
    match fs::read(format!("/proc/{pid}/cmdline")) {
        Ok(words) => String::from_utf8_lossy(&words).contains("org.apache.zookeeper."),
        // Without a signal, this only asks whether the process exists.
        Err(_) => matches!(kill(Pid::from_raw(pid), None), Ok(()) | Err(Errno::EPERM)),
    }
}
