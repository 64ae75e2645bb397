//! A disk with faults, for servers under test on Linux. A process that `LD_PRELOAD` gives this
//! library calls the functions here instead of those of the C library. The file that
//! `OTTERKEEPER_DISK` names says what its disk does meanwhile: `slow 50` for syncs that take 50 ms
//! longer, `slow-all 50` for reads of files that do so too, `hung` for syncs that wait until the
//! file changes, `hung-data` for the same with `fdatasync` only, `lies` for syncs that do nothing,
//! `full`, `fails`, `fails-in NAME...` for writes that fail in folders with these names, or
//! `bad-block INODE OFFSET` for a byte that `pread` cannot read. Anything else is a healthy disk.
//!
//! With `OTTERKEEPER_UNSYNCED`, that folder records what a power cut could lose (`unsynced`). With
//! `OTTERKEEPER_BLOCKING_CALLS`, that file records the node's own file calls (`blocking`).
//! `OTTERKEEPER_SYNC_US` adds a fixed latency to each sync, and costs a benchmark nothing else.
#![cfg(target_os = "linux")]

mod blocking;
mod unsynced;

use core::cell::Cell;
use core::ops::Range;
use core::time::Duration;
use std::env;
use std::ffi::OsString;
use std::fs::{read_link, read_to_string};
use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::thread::sleep;

use libc::{c_int, c_long, c_void, off64_t, size_t, ssize_t};

/// The injected result of a call: success, or this errno.
type Fault = Result<(), c_int>;

static SWITCH: LazyLock<Option<OsString>> = LazyLock::new(|| env::var_os("OTTERKEEPER_DISK"));
static LATENCY: LazyLock<Duration> = LazyLock::new(|| {
    let us = env::var("OTTERKEEPER_SYNC_US").map_or(0, |us| us.parse().unwrap_or(0));
    Duration::from_micros(us)
});

thread_local! {
    /// Whether this thread is in a file call that the library makes for itself.
    static IS_OWN_CALL: Cell<bool> = const { Cell::new(false) };
}

/// The library's own file calls are intercepted here too, and must not get faults.
fn own_calls<T>(calls: impl FnOnce() -> T) -> T {
    let before = IS_OWN_CALL.replace(true);
    let result = calls();
    IS_OWN_CALL.set(before);
    result
}

fn state() -> String {
    let file = SWITCH.as_ref();
    file.and_then(|file| own_calls(|| read_to_string(file).ok()))
        .unwrap_or_default()
}

/// The delay that the disk's state gives after this prefix, in milliseconds.
fn delay(state: &str, prefix: &str) -> Option<Duration> {
    let ms = state.trim().strip_prefix(prefix)?.parse().ok()?;
    Some(Duration::from_millis(ms))
}

fn path_of(file: c_int) -> PathBuf {
    read_link(format!("/proc/self/fd/{file}")).unwrap_or_default()
}

fn is_of_kernel(path: &Path) -> bool {
    let folders = ["/proc", "/sys", "/dev/urandom", "/dev/null"];
    folders.iter().any(|folder| path.starts_with(folder))
}

fn before_reading(file: c_int) {
    blocking::note_file("read", file);
    if SWITCH.is_some()
        && !IS_OWN_CALL.get()
        && is_on_disk(file)
        && let Some(delay) = delay(&state(), "slow-all ")
        && !is_of_kernel(&path_of(file))
    {
        sleep(delay);
    }
}

fn while_writing(file: c_int) -> Fault {
    let is_in = |folders: &str| {
        let path = path_of(file);
        let parent = path.parent().unwrap_or(&path);
        folders.split(' ').any(|folder| parent.ends_with(folder))
    };
    match state().trim() {
        "full" => Err(libc::ENOSPC),
        "fails" => Err(libc::EIO),
        state if state.strip_prefix("fails-in ").is_some_and(is_in) => Err(libc::EIO),
        _ => Ok(()),
    }
}

fn while_reading(file: c_int, bytes: Range<u64>) -> Fault {
    let state = state();
    let block = state.trim().strip_prefix("bad-block ");
    match block.and_then(|block| block.split_once(' ')) {
        Some((inode, offset))
            if inode.parse() == Ok(describe(file).st_ino)
                && offset
                    .parse::<u64>()
                    .is_ok_and(|offset| bytes.contains(&offset)) =>
        {
            Err(libc::EIO)
        }
        _ => Ok(()),
    }
}

/// Syncs a file with this system call, which hangs in these states.
fn sync(call: c_long, file: c_int, hangs_in: &[&str]) -> c_int {
    blocking::note_file("sync", file);
    while hangs_in.contains(&state().trim()) {
        sleep(Duration::from_millis(10));
    }
    let now = state();
    let slow = delay(&now, "slow ").or_else(|| delay(&now, "slow-all "));
    sleep(*LATENCY + slow.unwrap_or_default());
    match state().trim() {
        "fails" => answer(Err(libc::EIO), || 0) as c_int,
        "lies" => 0,
        _ => {
            unsynced::forget(file);
            // SAFETY: the kernel validates the file descriptor.
            unsafe { libc::syscall(call, file) as c_int }
        }
    }
}

/// Does the call unless the disk has a fault.
fn answer(fault: Fault, call: impl FnOnce() -> c_long) -> c_long {
    let Err(number) = fault else {
        return call();
    };
    // SAFETY: errno is thread-local.
    unsafe { *libc::__errno_location() = number };
    -1
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fsync(file: c_int) -> c_int {
    sync(libc::SYS_fsync, file, &["hung"])
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fdatasync(file: c_int) -> c_int {
    sync(libc::SYS_fdatasync, file, &["hung", "hung-data"])
}

fn describe(file: c_int) -> libc::stat {
    // SAFETY: zeroes are a valid description, and the call writes nothing else.
    unsafe {
        let mut described: libc::stat = core::mem::zeroed();
        libc::fstat(file, &raw mut described);
        described
    }
}

/// Sockets and pipes have no disk.
fn is_on_disk(file: c_int) -> bool {
    describe(file).st_mode & libc::S_IFMT == libc::S_IFREG
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn write(file: c_int, bytes: *const c_void, count: size_t) -> ssize_t {
    blocking::note_file("write", file);
    let fault = if SWITCH.is_some() && !IS_OWN_CALL.get() && is_on_disk(file) {
        while_writing(file)
    } else {
        Ok(())
    };
    // SAFETY: the caller vouches for `count` bytes, as it does to the C library.
    answer(fault, || unsafe {
        libc::syscall(libc::SYS_write, file, bytes, count)
    }) as ssize_t
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn pwrite64(
    file: c_int,
    bytes: *const c_void,
    count: size_t,
    offset: off64_t,
) -> ssize_t {
    blocking::note_file("write", file);
    answer(while_writing(file), || {
        own_calls(|| unsynced::note(file, offset.cast_unsigned(), count));
        // SAFETY: the caller vouches for `count` bytes, as it does to the C library.
        unsafe { libc::syscall(libc::SYS_pwrite64, file, bytes, count, offset) }
    }) as ssize_t
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn pread64(
    file: c_int,
    bytes: *mut c_void,
    count: size_t,
    offset: off64_t,
) -> ssize_t {
    before_reading(file);
    let start = offset.cast_unsigned();
    let fault = while_reading(file, start..start.saturating_add(count as u64));
    // SAFETY: the caller vouches for `count` bytes, as it does to the C library.
    answer(fault, || unsafe {
        libc::syscall(libc::SYS_pread64, file, bytes, count, offset)
    }) as ssize_t
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn read(file: c_int, bytes: *mut c_void, count: size_t) -> ssize_t {
    before_reading(file);
    // SAFETY: the caller vouches for `count` bytes, as it does to the C library.
    unsafe { libc::syscall(libc::SYS_read, file, bytes, count) as ssize_t }
}
