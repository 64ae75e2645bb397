//! What each release left behind still works. `tests/released/README.md` lists the fixtures and how they were made.

pub(crate) mod data;
mod golden;
mod rolling;
mod runs;
mod swap;
mod traces;
mod upgrade;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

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
