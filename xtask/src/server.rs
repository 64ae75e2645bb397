//! Builds the server. Our other packages are not selected, so that their features, planted bugs
//! above all, stay out.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

use crate::step::Step;

/// A debug build that reads the draft page from disk.
pub(crate) fn draft() -> Result<PathBuf> {
    build("build the draft server", "fresh", "draft")
        .args(&["-p=shared-features", "--bin=otterkeeper"])
        .run()?;
    Ok(crate::target("fresh/otterkeeper"))
}

/// A release build with the optimised page inside, which must have been built.
pub(crate) fn release() -> Result<PathBuf> {
    build("build the server", "release", "page").run()?;
    Ok(crate::target("release/otterkeeper"))
}

/// Like [`release`], but less optimised: tests look at what the server does, not at how fast.
pub(crate) fn staging() -> Result<PathBuf> {
    build("build the staging server", "staging", "page").run()?;
    Ok(crate::target("staging/otterkeeper"))
}

/// Copies a server into a folder. An older copy there may still be running.
pub(crate) fn copy_to(server: &Path, folder: &Path) -> Result<PathBuf> {
    let (fresh, copy) = (folder.join("otterkeeper.new"), folder.join("otterkeeper"));
    fs::create_dir_all(folder)
        .and_then(|()| fs::copy(server, &fresh))
        .and_then(|_| fs::rename(&fresh, &copy))
        .with_context(|| format!("cannot copy the server to {}", folder.display()))?;
    Ok(copy)
}

fn build(what: &str, profile: &str, feature: &str) -> Step {
    Step::cargo(what, &["build", "-p", "otterkeeper"]).args(&[
        "--profile",
        profile,
        "--features",
        feature,
    ])
}

/// Builds the library that slows or breaks a server's disk.
pub fn faulty_disk() -> Result<PathBuf> {
    let disk = ["build", "--profile", "staging", "-p", "otterkeeper-disk"];
    Step::cargo("build the faulty disk", &disk).run()?;
    Ok(crate::target("staging/libotterkeeper_disk.so"))
}
