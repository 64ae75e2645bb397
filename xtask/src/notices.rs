//! Collects the licence files of the libraries in an artefact. This needs only Cargo, because it
//! also runs during `cargo install`.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use crate::files::files;

const FILE: &str = "THIRD-PARTY-NOTICES.txt";
const PREFIXES: [&str; 5] = ["LICENSE", "LICENCE", "COPYING", "COPYRIGHT", "NOTICE"];

/// Writes the notices for these packages, each with its target, into a folder.
pub(crate) fn write(packages: &[(&str, &str)], folder: &Path) -> Result<()> {
    let apache = fs::read_to_string(crate::root().join("LICENSE"))?;
    // Many libraries have the same text, which is then printed once.
    let mut texts: BTreeMap<Vec<String>, (String, BTreeSet<String>)> = BTreeMap::new();
    let mut add = |library: &str, text: &str| {
        let words = text.split_whitespace().map(str::to_owned).collect();
        let (_, libraries) = texts
            .entry(words)
            .or_insert_with(|| (text.to_owned(), BTreeSet::new()));
        libraries.insert(library.to_owned());
    };
    add("Rust's standard library (MIT OR Apache-2.0)", &apache);
    for (package, target) in packages {
        for library in libraries(package, target)? {
            let licence = library["license"].as_str().unwrap_or("see below");
            let title = format!("{} ({licence})", name(&library));
            let found = licence_files(&library)?;
            if found.is_empty() {
                // Unlike MIT's text, Apache's has no copyright line that we would have to guess.
                ensure!(offers_apache(licence), "{title} has no licence file");
                add(&title, &apache);
            }
            for file in found {
                add(&title, &String::from_utf8_lossy(&fs::read(file)?));
            }
        }
    }
    let mut sections = Vec::from_iter(texts.into_values().map(|(text, libraries)| {
        let libraries = Vec::from_iter(libraries).join("\n");
        format!("\n{}\n{libraries}\n\n{}\n", "=".repeat(80), text.trim_end())
    }));
    sections.sort();
    let heading = "Otterkeeper includes these libraries, under the licences that follow them.\n";
    Ok(fs::write(
        folder.join(FILE),
        heading.to_owned() + &sections.concat(),
    )?)
}

/// The metadata of the third-party crates that a package links.
fn libraries(package: &str, target: &str) -> Result<Vec<Value>> {
    // `cargo metadata` alone would include what only the features of other packages need.
    let tree = cargo(&[
        "tree",
        "--edges=normal,no-proc-macro",
        "--prefix=none",
        "-p",
        package,
        "--target",
        target,
    ])?;
    let linked = BTreeSet::from_iter(tree.lines().map(|line| line.trim_end_matches(" (*)")));
    let metadata = cargo(&[
        "metadata",
        "--format-version=1",
        "--filter-platform",
        target,
    ])?;
    let metadata: Value = serde_json::from_str(&metadata)?;
    let all = metadata["packages"]
        .as_array()
        .context("Cargo lists no packages")?;
    // The tree has a path after each of our own crates, so they do not match.
    Ok(all
        .iter()
        .filter(|package| linked.contains(&*name(package)))
        .cloned()
        .collect())
}

fn name(library: &Value) -> String {
    ["name", "version"]
        .map(|key| library[key].as_str().unwrap_or_default())
        .join(" v")
}

/// Searches subfolders too, because bundled C libraries have their own licences.
fn licence_files(library: &Value) -> Result<Vec<PathBuf>> {
    let manifest = library["manifest_path"]
        .as_str()
        .context("a crate has no manifest")?;
    let mut found = files(&Path::new(manifest).with_file_name(""))?;
    found.retain(|path| {
        let name = path
            .file_name()
            .unwrap_or_default()
            .to_string_lossy()
            .to_uppercase();
        PREFIXES.iter().any(|prefix| name.starts_with(prefix)) && !name.ends_with(".RS")
    });
    Ok(found)
}

fn offers_apache(licence: &str) -> bool {
    !licence.contains(" AND ") && licence.split([' ', '/']).any(|word| word == "Apache-2.0")
}

fn cargo(arguments: &[&str]) -> Result<String> {
    let output = Command::new(env!("CARGO"))
        .args(arguments)
        .args(["--locked", "--all-features", "--color=never"])
        .current_dir(crate::root())
        .output()?;
    ensure!(
        output.status.success(),
        "cannot list the libraries: {}",
        String::from_utf8_lossy(&output.stderr)
    );
    Ok(String::from_utf8(output.stdout)?)
}
