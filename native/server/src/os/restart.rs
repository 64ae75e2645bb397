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
    match env::current_exe() {
        Ok(program) => {
            let mut command = Command::new(program);
            command
                .arg0(name)
                .args(arguments)
                .env(REASON, reason)
                .exec()
        }
        Err(error) => error,
    }
}
