//! Puts the page into the folder of a site. A link names the core that made it; the page of each
//! core that was ever published there is kept in `cores/<name>`, and `cores.txt` lists them, so
//! that a link still opens when the core has changed.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result, ensure};

use crate::core_hash::core_hash;
use crate::files::copy;
use crate::screen::say;

const MANUAL: &str = r#"<link id="manual" rel="help" href="manual/">"#;

/// What a page cannot know before it is published.
#[derive(Default, clap::Args)]
pub(crate) struct Addresses {
    /// The site's public URL. Most sites show a posted link's preview picture only with it
    #[arg(long, requires = "publish", value_parser = url)]
    url: Option<String>,
    /// The URL of the project's repository, which the page then links to
    #[arg(long, requires = "publish", value_name = "URL", value_parser = url)]
    source: Option<String>,
}

pub(crate) fn url(text: &str) -> Result<String> {
    let has_scheme = text.starts_with("https://") || text.starts_with("http://");
    ensure!(
        has_scheme && !text.contains(['"', '&', '?', '#', ' ']),
        "expected an HTTP or HTTPS URL without a query"
    );
    Ok(text.trim_end_matches('/').to_owned())
}

impl Addresses {
    fn tags(&self) -> String {
        let site = self.url.as_deref().unwrap_or(".");
        let source = self
            .source
            .as_ref()
            .map(|url| format!(r#"<link id="source" rel="vcs-git" href="{url}">"#));
        format!(
            r#"<meta property="og:image" content="{site}/preview.png">{MANUAL}{}"#,
            source.unwrap_or_default()
        )
    }
}

/// Puts a built page into a folder. Other files there stay. `compress` writes the compressed copies
/// of files.
pub(crate) fn publish(
    page: &Path,
    folder: &Path,
    addresses: &Addresses,
    compress: impl Fn(&[PathBuf]) -> Result<()>,
) -> Result<()> {
    fs::create_dir_all(folder).with_context(|| format!("cannot make {}", folder.display()))?;
    ensure!(
        !folder.canonicalize()?.starts_with(page.canonicalize()?),
        "{} is recreated by each build; publish to the site's folder instead",
        page.display()
    );
    let name = core_hash(crate::root());
    let kept = folder.join("cores").join(&name);
    let again = kept.exists();
    if again {
        // Links name the core, so the newest page of one core replaces its older ones.
        fs::remove_dir_all(&kept)?;
    }
    copy(page, &kept)?;
    copy(page, folder)?;
    let cores = cores(&folder.join("cores"))?;
    let list = folder.join("cores.txt");
    fs::write(&list, cores.join("\n") + "\n")?;
    fs::copy(
        crate::root().join("web/screenshot.png"),
        folder.join("preview.png"),
    )?;
    let index = folder.join("index.html");
    let head = format!("{}</head>", addresses.tags());
    fs::write(
        &index,
        fs::read_to_string(&index)?.replace("</head>", &head),
    )?;
    compress(&[list, index])?;
    say(&format!(
        "published to {}; {} {}, one of {} that open links",
        folder.display(),
        if again { "replaced core" } else { "kept core" },
        name,
        cores.len(),
    ));
    Ok(())
}

/// The names of the cores whose pages a folder keeps, in order.
fn cores(folder: &Path) -> Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let digit = |byte: u8| byte.is_ascii_digit() || (b'a'..=b'f').contains(&byte);
        if name.len() == 12 && name.bytes().all(digit) && entry.path().join("index.html").is_file()
        {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_published_page_names_its_preview_and_its_source() {
        let site = tempfile::tempdir().unwrap();
        let addresses = Addresses {
            url: url("https://example.org/otters/").ok(),
            source: url("https://example.org/code").ok(),
        };
        publish(&crate::root().join("www"), site.path(), &addresses, |_| {
            Ok(())
        })
        .unwrap();
        let index = fs::read_to_string(site.path().join("index.html")).unwrap();
        assert!(index.contains(r#""og:image" content="https://example.org/otters/preview.png""#));
        assert!(index.contains(r#"href="https://example.org/code""#));
        assert!(site.path().join("preview.png").is_file());
        assert!(url("example.org").is_err() && url("https://example.org/\"").is_err());
    }

    #[test]
    fn a_site_keeps_the_pages_of_earlier_cores_and_what_else_lies_there() {
        let scratch = tempfile::tempdir().unwrap();
        let (page, site) = (scratch.path().join("page"), scratch.path().join("site"));
        let compress = |files: &[PathBuf]| {
            for file in files {
                fs::copy(file, file.with_added_extension("gz"))?;
            }
            Ok(())
        };
        fs::create_dir_all(page.join("icons")).unwrap();
        fs::write(page.join("index.html"), "new").unwrap();
        fs::write(page.join("icons/one.svg"), "<svg/>").unwrap();
        fs::write(page.join("cores.txt"), "").unwrap();
        fs::create_dir_all(site.join("cores/0123456789ab")).unwrap();
        fs::create_dir_all(site.join("cores/not-a-core")).unwrap();
        fs::create_dir_all(site.join("cores/0123456789ac")).unwrap();
        fs::write(site.join("cores/0123456789ab/index.html"), "old").unwrap();
        fs::write(site.join("index.html"), "old").unwrap();
        fs::write(site.join("CNAME"), "otters").unwrap();
        let read = |path: &str| fs::read_to_string(site.join(path)).unwrap();
        for _ in 0..2 {
            publish(&page, &site, &Addresses::default(), compress).unwrap();
            let name = core_hash(crate::root());
            let mut all = ["0123456789ab".to_owned(), name.clone()];
            all.sort();
            assert_eq!(read("cores.txt"), all.join("\n") + "\n");
            assert_eq!(read("cores.txt.gz"), read("cores.txt"));
            assert_eq!(read("index.html"), "new");
            assert_eq!(read(&format!("cores/{name}/index.html")), "new");
            assert_eq!(read(&format!("cores/{name}/icons/one.svg")), "<svg/>");
            assert_eq!(read("cores/0123456789ab/index.html"), "old");
            assert_eq!(read("CNAME"), "otters");
        }
        assert!(publish(&page, &page.join("site"), &Addresses::default(), compress).is_err());
    }
}
