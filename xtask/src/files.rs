//! Finds, copies and moves the files of a folder.

use core::hash::{Hash, Hasher};
use std::fs;
use std::hash::DefaultHasher;
use std::path::{Path, PathBuf};

use anyhow::{Context, Result};

/// Copies all files of a folder into another one.
pub(crate) fn copy(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for path in files(from)? {
        let place = to.join(path.strip_prefix(from)?);
        fs::create_dir_all(place.parent().expect("a file lies in a folder"))?;
        fs::copy(&path, place)?;
    }
    Ok(())
}

/// Makes `to` hold exactly the files of `from`, and removes `from`. Each file is renamed into
/// place, so a running server never reads half of one.
pub(crate) fn replace(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to)?;
    for path in files(to)? {
        if !from.join(path.strip_prefix(to)?).is_file() {
            fs::remove_file(path)?;
        }
    }
    for path in files(from)? {
        let destination = to.join(path.strip_prefix(from)?);
        fs::create_dir_all(destination.parent().expect("a file has a folder"))?;
        fs::rename(&path, destination)?;
    }
    Ok(fs::remove_dir_all(from)?)
}

/// A hash of the names, sizes and modification times of files. It changes when one is edited, added
/// or removed.
pub(crate) fn fingerprint(files: &[PathBuf]) -> String {
    let mut hasher = DefaultHasher::new();
    for path in files {
        let metadata = fs::metadata(path).ok();
        let state = metadata.map(|file| (file.len(), file.modified().ok()));
        (path, state).hash(&mut hasher);
    }
    format!("{:016x}", hasher.finish())
}

/// All files below `folder`, in order.
pub(crate) fn files(folder: &Path) -> Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    let mut folders = vec![folder.to_owned()];
    while let Some(folder) = folders.pop() {
        for entry in
            fs::read_dir(&folder).with_context(|| format!("cannot read {}", folder.display()))?
        {
            let path = entry?.path();
            if path.is_dir() {
                folders.push(path)
            } else {
                found.push(path)
            }
        }
    }
    found.sort();
    Ok(found)
}
