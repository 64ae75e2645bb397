//! What each release left behind still works. `tests/released/README.md` lists the fixtures and how
//! they were made.

mod data;
mod golden;
pub(crate) mod programs;
mod rolling;
mod runs;
mod traces;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use otterkeeper_tests::process::{Cluster, wait_until};

use crate::server::lifecycle::get;

/// The feature level to which older clusters rise by themselves.
const LEVEL: u64 = 6;

#[track_caller]
fn wait_for_level(cluster: &Cluster, number: usize, level: u64) {
    let what = format!("member {} is at level {level}", cluster.member(number).id);
    let current = || get(cluster, number, "/api/v1/status")["feature_level"].take();
    wait_until(&what, current, |current| *current == level);
}

/// The path of a fixture.
fn path(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR"))
        .join("released")
        .join(name)
}

fn text(name: &str) -> String {
    fs::read_to_string(path(name)).expect("it was kept")
}

fn unpack(name: &str, into: &Path) {
    run(Command::new("tar")
        .arg("-xzf")
        .arg(path(name))
        .current_dir(into));
}

/// Runs a command that must succeed.
#[track_caller]
fn run(command: &mut Command) {
    let done = command.output().expect("it starts");
    let output = String::from_utf8_lossy(&done.stderr);
    assert!(done.status.success(), "{command:?}: {output}");
}
