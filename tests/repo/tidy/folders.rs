//! A folder of sources can be taken in at a glance.

use std::collections::{BTreeMap, BTreeSet};

use super::repository::Repository;
use super::rule::{Complaint, Trial, assert_holds};

/// No folder of sources has more entries than this. A module's file and its folder count as one.
const CROWDED: usize = 16;

/// A folder that directly holds a file with one of these endings is a folder of sources.
const SOURCES: [&str; 5] = [".rs", ".py", ".java", ".js", ".mjs"];

/// Whether a folder holds the generated list of a release's public items, which never changes.
fn is_fixture(folder: &str) -> bool {
    folder.starts_with("tests/released/") && folder.ends_with("-program/src/api")
}

fn crowded_folders(repository: &Repository) -> Vec<Complaint> {
    let mut folders: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for mut path in repository.files.keys().map(String::as_str) {
        while let Some((folder, name)) = path.rsplit_once('/') {
            folders.entry(folder).or_default().insert(name);
            path = folder;
        }
    }
    let is_source = |name: &&str| SOURCES.iter().any(|ending| name.ends_with(ending));
    let mut found = Vec::new();
    for (folder, names) in folders {
        let entries = names.iter().map(|name| name.trim_end_matches(".rs"));
        let count = entries.collect::<BTreeSet<_>>().len();
        if CROWDED < count && names.iter().any(is_source) && !is_fixture(folder) {
            found.push(format!("{folder}: {count} entries; group them by subject"));
        }
    }
    found
}

#[test]
fn no_folder_of_sources_is_crowded() {
    assert_holds(crowded_folders);
}

#[test]
fn a_crowded_folder_is_caught() {
    let run = |ending: &str, last: &str| {
        let paths = (0..CROWDED).map(|number| format!("app/src/m{number}{ending}"));
        let paths: Vec<String> = paths.collect();
        let files: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), "")).collect();
        let trial = Trial {
            rule: crowded_folders,
            beside: &files,
        };
        trial.run(&format!("app/src/{last}"), "")
    };
    let crowded = ["app/src: 17 entries; group them by subject"];
    for ending in SOURCES {
        assert_eq!(run(ending, "notes.txt"), crowded);
    }
    assert_eq!(run(".rs", "other/inner.rs"), crowded);
    assert_eq!(run(".rs", "m0/inner.rs"), [""; 0]);
    assert_eq!(run(".txt", "more.txt"), [""; 0]);
}
