//! The documentation is true: its links lead somewhere, its tables have what the code has, and its commands run
//! (`commands`). It reads `README.md`, `CHANGELOG.md` and the pages below `docs/`.

mod commands;
pub(crate) mod markdown;
mod runbooks;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use otterkeeper_core::sim::Guarantee;
use otterkeeper_tests::workspace::{Workspace, root};

use self::markdown::Page;
use crate::zookeeper::java::against::compare::DIFFERENCES;

/// The top folders with sources: those that hold packages, and the page's static files.
fn source_folders() -> BTreeSet<String> {
    let packages = Workspace::read().packages;
    let tops = packages.iter().filter_map(|it| it.folder.split('/').next());
    tops.chain(["www"]).map(str::to_owned).collect()
}

#[test]
fn links_lead_to_pages_and_headings() {
    let mut wrong = Vec::new();
    let mut links = 0;
    for page in pages() {
        for link in page.links() {
            links += 1;
            let folder = page.path.parent().expect("a page lies in a folder");
            if let Err(why) = resolve(&page, folder, &link) {
                wrong.push(format!("{}: {link}: {why}", page.name()));
            }
        }
    }
    assert!(30 < links, "{links} links");
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// Comments point to a section as `docs/design-rules.md#limits`.
#[test]
fn comments_point_to_sections_that_exist() {
    let mut wrong = Vec::new();
    for (path, text) in source_folders()
        .into_iter()
        .flat_map(|folder| texts(&root().join(folder)))
    {
        for found in text.split("docs/").skip(1) {
            let is_part = |c: char| c.is_ascii_alphanumeric() || "-_./#".contains(c);
            let target = found.split(|c| !is_part(c)).next().unwrap_or_default();
            let target = target.trim_end_matches('.');
            let Some((page, anchor)) = target.split_once(".md") else {
                continue;
            };
            let page = Page::read(&root().join(format!("docs/{page}.md")));
            let anchor = anchor.trim_start_matches('#');
            let has = |page: &Page| anchor.is_empty() || page.anchors().contains(anchor);
            if !page.as_ref().is_some_and(has) {
                wrong.push(format!("{}: docs/{target}", path.display()));
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

/// A path in backticks, such as `core/src/lib.rs`, is a file or a folder of the repository.
#[test]
fn paths_in_the_text_exist() {
    let folders = source_folders();
    let mut wrong = Vec::new();
    for page in pages() {
        for code in page.inline_code() {
            let first = code.split('/').next().unwrap_or_default();
            let is_path = code.contains('/') && !code.contains([' ', '<', '*']);
            if is_path && folders.contains(first) && !root().join(&code).exists() {
                wrong.push(format!("{}: {code}", page.name()));
            }
        }
    }
    assert!(wrong.is_empty(), "\n{}", wrong.join("\n"));
}

#[test]
fn the_readme_lists_every_page() {
    let readme = Page::read(&root().join("README.md")).expect("there is a README");
    let listed: BTreeSet<String> = readme.links().into_iter().collect();
    for page in pages()
        .iter()
        .filter(|page| page.name().starts_with("docs/"))
    {
        assert!(
            listed.contains(&page.name()),
            "README.md does not list {}",
            page.name()
        );
    }
}

#[test]
fn every_invariant_has_its_promise() {
    let rows = first_cells("docs/invariants.md");
    let names = Guarantee::all().map(|invariant| format!("`{}`", invariant.name()));
    assert_eq!(
        rows,
        names.collect(),
        "the invariants of the page and of the simulator"
    );
}

/// `OTTERKEEPER_REWRITE=1` writes the table anew.
#[test]
fn the_settings_are_those_of_the_server() {
    let path = root().join("docs/settings.md");
    let page = fs::read_to_string(&path).expect("the page");
    let (before, _) = page
        .split_once("| Setting |")
        .expect("the page has a table");
    let current = format!("{before}{}", otterkeeper::config::markdown());
    if std::env::var_os("OTTERKEEPER_REWRITE").is_some() {
        fs::write(path, current).expect("the page can be written");
    } else {
        assert_eq!(page, current, "OTTERKEEPER_REWRITE=1 writes the table anew");
    }
}

#[test]
fn every_difference_from_zookeeper_is_listed() {
    let page = Page::read(&root().join("docs/zookeeper-differences.md")).expect("the page");
    let rows: BTreeSet<String> = page.rows().map(|cells| cells.join(" | ")).collect();
    let meant = DIFFERENCES.iter();
    let meant = meant.map(|difference| format!("{} | {}", difference.what, difference.reason));
    assert_eq!(
        rows,
        meant.collect(),
        "the differences of the page and of tests/zookeeper/java/against/compare.rs"
    );
}

/// The picture of the core's layers is the same in `docs/architecture.md` and in `core/src/lib.rs`.
#[test]
fn the_floors_are_those_of_the_core() {
    let page = Page::read(&root().join("docs/architecture.md")).expect("the page");
    let layers = page.section("the-layers-of-the-core");
    let drawn = layers.rows().map(|cells| {
        let modules = cells[1]
            .split(", ")
            .map(|module| module.trim_matches('`').to_owned());
        modules.collect::<BTreeSet<String>>()
    });
    let library =
        fs::read_to_string(root().join("core/src/lib.rs")).expect("the core's first page");
    let layers = library.split("\n\n").map(|layer| {
        let module =
            |line: &str| Some(line.strip_prefix("pub mod ")?.strip_suffix(';')?.to_owned());
        layer
            .lines()
            .filter_map(module)
            .collect::<BTreeSet<String>>()
    });
    let layers: Vec<_> = layers.filter(|layer| !layer.is_empty()).collect();
    assert_eq!(drawn.collect::<Vec<_>>(), layers);
}

/// The first cell of each row of a page's tables.
fn first_cells(page: &str) -> BTreeSet<String> {
    let page = Page::read(&root().join(page)).expect("the page exists");
    page.rows().map(|cells| cells[0].clone()).collect()
}

/// Whether a link leads to a file, and to a heading in it.
fn resolve(page: &Page, folder: &Path, link: &str) -> Result<(), &'static str> {
    if link.starts_with("https://") || link.starts_with("http://127.0.0.1") {
        return Ok(());
    }
    let (file, anchor) = link.split_once('#').unwrap_or((link, ""));
    let target = folder.join(file);
    if !file.is_empty() && !target.exists() {
        return Err("there is no such file");
    }
    let other = if file.is_empty() {
        None
    } else {
        Page::read(&target)
    };
    let anchors = other.as_ref().unwrap_or(page).anchors();
    if !anchor.is_empty() && !anchors.contains(anchor) {
        return Err("there is no such heading");
    }
    Ok(())
}

/// All pages of the documentation.
fn pages() -> Vec<Page> {
    let mut paths = vec![root().join("README.md"), root().join("CHANGELOG.md")];
    let entries = fs::read_dir(root().join("docs")).expect("there is documentation");
    paths.extend(entries.map(|entry| entry.expect("a readable folder").path()));
    paths.sort();
    let pages: Vec<Page> = paths.iter().filter_map(|path| Page::read(path)).collect();
    assert!(10 < pages.len(), "{} pages", pages.len());
    pages
}

/// The readable files below a folder, with their texts.
fn texts(folder: &Path) -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    for entry in fs::read_dir(folder).expect("a folder of the repository") {
        let path = entry.expect("a readable folder").path();
        if path.is_dir() {
            found.extend(texts(&path));
        } else if let Ok(text) = fs::read_to_string(&path) {
            found.push((path, text));
        }
    }
    found
}
