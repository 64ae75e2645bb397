//! What a member's data directory holds, for the commands that start from it.

use std::path::Path;

use anyhow::anyhow;
use otterkeeper_node::node::Boot;

use super::files::untouched::Untouched;
use super::files::{Dir, Files, Patience};
use super::identity::Identity;
use super::snapshots::Snapshots;
use super::wal::{IfAbsent, SEGMENT_BYTES, Wal};

/// The contents of the data directory.
pub struct Store<F: Files = Dir> {
    pub wal: Wal<F>,
    pub snapshots: Snapshots<F>,
    pub boot: Boot,
}

impl Store {
    /// Opens the directory. Once the server runs, `patience` says whether it waits for room on the disk.
    pub fn open(data: &Path, identity: &Identity, patience: &Patience) -> anyhow::Result<Self> {
        let open = |name| Dir::new(&data.join(name)).map(|dir| dir.with_patience(patience));
        Self::of_files(open("log")?, open("snapshots")?, identity)
    }

    /// Reads the directory, and changes nothing in it.
    pub fn read(data: &Path, identity: &Identity) -> anyhow::Result<Boot> {
        let [logs, files] = ["log", "snapshots"].map(|name| Untouched(data.join(name)));
        Ok(Store::of_files(logs, files, identity)?.boot)
    }
}

impl<F: Files> Store<F> {
    fn of_files(logs: F, files: F, identity: &Identity) -> anyhow::Result<Self> {
        // A member has a log before it joins a cluster, and may have voted since.
        let if_absent = match identity.cluster {
            Some(_) => IfAbsent::Refuse,
            None => IfAbsent::Create,
        };
        let (wal, found) = Wal::open_or(if_absent, logs, identity.replica.salt(), SEGMENT_BYTES)?;
        let last = found.snapshot.as_ref().map(|meta| meta.last);
        let snapshots = Snapshots::open(files, last)?;
        let snapshot = found.snapshot.map(|meta| snapshots.load(&meta));
        let snapshot = snapshot.transpose().map_err(|sentence| anyhow!(sentence))?;
        let boot = Boot {
            vote: found.vote,
            commit_hint: found.commit_hint,
            snapshot,
            log: found.log,
        };
        Ok(Self {
            wal,
            snapshots,
            boot,
        })
    }
}
