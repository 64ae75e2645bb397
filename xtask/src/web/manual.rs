//! Builds the manual from `docs/` with mdBook. `docs/README.md` is its table of contents.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result};
use regex_lite::{Captures, Regex};

use crate::files::copy;
use crate::install::{self, conda};
use crate::step::Step;

/// How pages link to the playground. On the site, that is one folder up.
const LOCAL_PLAYGROUND: &str = "http://127.0.0.1:8079/#";

/// Replaces the folder `manual` of a site.
pub(super) fn build(site: &Path) -> Result<()> {
    let (root, book) = (crate::root(), crate::target("manual"));
    let source = book.join("src");
    if book.exists() {
        fs::remove_dir_all(&book)?;
    }
    copy(&root.join("xtask/manual"), &book)?;
    copy(&root.join("docs/images"), &source.join("images"))?;
    fs::create_dir(book.join("theme"))?;
    fs::copy(
        root.join("www/icons/otterkeeper.svg"),
        book.join("theme/favicon.svg"),
    )?;
    let mermaid = install::mermaid()?;
    fs::copy(
        mermaid.join("dist/mermaid.tiny.js"),
        source.join("mermaid.js"),
    )?;
    fs::copy(mermaid.join("LICENSE"), source.join("mermaid-LICENSE.txt"))?;

    let (summary, pages) = contents(&fs::read_to_string(root.join("docs/README.md"))?)?;
    fs::write(source.join("SUMMARY.md"), summary)?;
    for page in &pages {
        fs::write(source.join(name(page)), relinked(page, &pages, &source)?)?;
    }
    Step::new("build the manual", conda::program(conda::MDBOOK)?)
        .args(&["build", "--dest-dir"])
        .args(&[std::path::absolute(site.join("manual"))?, book])
        .run()
        .map(drop)
}

/// mdBook's summary, and the path of each page in the repository.
fn contents(index: &str) -> Result<(String, Vec<String>)> {
    let row = Regex::new(r"^\| \[(.+?)\]\((.+?)\)")?;
    let (mut summary, mut pages) = (String::from("# Summary\n"), Vec::new());
    for line in index.lines() {
        if let Some(part) = line.strip_prefix("## ") {
            summary += &format!("\n# {part}\n\n");
        } else if let Some(link) = row.captures(line) {
            let page = match link[2].strip_prefix("../") {
                Some(path) => path.to_owned(),
                None => format!("docs/{}", &link[2]),
            };
            summary += &format!("- [{}]({})\n", &link[1], name(&page));
            pages.push(page);
        }
    }
    Ok((summary, pages))
}

fn name(path: &str) -> &str {
    path.trim_start_matches("docs/")
}

/// A page with links that work on the site. Other files that it links to are copied to `source`.
fn relinked(page: &str, pages: &[String], source: &Path) -> Result<String> {
    let text = fs::read_to_string(crate::root().join(page))?;
    let mut attachments = Vec::new();
    let text = Regex::new(r"\]\(([\w./-]+)([#)])")?.replace_all(&text, |link: &Captures| {
        let path = match link[1].strip_prefix("../") {
            Some(path) => path.to_owned(),
            None if page.starts_with("docs/") => format!("docs/{}", &link[1]),
            None => link[1].to_owned(),
        };
        let mut target = name(&path).to_owned();
        if !path.starts_with("docs/") && !pages.contains(&path) {
            // Browsers would download source files instead of showing them.
            let extension = if path.ends_with(".png") { "png" } else { "txt" };
            target = format!("{}.{extension}", path.replace(['/', '.'], "-"));
            attachments.push((path, target.clone()));
        }
        format!("]({target}{}", &link[2])
    });
    for (path, target) in attachments {
        fs::copy(crate::root().join(&path), source.join(target))
            .with_context(|| format!("{page} links to {path}"))?;
    }
    Ok(text.replace(&format!("]({LOCAL_PLAYGROUND}"), "](../#"))
}
