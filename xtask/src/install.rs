//! Installs what a fresh machine lacks: Debian packages, tools from npm, a Python environment.
//! Everything that needs no root lands below `target/`.

pub(crate) mod browser;
pub mod conda;
pub(crate) mod debian_root;
pub(crate) mod system;
pub mod zookeeper;

use core::time::Duration;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Mutex, MutexGuard, PoisonError};

use anyhow::{Context, Result, bail};

use self::system::require;
use crate::screen::say;
use crate::step::Step;

/// The version of npm's `binaryen`, which carries `wasm-opt`.
const BINARYEN: &str = "132.0.0";
/// The version of npm's `esbuild`.
const ESBUILD: &str = "0.28.2";
/// The version of npm's `playwright-core`, which drives a browser that is already installed: the
/// last one that runs on Debian 12's Node (18).
const PLAYWRIGHT: &str = "1.61.0";
/// The version of npm's `puppeteer-core`, which drives Firefox.
const PUPPETEER: &str = "24.23.0";
/// The version of npm's `axe-core`, the accessibility checker.
const AXE: &str = "4.14.1";
/// The version of npm's `eslint`. Version 10 does not run on Debian 12's Node.
const ESLINT: &str = "9.39.1";
const JEST: &str = "30.2.0";
const TYPESCRIPT: &str = "5.9.3";
const TYPESCRIPT_ESLINT: &str = "8.46.2";
const PYTEST: &str = "pytest==8.4.2";
const PYYAML: &str = "PyYAML==6.0.3";
const DENO: &str = "2.9.6";
const BUN: &str = "1.5.0";
/// The oldest Node that the npm package supports, and one that has its own WebSocket.
const NODES: [u32; 2] = [20, 24];
const RUFF: &str = "ruff==0.14.0";
/// The minimum version of `cargo-nextest`, which is installed if the machine's is older or missing.
const NEXTEST: &str = "0.9.143";
/// Only this version is used, because others generate other mutants.
const CARGO_MUTANTS: &str = "27.1.0";

/// The ZooKeeper client of the process tests.
const KAZOO: &str = "kazoo==2.11.0";
/// The package that kazoo needs for SASL.
const PURE_SASL: &str = "pure-sasl==0.6.2";
/// The package that the documentation uses for the WebSocket.
const WEBSOCKETS: &str = "websockets==15.0.1";

/// ClickHouse 25.8 as a library. Version 4.5 cannot create a `Replicated` database.
const CHDB: &str = "chdb==3.7.2";

/// Whether `program` can be started from the search path.
pub(crate) fn has(program: &str) -> bool {
    find(program).is_some()
}

/// The first file called `program` on the search path; an absolute path is itself.
fn find(program: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path)
        .map(|folder| folder.join(program))
        .find(|file| file.is_file())
}

/// Installs the newest version of Debian's `packages`, even over an older one.
pub(crate) fn debian(packages: &[&str]) -> Result<()> {
    let list = packages.join(" ");
    if !can_apt() {
        bail!("Debian packages are missing. Install them with:\n  sudo apt-get install {list}");
    }
    let _turn = apt_turn();
    // This is safe for the machine: apt removes nothing, and only adds the named packages and their
    // dependencies.
    let quiet = |step: Step| step.env("DEBIAN_FRONTEND", "noninteractive");
    quiet(Step::new("apt-get update", "apt-get").args(&["update"])).run()?;
    let arguments = ["install", "-y", "--no-install-recommends", "--no-remove"];
    quiet(
        Step::new("install system packages", "apt-get")
            .args(&arguments)
            .args(packages),
    )
    .advice(&format!("install {list} by hand, then try again"))
    .run()?;
    Ok(())
}

/// apt fails if it runs twice at once, so parallel steps take turns.
fn apt_turn() -> MutexGuard<'static, ()> {
    static APT: Mutex<()> = Mutex::new(());
    APT.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Whether this process may install Debian packages.
pub(crate) fn can_apt() -> bool {
    has("apt-get") && nix::unistd::geteuid().is_root()
}

/// Installs Node and npm. Debian's come with some six hundred packages and minutes of unpacking, so
/// only steps that need them ask for them.
pub(crate) fn node() -> Result<()> {
    require(&[system::NODE])
}

/// `wasm-opt`; `None` where npm cannot install it. The page works without.
pub(crate) fn wasm_opt() -> Option<PathBuf> {
    makes_small("binaryen", BINARYEN, "bin/wasm-opt")
}

/// `esbuild`, which minifies scripts and styles; `None` where npm cannot install it.
pub(crate) fn esbuild() -> Option<PathBuf> {
    makes_small("esbuild", ESBUILD, "bin/esbuild")
}

fn makes_small(package: &str, version: &str, program: &str) -> Option<PathBuf> {
    let skip = |why| {
        say(&format!(
            "skip {package}: {why}, so the page is larger than it could be"
        ));
        None
    };
    if !system::has_node() {
        return skip("npm or a recent Node.js is missing");
    }
    match npm(package, version) {
        Ok(folder) => Some(folder.join(program)),
        Err(_) => skip("npm cannot reach its registry"),
    }
}

/// Installs the driver of the browser.
pub(crate) fn playwright() -> Result<PathBuf> {
    node()?;
    npm("playwright-core", PLAYWRIGHT)
}

/// Installs Firefox's driver.
pub(crate) fn puppeteer() -> Result<PathBuf> {
    node()?;
    npm("puppeteer-core", PUPPETEER)
}

/// Finds or installs Firefox.
pub(crate) fn firefox() -> Result<PathBuf> {
    require(&[system::FIREFOX])?;
    browser::firefox().context("cannot find Firefox")
}

/// Installs the libraries that turn screenshots into a GIF, and returns their folders.
pub(crate) fn film_tools() -> Result<[PathBuf; 2]> {
    node()?;
    Ok([npm("pngjs", "7.0.0")?, npm("gifenc", "1.0.3")?])
}

/// Installs the accessibility checker.
pub(crate) fn axe() -> Result<PathBuf> {
    npm("axe-core", AXE)
}

/// Installs the library that draws the manual's diagrams, and returns its folder.
pub(crate) fn mermaid() -> Result<PathBuf> {
    node()?;
    npm("@mermaid-js/tiny", "12.4.0")
}

/// Installs ESLint, and returns its folder.
pub(crate) fn eslint() -> Result<PathBuf> {
    node()?;
    npm("eslint", ESLINT)
}

/// Installs TypeScript, and returns its folder.
pub(crate) fn typescript() -> Result<PathBuf> {
    node()?;
    npm("typescript", TYPESCRIPT)
}

/// Installs ESLint's rules for TypeScript, and returns their folder.
pub(crate) fn typescript_eslint() -> Result<PathBuf> {
    npm("typescript-eslint", TYPESCRIPT_ESLINT)
}

/// A Node that the npm package supports. Debian 12's is too old.
pub fn supported_node() -> Result<PathBuf> {
    node_from(NODES[0])
}

pub(crate) fn newest_node() -> Result<PathBuf> {
    node_from(NODES[1])
}

/// Installs Jest, and returns its folder.
pub(crate) fn jest() -> Result<PathBuf> {
    npm("jest", JEST)
}

/// Installs the npm package's other runtimes. Deno and Bun publish their own builds on npm.
pub(crate) fn other_runtimes() -> Result<Vec<PathBuf>> {
    let program = |name, version| anyhow::Ok(npm(name, version)?.with_file_name(".bin").join(name));
    Ok(vec![
        newest_node()?,
        program("deno", DENO)?,
        program("bun", BUN)?,
    ])
}

/// The machine's Node if it has at least this major version, or else conda-forge's.
fn node_from(major: u32) -> Result<PathBuf> {
    node()?;
    let folder = crate::target(&format!("tools/node-{major}"));
    let probe = format!("process.exit(+(parseInt(process.versions.node) < {major}))");
    let fits = |node: &PathBuf| {
        Command::new(node)
            .args(["-e", &probe])
            .status()
            .is_ok_and(|status| status.success())
    };
    if let Some(node) = ["node".into(), folder.join("bin/node")]
        .into_iter()
        .find(fits)
    {
        return Ok(node);
    }
    conda::create(&format!("nodejs={major}"), &folder)?;
    Ok(folder.join("bin/node"))
}

/// A Python with kazoo, pytest and PyYAML.
pub(crate) fn python_with_pytest() -> Result<PathBuf> {
    python(
        "pytest",
        &[KAZOO, PYTEST, PYYAML],
        "import kazoo, pytest, yaml",
    )
}

/// Installs Ruff, and returns the Python that has it.
pub(crate) fn ruff() -> Result<PathBuf> {
    python("ruff", &[RUFF], "import ruff")
}

/// The test runner: the machine's own if it is recent enough, or else one that is compiled below
/// `target/`.
pub(crate) fn nextest() -> Result<PathBuf> {
    let patch = |version: &str| version.strip_prefix("0.9.")?.parse::<u32>().ok();
    let is_recent = |program: &PathBuf| {
        let output = Command::new(program).arg("--version").output();
        output.is_ok_and(|output| {
            let text = String::from_utf8_lossy(&output.stdout);
            text.split_whitespace().nth(1).and_then(patch) >= patch(NEXTEST)
        })
    };
    let folder = crate::target("tools/nextest");
    let own = folder.join("bin/cargo-nextest");
    if let Some(program) = find("cargo-nextest")
        .into_iter()
        .chain([own.clone()])
        .find(is_recent)
    {
        return Ok(program);
    }
    cargo_install("cargo-nextest", NEXTEST, &folder)
        .advice("install a prebuilt cargo-nextest on the PATH, or run plain `cargo test`")
        .run()?;
    Ok(own)
}

/// The mutation tester, which is compiled below `target/`.
pub(crate) fn cargo_mutants() -> Result<PathBuf> {
    let folder = crate::target("tools/cargo-mutants");
    // Cargo does nothing if this version is installed there.
    cargo_install("cargo-mutants", CARGO_MUTANTS, &folder).run()?;
    Ok(folder.join("bin/cargo-mutants"))
}

/// Compiles a program into `folder`. Optimising it would take longer than it saves.
fn cargo_install(name: &str, version: &str, folder: &Path) -> Step {
    Step::cargo(&format!("install {name}"), &["install", name])
        .args(&["--locked", "--debug", "--version", version, "--root"])
        .args(&[folder])
        .without_env("CARGO_TARGET_DIR")
        .env("CARGO_PROFILE_DEV_DEBUG", "false")
}

/// Chromium and a font with Korean, installed where they are missing. `OTTERKEEPER_CHROMIUM` names
/// another program.
pub(crate) fn chromium() -> Result<PathBuf> {
    require(&[system::CHROMIUM, system::KOREAN_FONT])?;
    browser::find().context("Chromium is not on the PATH: set OTTERKEEPER_CHROMIUM to its location")
}

/// Debian's headless shell, which has Chromium's engine without its user interface, and so needs
/// less CPU time. Falls back to Chromium itself.
pub(crate) fn light_chromium() -> Result<PathBuf> {
    const SHELL: &str = "chromium-headless-shell";
    let chromium = chromium()?;
    if std::env::var_os("OTTERKEEPER_CHROMIUM").is_some() {
        return Ok(chromium);
    }
    if !has(SHELL) && can_apt() && debian(&[SHELL]).is_err() {
        say(&format!("{SHELL} cannot be installed, so Chromium is used"));
    }
    Ok(find(SHELL).unwrap_or(chromium))
}

/// The folder of npm's package `name`. Each package has a prefix of its own, because npm removes
/// from a prefix what it was not asked for.
fn npm(name: &str, version: &str) -> Result<PathBuf> {
    let prefix = crate::target("tools").join(name);
    let folder = prefix.join("node_modules").join(name);
    if installed_version(&folder).as_deref() == Some(version) {
        return Ok(folder);
    }
    std::fs::create_dir_all(&prefix)?;
    Step::new(&format!("install {name}"), "npm")
        .args(&[
            "install",
            "--no-audit",
            "--no-fund",
            "--no-save",
            "--prefix",
        ])
        .args(&[&prefix])
        .args(&[format!("{name}@{version}")])
        .limit(Duration::from_secs(300))
        .advice("check that npm can reach its registry")
        .run()?;
    Ok(folder)
}

/// The version in the installed package's `package.json`.
fn installed_version(folder: &Path) -> Option<String> {
    let description = std::fs::read(folder.join("package.json")).ok()?;
    let description: serde_json::Value = serde_json::from_slice(&description).ok()?;
    Some(description.get("version")?.as_str()?.to_owned())
}

/// A Python with kazoo.
pub fn python_with_kazoo() -> Result<PathBuf> {
    python(
        "kazoo",
        &[KAZOO, PURE_SASL, WEBSOCKETS],
        "import kazoo, puresasl, websockets",
    )
}

/// A Python with ClickHouse, which takes about 1 GB.
pub(crate) fn python_with_chdb() -> Result<PathBuf> {
    python("chdb", &[CHDB, KAZOO], "import chdb, kazoo")
}

/// A Python with pip, which the system's may lack.
pub(crate) fn python_with_pip() -> Result<PathBuf> {
    python("pip", &[], "import pip")
}

/// A Python environment below `target/` with these packages. The script `probe` succeeds if they
/// are installed.
fn python(name: &str, packages: &[&str], probe: &str) -> Result<PathBuf> {
    let folder = crate::target("tools").join(name);
    let python = folder.join("bin/python");
    // The environment keeps the Python that created it, even after a newer one is installed.
    if system::is_usable_python(python.as_os_str()) && runs(&python, probe) {
        return Ok(python);
    }
    require(&[system::PYTHON])?;
    Step::new("create a Python environment", "python3")
        .args(&["-m", "venv", "--clear"])
        .args(&[&folder])
        .run()?;
    if packages.is_empty() {
        return Ok(python);
    }
    Step::new(&format!("install {name}"), &python)
        .args(&[
            "-m",
            "pip",
            "install",
            "--quiet",
            "--disable-pip-version-check",
        ])
        .args(packages)
        .limit(Duration::from_secs(300))
        .advice("check that pip can reach its registry")
        .run()?;
    Ok(python)
}

/// Prometheus, for the tests of monitoring.
pub(crate) fn prometheus() -> Result<PathBuf> {
    match find("prometheus") {
        Some(program) => Ok(program),
        None => debian_file("prometheus", "usr/bin/prometheus"),
    }
}

/// The library that gives a process another clock.
pub(crate) fn faketime() -> Result<PathBuf> {
    if let Some(library) = system::faketime() {
        return Ok(library);
    }
    let library = format!(
        "usr/lib/{}-linux-gnu/faketime/libfaketimeMT.so.1",
        std::env::consts::ARCH
    );
    debian_file("libfaketime", &library)
}

/// A file of a Debian package that is unpacked below `target/`, because installing it would start
/// its service.
pub(crate) fn debian_file(package: &str, file: &str) -> Result<PathBuf> {
    let folder = crate::target("tools").join(package);
    let file = folder.join(file);
    if file.is_file() {
        return Ok(file);
    }
    if !has("apt-get") {
        bail!("{package} comes from Debian, so this step needs a system with apt");
    }
    let _turn = apt_turn();
    std::fs::create_dir_all(&folder)?;
    let download = || {
        Step::new(&format!("download {package}"), "apt-get")
            .args(&["download", package])
            .directory(&folder)
    };
    if !download().attempt()?.status.success() {
        // The list of packages is missing or old.
        Step::new("apt-get update", "apt-get")
            .args(&["update"])
            .run()?;
        download().run()?;
    }
    let archives = std::fs::read_dir(&folder)?.filter_map(|entry| Some(entry.ok()?.path()));
    for archive in archives.filter(|path| path.extension().is_some_and(|end| end == "deb")) {
        Step::new(&format!("unpack {package}"), "dpkg")
            .args(&["-x".as_ref(), archive.as_os_str(), folder.as_os_str()])
            .run()?;
    }
    Ok(file)
}

fn runs(python: &Path, script: &str) -> bool {
    let quiet = Command::new(python)
        .args(["-c", script])
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .status();
    quiet.is_ok_and(|status| status.success())
}
