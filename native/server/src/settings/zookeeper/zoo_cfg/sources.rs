//! Collects the keys of `zoo.cfg` and its dynamic file, or those of a container image.

use std::fs;
use std::path::{Path, PathBuf};

use anyhow::{anyhow, bail};

use super::draft::{Draft, Entry, Surroundings};
use super::{image, latin1};
use crate::settings::zookeeper::java_properties;
use crate::settings::zookeeper::properties;
use crate::storage::identity::Identity;

pub(super) fn collect<'a>(path: &Path, around: &'a Surroundings<'a>) -> anyhow::Result<Draft<'a>> {
    // A member that 0.1.2 set up has its data where that release's reading put it.
    let is_inherited = || {
        let mut draft = read(path, around, true).ok()?;
        let data = match draft.given("data") {
            Some(data) => PathBuf::from(data),
            None => Path::new(&draft.take("dataDir")?.value).join("otterkeeper"),
        };
        Some(
            Identity::read(&data)
                .ok()?
                .record(&data)
                .ok()?
                .history()?
                .is_inherited,
        )
    };
    read(path, around, is_inherited() == Some(true))
}

fn read<'a>(
    path: &Path,
    around: &'a Surroundings<'a>,
    is_inherited: bool,
) -> anyhow::Result<Draft<'a>> {
    let mut draft = Draft::new(around);
    draft.predecessor.is_inherited = is_inherited;
    let file = path.display();
    match latin1::read_if_present(path)? {
        Some(_) => entries(&mut draft, path)?
            .into_iter()
            .for_each(|entry| draft.add(entry)),
        None if image::is_configured(&draft) => {
            let note = format!("{file} does not exist, so the ZOO_* variables are used");
            draft.notes.push(note);
            image::add_variables(&mut draft)?;
        }
        None => bail!(
            "{file} cannot be read: there is no such file. If ZooKeeper's image generates it, \
             run --check --save FILE in that container, and start with --config FILE"
        ),
    }
    if let Some(dynamic) = draft.take("dynamicConfigFile") {
        add_dynamic(&mut draft, Path::new(&dynamic.value))?;
    }
    Ok(draft)
}

fn add_dynamic(draft: &mut Draft, path: &Path) -> anyhow::Result<()> {
    for entry in draft.take_all(is_membership) {
        draft.refuse(&entry, "belongs in the file named by dynamicConfigFile");
    }
    for entry in entries(draft, path)? {
        if is_membership(&entry.key) || draft.is_ignored(&entry.key) {
            draft.add(entry);
        } else if entry.key != "version" {
            draft.refuse(&entry, "belongs in zoo.cfg, not in the dynamic file");
        }
    }
    Ok(())
}

fn is_membership(key: &str) -> bool {
    let starts = ["server.", "group", "weight"];
    starts.iter().any(|start| key.starts_with(start))
}

/// The entries of a file, with a note wherever Java reads it differently from a person.
fn entries(draft: &mut Draft, path: &Path) -> anyhow::Result<Vec<Entry>> {
    let lenient = properties::numbered(&latin1::read(path)?);
    let exact = java_properties::parse(&fs::read(path)?);
    let entry = |(line, key, value): &(usize, String, String)| {
        Entry::new(key, value, &format!("{}:{line}", path.display()))
    };
    let is_inherited = draft.predecessor.is_inherited;
    for meant in lenient
        .iter()
        .filter(|entry| !exact.as_ref().is_ok_and(|all| all.contains(entry)))
        .map(entry)
    {
        let reading = if is_inherited {
            "as 0.1.2 read it, unlike Java"
        } else {
            "as in Java"
        };
        draft.note(&meant, format_args!("is read {reading}, where files are Latin-1 without a byte-order mark, and a # after \
         a value is part of it"));
        if meant.key == "dataDir" {
            draft.predecessor.elsewhere.push(meant.value.into());
        }
    }
    let chosen = if is_inherited { Ok(lenient) } else { exact };
    let chosen = chosen.map_err(|line| anyhow!("{}:{line}: invalid \\u escape", path.display()))?;
    Ok(chosen.iter().map(entry).collect())
}
