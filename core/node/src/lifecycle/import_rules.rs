//! The rules by which servers that were started in place of ZooKeeper's agree on whose data to
//! import.

use alloc::collections::{BTreeMap, BTreeSet};
use alloc::format;
use alloc::string::String;
use alloc::vec::Vec;

use serde::{Deserialize, Serialize};

use crate::base::id::NodeId;

/// The operator's two options after ZooKeeper has run again.
pub(super) const AFTER_A_RERUN: &str = "To keep Otterkeeper's data and discard what ZooKeeper has written since, move version-2 out \
    of dataDir and dataLogDir on this server. To keep ZooKeeper's data and discard what \
    Otterkeeper has written since, stop all servers, move Otterkeeper's data directory aside on \
    each one, and restart them";

const IMPORT_BY_HAND: &str = "stop this server, import with `otterkeeper import-zookeeper --allow-incomplete`, and \
    follow the steps that it prints";

/// How far a ZooKeeper server got. The order is that of ZooKeeper's elections: the epoch comes
/// first, because the log of an older epoch may end in transactions that a later leader has
/// dropped.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub struct Position {
    pub epoch: u64,
    pub zxid: u64,
}

impl Position {
    /// Whether ZooKeeper has advanced beyond `earlier`. Servers in an epoch without transactions
    /// have the same state, although only some of them have a snapshot that is named after the
    /// epoch.
    fn is_beyond(self, earlier: Self) -> bool {
        let progress = |at: Self| at.zxid.max(at.epoch << 32);
        progress(earlier) < progress(self)
    }
}

/// What a server has found in ZooKeeper's directories.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Report {
    Empty,
    Data {
        position: Position,
        /// Whether writes that the server has acknowledged may be missing from its files.
        lacks_log: bool,
        /// Why the state at `position` cannot be imported.
        damage: Option<String>,
    },
    /// The files are too damaged to determine the server's position.
    Unknown(String),
}

impl Report {
    /// The report of a voter whose files prove nothing. It claims position 0, which is safe because
    /// an intact majority has all acknowledged writes.
    #[must_use]
    pub const fn doubtful(why: String) -> Self {
        Self::Data {
            position: Position { epoch: 0, zxid: 0 },
            lacks_log: true,
            damage: Some(why),
        }
    }

    pub const fn position(&self) -> Option<Position> {
        match self {
            Self::Data { position, .. } => Some(*position),
            Self::Empty | Self::Unknown(_) => None,
        }
    }
}

/// The import that a cluster began with. Every member keeps it, so that any leader can add the
/// servers that are still missing.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Import {
    pub position: Position,
    /// HOST:PORT of the ensemble's servers.
    pub voters: BTreeMap<NodeId, String>,
    pub observers: BTreeMap<NodeId, String>,
}

impl Import {
    pub(super) fn includes(&self, id: NodeId) -> bool {
        self.voters.contains_key(&id) || self.observers.contains_key(&id)
    }

    /// Whether a server has transactions that came after the import.
    pub(super) fn is_behind(&self, report: &Report) -> bool {
        let position = report.position();
        position.is_some_and(|position| position.is_beyond(self.position))
    }
}

/// Enough information about ZooKeeper's files to notice that it has run again. It has no dates or
/// paths, so the files may be moved.
#[derive(Clone, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Fingerprint {
    /// Name and size of each snapshot and log.
    pub files: BTreeSet<(String, u64)>,
    /// Logs are preallocated, so they grow without a change in size.
    pub position: Option<Position>,
}

impl Fingerprint {
    /// What has been written since `earlier`. Deleted files do not count.
    pub(super) fn change_since(&self, earlier: &Self) -> Option<String> {
        if let Some((name, _)) = self.files.difference(&earlier.files).next() {
            return Some(format!("{name} is new or has changed size"));
        }
        let (Position { epoch, zxid }, _) = self
            .position
            .zip(earlier.position)
            .filter(|(now, then)| then < now)?;
        Some(format!("they now reach zxid {zxid:#x} in epoch {epoch}"))
    }
}

/// Picks the voter that imports, given the reports of all voters.
///
/// # Errors
/// Why acknowledged writes may be missing, and the remedy.
pub(super) fn choose(reports: &BTreeMap<NodeId, &Report>) -> Result<(NodeId, Position), String> {
    let (mut candidates, mut doubtful) = (Vec::new(), Vec::new());
    for (id, report) in reports {
        match report {
            Report::Unknown(why) => {
                let remedy = match reports.len() {
                    1 => "Repair the files",
                    _ => {
                        "Repair the files, or move version-2 out of its dataDir and dataLogDir to rely on the other voters"
                    }
                };
                return Err(format!(
                    "cannot determine ZooKeeper's last transaction on member {id}: {why}. \
                     {remedy}, then restart that member"
                ));
            }
            Report::Empty => doubtful.push(format!("member {id} has no data")),
            Report::Data {
                position,
                lacks_log,
                damage,
            } => {
                if *lacks_log {
                    let why = damage
                        .as_deref()
                        .unwrap_or("the logs end before the newest snapshot");
                    doubtful.push(format!("on member {id}, {why}"));
                }
                candidates.push((*position, damage.is_none(), *id, damage));
            }
        }
    }
    // A write is acknowledged once a majority has logged it, so only a minority may have lost its
    // logs.
    let newest = candidates.into_iter().max();
    match newest.filter(|_| doubtful.len() <= reports.len() / 2) {
        Some((position, _, id, None)) => Ok((id, position)),
        Some((_, _, id, Some(damage))) => Err(format!(
            "member {id} has ZooKeeper's newest data, which cannot be imported: {damage}. Repair the files and restart \
             that member. To accept a loss of writes instead, {IMPORT_BY_HAND}"
        )),
        None => Err(format!(
            "writes that ZooKeeper has acknowledged may be missing: {}. Check dataDir and dataLogDir. To accept the \
             risk, {IMPORT_BY_HAND}",
            doubtful.join(", and ")
        )),
    }
}
