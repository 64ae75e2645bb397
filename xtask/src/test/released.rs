//! The servers of earlier releases, which must work in one cluster with this version. They are built from the history.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::step::Step;

/// The version and commit of each release, oldest first.
const RELEASES: [(&str, &str); 6] = [
    ("0.1.0", "5701bd2339d7ce3433e1c07c4bf9df6f4fb08778"),
    ("0.1.1", "382689bcfd3404a0407c6f9d5ad9a0b300f6a2ec"),
    ("0.1.2", "b7afb89a9d886a6dc69176b241ebf0ca2e5bed62"),
    ("0.1.3", "78303f2278ef4f8090817e076e8bae3fd6959c37"),
    ("0.1.4", "973b93a461934e94a7abcbb2cce4f8abf00753a3"),
    ("0.1.5", "1c03122644ae179900a65f3643729b07276966c8"),
];
/// What to do if a commit is missing.
pub(crate) const NEEDS_HISTORY: &str =
    "a shallow clone lacks the releases: run `git fetch --unshallow`";

/// Builds the servers that are missing, and returns the folder that holds each as `otterkeeper-VERSION`.
pub(crate) fn servers() -> Result<PathBuf> {
    build_missing(&RELEASES)
}

/// Like [`servers`], for the last release only.
pub(crate) fn last_server() -> Result<PathBuf> {
    build_missing(&RELEASES[RELEASES.len() - 1..])
}

fn build_missing(releases: &[(&str, &str)]) -> Result<PathBuf> {
    let folder = crate::target("released");
    for (version, commit) in releases {
        let binary = folder.join(format!("otterkeeper-{version}"));
        if !binary.is_file() {
            build(version, commit, &binary)?;
        }
    }
    Ok(folder)
}

fn build(version: &str, commit: &str, binary: &Path) -> Result<()> {
    let source = crate::target("released").join(version);
    fs::create_dir_all(&source)?;
    let archive = source.join("source.tar");
    Step::new(&format!("export release {version}"), "git")
        .args(&["archive", commit, "--output"])
        .args(&[&archive])
        .advice(NEEDS_HISTORY)
        .quiet()
        .run()?;
    // The first two releases call themselves 0.1.0, so only fresh modification times make cargo compile the second one.
    Step::new(&format!("unpack release {version}"), "tar")
        .args(&["-xmf"])
        .args(&[&archive])
        .directory(&source)
        .quiet()
        .run()?;
    use_current_profiles(&source.join("Cargo.toml"))?;
    Step::cargo(
        &format!("build release {version}"),
        &["build", "--locked", "--profile=fresh", "-p", "otterkeeper"],
    )
    .directory(&source)
    .run()?;
    Ok(fs::rename(crate::target("fresh/otterkeeper"), binary)?)
}

/// Replaces the profiles at the end of a manifest by this version's, so that the dependencies in `target` are reused.
fn use_current_profiles(manifest: &Path) -> Result<()> {
    const START: &str = "\n[profile.";
    let old = fs::read_to_string(manifest)?;
    let current = fs::read_to_string(crate::root().join("Cargo.toml"))?;
    let (head, _) = old
        .split_once(START)
        .context("the release has no profiles")?;
    let (_, profiles) = current
        .split_once(START)
        .context("Cargo.toml has no profiles")?;
    Ok(fs::write(manifest, [head, START, profiles].concat())?)
}
