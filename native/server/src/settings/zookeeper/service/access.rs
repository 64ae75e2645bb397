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
            if !permits(user, above, SEARCH) && !changed.iter().any(|path| path == above) {
                check_masks(&getfacl(&[], above)?, "rwx", above)?;
                setfacl(&["-m", &format!("u:{name}:x")], above)?;
                changed.push(above.to_owned());
            }
        }
        if !files.is_dir() {
            continue;
        }
        let entries = fs::read_dir(&files).with_context(|| unreadable(&files))?;
        let mut paths = entries.flatten().map(|entry| entry.path());
        if !permits(user, &files, READ | SEARCH) || paths.any(|path| !permits(user, &path, READ)) {
            let lists = getfacl(&["-RP"], &files)?;
            check_masks(&lists, "rw", &files)?;
            // The default entries cover the files that ZooKeeper creates until it stops. They
            // replace its umask, so they must allow no more than its files do today.
            let [group, other] = ["group", "other"].map(|class| shared_rights(&lists, class));
            let entries = format!("u:{name}:rX,d:u:{name}:rX,d:g::{group},d:o::{other}");
            setfacl(&["-RP", "-m", &entries], &files)?;
            changed.push(files);
        }
    }
    let changed = Vec::from_iter(changed.iter().map(|path| path.display().to_string())).join(", ");
    Ok((!changed.is_empty())
        .then(|| format!("added {name} to the ACL of {changed}, so that it can read the data")))
}

/// `r` if every file lets this class of users read it. The first list is that of the directory.
fn shared_rights(lists: &str, class: &str) -> &'static str {
    let files = Vec::from_iter(lists.split_terminator("\n\n").skip(1));
    let entry = format!("{class}::r");
    let has_entry = |list: &&str| list.lines().any(|line| line.starts_with(&entry));
    if !files.is_empty() && files.iter().all(has_entry) {
        "r"
    } else {
        "-"
    }
}

/// `setfacl` widens the mask of an ACL, so fail if only the mask withholds these rights from some
/// entry.
fn check_masks(lists: &str, rights: &str, path: &Path) -> anyhow::Result<()> {
    for (entry, effective) in lists
        .lines()
        .filter_map(|line| line.split_once("#effective:"))
    {
        let granted = entry.rsplit(':').next().unwrap_or_default();
        ensure!(
            !rights.contains(|right| granted.contains(right) && !effective.contains(right)),
            "{}, and adding it to the ACL would also enable the masked entry {}: remove that entry \
             with setfacl",
            refusal(path),
            entry.trim()
        );
    }
    Ok(())
}

fn getfacl(flags: &[&str], path: &Path) -> anyhow::Result<String> {
    run("getfacl", flags, path)
}

fn setfacl(flags: &[&str], path: &Path) -> anyhow::Result<()> {
    run("setfacl", flags, path).map(drop)
}

fn run(program: &str, flags: &[&str], path: &Path) -> anyhow::Result<String> {
    let refusal = refusal(path);
    let output = Command::new(program).args(flags).arg(path).output();
    let output = output.with_context(|| format!("{refusal}: install {program}, or use chmod"))?;
    ensure!(
        output.status.success(),
        "{refusal}: allow that with chmod ({})",
        String::from_utf8_lossy(&output.stderr).trim()
    );
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn refusal(path: &Path) -> String {
    format!("the service cannot read {}", path.display())
}
