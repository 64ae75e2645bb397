//! The harness for tests with real processes. Tests that use it can run in parallel, as threads or
//! as processes: each gets its own ports and temporary folders, and its processes end with it.

mod cluster;
mod probe;
mod programs;
mod request;
mod socket;

use core::fmt::Debug;
use std::time::Instant;

pub use otterkeeper_rig::child::{Process, Signal, is_alive, limit_files, signal};
pub use otterkeeper_rig::member::Member;
pub use otterkeeper_rig::ports::{free_address, free_ports, lock_fixed_ports, readdress};
pub use otterkeeper_rig::server::{serve, word};
use otterkeeper_rig::wait::pause;
pub use otterkeeper_rig::wait::{WAIT_TIMEOUT, wait_until, wait_while_changing};
use tempfile::TempDir;

pub use self::cluster::{Cluster, credentials};
pub use self::probe::{hello, http, metric, voters};
pub use self::programs::{
    binary, build, feed, otterkeeper, python, python_of, serve_zoo_cfg, wait_for_success,
};
pub use self::request::{Reply, Request};
pub use self::socket::{Socket, narrow};

/// [`wait_until`] for async code, whose other tasks must keep running.
pub async fn wait_until_async<T: Debug>(
    what: &str,
    mut look: impl AsyncFnMut() -> T,
    holds: impl Fn(&T) -> bool,
) -> T {
    let started = Instant::now();
    loop {
        let seen = look().await;
        if holds(&seen) {
            return seen;
        }
        tokio::time::sleep(pause(started.elapsed(), what, &seen)).await;
    }
}

/// An empty folder that is removed on drop.
#[must_use]
pub fn temp_folder() -> TempDir {
    TempDir::with_prefix("otterkeeper-test-").expect("a temporary folder")
}

/// Skips the test unless this is Linux, and returns whether it did. `needs` is what others lack.
#[must_use]
pub fn skip_unless_linux(needs: &str) -> bool {
    let is_skipped = !cfg!(target_os = "linux");
    if is_skipped {
        skip(&format!("only Linux has {needs}"));
    }
    is_skipped
}

/// Reports that the whole test cannot run on this machine, so that `cargo xtask test` counts it as
/// skipped. The test then returns.
pub fn skip(reason: &str) {
    println!("skipped: {reason}");
}
