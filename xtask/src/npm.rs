//! `cargo xtask npm`: builds the npm package from `web/client`, and tests it as an application
//! does.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use base64::prelude::{BASE64_STANDARD, Engine};

use crate::files::copy;
use crate::screen::say;
use crate::step::Step;
use crate::toolchain::{self, Toolchain};
use crate::{install, notices, page, server};

const VERSION: &str = env!("CARGO_PKG_VERSION");

pub(crate) fn npm(measure: bool) -> Result<ExitCode> {
    let tarball = pack()?;
    if measure {
        page::optimised()?;
        let step = Step::new("measure the package", install::supported_node()?)
            .args(&["tests/npm/measure.mjs"]);
        let step = with_tools(step, &tarball, &server::staging()?)?;
        say(&step.run()?.output);
    }
    say(&format!(
        "Install it with: npm install {}",
        tarball.display()
    ));
    Ok(ExitCode::SUCCESS)
}

/// Builds the package, and returns its tarball.
pub(crate) fn pack() -> Result<PathBuf> {
    let typescript = install::typescript()?;
    let crates = [
        "-p=otterkeeper-js-engine",
        "-p=otterkeeper-js-simulator",
        "--profile=page",
    ];
    Toolchain::find(toolchain::PAGE)?
        .build_small("compile the npm package", toolchain::PAGE, &crates)
        .run()?;

    let (source, package) = (
        crate::root().join("web/client"),
        crate::target("npm/package"),
    );
    if package.exists() {
        fs::remove_dir_all(&package)?;
    }
    fs::create_dir_all(package.join("dist/wasm"))?;
    let loader = fs::read_to_string(source.join("src/wasm/loader.js"))?;
    for name in ["engine", "simulator"] {
        fs::write(
            package.join(format!("dist/wasm/{name}.js")),
            inlined(name, &loader)?,
        )?;
    }
    let tsc = |what, flags: &str| {
        Step::new(what, "node")
            .args(&[typescript.join("bin/tsc")])
            .args(&Vec::from_iter(flags.split_whitespace()))
            .directory(&package)
    };
    tsc("check and compile TypeScript", "--outDir dist -p")
        .args(&[&source])
        .run()?;
    // For Jest, and other tools that cannot `require` an ES module.
    let common = "--noCheck --target es2022 --module commonjs --moduleResolution node10";
    let flags = format!("{common} --verbatimModuleSyntax false --outDir cjs -p");
    tsc("compile it to CommonJS", &flags)
        .args(&[&source])
        .run()?;
    let flags = format!("{common} --allowJs --outDir cjs/wasm");
    tsc("compile the bindings to CommonJS", &flags)
        .args(&["dist/wasm/engine.js", "dist/wasm/simulator.js"])
        .run()?;
    fs::write(package.join("cjs/package.json"), r#"{"type": "commonjs"}"#)?;

    // Edited as text, because the order of the conditions in `exports` matters.
    let manifest = fs::read_to_string(source.join("package.json"))?;
    let manifest = manifest.replacen('{', &format!("{{\n  \"version\": \"{VERSION}\","), 1);
    fs::write(package.join("package.json"), manifest)?;
    copy(&source.join("examples"), &package.join("examples"))?;
    fs::copy(crate::root().join("LICENSE"), package.join("LICENSE"))?;
    fs::copy(
        crate::root().join("docs/javascript.md"),
        package.join("README.md"),
    )?;
    let linked = ["otterkeeper-js-engine", "otterkeeper-js-simulator"];
    notices::write(&linked.map(|name| (name, toolchain::PAGE)), &package)?;
    Step::new("pack the npm package", "npm")
        .args(&["pack", "--pack-destination", ".."])
        .directory(&package)
        .run()?;
    Ok(crate::target(&format!("npm/otterkeeper-{VERSION}.tgz")))
}

/// A crate's bindings, with its WebAssembly inside.
fn inlined(name: &str, loader: &str) -> Result<String> {
    let compiled = format!("{}/page/otterkeeper_js_{name}.wasm", toolchain::PAGE);
    let folder = crate::target("npm").join(name);
    page::bind(&toolchain::folder().join(compiled), &folder, false)?;
    let module = BASE64_STANDARD.encode(fs::read(folder.join(page::MODULE))?);
    Ok(fs::read_to_string(folder.join("otterkeeper.js"))?
        + &loader.replace("WASM_IN_BASE64", &module))
}

/// Tells the scripts in `tests/npm` where everything is.
pub(crate) fn with_tools(step: Step, tarball: &Path, server: &Path) -> Result<Step> {
    Ok(step
        .env("OTTERKEEPER_TARBALL", tarball)
        .env("OTTERKEEPER_BIN", server)
        .env("OTTERKEEPER_PYTHON", install::python_with_pytest()?)
        .env("OTTERKEEPER_JEST", install::jest()?)
        .env("OTTERKEEPER_NEWEST_NODE", install::newest_node()?)
        .env("OTTERKEEPER_TYPESCRIPT", install::typescript()?)
        .env(
            "OTTERKEEPER_ESBUILD",
            install::esbuild().unwrap_or_default(),
        )
        .env("OTTERKEEPER_CHROMIUM", install::chromium()?))
}
