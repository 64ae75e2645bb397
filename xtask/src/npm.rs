//! `cargo xtask npm`: builds the npm package from `web/client`, and tests it as an application
//! does.

use std::collections::HashMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::Result;
use regex_lite::{Captures, Regex};
use serde_json::json;

use crate::files::copy;
use crate::screen::say;
use crate::step::Step;
use crate::toolchain::{self, Toolchain};
use crate::{install, notices, page, server};

const VERSION: &str = env!("CARGO_PKG_VERSION");
const CRATES: [&str; 2] = ["-p=otterkeeper-js-engine", "-p=otterkeeper-js-simulator"];

pub(crate) fn npm(measure: bool, repository: Option<&str>) -> Result<ExitCode> {
    let tarball = pack_for(repository.map(|url| url.trim_end_matches(".git")))?;
    if measure {
        page::optimised()?;
        let step = Step::new("measure the package", install::supported_node()?)
            .args(&["tests/npm/measure.mjs"]);
        let step = with_tools(step, &tarball, &server::release()?)?;
        say(&step.run()?.output);
    }
    say(&format!(
        "Install it with: npm install {}",
        tarball.display()
    ));
    Ok(ExitCode::SUCCESS)
}

/// Builds the package, and returns its tarball.
pub fn pack() -> Result<PathBuf> {
    pack_for(None)
}

/// Like [`pack`], with links to the repository at this URL.
fn pack_for(repository: Option<&str>) -> Result<PathBuf> {
    let arguments = [&CRATES[..], &["--profile=page"]].concat();
    Toolchain::find(toolchain::PAGE)?
        .build_small("compile the npm package", "", &arguments)
        .run()?;
    assemble("page", repository)
}

/// Like [`pack`], but it reuses the core of the draft page instead of optimising it for size.
pub(crate) fn pack_draft() -> Result<PathBuf> {
    page::compile_with_draft("compile the draft npm package", &CRATES)?;
    assemble("draft", None)
}

/// Packs the modules that were compiled with this profile.
fn assemble(profile: &str, repository: Option<&str>) -> Result<PathBuf> {
    let typescript = install::typescript()?;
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
            inlined(name, profile, &loader)?,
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

    fs::write(package.join("package.json"), manifest(repository)?)?;
    fs::write(package.join("README.md"), readme(repository)?)?;
    copy(&source.join("examples"), &package.join("examples"))?;
    fs::copy(crate::root().join("LICENSE"), package.join("LICENSE"))?;
    let linked = ["otterkeeper-js-engine", "otterkeeper-js-simulator"];
    notices::write(&linked.map(|name| (name, toolchain::PAGE)), &package)?;
    Step::new("pack the npm package", "npm")
        .args(&["pack", "--pack-destination", ".."])
        .directory(&package)
        .run()?;
    Ok(crate::target(&format!("npm/otterkeeper-{VERSION}.tgz")))
}

/// The package's `package.json`.
fn manifest(repository: Option<&str>) -> Result<String> {
    let mut head = format!("{{\n  \"version\": \"{VERSION}\",");
    if let Some(url) = repository {
        let url = format!("git+{url}.git");
        let entry = json!({"type": "git", "url": url, "directory": "web/client"});
        head += &format!("\n  \"repository\": {entry},");
    }
    // Edited as text, because the order of the conditions in `exports` matters.
    let manifest = fs::read_to_string(crate::root().join("web/client/package.json"))?;
    Ok(manifest.replacen('{', &head, 1))
}

/// The manual's page on JavaScript. The package has no other page, so relative links point to this
/// version's tag in the repository, or become plain text without one.
fn readme(repository: Option<&str>) -> Result<String> {
    let page = fs::read_to_string(crate::root().join("docs/javascript.md"))?;
    let relative = Regex::new(r"\[([^\[\]]+)\]\(([\w.][\w./#-]*)\)")?;
    let relink = |link: &Captures| {
        let Some(url) = repository else {
            return link[1].to_owned();
        };
        let path = format!("docs/{}", &link[2]).replace("docs/../", "");
        format!("[{}]({url}/blob/v{VERSION}/{path})", &link[1])
    };
    Ok(relative.replace_all(&page, relink).into_owned())
}

/// A crate's bindings, with its WebAssembly inside.
fn inlined(name: &str, profile: &str, loader: &str) -> Result<String> {
    let compiled = format!("{}/{profile}/otterkeeper_js_{name}.wasm", toolchain::PAGE);
    let folder = crate::target("npm").join(name);
    page::bind(&toolchain::folder().join(compiled), &folder, false)?;
    let files = [page::MODULE, "otterkeeper.js"].map(|name| fs::read(folder.join(name)));
    let [bytes, script] = files;
    let [bytes, script] = number_imports([bytes?, script?])?;
    let module = serde_json::to_string(&encode(&bytes))?;
    Ok(String::from_utf8(script)? + &loader.replace("\"WASM_AS_TEXT\"", &module))
}

/// Replaces the hash in each import's name, which does not compress, by a number of equal length.
fn number_imports(files: [Vec<u8>; 2]) -> Result<[Vec<u8>; 2]> {
    let import = Regex::new(r"(__wbg_\w+?_)([0-9a-f]{16})")?;
    let mut numbers = HashMap::new();
    Ok(files.map(|file| {
        // One character for each byte, because the expression searches only text.
        let text = String::from_iter(file.into_iter().map(char::from));
        let numbered = import.replace_all(&text, |name: &Captures| {
            let next = numbers.len();
            let number = numbers.entry(name[2].to_owned()).or_insert(next);
            format!("{}{number:016}", &name[1])
        });
        numbered.chars().map(|letter| letter as u8).collect()
    }))
}

/// Writes each byte as a digit in base 86, after `y` or `z` if it is 86 or 172 higher than that.
/// Most bytes stay one character, so this compresses better than hex, which beats Base64.
fn encode(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| {
        let prefix = (*byte >= 86).then_some(85 + byte / 86);
        prefix.into_iter().chain([byte % 86])
    });
    digits.map(|digit| char::from(b'#' + digit)).collect()
}

/// Tells the scripts in `tests/npm` where everything is.
pub(crate) fn with_tools(step: Step, tarball: &Path, server: &Path) -> Result<Step> {
    Ok(step
        .env("OTTERKEEPER_TARBALL", tarball)
        .env("XDG_STATE_HOME", crate::target("state"))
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

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    const REPOSITORY: &str = "https://example.org/code";

    /// The targets of the README's links, except those that already worked in the package.
    fn links(repository: Option<&str>) -> Vec<String> {
        let readme = readme(repository).unwrap();
        let targets = readme.split("](").skip(1);
        targets
            .map(|rest| rest.split(')').next().unwrap().to_owned())
            .filter(|target| {
                target.starts_with(REPOSITORY)
                    || !target.starts_with('#') && !target.contains("://")
            })
            .collect()
    }

    #[test]
    fn no_link_of_the_readme_is_dead() {
        assert_eq!(links(None), [""; 0]);
        let links = links(Some(REPOSITORY));
        assert!(links.len() > 5, "{links:?}");
        for link in links {
            let path = link.strip_prefix(&format!("{REPOSITORY}/blob/v{VERSION}/"));
            let file = path.expect(&link).split('#').next().unwrap();
            assert!(crate::root().join(file).is_file(), "{link}");
        }
    }

    #[test]
    fn the_manifest_names_the_repository_if_it_is_known() {
        let read = |url| serde_json::from_str::<Value>(&manifest(url).unwrap()).unwrap();
        assert_eq!(read(None)["version"], VERSION);
        assert_eq!(read(None).get("repository"), None);
        let repository = &read(Some(REPOSITORY))["repository"];
        assert_eq!(repository["url"], "git+https://example.org/code.git");
    }
}
