//! The operating system. Where only Linux has a feature, other systems get a substitute. The server
//! is built and tested on Linux; `cargo xtask test targets` checks that it compiles for macOS.

#[cfg(windows)]
compile_error!(
    "Otterkeeper runs on Linux and macOS; on Windows, use the Windows Subsystem for Linux (WSL)"
);

pub mod address;
pub mod atomic_file;
pub(crate) mod background;
pub(crate) mod clock;
pub(crate) mod memory;
pub mod open_files;
pub(crate) mod process;
pub mod quoting;
pub mod restart;
pub(crate) mod service_manager;
pub(crate) mod systemd;
pub mod text_file;
pub(crate) mod uncached;

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::sync::OnceLock;
use std::time::SystemTime;

use nix::sys::resource::{UsageWho, getrusage};
use nix::sys::statvfs::statvfs;
use nix::sys::time::{TimeVal, TimeValLike};
use nix::unistd::{geteuid, setgid, setuid};

/// Lowers this thread's priority. Only Linux has per-thread priorities; elsewhere this does
/// nothing.
pub(crate) fn lower_priority() {
    #[cfg(target_os = "linux")]
    let _ = rustix::process::setpriority_process(None, 10);
}

/// The IDs of a user and a group.
#[derive(Clone, Copy)]
pub(crate) struct Owner {
    pub(crate) user: u32,
    pub(crate) group: u32,
}

impl Owner {
    pub(crate) fn of(path: &Path) -> Option<Self> {
        let metadata = path.metadata().ok()?;
        Some(Self {
            user: metadata.uid(),
            group: metadata.gid(),
        })
    }
}

/// Makes a process that runs as root continue as the owner of `path`, or of the nearest directory
/// above it that exists, so that the server can use the files that it creates there.
pub fn become_owner_of(path: &Path) -> io::Result<()> {
    let whole = std::path::absolute(path)?;
    let Some(nearest) = whole.ancestors().find_map(|path| path.metadata().ok()) else {
        return Ok(());
    };
    if geteuid().is_root() && nearest.uid() != 0 {
        leave_groups()?;
        setgid(nearest.gid().into())?;
        setuid(nearest.uid().into())?;
    }
    Ok(())
}

fn leave_groups() -> nix::Result<()> {
    #[cfg(not(target_vendor = "apple"))]
    return nix::unistd::setgroups(&[]);
    #[cfg(target_vendor = "apple")]
    // SAFETY: the call reads no memory for an empty list. `nix` does not wrap it on macOS.
    return nix::errno::Errno::result(unsafe { libc::setgroups(0, core::ptr::null()) }).map(drop);
}

/// Whether both paths lead to one file or directory that exists.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    let inode = |path: &Path| {
        path.metadata()
            .ok()
            .map(|metadata| (metadata.dev(), metadata.ino()))
    };
    inode(one).is_some() && inode(one) == inode(other)
}

/// The context of an error in reading a file or a directory.
pub(crate) fn unreadable(path: &Path) -> String {
    format!("{} cannot be read", path.display())
}

/// Bytes that are free for this process on the disk of `path`; `None` if the system does not report
/// it.
pub(crate) fn free_bytes(path: &Path) -> Option<u64> {
    let disk = statvfs(path).ok()?;
    // The types of the fields differ between systems.
    #[allow(clippy::useless_conversion)]
    Some(u64::from(disk.blocks_available()).saturating_mul(disk.fragment_size().into()))
}

/// The time of the first call, which the server makes when it starts.
pub(crate) fn started() -> SystemTime {
    static STARTED: OnceLock<SystemTime> = OnceLock::new();
    *STARTED.get_or_init(SystemTime::now)
}

/// What this process has used so far.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Usage {
    /// Processor time in milliseconds.
    pub(crate) cpu_ms: u64,
    /// The current memory in bytes; `None` if the system does not report it.
    pub(crate) memory_bytes: Option<u64>,
}

impl Usage {
    pub(crate) fn read() -> Self {
        let ms = |time: TimeVal| time.num_milliseconds().cast_unsigned();
        let used = getrusage(UsageWho::RUSAGE_SELF);
        Self {
            cpu_ms: used.map_or(0, |used| ms(used.user_time()) + ms(used.system_time())),
            memory_bytes: resident_bytes(),
        }
    }
}

/// The resident memory of this process. Only Linux reports it cheaply.
fn resident_bytes() -> Option<u64> {
    #[cfg(target_os = "linux")]
    return Some(
        procfs::process::Process::myself()
            .ok()?
            .statm()
            .ok()?
            .resident
            * procfs::page_size(),
    );
    #[cfg(not(target_os = "linux"))]
    None
}

/// The controllers of a control group, which version 2 leaves empty, and its path.
type ControlGroup = (String, String);

/// The control groups of a process, or of this one.
fn control_groups(pid: Option<i32>) -> Option<Vec<ControlGroup>> {
    #[cfg(target_os = "linux")]
    {
        use procfs::process::Process;
        let groups = pid
            .map_or_else(Process::myself, Process::new)
            .ok()?
            .cgroups()
            .ok()?;
        let groups = groups.into_iter();
        Some(
            groups
                .map(|group| (group.controllers.join(","), group.pathname))
                .collect(),
        )
    }
    #[cfg(not(target_os = "linux"))]
    pid.and(None)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_process_has_used_something() {
        let block = vec![1_u8; 8 << 20];
        let used = Usage::read();
        let least = block.len() as u64;
        assert!(used.memory_bytes.is_none_or(|bytes| least < bytes));
    }
}
