//! Builds the page in one of two forms: optimised for size, in `target/www`, or as a quick draft,
//! in `target/draft`. Each step runs only if its inputs have changed.

mod order;
mod squeeze;

use core::hash::Hasher;
use std::fs;
use std::hash::DefaultHasher;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, anyhow};

use crate::files::{copy, files, fingerprint, replace};
use crate::notices;
use crate::step::{Step, both};
use crate::toolchain::{self, Toolchain};
use crate::{install, texts};

/// The wasm features that rustc emits and every browser reads. With all features on, the optimiser
/// emits proposals that browsers do not know yet.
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

/// LLVM inlines a function that has only one caller, almost whatever its size. It then no longer
/// resembles the other instances of its generic code, and the page compresses 5 % worse. That bonus
/// has no option, so these multiply every other cost and the threshold by 100.
const LESS_INLINING: &str = "-Cllvm-args=-inline-instr-cost=500 \
    -Cllvm-args=-inline-call-penalty=2500 -Cllvm-args=-inline-threshold=500";

/// The page's module, as `page-bind` names it.
pub(crate) const MODULE: &str = "otterkeeper_bg.wasm";

/// Cargo's arguments for the draft.
const DRAFT: [&str; 3] = [
    "-p=otterkeeper-web",
    "--features=otterkeeper-web/draft",
    "--profile=draft",
];

/// Builds the page that is shipped, and returns its folder.
pub(crate) fn optimised() -> Result<PathBuf> {
    let arguments = ["-p", "otterkeeper-web", "--profile", "page"];
    Toolchain::find(toolchain::PAGE)?
        .build_small("compile the page", LESS_INLINING, &arguments)
        .run()?;
    let (wasm_opt, esbuild) = (install::wasm_opt(), install::esbuild());
    let module = compiled("page");
    let mut inputs = files(&crate::root().join("www"))?;
    inputs.extend([module.clone(), tool("page-bind")?, tool("page-pack")?]);
    inputs.push(crate::root().join("xtask/src/notices.rs"));
    inputs.extend(files(&crate::root().join("xtask/src/page"))?);
    inputs.extend(wasm_opt.iter().chain(&esbuild).cloned());
    let page = crate::target("www");
    rebuild(&page, inputs, |fresh| {
        copy_sources(fresh)?;
        // The optimiser needs the names to sort functions, and then strips them.
        bind(&module, fresh, wasm_opt.is_some())?;
        if let Some(program) = &wasm_opt {
            optimise(program, &fresh.join(MODULE))?;
            squeeze::module(program, fresh)?;
        }
        squeeze::join_styles(fresh)?;
        say_length(fresh)?;
        keep_offline(fresh)?;
        if let Some(program) = &esbuild {
            shorten(program, fresh)?;
        }
        // After `keep_offline`, so that visitors download the notices only on request.
        notices::write(&[("otterkeeper-web", toolchain::PAGE)], fresh)?;
        compress(&files(fresh)?)
    })?;
    Ok(page)
}

/// Builds the draft, and returns its folder. An edit of a style, a script or a text compiles
/// nothing.
pub(crate) fn draft() -> Result<PathBuf> {
    let compile = || compile_with_draft("compile the draft page", &[]);
    let (binder, compiled_page) = both(|| tool("page-bind"), compile);
    compiled_page?;
    let module = compiled("draft");
    let bindings = toolchain::folder().join("bindings");
    rebuild(&bindings, vec![module.clone(), binder?], |fresh| {
        bind(&module, fresh, true)
    })?;
    let mut inputs = files(&crate::root().join("www"))?;
    inputs.extend(files(&bindings)?);
    let page = crate::target("draft");
    rebuild(&page, inputs, |fresh| {
        copy_sources(fresh)?;
        copy(&bindings, fresh)?;
        write_texts(fresh)?;
        say_length(fresh)?;
        keep_offline(fresh)
    })?;
    Ok(page)
}

/// Compiles the draft page and these other packages, which then share its build of the core.
pub(crate) fn compile_with_draft(what: &str, packages: &[&str]) -> Result<()> {
    let arguments = [&DRAFT, packages].concat();
    Toolchain::find(toolchain::PAGE)?
        .build(what, toolchain::PAGE, "std,panic_abort", &arguments)
        .run()
        .map(drop)
}

/// Writes a compressed copy beside each file, where web servers look for it (`gzip_static` and
/// `brotli_static` of nginx, `precompressed` of Caddy, and Otterkeeper's own server).
pub(crate) fn compress(files: &[PathBuf]) -> Result<()> {
    let files: Vec<PathBuf> = files
        .iter()
        .map(std::path::absolute)
        .collect::<Result<_, _>>()?;
    let step = Step::new("compress the page", tool("page-pack")?);
    step.args(&files).unlimited().run().map(drop)
}

/// Replaces the contents of `folder` with what `fill` writes, unless they were made from the same
/// inputs.
fn rebuild(
    folder: &Path,
    mut inputs: Vec<PathBuf>,
    fill: impl FnOnce(&Path) -> Result<()>,
) -> Result<()> {
    // This source file is an input too.
    inputs.push(crate::root().join(file!()));
    inputs.push(crate::root().join("web/model/texts.rs"));
    let stamp = || fingerprint(&[&inputs[..], &files(folder).unwrap_or_default()].concat());
    let stamp_file = folder.with_extension("stamp");
    if fs::read_to_string(&stamp_file).is_ok_and(|old| old == stamp()) {
        return Ok(());
    }
    let fresh = folder.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh)?;
    }
    let before = fingerprint(&inputs);
    fill(&fresh)?;
    replace(&fresh, folder)?;
    // After an edit during the build, the next build must start over.
    if before == fingerprint(&inputs) {
        fs::write(stamp_file, stamp())?;
    }
    Ok(())
}

/// What the compiler produced with this profile.
fn compiled(profile: &str) -> PathBuf {
    let folder = toolchain::folder().join(toolchain::PAGE).join(profile);
    folder.join("otterkeeper-web.wasm")
}

/// Builds a helper program. It shares the page's build folder, whose lock a build of the server
/// never holds.
fn tool(package: &str) -> Result<PathBuf> {
    Step::cargo(&format!("build {package}"), &["build", "-p", package])
        .env("CARGO_TARGET_DIR", toolchain::folder())
        .quiet()
        .run()?;
    Ok(toolchain::folder().join("debug").join(package))
}

fn copy_sources(page: &Path) -> Result<()> {
    copy(&crate::root().join("www"), page)?;
    // The page never fetches these.
    for folder in ["i18n", "lessons", "rules", "scenes", "challenges"] {
        fs::remove_dir_all(page.join(folder))?;
    }
    Ok(())
}

pub(crate) fn bind(module: &Path, page: &Path, keep_names: bool) -> Result<()> {
    Step::new("generate the bindings", tool("page-bind")?)
        .args(&[module, page])
        .args(&[if keep_names {
            "keep-names"
        } else {
            "strip-names"
        }])
        .unlimited()
        .run()
        .map(drop)
}

/// Writes the script from which the draft reads its texts (`web/model/src/i18n/packed.rs`).
fn write_texts(page: &Path) -> Result<()> {
    let read = |name: &str| {
        let path = crate::root().join("www/i18n").join(name);
        fs::read_to_string(&path).with_context(|| format!("cannot read {}", path.display()))
    };
    let (keys, [english, korean]) = texts::pack([&read("en.ftl")?, &read("ko.ftl")?])
        .map_err(|why| anyhow!("www/i18n: {why}"))?;
    let texts = serde_json::to_string(&[keys, english, korean])?;
    let script =
        format!("const TEXTS = {texts};\nexport const packed = (index) => TEXTS[index];\n");
    Ok(fs::write(page.join("texts.js"), script)?)
}

fn optimise(program: &Path, module: &Path) -> Result<()> {
    Step::new("optimise the page", program)
        // An inlined function no longer resembles its other copies, and similar copies compress
        // well.
        .args(&["--no-inline=*"])
        // These passes shorten the module by removing repetition that compresses to almost nothing.
        .args(&[
            "--skip-pass=local-cse",
            "--skip-pass=merge-similar-functions",
        ])
        // The first KiB is the far end of the stack, so small offsets can be folded into accesses.
        .args(&["--low-memory-unused", "-Oz"])
        // Rebuilding the control flow saves half a percent, and needs two passes to clean up.
        .args(&["--flatten", "--rereloop", "-Oz", "-Oz"])
        // Copies of one generic function are alike, so this is a good start for `order`.
        .args(&["--reorder-functions-by-name", "--strip-debug"])
        .args(&BROWSER_FEATURES)
        .args(&[module, Path::new("-o"), module])
        .unlimited()
        .run()
        .map(drop)
}

/// Minifies the scripts and styles, which keep their names and what they export.
fn shorten(program: &Path, page: &Path) -> Result<()> {
    let is_text = |path: &PathBuf| {
        path.extension()
            .is_some_and(|end| end == "js" || end == "css")
    };
    let texts: Vec<PathBuf> = files(page)?.into_iter().filter(is_text).collect();
    Step::new("minify scripts and styles", program)
        .args(&["--minify", "--allow-overwrite", "--log-level=warning"])
        .args(&[format!("--outdir={}", page.display())])
        .args(&[format!("--outbase={}", page.display())])
        .args(&texts)
        .run()?;
    Ok(())
}

/// Writes the module's size into the page, so that it can show the download's progress.
fn say_length(page: &Path) -> Result<()> {
    let bytes = fs::metadata(page.join(MODULE))?.len();
    let start = page.join("start.js");
    let text = fs::read_to_string(&start)?;
    let filled = text.replace("const BYTES = 1;", &format!("const BYTES = {bytes};"));
    anyhow::ensure!(
        filled != text,
        "www/start.js has no placeholder for the module's size"
    );
    Ok(fs::write(start, filled)?)
}

/// Gives the page's service worker the list of files to cache for offline use, and a version of the
/// whole list.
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
        "www/worker.js has no placeholder for the files to cache"
    );
    Ok(fs::write(worker, filled)?)
}
