//! Reads ZooKeeper's text files, which may be in Latin-1.

use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{Context, anyhow};

use crate::os::text_file::text_of;
use crate::os::unreadable;

pub(super) fn read(path: &Path) -> anyhow::Result<String> {
    let bytes = fs::read(path).with_context(|| unreadable(path))?;
    match text_of(&bytes) {
        Ok(text) => Ok(text.to_owned()),
        // UTF-16 or binary.
        Err(why) if bytes.contains(&0) => Err(anyhow!(why)).with_context(|| unreadable(path)),
        Err(_) => Ok(bytes.into_iter().map(char::from).collect()),
    }
}

/// `None` only if nothing has this name. A file that cannot be read is an error, and so is a broken
/// link.
pub(super) fn read_if_present(path: &Path) -> anyhow::Result<Option<String>> {
    match fs::symlink_metadata(path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        _ => read(path).map(Some),
    }
}
