//! What only Linux has, each with what other systems get in its place. The server is built and tried on Linux;
//! `cargo xtask test --full` checks that it compiles for macOS.

#[cfg(windows)]
compile_error!(
    "Otterkeeper runs on Linux and macOS; on Windows, use the Windows Subsystem for Linux (WSL)"
);

pub(crate) mod arguments;
pub(crate) mod processes;

use core::time::Duration;
use std::ffi::CString;
use std::io;
use std::os::fd::RawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::process::Command;

/// Lets the other threads of this process go first. Only Linux tells threads apart; elsewhere nothing changes.
pub(crate) fn lower_priority() {
    #[cfg(target_os = "linux")]
    // SAFETY: the call changes the priority of the calling thread and touches no memory.
    unsafe {
        libc::setpriority(libc::PRIO_PROCESS, 0, 10);
    }
}

/// Makes a process of root continue as the owner of `path`, or of the nearest directory above it that exists, so that the
/// server can use the files that it creates there.
pub(crate) fn become_owner_of(path: &Path) -> io::Result<()> {
    let whole = std::path::absolute(path)?;
    let Some(nearest) = whole.ancestors().find_map(|path| path.metadata().ok()) else {
        return Ok(());
    };
    // SAFETY: the calls change the credentials of the process and touch no memory.
    let is_done = unsafe {
        libc::geteuid() != 0
            || nearest.uid() == 0
            || libc::setgroups(0, core::ptr::null()) == 0
                && libc::setgid(nearest.gid()) == 0
                && libc::setuid(nearest.uid()) == 0
    };
    is_done.then_some(()).ok_or_else(io::Error::last_os_error)
}

/// Bytes that are free for this process on the disk of `path`; `None` if the system does not say.
pub(crate) fn free_bytes(path: &Path) -> Option<u64> {
    let path = CString::new(path.as_os_str().as_bytes()).ok()?;
    // SAFETY: zeroes are a valid statvfs, and the call writes nothing else.
    let (outcome, room) = unsafe {
        let mut room: libc::statvfs = core::mem::zeroed();
        (libc::statvfs(path.as_ptr(), &raw mut room), room)
    };
    // The types of the fields differ between systems.
    #[allow(clippy::useless_conversion, clippy::unnecessary_cast)]
    (outcome == 0).then(|| (room.f_bavail as u64).saturating_mul(room.f_frsize as u64))
}

/// Lets the system close a connection whose other end takes nothing for this time. Elsewhere than on Linux, the connection
/// stays until the buffers of the system are full.
pub(crate) fn close_if_unread(socket: RawFd, limit: Duration) {
    #[cfg(target_os = "linux")]
    {
        let ms = libc::c_uint::try_from(limit.as_millis()).unwrap_or(libc::c_uint::MAX);
        let length = size_of_val(&ms) as libc::socklen_t;
        let (level, name) = (libc::IPPROTO_TCP, libc::TCP_USER_TIMEOUT);
        // SAFETY: the call reads `ms` only. An error means that this is no open TCP connection.
        unsafe { libc::setsockopt(socket, level, name, (&raw const ms).cast(), length) };
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (socket, limit);
}

/// Makes the system send `signal` to the process of `command` when the thread that starts it ends, even if this
/// process is killed. Only Linux can do so; elsewhere the process lives on after a kill.
pub(crate) fn end_with_parent(command: &mut Command, signal: i32) {
    #[cfg(target_os = "linux")]
    // SAFETY: prctl is a system call that touches no memory, and allowed between fork and exec.
    unsafe {
        use std::os::unix::process::CommandExt as _;
        command.pre_exec(move || match libc::prctl(libc::PR_SET_PDEATHSIG, signal) {
            0 => Ok(()),
            _ => Err(io::Error::last_os_error()),
        });
    }
    #[cfg(not(target_os = "linux"))]
    let _ = (command, signal);
}

/// What this process has used so far.
#[derive(Clone, Copy, PartialEq, Eq, Default, Debug)]
pub(crate) struct Usage {
    /// Processor time in milliseconds.
    pub(crate) cpu_ms: u64,
    /// Bytes of memory at present; `None` if the system does not say.
    pub(crate) memory_bytes: Option<u64>,
}

impl Usage {
    pub(crate) fn read() -> Self {
        // SAFETY: zeroes are a valid rusage, and the call writes nothing else. It cannot fail with these arguments.
        let used = unsafe {
            let mut used: libc::rusage = core::mem::zeroed();
            libc::getrusage(libc::RUSAGE_SELF, &raw mut used);
            used
        };
        // The types of the fields differ between systems.
        #[allow(clippy::unnecessary_cast)]
        let ms = |time: libc::timeval| time.tv_sec as u64 * 1_000 + time.tv_usec as u64 / 1_000;
        Self {
            cpu_ms: ms(used.ru_utime) + ms(used.ru_stime),
            memory_bytes: resident_bytes(),
        }
    }
}

/// Bytes of this process that are in memory. Only Linux tells them cheaply.
fn resident_bytes() -> Option<u64> {
    let text = std::fs::read_to_string("/proc/self/statm").ok()?;
    let pages: u64 = text.split(' ').nth(1)?.parse().ok()?;
    // SAFETY: the call touches no memory.
    let page = unsafe { libc::sysconf(libc::_SC_PAGESIZE) };
    Some(pages * u64::try_from(page).ok()?)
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
