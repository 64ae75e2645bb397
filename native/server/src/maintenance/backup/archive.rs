//! The directory of scheduled backups. A member owns the files named
//! `otterkeeper-CLUSTER-MEMBER-TIME.backup` with its own cluster and member ID, so members can
//! share a directory, and a new cluster never deletes the backups of an old one.

use std::fs::{self, File};
use std::io::{self, BufReader, Seek, Write};
use std::path::{Path, PathBuf};
use std::time::SystemTime;

use humantime::{format_rfc3339_seconds, parse_rfc3339};
use otterkeeper_node::base::id::NodeId;

use super::file::verify;
use crate::os::atomic_file::{AtomicFile, PARTIAL};
use crate::storage::files::create_directory;

/// Pieces between two syncs. One large sync at the end would hold up the log if they share a disk.
const SYNC_EVERY: usize = 16;

#[derive(Clone)]
pub(super) struct Archive {
    directory: PathBuf,
    prefix: String,
    keep: usize,
}

impl Archive {
    pub(super) fn new(directory: &Path, cluster: &str, member: NodeId, keep: usize) -> Self {
        Self {
            directory: directory.to_owned(),
            prefix: format!("otterkeeper-{cluster:.8}-{member}-"),
            keep,
        }
    }

    /// When the newest backup that passes verification was made.
    pub(super) fn last_good(&self, now: SystemTime) -> io::Result<Option<SystemTime>> {
        let is_good = |(time, path): &(SystemTime, PathBuf)| {
            let verified = || verify(BufReader::new(File::open(path)?));
            let warn =
                |error: &_| tracing::warn!("{} is not a valid backup: {error}", path.display());
            *time <= now && verified().inspect_err(warn).is_ok()
        };
        let newest = self.list(str::is_empty)?.into_iter().find(is_good);
        Ok(newest.map(|(time, _)| time))
    }

    /// Writes and verifies a backup, and only then deletes old ones.
    pub(super) fn add(
        &self,
        now: SystemTime,
        pieces: impl Iterator<Item = Vec<u8>>,
    ) -> io::Result<PathBuf> {
        let time = format_rfc3339_seconds(now)
            .to_string()
            .replace(['-', ':'], "");
        let path = self.directory.join(format!("{}{time}.backup", self.prefix));
        let named = |error: io::Error| io::Error::other(format!("{}: {error}", path.display()));
        self.write(&path, pieces).map_err(named)?;
        if let Err(error) = self.prune(&path) {
            let directory = self.directory.display();
            tracing::warn!("cannot delete old backups in {directory}: {error}");
        }
        Ok(path)
    }

    fn write(&self, path: &Path, pieces: impl Iterator<Item = Vec<u8>>) -> io::Result<()> {
        create_directory(&self.directory)?;
        for (_, interrupted) in self.list(|ending| ending.ends_with(PARTIAL))? {
            fs::remove_file(interrupted)?;
        }
        let mut new = AtomicFile::create(path)?;
        for (number, piece) in (1..).zip(pieces) {
            new.file.write_all(&piece)?;
            if number % SYNC_EVERY == 0 {
                new.file.sync_data()?;
            }
        }
        new.file.rewind()?;
        verify(BufReader::new(&new.file))?;
        new.keep()
    }

    /// `latest` stays even if a wrong clock makes it look like the oldest.
    fn prune(&self, latest: &Path) -> io::Result<()> {
        let all = self.list(str::is_empty)?;
        let others = all.iter().filter(|(_, path)| path != latest);
        others
            .skip(self.keep - 1)
            .try_for_each(|(_, path)| fs::remove_file(path))
    }

    /// This member's files, newest first. `has_ending` checks what follows `.backup` in a name.
    fn list(&self, has_ending: fn(&str) -> bool) -> io::Result<Vec<(SystemTime, PathBuf)>> {
        let time_in = |name: &str| {
            let (time, ending) = name.strip_prefix(&self.prefix)?.split_once(".backup")?;
            parse_time(time).filter(|_| has_ending(ending))
        };
        let mut found = Vec::new();
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            let time = entry.file_name().to_str().and_then(time_in);
            found.extend(time.map(|time| (time, entry.path())));
        }
        found.sort_unstable_by(|a, b| b.cmp(a));
        Ok(found)
    }
}

/// Parses a time such as `20261224T093000Z`.
fn parse_time(text: &str) -> Option<SystemTime> {
    if text.len() != 16 || !text.is_ascii() {
        return None;
    }
    let mut text = text.to_owned();
    for (at, separator) in [(13, ':'), (11, ':'), (6, '-'), (4, '-')] {
        text.insert(at, separator);
    }
    parse_rfc3339(&text).ok()
}

#[cfg(test)]
mod tests {
    use core::time::Duration;

    use super::super::file::tests::sample;
    use super::*;

    fn at(seconds: u64) -> SystemTime {
        SystemTime::UNIX_EPOCH + Duration::from_secs(seconds)
    }

    fn pieces() -> impl Iterator<Item = Vec<u8>> {
        sample().into_iter()
    }

    #[test]
    fn only_its_own_oldest_backups_are_deleted() {
        let folder = tempfile::tempdir().unwrap();
        let archive = |cluster, id| Archive::new(folder.path(), cluster, NodeId(id), 2);
        let add = |cluster, id, time| archive(cluster, id).add(at(time), pieces()).unwrap();
        let mut foreign = vec![add("aaaaaaaa", 11, 1), add("bbbbbbbb", 1, 1)];
        let oldest = add("aaaaaaaa", 1, 10);
        let copy = |ending: &str| {
            let copy = PathBuf::from(format!("{}{ending}", oldest.display()));
            fs::copy(&oldest, &copy).unwrap();
            copy
        };
        foreign.push(copy(".saved"));
        let interrupted = copy(".7.part");
        let [second, third] = [20, 30].map(|time| add("aaaaaaaa", 1, time));
        assert!(!oldest.exists() && !interrupted.exists() && second.exists());
        // The clock has jumped back.
        let latest = add("aaaaaaaa", 1, 5);
        assert!(latest.exists() && third.exists() && !second.exists());
        assert!(foreign.iter().all(|path| path.exists()));
    }

    #[test]
    fn a_bad_backup_neither_counts_nor_displaces_a_good_one() {
        let folder = tempfile::tempdir().unwrap();
        let archive = Archive::new(folder.path(), "aaaaaaaa", NodeId(1), 1);
        let good = archive.add(at(10), pieces()).unwrap();
        assert!(archive.add(at(20), pieces().take(2)).is_err());
        assert_eq!(fs::read_dir(folder.path()).unwrap().count(), 1);
        let damaged = good.display().to_string().replace("10Z", "30Z");
        fs::write(damaged, "OTTERSN1").unwrap();
        assert_eq!(archive.last_good(at(40)).unwrap(), Some(at(10)));
        assert_eq!(archive.last_good(at(9)).unwrap(), None);
    }
}
