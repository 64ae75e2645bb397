//! A disk with faults, for servers under test on Linux. A process that `LD_PRELOAD` gives this
//! library calls the functions here instead of those of the C library. The file that
//! `OTTERKEEPER_DISK` names says what its disk does meanwhile: `slow 50` for syncs that take 50 ms
//! longer, `hung` for syncs that wait until the file changes, `hung-data` for the same with
//! `fdatasync` only, `full`, or `fails`; anything else means a healthy disk.
#![cfg(target_os = "linux")]

use core::time::Duration;
use std::fs::read_to_string;

use libc::{c_int, c_long, c_void, off64_t, size_t, ssize_t};

/// What the disk does with a call: nothing, or an error of this number.
type Fault = Result<(), c_int>;

fn state() -> String {
    let file = std::env::var_os("OTTERKEEPER_DISK");
    file.and_then(|file| read_to_string(file).ok())
        .unwrap_or_default()
}

fn while_writing() -> Fault {
    match state().trim() {
        "full" => Err(libc::ENOSPC),
        "fails" => Err(libc::EIO),
        _ => Ok(()),
    }
}

fn while_syncing() -> Fault {
    while state().trim() == "hung" {
        std::thread::sleep(Duration::from_millis(10));
    }
    let state = state();
    if let Some(ms) = state.trim().strip_prefix("slow ") {
        std::thread::sleep(Duration::from_millis(ms.parse().unwrap_or(0)));
    }
    match state.trim() {
        "fails" => Err(libc::EIO),
        _ => Ok(()),
    }
}

/// Does the call unless the disk has a fault.
fn answer(fault: Fault, call: impl FnOnce() -> c_long) -> c_long {
    let Err(number) = fault else {
        return call();
    };
    // SAFETY: each thread has its own place for the number of its last error.
    unsafe { *libc::__errno_location() = number };
    -1
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fsync(file: c_int) -> c_int {
    // SAFETY: the kernel checks the number of the file.
    answer(while_syncing(), || unsafe {
        libc::syscall(libc::SYS_fsync, file)
    }) as c_int
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn fdatasync(file: c_int) -> c_int {
    while state().trim() == "hung-data" {
        std::thread::sleep(Duration::from_millis(10));
    }
    // SAFETY: the kernel checks the number of the file.
    answer(while_syncing(), || unsafe {
        libc::syscall(libc::SYS_fdatasync, file)
    }) as c_int
}

/// Sockets and pipes have no disk.
fn is_on_disk(file: c_int) -> bool {
    // SAFETY: zeroes are a valid description, and the call writes nothing else.
    let kind = unsafe {
        let mut described: libc::stat = core::mem::zeroed();
        libc::fstat(file, &raw mut described);
        described.st_mode & libc::S_IFMT
    };
    kind == libc::S_IFREG
}

/// # Safety
/// As for the function of this name in the C library.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn write(file: c_int, bytes: *const c_void, count: size_t) -> ssize_t {
    let fault = if is_on_disk(file) {
        while_writing()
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
    // SAFETY: the caller vouches for `count` bytes, as it does to the C library.
    answer(while_writing(), || unsafe {
        libc::syscall(libc::SYS_pwrite64, file, bytes, count, offset)
    }) as ssize_t
}
