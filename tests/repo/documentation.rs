//! The documentation is true: its links lead somewhere, its tables have what the code has, and its
//! commands run (`commands`). It reads `README.md`, `CHANGELOG.md` and the pages below `docs/`.

mod commands;
mod http;
pub(crate) mod markdown;
pub(crate) mod operator;
mod production;
mod runbooks;

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

use otterkeeper_core::sim::Property;
use otterkeeper_tests::workspace::{Workspace, root};

use self::markdown::{Block, Page};
use crate::zookeeper::java::against::compare::DIFFERENCES;

/// The top folders with sources: those that hold packages, and the page's static files.
fn source_folders() -> BTreeSet<String> {
    let packages = Workspace::read().packages;
    let tops = packages
        .iter()
        .filter_map(|package| package.folder.split('/').next());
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

/// Everyone who migrates reads this page, and released messages and pages link into it.
#[test]
fn the_migration_page_is_short_and_keeps_its_anchors() {
    let path = root().join("docs/from-zookeeper.md");
    let text = fs::read_to_string(&path).expect("the page");
    let words = text.split_whitespace().count();
    assert!(words <= 1_500, "{words} words");
    let anchors = Page::read(&path).expect("the page").anchors();
    let released = "swap-the-binary doubtful-files swap-a-container certificates \
        follow-and-take-over existing-connections if-zookeeper-is-lost which-ports-must-close \
        import-the-files clients monitoring-and-scripts back-to-zookeeper";
    for anchor in released.split(' ') {
        assert!(anchors.contains(anchor), "{anchor}");
    }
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

/// Readers of a published crate have no `docs/`, so only plain comments may point there.
#[test]
fn rustdoc_cites_no_page_of_the_manual() {
    for (path, text) in ["core", "native"]
        .iter()
        .flat_map(|folder| texts(&root().join(folder)))
    {
        for line in text
            .lines()
            .map(str::trim)
            .filter(|line| line.contains("docs/"))
        {
            assert!(
                !line.starts_with("///") && !line.starts_with("//!"),
                "{path:?}: {line}"
            );
        }
    }
}

#[test]
fn only_pages_for_developers_link_to_the_design_rules() {
    let index = Page::read(&root().join("docs/README.md")).expect("there is an index");
    for link in ["learn", "use", "operate"]
        .iter()
        .flat_map(|heading| index.section(heading).links())
    {
        let text = fs::read_to_string(root().join("docs").join(&link)).expect("the page exists");
        assert!(!text.contains("design-rules.md"), "{link}");
    }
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
fn the_index_lists_every_page() {
    let index = Page::read(&root().join("docs/README.md")).expect("there is an index");
    let listed: BTreeSet<String> = index.links().into_iter().collect();
    for page in pages() {
        if let Some(name) = page.name().strip_prefix("docs/")
            && name != "README.md"
        {
            assert!(listed.contains(name), "docs/README.md does not list {name}");
        }
    }
}

#[test]
fn every_invariant_has_its_promise() {
    let rows = first_cells("docs/invariants.md");
    let names = Property::ALL
        .iter()
        .copied()
        .map(|invariant| format!("`{}`", invariant.name()));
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
    let (before, _) = page.split_once("## ").expect("the page has a table");
    let current = format!("{before}{}", otterkeeper_server::settings::markdown());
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

/// The map in `docs/architecture.md` has every package of the product, with its folder and its
/// dependencies.
#[test]
fn the_map_has_the_packages_of_the_product() {
    let page = Page::read(&root().join("docs/architecture.md")).expect("the page");
    let mut listed = BTreeSet::new();
    for cells in page.section("packages").rows() {
        let [name, folder] = [0, 1].map(|column| cells[column].trim_matches('`').to_owned());
        let needs = quoted(&cells[2]).map(|short| format!("otterkeeper-{short}"));
        listed.insert((name, folder, needs.collect::<BTreeSet<String>>()));
    }
    let workspace = Workspace::read();
    let mut actual = BTreeSet::new();
    for package in &workspace.packages {
        if !matches!(package.folder.split('/').next(), Some("tests" | "xtask")) {
            let mut needs: BTreeSet<String> = package.dependencies.iter().cloned().collect();
            needs.retain(|name| workspace.package(name).is_some());
            actual.insert((package.name.clone(), package.folder.clone(), needs));
        }
    }
    assert_eq!(listed, actual, "the packages of the page and of Cargo.toml");
}

/// The map also has every top-level module of the core's crates and of the server.
#[test]
fn the_map_has_the_modules_of_the_core_and_the_server() {
    let page = Page::read(&root().join("docs/architecture.md")).expect("the page");
    let mut listed = BTreeSet::<String>::new();
    let mut folder = String::new();
    for cells in page.section("modules").rows() {
        // A row with an empty first cell continues the crate above it.
        if let Some(named) = quoted(&cells[0]).next() {
            named.clone_into(&mut folder);
        }
        listed.extend(quoted(&cells[1]).map(|module| format!("{folder}: {module}")));
    }
    let mut actual = BTreeSet::<String>::new();
    for package in Workspace::read().packages {
        let folder = package.folder;
        if folder.starts_with("core/") || folder == "native/server" {
            let path = root().join(&folder).join("src/lib.rs");
            let library = fs::read_to_string(path).expect("the package is a library");
            let modules = library.lines().filter_map(declared_module);
            actual.extend(modules.map(|module| format!("{folder}: {module}")));
        }
    }
    assert_eq!(listed, actual, "the modules of the page and of the crates");
}

/// The pieces of `text` between backticks.
fn quoted(text: &str) -> impl Iterator<Item = &str> {
    text.split('`').skip(1).step_by(2)
}

/// The name in a line such as `pub mod raft;`, whatever its visibility.
fn declared_module(line: &str) -> Option<&str> {
    let (visibility, name) = line.strip_suffix(';')?.split_once("mod ")?;
    (visibility.is_empty() || visibility.starts_with("pub")).then_some(name)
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

/// The checkout whose commands and runbooks are followed: this one, or the last release's.
fn manual() -> PathBuf {
    std::env::var_os("OTTERKEEPER_OLD_MANUAL").map_or_else(|| root().into(), PathBuf::from)
}

/// Whether this is a page of the last release, whose selected blocks today's page still has. They
/// have then been run already.
fn is_unchanged(page: &Page, is_selected: impl Fn(&Block) -> bool) -> bool {
    let name = page
        .path
        .strip_prefix(manual())
        .expect("it is a page of the manual");
    let selected = |page: &Page| Vec::from_iter(page.blocks().into_iter().filter(&is_selected));
    manual() != root()
        && Page::read(&root().join(name)).is_some_and(|today| selected(&today) == selected(page))
}

/// All pages of the documentation.
fn pages() -> Vec<Page> {
    let mut paths = vec![manual().join("README.md"), manual().join("CHANGELOG.md")];
    let entries = fs::read_dir(manual().join("docs")).expect("there is documentation");
    paths.extend(entries.map(|entry| entry.expect("a readable folder").path()));
    paths.sort();
    let pages: Vec<Page> = paths.iter().filter_map(|path| Page::read(path)).collect();
    assert!(10 < pages.len(), "{} pages", pages.len());
    pages
}

/// The readable files below a folder, with their texts.
pub(crate) fn texts(folder: &Path) -> Vec<(PathBuf, String)> {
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
