//! `cargo xtask web`: builds the page, then prints its size, measures, takes screenshots of or
//! publishes it.

mod manual;
mod publish;

use std::ffi::OsStr;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};

use anyhow::{Context, Result};

pub(crate) use self::publish::{Addresses, url};
use crate::files::files;
use crate::screen::{self, say};
use crate::{install, page, server, step};

/// Extensions of the compressed copies.
const GZIP: &str = "gz";
const BROTLI: &str = "br";

/// `cargo xtask web`.
pub(crate) fn web(
    measure: bool,
    picture: bool,
    publish: Option<&Path>,
    addresses: &Addresses,
) -> Result<ExitCode> {
    if measure {
        screen::use_stderr();
    }
    if install::can_apt() {
        install::node()?;
    }
    if picture {
        // The draft looks the same as the optimised page, and is built much sooner.
        let [pngjs, gifenc] = install::film_tools()?;
        let page = page::draft()?;
        let tools = [
            ("OTTERKEEPER_BIN", server::draft()?),
            ("OTTERKEEPER_PNGJS", pngjs),
            ("OTTERKEEPER_GIFENC", gifenc),
        ];
        return in_browser("tests/browser/picture.mjs", &page, tools);
    }
    let page = page::optimised()?;
    if measure {
        return in_browser("tests/browser/measure.mjs", &page, []);
    }

    let total = |suffix: Option<&str>| -> Result<u64> {
        let mut sum = 0;
        for path in files(&page)? {
            let packing = path.extension().and_then(OsStr::to_str);
            if packing.filter(|packing| [GZIP, BROTLI].contains(packing)) == suffix {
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
        publish::publish(&page, folder, addresses, page::compress)?;
        manual::build(folder)?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Builds the site for its tests, with this page and without compressed copies.
pub(crate) fn test_site(page: &Path) -> Result<PathBuf> {
    let site = crate::target("xtask/site");
    if site.exists() {
        fs::remove_dir_all(&site)?;
    }
    publish::publish(page, &site, &Addresses::default(), |_| Ok(()))?;
    manual::build(&site)?;
    step::Step::new("check the types of the manual's script", "node")
        .args(&[install::typescript()?.join("bin/tsc")])
        .args(&["--strict", "--noEmit", "--checkJs", "--target", "es2022"])
        .args(&["xtask/manual/manual.js"])
        .run()?;
    Ok(site)
}

/// `cargo xtask web --firefox`.
pub(crate) fn in_firefox() -> Result<ExitCode> {
    let tools = [
        ("OTTERKEEPER_FIREFOX", install::firefox()?),
        ("OTTERKEEPER_PUPPETEER", install::puppeteer()?),
    ];
    drive("tests/browser/firefox.mjs", &page::draft()?, tools)
}

/// Runs a script that drives the page in headless Chromium.
fn in_browser(
    script: &str,
    page: &Path,
    more: impl IntoIterator<Item = (&'static str, PathBuf)>,
) -> Result<ExitCode> {
    let tools = [
        ("OTTERKEEPER_CHROMIUM", install::chromium()?),
        ("OTTERKEEPER_PLAYWRIGHT", install::playwright()?),
    ];
    drive(script, page, tools.into_iter().chain(more))
}

/// Runs a script with the variables that point to a browser and its driver.
fn drive(
    script: &str,
    page: &Path,
    tools: impl IntoIterator<Item = (&'static str, PathBuf)>,
) -> Result<ExitCode> {
    let mut command = Command::new("node");
    command
        .arg(script)
        .current_dir(crate::root())
        .env("OTTERKEEPER_WWW", page)
        .envs(tools);
    let mut child = step::spawn(&mut command)?;
    let status = child.wait().context("cannot wait for a child process")?;
    step::reaped(step::pid(&child));
    Ok(if status.success() {
        ExitCode::SUCCESS
    } else {
        ExitCode::FAILURE
    })
}
