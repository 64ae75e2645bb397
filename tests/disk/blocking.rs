//! Records the file calls of a thread that also polls sockets, as the node's does. While such a
//! call waits for the disk, no heartbeat is sent.
//!
//! `OTTERKEEPER_BLOCKING_CALLS` names the file. A thread adds the line `epoll_wait` when it first
//! polls, and then one for each call, with its path. The kernel's own files need no disk.

use core::cell::Cell;
use core::ffi::CStr;
use std::ffi::{OsStr, OsString};
use std::fs::File;
use std::io::Write;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};
use std::sync::LazyLock;

use libc::{c_char, c_int, c_uint, c_void};

use super::{IS_OWN_CALL, is_of_kernel, own_calls, path_of};

static RECORD: LazyLock<Option<OsString>> =
    LazyLock::new(|| std::env::var_os("OTTERKEEPER_BLOCKING_CALLS"));

thread_local! {
    static POLLS: Cell<bool> = const { Cell::new(false) };
}

fn append(line: &str) -> Option<()> {
    let path = RECORD.as_ref()?;
    own_calls(|| {
        let mut file = File::options().append(true).create(true).open(path).ok()?;
        file.write_all(format!("{line}\n").as_bytes()).ok()
    })
}

fn note(call: &str, path: impl FnOnce() -> Option<PathBuf>) {
    if POLLS.get()
        && !IS_OWN_CALL.get()
        && let Some(path) = path().filter(|path| !is_of_kernel(path))
    {
        append(&format!("{call} {}", path.display()));
    }
}

/// Notes a call on an open file. Sockets and pipes have no absolute path.
pub(crate) fn note_file(call: &str, file: c_int) {
    note(call, || {
        Some(path_of(file)).filter(|path| path.is_absolute())
    });
}

/// # Safety
/// `path` is null or a C string.
unsafe fn note_path(call: &str, path: *const c_char) {
    note(call, || {
        // SAFETY: the caller vouches for the string.
        let bytes = (!path.is_null()).then(|| unsafe { CStr::from_ptr(path) }.to_bytes())?;
        // An empty path stands for a file that is open already.
        (!bytes.is_empty()).then(|| Path::new(OsStr::from_bytes(bytes)).to_owned())
    });
}

/// Defines functions that run a block, and then call the C library's function of the same name.
macro_rules! intercept {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty $before:block)*) => {$(
        /// # Safety
        /// As for the function of this name in the C library.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            type Function = unsafe extern "C" fn($($type),*) -> $result;
            static NEXT: LazyLock<Function> = LazyLock::new(|| {
                let name = concat!(stringify!($name), "\0").as_ptr().cast();
                // SAFETY: the C library has a function of this name and type.
                unsafe { core::mem::transmute::<*mut c_void, Function>(libc::dlsym(libc::RTLD_NEXT, name)) }
            });
            // SAFETY: the caller vouches for the arguments, as it does to the C library.
            unsafe {
                $before
                NEXT($($argument),*)
            }
        }
    )*};
}

intercept! {
    fn epoll_wait(poll: c_int, events: *mut c_void, count: c_int, timeout: c_int) -> c_int {
        if RECORD.is_some() && !POLLS.replace(true) {
            append("epoll_wait");
        }
    }
    fn open64(path: *const c_char, flags: c_int, mode: c_uint) -> c_int {
        note_path("open", path);
    }
    fn opendir(path: *const c_char) -> *mut c_void {
        note_path("opendir", path);
    }
    fn statx(at: c_int, path: *const c_char, flags: c_int, mask: c_uint, out: *mut c_void) -> c_int {
        note_path("statx", path);
    }
    fn statvfs(path: *const c_char, out: *mut c_void) -> c_int {
        note_path("statvfs", path);
    }
    fn mkdir(path: *const c_char, mode: c_uint) -> c_int {
        note_path("mkdir", path);
    }
    fn rename(from: *const c_char, to: *const c_char) -> c_int {
        note_path("rename", from);
    }
    fn unlink(path: *const c_char) -> c_int {
        note_path("unlink", path);
    }
}
