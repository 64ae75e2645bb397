//! The data directories of ZooKeeper's servers: which of them is the newest, and what it holds.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use indicatif::ProgressBar;
use otterkeeper_node::lifecycle::Position;

use super::log::Log;
use super::snapshot;
use super::tree::Tree;
use crate::os::unreadable;
use crate::settings::{Predecessor, ZooCfg};

/// The files of one server, with the zxids in their names, in this order.
#[derive(Default, Debug)]
pub struct Server {
    pub directory: PathBuf,
    snapshots: Vec<(u64, PathBuf)>,
    logs: Vec<(u64, PathBuf)>,
    /// Whether the directory has a file that only a `dataDir` has.
    is_data_dir: bool,
    epoch_file: PathBuf,
    /// What is wrong with its directories.
    doubt: Option<String>,
}

/// What was read, for the report.
pub struct Found {
    pub tree: Tree,
    /// The snapshot, if there is one, and the number of later transactions.
    pub snapshot: Option<PathBuf>,
    pub transactions: u64,
    /// What an operator should know.
    pub(super) remarks: Vec<String>,
    /// Why earlier transactions may be missing, although no gap shows.
    pub(super) doubt: Option<String>,
}

/// The servers whose files are in these directories. A directory with logs alone is the
/// `dataLogDir` of the server before it, whose `dataDir` may still hold older logs.
pub fn servers(directories: &[PathBuf]) -> anyhow::Result<Vec<Server>> {
    let mut servers: Vec<Server> = Vec::new();
    for directory in directories {
        let found = Server::find(directory).with_context(|| unreadable(directory))?;
        match servers.last_mut() {
            Some(before) if found.is_log_dir_of(before) => before.add_logs_of(found),
            _ if found.is_empty() => bail!(
                "{} contains no ZooKeeper snapshots or logs: pass the dataDir from zoo.cfg, \
                 followed by the dataLogDir",
                directory.display()
            ),
            _ => servers.push(found),
        }
    }
    Ok(servers)
}

impl Server {
    /// The files in the directories that `zoo.cfg` names, which need not exist.
    pub fn of_cfg(cfg: &ZooCfg) -> anyhow::Result<Self> {
        Self::of(&cfg.predecessor)
    }

    pub(super) fn of(predecessor: &Predecessor) -> anyhow::Result<Self> {
        let data = predecessor
            .data_dir
            .as_ref()
            .context("zoo.cfg has no dataDir")?;
        let find = |directory: &Path| {
            let mut place = directory.join("version-2");
            // The fingerprint that 0.1.2 stored is that of a copy inside, if there is one.
            if predecessor.is_inherited && place.join("version-2").is_dir() {
                place.push("version-2");
            }
            match Self::list(directory, place) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Self {
                    directory: directory.into(),
                    ..Self::default()
                }),
                found => found.with_context(|| unreadable(directory)),
            }
        };
        let mut server = find(data)?;
        let is_apart = |logs: &&PathBuf| fs::canonicalize(logs).ok() != fs::canonicalize(data).ok();
        if let Some(logs) = predecessor.log_dir.as_ref().filter(is_apart) {
            let found = find(logs)?;
            let newest = |directory: &Self| directory.snapshots.last().map(|(zxid, _)| *zxid);
            if newest(&found) > newest(&server) {
                server.doubt = Some(format!(
                    "the newest snapshot is in the dataLogDir {}, so the two directories may \
                     be mixed up",
                    logs.display()
                ));
            } else if !logs.join("version-2").is_dir() {
                // ZooKeeper creates it at every start.
                server.doubt = Some(format!(
                    "the dataLogDir {} has no version-2",
                    logs.display()
                ));
            }
            server.add_logs_of(found);
        }
        Ok(server)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.snapshots.is_empty() && self.logs.is_empty()
    }

    fn add_logs_of(&mut self, log_dir: Self) {
        self.logs.extend(log_dir.logs);
        // The sort is stable, so of two logs with one name that of the `dataLogDir` is the later.
        self.logs.sort_by_key(|(zxid, _)| *zxid);
    }

    /// The name and size of each file.
    pub(super) fn sizes(&self) -> anyhow::Result<BTreeSet<(String, u64)>> {
        let size = |(_, path): &(u64, PathBuf)| {
            let size = fs::metadata(path).with_context(|| unreadable(path))?.len();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            Ok((name.into_owned(), size))
        };
        self.snapshots.iter().chain(&self.logs).map(size).collect()
    }

    /// Accepts a `dataDir` or its `version-2`.
    pub(super) fn find(directory: &Path) -> io::Result<Self> {
        let inner = directory.join("version-2");
        let is_outer = inner.is_dir() && !directory.ends_with("version-2");
        Self::list(directory, if is_outer { inner } else { directory.into() })
    }

    fn list(directory: &Path, place: PathBuf) -> io::Result<Self> {
        let mut server = Self {
            epoch_file: place.join("currentEpoch"),
            directory: directory.to_owned(),
            is_data_dir: directory.join("myid").exists() || place.join("currentEpoch").exists(),
            ..Self::default()
        };
        for entry in fs::read_dir(place)? {
            let path = entry?.path();
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            let mut parts = name.split('.');
            let kind = parts.next();
            let zxid = parts
                .next()
                .and_then(|hex| u64::from_str_radix(hex, 16).ok());
            let is_known = matches!(parts.next(), None | Some("gz" | "snappy"));
            match (kind, zxid) {
                (Some("snapshot"), Some(zxid)) if is_known => server.snapshots.push((zxid, path)),
                (Some("log"), Some(zxid)) => server.logs.push((zxid, path)),
                _ => {}
            }
        }
        server.snapshots.sort();
        server.logs.sort();
        Ok(server)
    }

    /// A server of ZooKeeper 3.4 may have logs and no snapshot too.
    fn is_log_dir_of(&self, before: &Self) -> bool {
        let has_only_logs = !self.is_data_dir && !self.logs.is_empty();
        self.snapshots.is_empty() && (before.logs.is_empty() || has_only_logs)
    }

    /// The last position in the files. Adds to `doubts` any reason why the server may have gone
    /// further.
    pub(super) fn position(
        &self,
        bar: &ProgressBar,
        doubts: &mut Vec<String>,
    ) -> anyhow::Result<Position> {
        let by_directory = self.logs.iter().map(|log| (log.1.parent(), log));
        let last_logs: BTreeMap<_, _> = by_directory.collect();
        let mut logged = None;
        for (first, path) in last_logs.into_values() {
            // A log is named after its first transaction, which may not be written yet. The one
            // before it exists, unless this one begins an epoch.
            let mut last = if 1 < *first as u32 { first - 1 } else { 0 };
            each(path, bar, |transaction| last = last.max(transaction.zxid))?;
            logged = logged.max(Some(last));
        }
        let snapshot = self.snapshots.last().map_or(0, |(zxid, _)| *zxid);
        doubts.extend(self.doubt.clone());
        // An election without later writes leaves a snapshot that is named after its epoch, and no
        // log has that zxid.
        if !logged.is_some_and(|logged| logged >= snapshot || snapshot as u32 == 0) {
            doubts.push(format!(
                "{} has no transaction log that reaches its newest snapshot (check the dataLogDir)",
                self.directory.display()
            ));
        }
        let epoch = match fs::read_to_string(&self.epoch_file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Some(0),
            text => text.ok().and_then(|text| text.trim().parse::<u64>().ok()),
        };
        if epoch.is_none() {
            doubts.push(format!(
                "{} holds no readable epoch",
                self.epoch_file.display()
            ));
        }
        let zxid = snapshot.max(logged.unwrap_or(0));
        Ok(Position {
            epoch: epoch.unwrap_or(0).max(zxid >> 32),
            zxid,
        })
    }

    /// Reads the newest intact snapshot and the transactions after it.
    pub(super) fn read(&self, bar: &ProgressBar) -> anyhow::Result<Found> {
        let mut remarks = Vec::new();
        if self.snapshots.is_empty() {
            // ZooKeeper 3.4 writes the first one late.
            let mut tree = Tree::new();
            let transactions = self.follow(&mut tree, bar)?;
            // Any epoch can be the first with a write, so only the very first proves anything.
            let late = self.logs.first().filter(|(zxid, _)| zxid >> 32 > 1);
            let doubt = late.map(|(_, path)| {
                format!(
                    "there is no snapshot, and the logs begin only with {}",
                    path.display()
                )
            });
            return Ok(Found {
                tree,
                snapshot: None,
                doubt,
                transactions,
                remarks,
            });
        }
        for (zxid, path) in self.snapshots.iter().rev() {
            match snapshot::read(path, bar) {
                Ok(mut tree) => {
                    tree.set_zxid(*zxid);
                    let transactions = self.follow(&mut tree, bar)?;
                    // Zxids jump between epochs, so a log that is missing there leaves no gap.
                    let skipped = self
                        .snapshots
                        .last()
                        .filter(|(newest, _)| newest >> 32 > (zxid >> 32).max(1));
                    let doubt = skipped.map(|(_, path)| {
                        format!(
                            "{} is damaged, and the last intact snapshot is from an earlier epoch",
                            path.display()
                        )
                    });
                    return Ok(Found {
                        tree,
                        snapshot: Some(path.clone()),
                        doubt,
                        transactions,
                        remarks,
                    });
                }
                // Like ZooKeeper, fall back to an older snapshot.
                Err(error) => remarks.push(format!("{} was skipped: {error}", path.display())),
            }
        }
        bail!("no snapshot is intact: {}", remarks.join("; "))
    }

    /// Applies the transactions after a snapshot, and returns their number.
    fn follow(&self, tree: &mut Tree, bar: &ProgressBar) -> anyhow::Result<u64> {
        let begin = tree.zxid();
        // The last log that starts before the snapshot continues after it.
        let first = self.logs.partition_point(|(zxid, _)| *zxid <= begin + 1);
        let (mut count, mut gap) = (0, None);
        for (at, (_, path)) in self.logs.iter().enumerate().skip(first.saturating_sub(1)) {
            // Where the logs of two directories overlap, the later one has the history that the
            // server continued.
            let end = self.logs.get(at + 1).map_or(u64::MAX, |(zxid, _)| *zxid);
            each(path, bar, |transaction| {
                if (begin + 1..end).contains(&transaction.zxid) {
                    let before = tree.zxid();
                    if gap.is_none() && !follows(before, transaction.zxid) {
                        gap = Some((before, transaction.zxid, path.clone()));
                    }
                    tree.apply(transaction);
                    count += 1;
                }
            })?;
        }
        if let Some((before, next, path)) = gap {
            bail!(
                "transactions are missing between {before:#x} and {next:#x}, where {} resumes",
                path.display()
            );
        }
        Ok(count)
    }
}

/// Whether no transaction is missing between two. Each leader counts from 1 in the lower half.
const fn follows(before: u64, next: u64) -> bool {
    next == before + 1 || (before >> 32 < next >> 32 && next as u32 == 1)
}

fn each(
    path: &Path,
    bar: &ProgressBar,
    mut take: impl FnMut(super::transaction::Transaction),
) -> anyhow::Result<()> {
    let mut log = Log::open(path, bar).with_context(|| unreadable(path))?;
    while let Some(transaction) = log.next().with_context(|| unreadable(path))? {
        take(transaction);
    }
    Ok(())
}
