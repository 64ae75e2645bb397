//! Reads what is left in a damaged data directory, and changes nothing there.

use std::collections::BTreeSet;
use std::fs;
use std::io::ErrorKind;
use std::path::Path;

use anyhow::{anyhow, ensure};
use otterkeeper_node::base::id::{Index, LogId, NodeId, Term};
use otterkeeper_node::base::time::Time;
use otterkeeper_node::internal::{Losses, Salvage};
use otterkeeper_node::members::Configuration;
use otterkeeper_node::node::Inheritance;
use otterkeeper_node::raft::message::SnapshotMeta;
use otterkeeper_node::service::machine::Machine;

use super::files::untouched::Untouched;
use super::files::{Files, read_around_errors};
use super::identity::{self, Identity};
use super::snapshots::{self, file};
use super::wal::salvage::Remains;
use crate::os::clock::Clock;

/// The readable part of a directory.
pub struct Salvaged {
    pub state: Salvage,
    /// The last entry that was applied, and a time that is not after its own.
    pub last: Index,
    stamp: Time,
    /// What was found, and what may be missing as a result: one sentence each.
    pub notes: Vec<String>,
    pub missing: Vec<String>,
}

impl Salvaged {
    /// The contents of a backup, whose zxid is above all that the lost entries can have had.
    pub fn to_backup(&self) -> anyhow::Result<(SnapshotMeta, Machine)> {
        let last = LogId {
            term: Term(1),
            index: self.last,
        };
        // `restore` replaces the member.
        let member = Configuration::of_voters([NodeId(1)]).members()[0].clone();
        let data = Inheritance::new(self.state.to_whole(), last, self.stamp);
        Ok(data.found(member, identity::random()?, Clock::start().now()))
    }
}

/// Whether a directory that a server would refuse is damaged, as opposed to empty or too new.
#[must_use]
pub fn applies_to(data: &Path) -> bool {
    match Identity::read(data) {
        Ok(identity) => identity.cluster.is_some(),
        Err(error)
            if matches!(
                error.kind(),
                ErrorKind::Unsupported | ErrorKind::PermissionDenied
            ) =>
        {
            false
        }
        Err(_) => data.join("snapshots").is_dir(),
    }
}

/// # Errors
/// If a server uses the directory, or if nothing in it is readable.
pub fn read(data: &Path) -> anyhow::Result<Salvaged> {
    identity::check_stopped(data)?;
    let mut log = Remains::default();
    for salt in salts(data) {
        if log.last() == Index(0) {
            log = Remains::read(&data.join("log"), salt)?;
        }
    }
    let mut notes = log.notes.clone();
    if Identity::read(data).is_err() {
        notes.push(
            "the identity file, which is needed to read the log, is damaged or missing".into(),
        );
    }
    let (mut salvage, base) = base(data, &log, &mut notes)?;
    // A log that contradicts a received snapshot was about to be dropped.
    if log
        .entries
        .get(&base.index)
        .is_some_and(|entry| entry.id != base)
    {
        log.entries.clear();
    }
    let (mut last, mut unreadable) = (base.index, log.last().0.saturating_sub(base.index.0));
    for (&index, entry) in log.entries.range(base.index.next()..) {
        unreadable = unreadable.saturating_sub(1);
        if index == last.next() {
            salvage
                .apply(entry)
                .map_err(|error| anyhow!("entry {index} cannot be read: {error}"))?;
            last = index;
        } else {
            salvage.skip(entry);
        }
    }
    ensure!(
        last > Index(0),
        "neither a snapshot nor the start of the log is readable"
    );
    let mut missing = Vec::new();
    if last < log.last() {
        missing.push(format!(
            "entries {} to {}: {unreadable} of them are unreadable, and may have written any znode",
            last.next(),
            log.last()
        ));
    }
    if !log.has_its_end {
        let end = last.max(log.last());
        missing.push(format!(
            "any entries after {end}: the end of the log is not certain"
        ));
    }
    describe(&salvage.losses, &mut missing);
    Ok(Salvaged {
        state: salvage,
        last,
        stamp: log.entries.get(&last).map_or(Time(0), |entry| entry.stamp),
        notes,
        missing,
    })
}

/// The candidates for the salt of the log. A damaged identity has the replica ID more than once.
fn salts(data: &Path) -> BTreeSet<u64> {
    if let Ok(identity) = Identity::read(data) {
        return [identity.replica.salt()].into();
    }
    let text = fs::read(data.join("identity")).unwrap_or_default();
    let ids = text.split(|byte| !byte.is_ascii_hexdigit());
    ids.filter_map(|id| u64::from_str_radix(str::from_utf8(id.get(..16)?).ok()?, 16).ok())
        .collect()
}

/// The state from which the log is replayed, and its last entry.
fn base(data: &Path, log: &Remains, notes: &mut Vec<String>) -> anyhow::Result<(Salvage, LogId)> {
    let folder = data.join("snapshots");
    let names = Untouched(folder.clone()).list()?;
    let Some(last) = names.iter().filter_map(|name| id_of(name)).max() else {
        notes.push("there is no snapshot".into());
        return Ok(Default::default());
    };
    let bytes = read_around_errors(&folder.join(snapshots::name_of(last)))?;
    let salvage = Salvage::of_snapshot(file::salvage::parts(bytes, notes));
    if salvage.losses != Losses::default()
        && log.entries.range(..=last.index).count() as u64 == last.index.0
    {
        notes.push("the log still has all entries that the snapshot replaced".into());
        return Ok(Default::default());
    }
    Ok((salvage, last))
}

fn id_of(name: &str) -> Option<LogId> {
    let (index, term) = name.strip_suffix(".snap")?.split_once('-')?;
    let number = |text| u64::from_str_radix(text, 16).ok();
    Some(LogId {
        term: Term(number(term)?),
        index: Index(number(index)?),
    })
}

fn describe(losses: &Losses, missing: &mut Vec<String>) {
    if losses.has_wrong_digest {
        missing.push("any znode may be wrong: the snapshot does not match its digest".into());
    }
    missing.extend(
        losses
            .znodes
            .map(|count| format!("{count} znodes of the snapshot")),
    );
    for [after, before] in &losses.ranges {
        missing.push(format!(
            "the znodes between {} and {}, in the order of depth and then path",
            after.as_deref().unwrap_or("the start"),
            before.as_deref().unwrap_or("the end")
        ));
    }
    if losses.without_acl > 0 {
        let count = losses.without_acl;
        missing.push(format!(
            "the ACLs of {count} znodes, which now name a `lost-acl` user"
        ));
    }
    for path in &losses.placeholders {
        missing.push(format!(
            "the data and ACL of {path}, which was recreated empty, for a `lost-acl` user only"
        ));
    }
    missing.extend(
        losses
            .doubtful
            .iter()
            .map(|path| format!("writes to {path}")),
    );
}
