//! Which compiler builds for other targets: the installed one when it has the target or can fetch
//! it, else Debian's `rustc-web` with a standard library built from source.

use core::time::Duration;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, bail};

use crate::install;
use crate::screen::say;
use crate::step::Step;

/// The page's target.
pub(crate) const PAGE: &str = "wasm32-unknown-unknown";
/// A target without a standard library: only a `no_std` crate builds for it.
pub(crate) const BARE: &str = "wasm32v1-none";

/// The target of a Mac. The server is checked for it, not built: a linker for it needs Apple's
/// files.
pub(crate) const MAC: &str = "aarch64-apple-darwin";
/// The client is also checked for this target.
pub(crate) const WINDOWS: &str = "x86_64-pc-windows-gnu";

/// Debian's packages, and the paths of their programs.
const DEBIAN: [&str; 4] = ["rustc-web", "cargo-web", "rust-web-src", "lld-19"];
const DEBIAN_FILES: [&str; 4] = [
    "/usr/bin/rustc",
    "/usr/bin/cargo",
    "/usr/lib/rustlib/src/rust/library",
    "/usr/bin/wasm-ld-19",
];
/// The source of the standard library below rustup's folder for a compiler.
const SOURCE: &str = "lib/rustlib/src/rust/library/std/Cargo.toml";
/// How long rustup may take to fetch a target, even over a slow connection. Without a network it
/// gives up by itself.
const RUSTUP_LIMIT: Duration = Duration::from_secs(600);
/// The packages with a wasm target of other distributions that have a Rust of their own.
const ELSEWHERE: &str = "Arch's `rust-wasm` or Fedora's `rust-std-static-wasm32-unknown-unknown`";
/// The variable that chooses the compiler by hand: `rustup` or `debian`.
const CHOICE: &str = "OTTERKEEPER_WASM_TOOLCHAIN";

/// A compiler for the wasm targets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Toolchain {
    /// The compiler that runs this program, with the target installed.
    Installed,
    /// Debian's compiler, which also builds the standard library from source.
    Debian,
}

impl Toolchain {
    /// Finds or installs a compiler for `target`.
    pub(crate) fn find(target: &str) -> Result<Self> {
        match std::env::var(CHOICE).as_deref() {
            Ok("debian") => return Self::debian(),
            Ok("rustup") | Err(_) => {}
            Ok(other) => bail!("{CHOICE} is `{other}`; it must be `rustup` or `debian`"),
        }
        if has_target(target) {
            return Ok(Self::Installed);
        }
        // After a refusal rustup is not asked again on the same day: that would cost time at every
        // build.
        let refused = crate::target("xtask/rustup-has-no-target");
        if is_recent(&refused) && debian_fits() {
            return Ok(Self::Debian);
        }
        if install::has("rustup") {
            let add = Step::new("rustup target add", "rustup").args(&["target", "add", target]);
            if add.quiet().limit(RUSTUP_LIMIT).attempt()?.status.success() && has_target(target) {
                return Ok(Self::Installed);
            }
            fs::write(refused, target)?;
            say(&format!(
                "rustup cannot fetch the target, so Debian's compiler is used until \
                 `rustup target add {target}` has worked"
            ));
        }
        if !debian_fits() && !install::can_apt() {
            bail!(
                "no compiler for {target}. Run one of\n  rustup target add {target}\n  \
                 sudo apt-get install {}\nor install {ELSEWHERE}",
                DEBIAN.join(" ")
            );
        }
        Self::debian()
    }

    /// A step that calls `cargo build` for `target` with `arguments`; the result is stored below
    /// `target/wasm`. `std` names the parts of the standard library to build where none is
    /// installed.
    pub(crate) fn build(self, what: &str, target: &str, std: &str, arguments: &[&str]) -> Step {
        self.call("build", what, target, std, arguments)
    }

    /// As [`build`](Self::build), with a standard library that is built for size too, where its
    /// source is available. The one from rustup is built for speed and includes a message for each
    /// panic, which takes a twelfth of the page. So a panic in the page has no message; the link
    /// that the page then shows opens the run, and `otterkeeper replay` panics with a message when
    /// it plays the script that is exported there.
    pub(crate) fn build_small(self, what: &str, flags: &str, arguments: &[&str]) -> Step {
        let std = "std,panic_abort";
        let step = self.build(what, PAGE, std, arguments);
        let step = match self {
            Self::Debian => step,
            Self::Installed if has_source() => step
                .env("RUSTC_BOOTSTRAP", "1")
                .args(&[format!("-Zbuild-std={std}")]),
            Self::Installed => return step,
        };
        step.env(
            "CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_RUSTFLAGS",
            format!("-Zunstable-options -Cpanic=immediate-abort {flags}"),
        )
        .args(&["-Zbuild-std-features=optimize_for_size"])
    }

    /// A step that calls `cargo check`, otherwise like [`build`](Self::build).
    pub(crate) fn check(self, what: &str, target: &str, std: &str, arguments: &[&str]) -> Step {
        // These checks run rarely, so an incremental cache would cost more than it saves.
        self.call("check", what, target, std, arguments)
            .env("CARGO_INCREMENTAL", "0")
    }

    fn call(
        self,
        subcommand: &str,
        what: &str,
        target: &str,
        std: &str,
        arguments: &[&str],
    ) -> Step {
        let folder = folder();
        let common = [subcommand, "--target", target, "--target-dir"];
        match self {
            Self::Installed => Step::cargo(what, &common).args(&[folder]).args(arguments),
            Self::Debian => Step::new(what, DEBIAN_FILES[1])
                .with_cargo_progress()
                .unlimited()
                .without_env("RUSTUP_TOOLCHAIN")
                .without_env("LD_LIBRARY_PATH")
                .without_env("CARGO")
                .env("RUSTC", DEBIAN_FILES[0])
                .env("RUSTC_BOOTSTRAP", "1")
                .env(
                    "CARGO_TARGET_WASM32_UNKNOWN_UNKNOWN_LINKER",
                    DEBIAN_FILES[3],
                )
                .env("CARGO_TARGET_WASM32V1_NONE_LINKER", DEBIAN_FILES[3])
                .args(&common)
                .args(&[folder])
                .args(arguments)
                .args(&[format!("-Zbuild-std={std}")]),
        }
    }

    fn debian() -> Result<Self> {
        if !debian_fits() {
            install::debian(&DEBIAN)?;
        }
        if !debian_fits() {
            bail!(
                "{} is older than {}, which the project needs. Install Rust with rustup, which has the target",
                DEBIAN_FILES[0],
                env!("CARGO_PKG_RUST_VERSION")
            );
        }
        Ok(Self::Debian)
    }
}

/// The folder of wasm builds: apart from the others, so that neither waits for the other's lock.
pub(crate) fn folder() -> PathBuf {
    crate::target("wasm")
}

fn has_target(target: &str) -> bool {
    let print = Command::new("rustc")
        .args(["--print", "target-libdir", "--target", target])
        .output();
    print.is_ok_and(|output| {
        output.status.success()
            && fs::read_dir(String::from_utf8_lossy(&output.stdout).trim())
                .is_ok_and(|mut files| files.next().is_some())
    })
}

/// Whether the installed compiler has the source of its standard library, or rustup can fetch it.
/// Without the source the page is somewhat larger, and works anyway.
fn has_source() -> bool {
    component("rust-src", Path::new(SOURCE)).is_some()
}

/// The program that merges the profiles of an instrumented build. `OTTERKEEPER_PROFDATA` names it
/// where rustup cannot fetch it.
pub(crate) fn profdata() -> Option<PathBuf> {
    let named = std::env::var_os("OTTERKEEPER_PROFDATA").map(PathBuf::from);
    named.or_else(|| {
        let file = format!("lib/rustlib/{}/bin/llvm-profdata", host().ok()?);
        component("llvm-tools", Path::new(&file))
    })
}

/// The host target of the installed compiler.
pub(crate) fn host() -> Result<String> {
    let output = Command::new("rustc").arg("-vV").output()?;
    let text = String::from_utf8_lossy(&output.stdout);
    let host = text.lines().find_map(|line| line.strip_prefix("host: "));
    host.map(str::to_owned)
        .context("rustc did not report its host target")
}

/// A file of rustup's `component`, below the folder of the installed compiler. It is fetched if it
/// is missing.
fn component(name: &str, file: &Path) -> Option<PathBuf> {
    let sysroot = Command::new("rustc").args(["--print", "sysroot"]).output();
    let sysroot = String::from_utf8(sysroot.ok()?.stdout).ok()?;
    let file = Path::new(sysroot.trim()).join(file);
    if file.exists() {
        return Some(file);
    }
    let refused = crate::target(&format!("xtask/rustup-has-no-{name}"));
    if is_recent(&refused) || !install::has("rustup") {
        return None;
    }
    let add = Step::new("rustup component add", "rustup").args(&["component", "add", name]);
    let fetched = add.quiet().limit(RUSTUP_LIMIT).attempt();
    if fetched.is_ok_and(|outcome| outcome.status.success()) && file.exists() {
        return Some(file);
    }
    // The next builds do not ask again on the same day. A file that cannot be written only costs
    // time.
    let _ = fs::write(refused, "");
    None
}

/// Whether Debian's packages are installed and new enough. Its stable release raises their version
/// now and then.
fn debian_fits() -> bool {
    let version = Command::new(DEBIAN_FILES[0]).arg("--version").output();
    DEBIAN_FILES.iter().all(|file| Path::new(file).exists())
        && version.is_ok_and(|output| {
            let text = String::from_utf8_lossy(&output.stdout).into_owned();
            minor(text.split(' ').nth(1).unwrap_or_default())
                >= minor(env!("CARGO_PKG_RUST_VERSION"))
        })
}

/// The minor number of a Rust version.
fn minor(version: &str) -> Option<u32> {
    version.split('.').nth(1)?.parse().ok()
}

/// Whether `file` was written within the last day.
fn is_recent(file: &Path) -> bool {
    let written = fs::metadata(file).and_then(|data| data.modified());
    written.is_ok_and(|at| {
        at.elapsed()
            .is_ok_and(|age| age < Duration::from_secs(86_400))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        assert_eq!(minor("1.95"), Some(95));
        assert!(minor("1.100.0") > minor("1.95"));
        assert!(minor("") < minor("1.95"));
    }
}
