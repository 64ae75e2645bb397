//! Turns transparent huge pages off. Linux fills their holes again, so memory that a server has
//! given back would return.

use core::sync::atomic::{AtomicBool, Ordering};
use std::os::unix::process::CommandExt;
use std::process::Command;

use nix::sys::prctl::{get_thp_disable, set_thp_disable};

static HAS_DISABLED: AtomicBool = AtomicBool::new(false);

/// Call this before the first allocation. A kernel that refuses costs only memory.
pub extern "C" fn disable() {
    let has_disabled = get_thp_disable() == Ok(false) && set_thp_disable(true).is_ok();
    HAS_DISABLED.store(has_disabled, Ordering::Relaxed);
}

/// Keeps a user's command from inheriting the setting.
pub(crate) fn restore_for(command: &mut Command) {
    if HAS_DISABLED.load(Ordering::Relaxed) {
        // SAFETY: the closure makes one system call, and does not allocate.
        unsafe { command.pre_exec(|| Ok(set_thp_disable(false)?)) };
    }
}
