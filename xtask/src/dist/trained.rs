//! The server of the packages. It is compiled twice: the first build counts how often each part
//! runs while it serves clients, and the second is laid out by these counts (profile-guided
//! optimization).

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::screen::say;
use crate::step::Step;
use crate::{server, toolchain, versus};

/// How many simulated clusters the first build runs, for what clients and operators do rarely.
const SEEDS: &str = "200";

/// Builds the server with its page; without `llvm-profdata` as `cargo build --release` does.
pub(crate) fn build_server() -> Result<PathBuf> {
    let Some(profdata) = toolchain::profdata() else {
        say(
            "skip profile-guided optimisation, which makes the server faster: llvm-profdata was not found. \
             `rustup component add llvm-tools` brings it",
        );
        return server::release();
    };
    // Check now, because the tool is only needed after minutes of building.
    ensure!(
        profdata.is_file(),
        "OTTERKEEPER_PROFDATA is set to {}, which is not a file",
        profdata.display()
    );
    let folder = crate::target("trained");
    let (counts, merged) = (folder.join("counts"), folder.join("merged.profdata"));
    if counts.exists() {
        fs::remove_dir_all(&counts)?;
    }
    let counting = compile("build an instrumented server", "generate", &counts)?;
    versus::exercise(&counting)?;
    Step::new("run simulated clusters", &counting)
        .args(&["sim", "--seeds", SEEDS])
        .unlimited()
        .run()?;
    Step::new("merge the profiles", profdata)
        .args(&["merge", "--output"])
        .args(&[&merged, &counts])
        .advice("llvm-profdata must be as new as the compiler's LLVM, which `rustc -vV` shows")
        .run()?;
    compile("build the server", "use", &merged)
}

/// Compiles the server with `-Cprofile-generate` or `-Cprofile-use`. The named target keeps build
/// scripts out of this, and the encoded form of the flag lets the path have spaces.
fn compile(what: &str, subcommand: &str, profile: &Path) -> Result<PathBuf> {
    let profile = profile.to_str().context("the path is not Unicode")?;
    let (folder, target) = (crate::target("trained"), toolchain::host()?);
    Step::cargo(what, &["build", "--profile", "dist", "--target", &target])
        .args(&["-p", "otterkeeper", "--features", "page"])
        .env("CARGO_TARGET_DIR", &folder)
        .env(
            "CARGO_ENCODED_RUSTFLAGS",
            format!("-Cprofile-{subcommand}={profile}"),
        )
        .run()?;
    Ok(folder.join(target).join("dist/otterkeeper"))
}
