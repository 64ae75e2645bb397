//! The last steps that make the optimised page smaller to download.

use core::cmp::Reverse;
use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};

use super::{BROWSER_FEATURES, MODULE, order};
use crate::step::Step;

/// How the bindings hand their own functions to the module.
const OWN_IMPORTS: &str = "\"./otterkeeper_bg.js\": import0";

/// Reorders the module's functions, and shortens the names that it shares with its bindings.
pub(super) fn module(wasm_opt: &Path, page: &Path) -> Result<()> {
    let module = page.join(MODULE);
    let mut bytes = fs::read(&module)?;
    order::name_by_similarity(&mut bytes)?;
    fs::write(&module, bytes)?;
    let renamed = Step::new("reorder the page's functions", wasm_opt)
        .args(&["--reorder-functions-by-name", "--strip-debug"])
        .args(&["--minify-imports-and-exports-and-modules"])
        .args(&["--strip-target-features"])
        .args(&BROWSER_FEATURES)
        .args(&[&module, Path::new("-o"), &module])
        .unlimited()
        .run()?;
    let bindings = page.join("otterkeeper.js");
    let text = rename(fs::read_to_string(&bindings)?, &renamed.output)?;
    Ok(fs::write(bindings, text)?)
}

/// Applies the optimiser's list of new names. It has moved all imports into the module `a`.
fn rename(mut bindings: String, renamed: &str) -> Result<String> {
    let mut renamed: serde_json::Value =
        serde_json::from_str(renamed).context("cannot read the optimiser's list of names")?;
    let imports: Vec<[String; 3]> = serde_json::from_value(renamed["imports"].take())?;
    let mut exports: Vec<[String; 2]> = serde_json::from_value(renamed["exports"].take())?;
    // One name may be the start of another.
    exports.sort_by_key(|[old, _]| Reverse(old.len()));
    for [old, new] in exports {
        bindings = bindings.replace(&format!("wasm.{old}"), &format!("wasm.{new}"));
    }
    let mut all = String::from("...import0");
    for [module, old, new] in imports {
        if OWN_IMPORTS.contains(&module) {
            let key = format!(" {old}:");
            ensure!(bindings.contains(&key), "the bindings do not define {old}");
            bindings = bindings.replace(&key, &format!(" {new}:"));
        } else {
            let entry = bindings.split_once(&format!("\"{module}\": "));
            let (variable, _) = entry
                .and_then(|(_, rest)| rest.split_once(','))
                .with_context(|| format!("the bindings do not import {module}"))?;
            all += &format!(", {new}: {variable}.{old}");
        }
    }
    ensure!(
        bindings.contains(OWN_IMPORTS),
        "the bindings have no `{OWN_IMPORTS}`"
    );
    Ok(bindings.replace(OWN_IMPORTS, &format!("a: {{ {all} }}")))
}

/// Appends the other style sheets to the first one that `index.html` links to.
pub(super) fn join_styles(page: &Path) -> Result<()> {
    let index = page.join("index.html");
    let (mut html, mut styles, mut first) = (String::new(), String::new(), None);
    for line in fs::read_to_string(&index)?.split_inclusive('\n') {
        let link = line.strip_prefix("<link rel=\"stylesheet\" href=\"");
        if let Some(name) = link.and_then(|link| link.trim_end().strip_suffix("\">")) {
            let sheet = page.join(name);
            styles += &fs::read_to_string(&sheet)?;
            if first.is_some() {
                fs::remove_file(sheet)?;
                continue;
            }
            first = Some(sheet);
        }
        html += line;
    }
    fs::write(first.context("index.html has no style sheet")?, styles)?;
    Ok(fs::write(index, html)?)
}
