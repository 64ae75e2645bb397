//! Lets the service read ZooKeeper's files for the import. An ACL gives it no other rights, and
//! vanishes with the files, whereas ZooKeeper's group would outlive them.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, ensure};
use nix::unistd::User;

use crate::os::unreadable;

pub(super) const READ: u32 = 0o4;
const SEARCH: u32 = 0o1;

/// Whether the mode of a file gives the user these rights.
pub(super) fn permits(user: &User, path: &Path, rights: u32) -> bool {
    // ZooKeeper may have deleted an old file just now.
    let Ok(file) = path.metadata() else {
        return true;
    };
    let shift = if file.uid() == user.uid.as_raw() {
        6
    } else if file.gid() == user.gid.as_raw() {
        3
    } else {
        0
    };
    user.uid.is_root() || (file.mode() >> shift) & rights == rights
}

/// Grants what the user lacks to read `version-2` in these folders, and says so if it did.
pub(super) fn grant(user: &User, folders: &[PathBuf]) -> anyhow::Result<Option<String>> {
    let (name, mut changed) = (&user.name, Vec::new());
    for folder in folders {
        let named = folder.join("version-2");
        let files = named.canonicalize().unwrap_or_else(|_| named.clone());
        for above in named.ancestors().skip(1).chain(files.ancestors().skip(1)) {
            if !permits(user, above, SEARCH) && !changed.iter().any(|it| it == above) {
                setfacl(&["-m", &format!("u:{name}:x")], above)?;
                changed.push(above.to_owned());
            }
        }
        if !files.is_dir() {
            continue;
        }
        let entries = fs::read_dir(&files).with_context(|| unreadable(&files))?;
        let mut paths = entries.flatten().map(|it| it.path());
        if !permits(user, &files, READ | SEARCH) || paths.any(|it| !permits(user, &it, READ)) {
            // The default entry covers the files that ZooKeeper creates until it stops.
            setfacl(
                &["-RP", "-m", &format!("u:{name}:rX,d:u:{name}:rX")],
                &files,
            )?;
            changed.push(files);
        }
    }
    let changed = Vec::from_iter(changed.iter().map(|it| it.display().to_string())).join(", ");
    Ok((!changed.is_empty())
        .then(|| format!("added {name} to the ACL of {changed}, so that it can read the data")))
}

fn setfacl(flags: &[&str], path: &Path) -> anyhow::Result<()> {
    let refusal = format!("the service cannot read {}", path.display());
    let output = Command::new("setfacl").args(flags).arg(path).output();
    let output = output.with_context(|| format!("{refusal}: install setfacl, or use chmod"))?;
    ensure!(
        output.status.success(),
        "{refusal}: allow that with chmod ({})",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(())
}
