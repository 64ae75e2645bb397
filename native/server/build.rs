//! Builds the page for a server that carries it, unless `cargo xtask web` has done so.
//! `cargo install --git` has no other moment for it.

use std::path::Path;
use std::process::Command;
use std::{env, fs};

/// The page, seen from this package.
const PAGE: &str = "../../target/www/index.html";
/// The folder of the page that `cargo xtask play` builds.
const DRAFT: &str = "../../target/draft";
/// What this build was told and the other one must not be.
const OWN: [&str; 4] = [
    "CARGO_ENCODED_RUSTFLAGS",
    "CARGO_BUILD_TARGET",
    "RUSTC_WORKSPACE_WRAPPER",
    "RUSTC",
];

fn main() {
    println!("cargo::rerun-if-changed=build.rs");
    println!("cargo::rustc-check-cfg=cfg(packaged_page)");
    // The draft is read at run time, but its folder must exist at compile time.
    if env::var_os("CARGO_FEATURE_DRAFT").is_some()
        && let Err(error) = fs::create_dir_all(DRAFT)
    {
        println!("cargo::error=cannot create {DRAFT}: {error}");
    }
    if env::var_os("CARGO_FEATURE_PAGE").is_none() {
        return;
    }
    // `cargo xtask crates` puts the page into the package. Only packages have `Cargo.toml.orig`.
    if Path::new("Cargo.toml.orig").is_file() && Path::new("page/index.html").is_file() {
        println!("cargo::rustc-cfg=packaged_page");
        return;
    }
    println!("cargo::rerun-if-changed={PAGE}");
    if Path::new(PAGE).is_file() {
        return;
    }
    if let Err(why) = build() {
        println!("cargo::error={why}");
    }
}

fn build() -> Result<(), String> {
    let root = Path::new("../..")
        .canonicalize()
        .map_err(|error| error.to_string())?;
    if !root.join("xtask").is_dir() {
        return Err("this package lacks the page: make it with `cargo xtask crates`".into());
    }
    let mut cargo = Command::new(env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    for name in OWN {
        cargo.env_remove(name);
    }
    let output = cargo
        .args(["run", "--quiet", "--package", "xtask", "--", "web"])
        // This build holds the lock of its own folder.
        .env("CARGO_TARGET_DIR", root.join("target/page-builder"))
        .current_dir(&root)
        .output()
        .map_err(|error| error.to_string())?;
    if output.status.success() {
        return Ok(());
    }
    let printed = String::from_utf8_lossy(&output.stderr);
    let why = printed.trim().replace('\n', "; ");
    Err(format!("the page cannot be built: {why}"))
}
