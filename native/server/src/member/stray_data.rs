//! Finds ZooKeeper's files near an empty data directory, where an empty tree would look like data
//! loss. They are not imported, because their logs may be elsewhere.

use crate::os::quoting::shell_word;
use std::collections::VecDeque;
use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

/// The search of a volume stops after this many directories, so that a large one starts quickly.
const MOST_DIRECTORIES: usize = 10_000;

/// What to do instead of founding an empty cluster in `data`, if ZooKeeper's files are near it.
pub(super) fn advice(data: &Path) -> Option<String> {
    let data = std::path::absolute(data).ok()?;
    let found = data.ancestors().take(2).find_map(|folder| {
        if is_volume(folder) {
            search(folder)
        } else {
            // Other neighbours, as in /var/lib, may belong to an unrelated ZooKeeper.
            [folder.to_owned(), folder.join("data")]
                .into_iter()
                .find(|candidate| is_data_dir(candidate))
        }
    })?;
    Some(format!(
        "{0} holds ZooKeeper's data, but this server is empty: start it with --zoo-cfg, import the \
         data on one machine with `otterkeeper import-zookeeper {1}` and this server's --config, \
         or rename {0}/version-2 to start empty",
        found.display(),
        shell_word(found.display())
    ))
}

/// Whether ZooKeeper has used this folder as its `dataDir` or `dataLogDir`. A `version-2` that
/// cannot be listed counts as used.
pub(super) fn is_data_dir(folder: &Path) -> bool {
    let files = folder.join("version-2");
    let Ok(listing) = fs::read_dir(&files) else {
        return files.is_dir();
    };
    let mut names = listing
        .flatten()
        .flat_map(|file| file.file_name().into_string());
    names.any(|name| name.starts_with("snapshot.") || name.starts_with("log."))
}

/// Whether a file system is mounted here. A sticky one, such as /tmp, belongs to everybody.
fn is_volume(folder: &Path) -> bool {
    const STICKY: u32 = 0o1000;
    let both = fs::metadata(folder)
        .ok()
        .zip(fs::metadata(folder.join("..")).ok());
    both.is_some_and(|(own, above)| own.dev() != above.dev() && own.mode() & STICKY == 0)
}

/// Searches breadth first, and follows no links.
fn search(volume: &Path) -> Option<PathBuf> {
    let mut folders = VecDeque::from([volume.to_owned()]);
    for _ in 0..MOST_DIRECTORIES {
        let folder = folders.pop_front()?;
        if is_data_dir(&folder) {
            return Some(folder);
        }
        let below =
            entries(&folder).filter(|entry| entry.file_type().is_ok_and(|kind| kind.is_dir()));
        folders.extend(below.map(|entry| entry.path()));
    }
    None
}

/// An unreadable folder, such as `lost+found`, counts as empty.
fn entries(folder: &Path) -> impl Iterator<Item = fs::DirEntry> + use<> {
    fs::read_dir(folder).into_iter().flatten().flatten()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_volume_is_searched_whole_and_another_folder_only_where_zookeeper_would_be() {
        for (place, is_near) in [
            ("", true),
            ("data", true),
            ("member", true),
            ("zk/a/log", false),
        ] {
            let root = tempfile::tempdir().unwrap();
            let (root, files) = (root.path(), root.path().join(place).join("version-2"));
            fs::create_dir_all(&files).unwrap();
            assert_eq!(search(root), None);
            fs::write(files.join("log.1"), "").unwrap();
            assert_eq!(search(root), Some(root.join(place)));
            assert_eq!(advice(&root.join("member")).is_some(), is_near, "{place}");
        }
    }
}
