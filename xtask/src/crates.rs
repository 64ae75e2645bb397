//! `cargo xtask crates`: packages the published crates, and builds each one from its package.

use std::fs;
use std::process::ExitCode;

use anyhow::Result;

use crate::files::copy;
use crate::page;
use crate::screen::say;
use crate::step::Step;

const PUBLISHED: [&str; 8] = [
    "otterkeeper",
    "otterkeeper-api",
    "otterkeeper-client",
    "otterkeeper-core",
    "otterkeeper-node",
    "otterkeeper-protocol",
    "otterkeeper-server",
    "otterkeeper-sim",
];

pub(crate) fn crates() -> Result<ExitCode> {
    // A package cannot build the page, so it carries a copy.
    let folder = crate::root().join("native/server/page");
    if folder.exists() {
        fs::remove_dir_all(&folder)?;
    }
    copy(&page::optimised()?, &folder)?;
    // The copy counts as an uncommitted change.
    Step::cargo(
        "package and build the crates",
        &["package", "--locked", "--allow-dirty"],
    )
    .args(&PUBLISHED.map(|name| format!("-p={name}")))
    .run()?;
    say("The crates are in target/package.");
    Ok(ExitCode::SUCCESS)
}
