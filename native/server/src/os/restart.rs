//! Starts this program again in the same process, so that no service manager is needed for it.

use std::env;
use std::ffi::OsString;
use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;
use std::sync::OnceLock;

/// Tells the new program why it was started.
const REASON: &str = "_OTTERKEEPER_RESTARTED_FOR";

static ARGUMENTS: OnceLock<Vec<OsString>> = OnceLock::new();

/// Keeps the arguments of this process. Call it before the secrets among them are overwritten.
pub fn keep_arguments() {
    ARGUMENTS.get_or_init(|| env::args_os().collect());
    // Linux names a process after the path that started it, and operators search by that name.
    #[cfg(target_os = "linux")]
    if nix::sys::prctl::get_name().is_ok_and(|name| *name == *c"exe") {
        let _ = nix::sys::prctl::set_name(c"otterkeeper");
    }
}

/// Why this program has restarted itself, if it has.
pub(crate) fn reason() -> Option<String> {
    env::var(REASON).ok()
}

/// Returns only if it fails.
pub(crate) fn exec(reason: &str) -> io::Error {
    let Some([name, arguments @ ..]) = ARGUMENTS.get().map(Vec::as_slice) else {
        return io::Error::other("the arguments are unknown");
    };
    match own_program() {
        Ok(mut command) => command
            .arg0(name)
            .args(arguments)
            .env(REASON, reason)
            .exec(),
        Err(error) => error,
    }
}

/// A command that runs this very program, even if an upgrade has replaced its file.
///
/// # Errors
/// If the system does not know the program's path.
pub fn own_program() -> io::Result<Command> {
    let mut command = if cfg!(target_os = "linux") {
        Command::new("/proc/self/exe")
    } else {
        Command::new(env::current_exe()?)
    };
    command.arg0("otterkeeper");
    Ok(command)
}
