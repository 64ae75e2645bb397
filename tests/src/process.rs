//! The harness for tests with real processes. Tests that use it can run in parallel, as threads or as processes: each gets
//! its own ports and temporary folders, and its processes end with it.

mod child;
mod cluster;
mod ports;
mod probe;
mod programs;
mod request;
mod wait;

pub use rustix::process::Signal;
use tempfile::TempDir;

pub use self::child::{Process, is_alive, limit_files, signal};
pub use self::cluster::{Cluster, Member, credentials};
pub use self::ports::{free_address, free_ports, lock_fixed_ports, readdress};
pub use self::probe::{hello, http, metric, word};
pub use self::programs::{
    binary, build, feed, otterkeeper, python, serve, serve_zoo_cfg, wait_for_success,
};
pub use self::request::{Reply, Request};
pub use self::wait::{PATIENCE, wait_until, wait_until_async};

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

/// Reports that the whole test cannot run on this machine, so that `cargo xtask test` counts it as skipped. The test then
/// returns.
pub fn skip(reason: &str) {
    println!("skipped: {reason}");
}
