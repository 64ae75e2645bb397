//! The last release, from the history. Its server must work in one cluster with this version, and
//! the programs of its manual must still run.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::step::Step;

const VERSION: &str = "0.2.0";
const COMMIT: &str = "3d21cf67a1d29d1eca78fe064ef9e49f937b5e45";
/// What to do if a commit is missing.
pub(crate) const NEEDS_HISTORY: &str =
    "a shallow clone lacks the last release: run `git fetch --unshallow`";

/// Exports the release's files, and returns their folder.
pub(super) fn checkout() -> Result<PathBuf> {
    let folder = crate::target("released").join(VERSION);
    fs::create_dir_all(&folder)?;
    let archive = folder.join("source.tar");
    Step::new(&format!("export release {VERSION}"), "git")
        .args(&["archive", COMMIT, "--output"])
        .args(&[&archive])
        .advice(NEEDS_HISTORY)
        .quiet()
        .run()?;
    Step::new(&format!("unpack release {VERSION}"), "tar")
        .args(&["-xf"])
        .args(&[&archive])
        .directory(&folder)
        .quiet()
        .run()?;
    Ok(folder)
}

/// Builds the release's server in its checkout, unless that was done before.
pub(super) fn server(checkout: &Path) -> Result<PathBuf> {
    let binary = crate::target("released").join(format!("otterkeeper-{VERSION}"));
    if !binary.is_file() {
        use_current_profiles(&checkout.join("Cargo.toml"))?;
        Step::cargo(
            &format!("build release {VERSION}"),
            &["build", "--locked", "--profile=fresh"],
        )
        // With the tests' features, no dependency is compiled again.
        .args(&["-p=otterkeeper", "-p=shared-features", "--bin=otterkeeper"])
        .directory(checkout)
        .run()?;
        fs::rename(crate::target("fresh/otterkeeper"), &binary)?;
    }
    Ok(binary)
}

/// Replaces the profiles at the end of a manifest by this version's, so that the dependencies in
/// `target` are reused.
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
