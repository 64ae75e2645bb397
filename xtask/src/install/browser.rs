//! Finds the browser for the tests.

use std::env;
use std::fs::{self, File};
use std::io::Read;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

const NAMES: [&str; 6] = [
    "chromium",
    "chromium-browser",
    "google-chrome",
    "google-chrome-stable",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    "/Applications/Chromium.app/Contents/MacOS/Chromium",
];

pub(super) fn find() -> Option<PathBuf> {
    match env::var("OTTERKEEPER_CHROMIUM") {
        Ok(named) => super::find(&named),
        Err(_) => preferred(NAMES.into_iter().filter_map(super::find)),
    }
}

pub(super) fn firefox() -> Option<PathBuf> {
    let names = [
        "firefox-esr",
        "firefox",
        "/Applications/Firefox.app/Contents/MacOS/firefox",
    ];
    names.into_iter().find_map(super::find)
}

/// A temporary folder that both the browser and its driver can see. A snap has a private `/tmp`,
/// in which downloads would be lost.
pub(crate) fn temp_folder(browser: &Path) -> Result<PathBuf> {
    if !is_snap(browser) {
        return Ok(env::temp_dir());
    }
    let home = env::home_dir().context("HOME is not set")?;
    let folder = home.join("snap/chromium/common/otterkeeper");
    fs::create_dir_all(&folder).with_context(|| format!("cannot create {}", folder.display()))?;
    Ok(folder)
}

fn preferred(browsers: impl IntoIterator<Item = PathBuf>) -> Option<PathBuf> {
    browsers.into_iter().min_by_key(|browser| is_snap(browser))
}

/// A snap's command is a link to `snap`. Ubuntu also has a script that calls that link.
fn is_snap(program: &Path) -> bool {
    let mut script = String::new();
    let read = File::open(program).and_then(|file| file.take(1 << 16).read_to_string(&mut script));
    read.is_ok() && script.contains("/snap/bin/chromium")
        || program
            .canonicalize()
            .is_ok_and(|path| path.ends_with("snap"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_snap_is_the_last_choice() {
        let folder = tempfile::tempdir().unwrap();
        let [snap, link, script, chrome] =
            ["snap", "link", "script", "chrome"].map(|name| folder.path().join(name));
        fs::write(&snap, "").unwrap();
        std::os::unix::fs::symlink(&snap, &link).unwrap();
        fs::write(&script, "#!/bin/sh\nexec /snap/bin/chromium").unwrap();
        fs::write(&chrome, "#!/bin/sh").unwrap();
        assert_eq!(
            preferred([link.clone(), script, chrome.clone()]),
            Some(chrome)
        );
        assert_eq!(preferred([link.clone()]), Some(link));
    }
}
