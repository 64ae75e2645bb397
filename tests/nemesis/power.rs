//! A power cut: undoes writes that were not synced. `tests/disk/unsynced.rs` records them.

use std::fs::{self, File};
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

/// Undoes the unsynced writes below `data` that `is_lost` picks. Returns how many.
pub(super) fn cut(data: &Path, journals: &Path, mut is_lost: impl FnMut() -> bool) -> u64 {
    let mut lost = 0;
    for path in files(data) {
        // The sync mark is never synced, so its writes would swamp the count.
        let counts = path.extension().is_none_or(|extension| extension != "mark");
        let file = File::options().write(true).open(path).expect("it is there");
        let inode = file.metadata().expect("it is open").ino();
        let journal = fs::read(journals.join(inode.to_string())).unwrap_or_default();
        for (offset, old) in records(&journal).into_iter().rev() {
            if is_lost() {
                file.write_all_at(&old, offset).expect("there is room");
                lost += u64::from(counts);
            }
        }
    }
    forget(journals);
    lost
}

pub(super) fn forget(journals: &Path) {
    for journal in files(journals) {
        fs::remove_file(journal).expect("it is there");
    }
}

/// The offset of each write, and what was there before. The kill may have torn the last record.
fn records(mut journal: &[u8]) -> Vec<(u64, Vec<u8>)> {
    let mut all = Vec::new();
    while let Some((head, rest)) = journal.split_first_chunk::<24>() {
        let [offset, length, known] =
            [0, 1, 2].map(|at| u64::from_le_bytes(head.as_chunks().0[at]));
        let Some((old, rest)) = rest.split_at_checked(known as usize) else {
            break;
        };
        let mut old = old.to_vec();
        old.resize(length as usize, 0);
        all.push((offset, old));
        journal = rest;
    }
    all
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let paths = fs::read_dir(folder).expect("it is a folder").flatten();
    let below = |path: PathBuf| {
        if path.is_dir() {
            files(&path)
        } else {
            vec![path]
        }
    };
    paths.flat_map(|entry| below(entry.path())).collect()
}
