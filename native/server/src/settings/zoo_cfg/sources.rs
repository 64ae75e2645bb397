//! Collects the keys of `zoo.cfg` and its dynamic file, or those of a container image.

use std::path::Path;

use anyhow::bail;

use super::draft::{Draft, Entry, Surroundings};
use super::{image, latin1};
use crate::settings::properties;

pub(super) fn collect<'a>(path: &Path, around: &'a Surroundings<'a>) -> anyhow::Result<Draft<'a>> {
    let mut draft = Draft::new(around);
    let file = path.display();
    match latin1::read_if_present(path)? {
        Some(text) => entries(&text, path).for_each(|entry| draft.add(entry)),
        None if image::is_configured(&draft) => {
            let note = format!("{file} does not exist, so the ZOO_* variables are used");
            draft.notes.push(note);
            image::add_variables(&mut draft)?;
        }
        None => bail!("{file} cannot be read: there is no such file"),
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
    for entry in entries(&latin1::read(path)?, path) {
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

fn entries(text: &str, path: &Path) -> impl Iterator<Item = Entry> {
    let lines = properties::numbered(text).into_iter();
    lines.map(move |(line, key, value)| Entry {
        key,
        value,
        origin: format!("{}:{line}", path.display()),
    })
}
