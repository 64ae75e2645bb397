//! Builds the page: compiler, bindings, optimiser, and the sources of `www/`, all into `target/www`. A build
//! of unchanged sources stops after the compiler.

use core::hash::Hasher;
use core::time::Duration;
use std::collections::hash_map::DefaultHasher;
use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result};
use wasm_bindgen_cli_support::Bindgen;

use crate::files::{BROTLI, GZIP, PACKINGS, copy, files, pack_file};
use crate::install;
use crate::publish;
use crate::step::{self, Step, say};
use crate::toolchain::{self, Toolchain};

/// The wasm features that rustc emits and every browser reads. With all features on, the optimiser emits
/// proposals that browsers do not know yet.
const BROWSER_FEATURES: [&str; 8] = [
    "--enable-bulk-memory",
    "--enable-bulk-memory-opt",
    "--enable-call-indirect-overlong",
    "--enable-multivalue",
    "--enable-mutable-globals",
    "--enable-nontrapping-float-to-int",
    "--enable-reference-types",
    "--enable-sign-ext",
];

/// The page's script is `otterkeeper.js`; its wasm is `otterkeeper_bg.wasm` beside it.
const NAME: &str = "otterkeeper";

/// `cargo xtask web`.
pub(crate) fn web(measure: bool, publish: Option<&Path>) -> Result<ExitCode> {
    if measure {
        step::aside();
    }
    if install::can_apt() {
        install::node("to make the page small")?;
    }
    let page = build()?;
    if measure {
        return budgets(&page);
    }
    let total = |suffix: Option<&str>| -> Result<u64> {
        let mut sum = 0;
        for path in files(&page)? {
            let packing = path.extension().and_then(OsStr::to_str);
            if packing.filter(|packing| PACKINGS.contains(packing)) == suffix {
                sum += fs::metadata(path)?.len();
            }
        }
        Ok(sum)
    };
    say(&format!(
        "page in target/www: {} bytes, {} with gzip, {} with brotli",
        total(None)?,
        total(Some(GZIP))?,
        total(Some(BROTLI))?
    ));
    if let Some(folder) = publish {
        publish::publish(&page, folder)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Measures the page against its budgets; the standard output is one JSON.
fn budgets(page: &Path) -> Result<ExitCode> {
    let chromium = install::chromium()?;
    let mut command = Command::new("node");
    command
        .arg("tests/browser/measure.mjs")
        .current_dir(crate::root())
        .env("OTTERKEEPER_WWW", page)
        .env("OTTERKEEPER_CHROMIUM", chromium)
        .env("OTTERKEEPER_PLAYWRIGHT", install::playwright()?);
    let mut child = step::spawn(&mut command)?;
    let status = child.wait().context("lost a child process")?;
    step::reaped(&child);
    Ok(match status.success() {
        true => ExitCode::SUCCESS,
        false => ExitCode::FAILURE,
    })
}

/// Builds the page and returns its folder.
pub(crate) fn build() -> Result<PathBuf> {
    let toolchain = Toolchain::find(toolchain::PAGE)?;
    toolchain
        .build_small(
            "compile the page",
            toolchain::PAGE,
            &["-p", "otterkeeper-web", "--profile", "page"],
        )
        .run()?;
    let wasm = toolchain::folder()
        .join(toolchain::PAGE)
        .join("page/otterkeeper-web.wasm");
    let wasm_opt = install::wasm_opt();
    let esbuild = install::esbuild();
    let page = crate::target("www");
    let stamp = stamp(&wasm, [&wasm_opt, &esbuild].map(Option::is_some))?;
    let stamp_file = crate::target("xtask/page.stamp");
    if page.is_dir() && fs::read_to_string(&stamp_file).is_ok_and(|old| old == stamp) {
        return Ok(page);
    }

    // The new page is built beside the old one and then put in its place, so that a reader never gets half a
    // page.
    let fresh = crate::target("www.new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh)?;
    }
    copy(&crate::root().join("www"), &fresh)?;
    // The texts are compiled into the page and never fetched.
    fs::remove_dir_all(fresh.join("i18n"))?;
    fs::remove_dir_all(fresh.join("lessons"))?;
    fs::remove_dir_all(fresh.join("rules"))?;
    Bindgen::new()
        .input_path(&wasm)
        .web(true)?
        .typescript(false)
        // The optimiser puts functions with like names beside each other, and then removes the names.
        .demangle(false)
        .remove_name_section(wasm_opt.is_none())
        .remove_producers_section(true)
        .out_name(NAME)
        .generate(&fresh)
        .context("wasm-bindgen refuses the page")?;
    if let Some(program) = wasm_opt {
        let file = fresh.join(format!("{NAME}_bg.wasm"));
        Step::new("optimise the page", program)
            // A function that is written out at its only call is no longer like its copies, which pack well.
            .args(&["--no-inline=*", "-Oz"])
            // A second pass finds what the first has made possible.
            .args(&["-Oz"])
            // Copies of one generic function are alike: beside each other they are within gzip's window of 32 KiB.
            .args(&["--reorder-functions-by-name", "--strip-debug"])
            .args(&BROWSER_FEATURES)
            .args(&[&file])
            .args(&["-o"])
            .args(&[&file])
            .limit(Duration::from_secs(600))
            .run()?;
    }
    say_length(&fresh)?;
    keep_offline(&fresh)?;
    if let Some(program) = esbuild {
        shorten(&program, &fresh)?;
    }
    pack(&fresh)?;
    if page.exists() {
        fs::remove_dir_all(&page)?;
    }
    fs::rename(&fresh, &page)?;
    fs::write(stamp_file, stamp)?;
    Ok(page)
}

/// Shortens the scripts and styles, which keep their names and what they export.
fn shorten(program: &Path, page: &Path) -> Result<()> {
    let is_text = |path: &PathBuf| {
        path.extension()
            .is_some_and(|end| end == "js" || end == "css")
    };
    let texts: Vec<PathBuf> = files(page)?.into_iter().filter(is_text).collect();
    Step::new("shorten scripts and styles", program)
        .args(&["--minify", "--allow-overwrite", "--log-level=warning"])
        .args(&[format!("--outdir={}", page.display())])
        .args(&[format!("--outbase={}", page.display())])
        .args(&texts)
        .run()?;
    Ok(())
}

/// Tells the page how long its module is, so that it can say how much has come.
fn say_length(page: &Path) -> Result<()> {
    let bytes = fs::metadata(page.join(format!("{NAME}_bg.wasm")))?.len();
    let start = page.join("start.js");
    let text = fs::read_to_string(&start)?;
    let filled = text.replace("const BYTES = 1;", &format!("const BYTES = {bytes};"));
    anyhow::ensure!(
        filled != text,
        "www/start.js has no place for the length of the module"
    );
    Ok(fs::write(start, filled)?)
}

/// Gives the page's worker the list of files to keep for work without a network, and a version of the whole
/// list.
fn keep_offline(page: &Path) -> Result<()> {
    let worker = page.join("worker.js");
    let mut hasher = DefaultHasher::new();
    // A browser asks for the folder itself first.
    let mut names = vec![String::from("./")];
    for path in files(page)? {
        hasher.write(&fs::read(&path)?);
        if path != worker {
            names.push(path.strip_prefix(page)?.display().to_string());
        }
    }
    let text = fs::read_to_string(&worker)?;
    let version = format!("const VERSION = \"{:016x}\";", hasher.finish());
    let kept = format!("const FILES = {names:?};");
    let filled = text
        .replace("const VERSION = \"development\";", &version)
        .replace("const FILES = [];", &kept);
    anyhow::ensure!(
        filled.contains(&version) && filled.contains(&kept),
        "www/worker.js has no place for the files to keep"
    );
    Ok(fs::write(worker, filled)?)
}

/// Writes each file packed beside itself, where web servers look for it (`gzip_static` and `brotli_static` of
/// nginx, `precompressed` of Caddy, and Otterkeeper's own server).
fn pack(page: &Path) -> Result<()> {
    files(page)?.iter().try_for_each(|path| pack_file(path))
}

/// A hash of everything that the page is made of.
fn stamp(wasm: &Path, tools: [bool; 2]) -> Result<String> {
    let mut hasher = DefaultHasher::new();
    for path in files(&crate::root().join("www"))?
        .iter()
        .map(PathBuf::as_path)
        .chain([wasm])
    {
        hasher.write(path.as_os_str().as_encoded_bytes());
        hasher.write(&fs::read(path).with_context(|| format!("cannot read {}", path.display()))?);
    }
    // The steps after the compiler are part of this program, so a new program builds a new page.
    hasher.write(&fs::read(std::env::current_exe()?)?);
    hasher.write(&tools.map(u8::from));
    Ok(format!("{:016x}", hasher.finish()))
}
